package web

import (
	"net/http"
	"strings"

	"github.com/gorilla/websocket"

	"conclave/api/internal/protocol"
	"conclave/client/wire"
)

// RouteHint says what a proxy may have done to a path that has no route, as the end of a message.
func RouteHint(path string) string {
	switch {
	case strings.HasPrefix(path, "/v1/rooms/"):
		return "; a slash in a name must arrive as %2F, and a proxy may have decoded it, " +
			"as nginx does if proxy_pass ends with / (docs/proxy.md)"
	case strings.LastIndex(path+"/", "/v1/") > 0, strings.HasPrefix(path, "/rooms/"):
		return "; the path must arrive with one /v1 at its start: check the server's URL, " +
			"and that a proxy removes exactly its own prefix (docs/proxy.md)"
	}
	return ""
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
