package web

import (
	"net/http"
	"regexp"
	"strings"

	"github.com/gorilla/websocket"

	"conclave/api/internal/protocol"
	"conclave/client/wire"
)

var (
	// splitName matches the paths that would have a route if some of their slashes were escaped.
	splitName = regexp.MustCompile(`^/v1/rooms/(.+/(stores/[^/]+/keys|locks/[^/]+|messages|barred)/.+|` +
		`.+/.+/(stores(/[^/]+)?|locks|txn|peers(/.+)?|messages|events|socket|results/[^/]+|fit|history|refusals))$`)
	// withoutStore matches the path of a key or lock that lacks its store.
	withoutStore = regexp.MustCompile(`^(/v1/rooms/[^/]+)/(keys|locks)/([^/]+)$`)
)

// RouteHint says what may be wrong with an escaped path that has no route, as the end of a message.
func RouteHint(path string) string {
	switch short := withoutStore.FindStringSubmatch(path); {
	case short != nil && short[2] == "keys":
		return "; the store is missing: use " + short[1] + "/stores/default/keys/" + short[3]
	case short != nil:
		return "; the store is missing: use " + short[1] + "/locks/default/" + short[3]
	case splitName.MatchString(path):
		return "; a slash in a name must arrive as %2F; if you sent it so, a proxy has decoded it (docs/proxy.md)"
	case strings.HasPrefix(path, "/v1/rooms/"):
		return "; a key is at /v1/rooms/ROOM/stores/default/keys/KEY, and a slash in a name must arrive as %2F"
	case hasWrongPrefix(path):
		return "; the path must arrive with one /v1 at its start: check the server's URL, " +
			"and that a proxy removes exactly its own prefix (docs/proxy.md)"
	}
	return ""
}

func hasWrongPrefix(path string) bool {
	return strings.LastIndex(path+"/", "/v1/") > 0 && !strings.HasPrefix(path, "/v1/rooms/") ||
		strings.HasPrefix(path, "/rooms/")
}

// NoRouteCode returns the code for a request without a route. Clients take not_found for an absent key, so a path that a
// wrong URL or a proxy has damaged is a bad_request. Other paths keep not_found, by which commands detect older nodes.
// So does a WebSocket handshake, because some released clients give up on a wrong URL only at a 404.
func NoRouteCode(r *http.Request) wire.Code {
	path := r.URL.EscapedPath()
	if (splitName.MatchString(path) || hasWrongPrefix(path)) && !websocket.IsWebSocketUpgrade(r) {
		return wire.BadRequest
	}
	return wire.NotFound
}

// BadUpgrade refuses a request for a socket.
func BadUpgrade(r *http.Request, reason error) *wire.Error {
	if websocket.IsWebSocketUpgrade(r) {
		return protocol.BadRequest("upgrade", "%v", reason)
	}
	return protocol.BadRequest("upgrade",
		"this route is a WebSocket; a proxy in front of this node must speak HTTP/1.1 to it, "+
			"and pass on the headers Upgrade and Connection (docs/proxy.md)")
}
