package client

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"strings"
	"time"

	"conclave/client/wire"
)

// TokenSource returns the token that tells the servers who the caller is. It is called for each HTTP
// request, and when a Room joins. It is called again if the servers refuse the token, and the new one
// is tried if it is another. The client keeps no token, so a source that asks another server should
// keep it as long as it is valid.
//
// ctx has the values of the call that needs the token. For a lock's renewals, a Mirror or a Room's reconnects, that is
// the call that has created it. Only requests with equal tokens are sent together.
//
// To say that there will be no more tokens, return an error that matches ErrForbidden. The call, Room, watch or lock
// then ends with it.
//
// The token counts for joining, not for staying: a Room that has lost its connection comes back as
// the same peer without one.
type TokenSource func(ctx context.Context) (string, error)

// StaticToken returns a TokenSource that always returns the same token.
func StaticToken(token string) TokenSource {
	return func(context.Context) (string, error) { return token, nil }
}

// Config says where the servers are and how to reach them.
type Config struct {
	// Servers are the HTTP addresses of nodes: "http://10.0.0.1:7400", "https://…" or
	// "10.0.0.1:7400". One is enough, because every node serves every room. Name several to survive
	// the loss of one. A path, a user and a password are kept, for proxies.
	Servers []string
	// Token returns the token; nil sends none. See ServerToken and StaticToken.
	Token TokenSource
	// LastingRooms names a backend's persistent rooms; a name may end in "*". Every call that opens, joins, writes or
	// locks one makes it persistent, and fails with ErrBadRequest if it has OpenSession, Linger or IdleTimeout. An observer
	// or a Passive lock opens nothing. Until one is opened, it reads as empty instead of failing with ErrNoSession.
	LastingRooms []string
	// Fences names up to 16 locks that another process holds, such as this one's parent. An HTTP changes a room only
	// while all of them are held, and otherwise returns ErrStaleFence. Releases and renewals do not depend on them. Dial
	// refuses this field. For a lock of this process, use HTTP.Fenced.
	Fences []wire.Fence
	// TLS configures https servers; nil means the defaults.
	TLS *tls.Config
	// DialContext makes network connections. With nil, the client looks up the servers' names itself. While a lookup
	// fails or is slow, it uses the last answer: at any age if it verifies TLS, and otherwise for 30 s.
	DialContext func(ctx context.Context, network, addr string) (net.Conn, error)
	// Patience is how long a call of HTTP goes on trying while no server can serve it. 0 means 15
	// s; with a negative value it tries once. The context of the call ends it too. The calls of a
	// Room have no such limit: only their contexts end them. A write is repeated for at most five
	// minutes after it has first reached a server or a proxy. Time in the queue of an HTTP counts too.
	Patience time.Duration
	// Agent names the program in its requests, for proxies and for people who read the traffic. The servers do not
	// log it; "" means "conclave-go".
	Agent string
	// Logger gets messages about connections that are lost and opened again, and one warning each about
	// a TTL below a second and a rate limit that slows the client down; nil discards them.
	Logger *slog.Logger
}

// servers parses Config.Servers.
func (c *Config) servers() ([]serverURL, error) {
	var bases []serverURL
	for i, s := range c.Servers {
		if s = trimText(s); s == "" {
			continue
		}
		if strings.Contains(s, ", ") || strings.Contains(s, ",http") {
			return nil, fmt.Errorf("client: Servers[%d] is a list: split it at its commas", i)
		}
		base, err := parseServer(s)
		if err != nil {
			return nil, fmt.Errorf("client: server %s is not the URL of a server: %w", serverName(i, s), err)
		}
		bases = append(bases, base)
	}
	if len(bases) == 0 {
		return nil, fmt.Errorf("client: no servers given")
	}
	return bases, nil
}

// trimText removes what files and lists leave around a value: white space and a byte-order mark.
func trimText(s string) string { return strings.TrimSpace(strings.TrimPrefix(s, "\ufeff")) }

func (c *Config) agent() string {
	if c.Agent == "" {
		return "conclave-go"
	}
	return c.Agent
}

func (c *Config) logger() *slog.Logger {
	if c.Logger == nil {
		return slog.New(slog.DiscardHandler)
	}
	return c.Logger
}

// errRevoked is the refusal of a token that was issued before a revocation, or in its second.
var errRevoked error = &wire.Error{Code: wire.Unauthenticated, Details: map[string]any{"reason": "revoked"}}

// withToken makes a request with a token. If the servers refuse the token and the source has another one now, it makes
// the request again. After a revocation it asks once more in a later second: see the rule C15 of writing-a-client.md.
func (c *Config) withToken(ctx context.Context, request func(token string) error) error {
	token, err := c.token(ctx)
	if err != nil {
		return err
	}
	refused := request(token)
	again := func() {
		fresh, err := c.token(ctx)
		if err != nil {
			refused = err
		} else if fresh != token {
			token, refused = fresh, request(fresh)
		}
	}
	if errors.Is(refused, ErrUnauthenticated) {
		again()
	}
	if errors.Is(refused, errRevoked) && !errors.As(refused, new(*TokenError)) && sleep(ctx, time.Second) == nil {
		again()
	}
	return refused
}

func (c *Config) token(ctx context.Context) (string, error) {
	if c.Token == nil {
		return "", nil
	}
	ctx, cancel := context.WithTimeout(ctx, attemptLimit)
	defer cancel()
	token, err := c.Token(ctx)
	if err != nil {
		return "", &TokenError{err}
	}
	return trimText(token), nil
}

// roomPath returns the path of something in a room. Each element is escaped, so that a slash in a
// key stays a part of the key.
func roomPath(room string, elements ...string) string {
	var b strings.Builder
	b.Grow(96) // enough for most paths
	b.WriteString("/v1/rooms/")
	b.WriteString(url.PathEscape(room))
	for _, e := range elements {
		b.WriteByte('/')
		b.WriteString(url.PathEscape(e))
	}
	return b.String()
}
