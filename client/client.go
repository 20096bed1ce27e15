package client

import (
	"context"
	"crypto/tls"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/gorilla/websocket"

	"conclave/client/wire"
)

// The bounds of opening a connection, and of closing it in an orderly way.
const (
	dialLimit    = 5 * time.Second
	helloLimit   = 10 * time.Second
	goodbyeLimit = time.Second
	// firstHelloLimit is shorter, so that a join has time for a second server.
	firstHelloLimit = 5 * time.Second
)

// Client joins rooms of a cluster. Each Room has a connection of its own.
type Client struct {
	shortTimes shortTimes

	cfg    Config
	bases  []serverURL
	dialer *websocket.Dialer

	mu     sync.Mutex
	rooms  map[*Room]struct{} // guarded by mu
	closed bool               // guarded by mu
}

// Dial returns a Client as soon as one of the servers has answered. So a wrong address, or a server
// with another version of the protocol, is an error here. It tries for up to 5 s after the
// lookup of the servers' names, or until ctx ends. Close the Client to leave all rooms.
func Dial(ctx context.Context, cfg Config) (*Client, error) {
	if len(cfg.Fences) > 0 {
		return nil, wire.Errorf(wire.BadRequest, "Config.Fences is for NewHTTP, not for Dial")
	}
	first := cfg
	first.Patience = dialLimit
	h, err := NewHTTP(first)
	if err != nil {
		return nil, err
	}
	defer h.Close()
	h.dialer.Await(ctx)
	info, err := firstInfo(ctx, h)
	if err != nil {
		return nil, fmt.Errorf("dial %v: %w", h.bases, err)
	}
	if info.V != wire.Version {
		return nil, fmt.Errorf("dial %v: server speaks protocol %d, this client %d", h.bases, info.V, wire.Version)
	}
	dial := cfg.newDialer(h.bases, 0).DialContext
	var secure *tls.Config
	if cfg.TLS != nil {
		secure = cfg.TLS.Clone()
		// The app may share its settings with net/http, which adds HTTP/2. A WebSocket needs HTTP/1.1.
		secure.NextProtos = slices.DeleteFunc(slices.Clone(secure.NextProtos), func(p string) bool { return p == "h2" })
	}
	return &Client{
		cfg: cfg, bases: h.bases, rooms: map[*Room]struct{}{},
		dialer: &websocket.Dialer{
			Proxy: http.ProxyFromEnvironment, NetDialContext: dial, TLSClientConfig: secure,
			HandshakeTimeout: dialLimit, ReadBufferSize: 4096, WriteBufferSize: 4096,
		},
	}, nil
}

// firstInfo asks again after each head start, and returns the first outcome. Behind one address, a silent node would
// otherwise use up all of Dial's time.
func firstInfo(ctx context.Context, h *HTTP) (info *ServerInfo, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var first sync.Once
	var asking sync.WaitGroup
	for {
		asking.Go(func() {
			got, failure := h.Info(ctx)
			first.Do(func() { info, err = got, failure })
			cancel()
		})
		select {
		case <-time.After(headStart):
		case <-ctx.Done():
			asking.Wait()
			return info, err
		}
	}
}

// JoinOptions say how others see the peer. All fields may be empty.
type JoinOptions struct {
	Name string // at most 256 bytes
	Ref  string // the app's own id for the peer, a user's id for example
	Data any    // any value that can be encoded as JSON
	// Profile names the limits of the session if this peer starts it, as in OpenRoom. "" means the
	// server's default.
	Profile string
	// Lasting makes the session last, like the OpenOption of this name. Unless it lasts already,
	// this needs the right open.
	Lasting bool
	// Keep says how many messages each topic keeps, like the OpenOption of this name. Unless the session has the
	// same already, this needs the right open.
	Keep map[string]int
	// Stream reduces what the servers send, for large rooms and large values.
	Stream StreamOptions
	// NextSession joins the next session of the room when the present one has ended, or starts it.
	// Status.NewSession reports it. Without NextSession the Room ends with its session. With it, a Room that has joined
	// before also keeps trying while a node does not know the token's key, or the limit "peers" is reached.
	NextSession bool
	// HeartbeatTimeout is the silence after which a node counts the connection as broken, and the peer's grace period
	// begins. With 6 s and the default grace period, a dead machine's locks are usually free in 25 s. The node raises it
	// to at least 6 s. 0 means the node's own limit, 60 s by default.
	HeartbeatTimeout time.Duration
	// OnStatus is called when the connection's state changes, one call after another. It may use the
	// Room, but must not close or leave it: that would wait for OnStatus itself.
	OnStatus func(Status)
}

// Join makes this program a peer of a room. If the room has no live session, one starts. Join waits
// until a server has accepted the peer. It returns the error of a server that refuses it,
// ErrBadRequest for a bad name for example. While no server can be reached, it tries again until
// ctx ends. From then on the Room keeps itself connected.
func (c *Client) Join(ctx context.Context, room string, opts JoinOptions) (*Room, error) {
	opts.Lasting = opts.Lasting || c.cfg.isLasting(room)
	return c.open(ctx, room, opts, false)
}

// Observe connects to a room without becoming a peer. An observer reads, watches and writes as its role allows, but it
// cannot take locks. Others do not see it, and it does not keep the room's session open. onStatus may be nil; see
// JoinOptions.OnStatus.
//
// While an observer has a Watch or a Mirror, its writes belong to the session that these show. If that session ends
// before a write is applied, the write fails with ErrSessionEnded. Without either, a write is applied in the session
// that is live when it arrives; the condition SessionIs prevents that.
func (c *Client) Observe(ctx context.Context, room string, onStatus func(Status)) (*Room, error) {
	return c.open(ctx, room, JoinOptions{OnStatus: onStatus}, true)
}

func (c *Client) open(ctx context.Context, room string, opts JoinOptions, observe bool) (*Room, error) {
	r, err := newRoom(ctx, c, room, opts)
	if err != nil {
		return nil, err
	}
	r.observe, r.next = observe, observe || opts.NextSession
	if err := r.open(ctx); err != nil {
		return nil, err
	}
	return r, nil
}

// Close leaves all rooms, and waits until that is done. It always returns nil.
func (c *Client) Close() error {
	c.mu.Lock()
	c.closed = true
	rooms := make([]*Room, 0, len(c.rooms))
	for r := range c.rooms {
		rooms = append(rooms, r)
	}
	c.mu.Unlock()
	var all sync.WaitGroup
	for _, r := range rooms {
		all.Go(func() { r.Close() })
	}
	all.Wait()
	return nil
}

// add adds a room, unless the client is closed.
func (c *Client) add(r *Room) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return fmt.Errorf("join %q: %w", r.name, ErrClosed)
	}
	c.rooms[r] = struct{}{}
	return nil
}

func (c *Client) remove(r *Room) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.rooms, r)
}

// firstServer returns the server to try first: a random one, so that clients spread over the nodes.
// After that the list is followed in order.
func (c *Client) firstServer() int { return rand.IntN(len(c.bases)) }
