package api

import (
	"context"
	"net"

	"conclave/api/internal/protocol"
	"conclave/api/internal/rooms"
	"conclave/api/internal/service"
	"conclave/api/internal/web"
	"conclave/cluster"
)

// Node is what this package needs of a cluster node. NodeOf makes one. cluster.Node documents the methods.
type Node = service.Node

// Lane is the queue of one connection's commands; see cluster.Lane.
type Lane = service.Lane

// NodeOf makes the Node of a Server from a cluster node.
func NodeOf(n *cluster.Node) Node { return service.NodeOf(n) }

// Tracer records writes and their steps as spans, for example with OpenTelemetry. Its methods must not block:
//
//	Start(header http.Header, name, room string) (span string, end func(status int))
//	Step(cluster.Step)
type Tracer = service.Tracer

// Authenticator checks tokens. *token.Verifier is one. Its errors are *token.Error:
//
//	Verify(ctx context.Context, text string) (*token.Identity, error)
type Authenticator = service.Authenticator

// Pace has the intervals and timeouts of sockets and event streams. Zero means the default. Its fields are durations:
//
//   - Ping is the longest time between two messages to a watcher; 20 s. A socket that shows no sign of life for three
//     times as long is closed.
//   - Greeting is how long a client may take to send hello; 10 s.
//   - Stall is how long a watcher may read nothing at all while the server writes; 15 s.
//   - Leaderless is how long sockets stay open while there is no leader; 10 s.
type Pace = protocol.Pace

// Profile has the settings with which sessions start: their Limits, the Grace of their peers, and how long they Linger
// after the last peer has left. With Lasting they are persistent, and end after a Silence.
type Profile = protocol.Profile

// Never is the Silence of a profile whose lasting sessions end only when somebody ends them.
const Never = protocol.Never

// BuiltinProfile returns the built-in profile of a name.
func BuiltinProfile(name string) (_ Profile, ok bool) { return protocol.BuiltinProfile(name) }

// ParseOrigin returns an entry of Config.Origins as browsers send it: in lower case, without the default port and the
// last slash. It refuses what no browser sends.
func ParseOrigin(text string) (string, error) { return web.ParseOrigin(text) }

// ConnContext is for the http.Server that serves the Handler. With it, a wait for a lock ends when its client closes
// the connection, even if the client has sent more than the request: then net/http does not notice.
func ConnContext(ctx context.Context, conn net.Conn) context.Context {
	return rooms.ConnContext(ctx, conn)
}

// InProcessContext takes the place of ConnContext for a connection within this process. Its requests need no token, so
// never use it for a listener on the network.
func InProcessContext(ctx context.Context, conn net.Conn) context.Context {
	return ConnContext(web.MarkInProcess(ctx), conn)
}
