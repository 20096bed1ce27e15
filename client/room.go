package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"conclave/client/wire"
)

// State is the state of a Room's connection.
type State string

// The states of a Room's connection.
const (
	Connecting State = "connecting" // to a server
	Attached   State = "attached"   // connected
	Backoff    State = "backoff"    // the connection is lost; the Room waits before it connects again
	Ended      State = "ended"      // for good: see Room.Err
)

// Status is what JoinOptions.OnStatus gets.
type Status struct {
	State State
	Node  string // the id of the node, if State is Attached
	// Rejoined is true if the connection was lost for longer than the peer's grace. Then this
	// program has joined as a new peer (see Room.Peer), and the locks of the old one and the
	// entries bound to it are gone.
	Rejoined bool
	// NewSession is true if the session had ended, and this program has joined the next one
	// (JoinOptions.NextSession). Nothing of the old session is left. Writes that had no answer have
	// ended with ErrSessionEnded.
	NewSession bool
	Err        error // why the connection is lost or the Room has ended
}

// Room is this program's membership in a room, as a peer (Client.Join) or as an observer
// (Client.Observe). It stays connected until Close or Leave, or until a server ends it: because the
// session has ended or the peer was removed, for example. Done and Err tell. While the connection
// is lost, calls wait for the next one, for as long as their contexts allow.
//
// All methods may be called from any goroutine. A change takes effect before one that is made after
// its call has returned. Changes that are made at the same time take effect in any order.
type Room struct {
	c       *Client
	name    string
	client  string // random; together with the id it identifies a request
	observe bool
	opts    JoinOptions
	data    json.RawMessage
	log     *slog.Logger

	window    *window // requests in flight
	throttled throttleWarning
	pause     writePause

	ctx    context.Context // ends, with its cause, when the room is to end
	cancel context.CancelCauseFunc
	first  chan struct{} // closed when first attached or ended
	work   sync.WaitGroup

	mu      sync.Mutex // guards everything below
	state   State
	err     error // why the room ended; nil before
	away    error // why the connection is lost; nil while attached
	conn    *conn // nil unless attached
	next    bool  // go on with the next session of the room when this one has ended
	lastID  uint64
	seen    uint64              // the highest revision that an answer has shown
	pending map[uint64]*request // unanswered, by id
	floors  floors

	requested chan struct{} // the next request closes it, unless it is nil; see letHoldersGoFirst

	unavailableUpTo uint64 // the last id that was sent before the server was unavailable; 0 after a success

	// Who this room is, as the last hello said.
	node, session, peer, key string
	features                 []string
	grace                    time.Duration
	epoch                    int    // counts the peers that this room has been
	endedSessions            int    // counts the sessions whose waiting writes have ended with them
	hello                    uint64 // id of the hello in force: snapshots may answer it
	helloTaken               bool   // hello has been answered: the next one gets a new id

	stream      roomStream
	locks       map[*Lock]bool // held by the peer; true if they end on detach
	lossWatches int            // how many of them are watched for their loss
	turns       map[lockName]*turn
	groups      lockGroups

	statuses []Status // that OnStatus has not been told yet
	telling  bool     // a goroutine tells it
}

// maxStatuses bounds the changes that wait for an OnStatus that does not return. The oldest are dropped.
const maxStatuses = 100

// newRoom makes a room that is not connected yet.
func newRoom(ctx context.Context, c *Client, name string, opts JoinOptions) (*Room, error) {
	r := &Room{
		c: c, name: name, client: rand.Text(), opts: opts, log: c.cfg.logger().With("room", name),
		window: newWindow(1),
		first:  make(chan struct{}), pending: map[uint64]*request{},
		locks: map[*Lock]bool{}, turns: map[lockName]*turn{},
	}
	err := cmp.Or(tooShort("Interval", opts.Stream.Interval), tooShort("HeartbeatTimeout", opts.HeartbeatTimeout))
	if err != nil {
		return nil, fmt.Errorf("join %q: %w", name, err)
	}
	if opts.Data != nil {
		data, err := marshal(opts.Data)
		if err != nil {
			return nil, fmt.Errorf("join %q: encode data: %w", name, err)
		}
		r.data = data
	}
	r.ctx, r.cancel = context.WithCancelCause(context.WithoutCancel(ctx)) // the TokenSource gets its values
	return r, nil
}

// open starts the connection and waits until the room is attached for the first time.
func (r *Room) open(ctx context.Context) error {
	if err := r.c.add(r); err != nil {
		return err
	}
	r.work.Go(r.connect)
	select {
	case <-r.first:
		if err := r.Err(); err != nil {
			r.Close()
			return fmt.Errorf("join %q: %w", r.name, err)
		}
		return nil
	case <-ctx.Done():
	}
	r.mu.Lock()
	last := r.away
	r.mu.Unlock()
	r.Close()
	return fmt.Errorf("room %q: %w", r.name,
		&InterruptedError{Do: "join", MayHaveApplied: !r.observe, Err: ctx.Err(), Last: last})
}

// Name returns the room's name.
func (r *Room) Name() string { return r.name }

// Peer returns the id of this peer, "" for an observer. It changes if the connection is lost for
// longer than the peer's grace (Status.Rejoined).
func (r *Room) Peer() string { r.mu.Lock(); defer r.mu.Unlock(); return r.peer }

// Session returns the id of the room's session, "" while an observed room has none, and until this
// peer has joined the next one.
func (r *Room) Session() string { r.mu.Lock(); defer r.mu.Unlock(); return r.session }

// Node returns the id of the node to which the Room is connected, or was last.
func (r *Room) Node() string { r.mu.Lock(); defer r.mu.Unlock(); return r.node }

// Features returns what the servers can do beyond version 1 of the protocol. They refuse calls that
// need a feature that is not listed.
func (r *Room) Features() []string { r.mu.Lock(); defer r.mu.Unlock(); return slices.Clone(r.features) }

// State returns the state of the connection.
func (r *Room) State() State { r.mu.Lock(); defer r.mu.Unlock(); return r.state }

// Done returns a channel that is closed when the Room has ended.
func (r *Room) Done() <-chan struct{} { return r.ctx.Done() }

// Err returns nil until the Room has ended. Then it returns why: ErrClosed after Close or Leave,
// otherwise a *CloseError or a refusal of a server.
func (r *Room) Err() error {
	if r.ctx.Err() == nil {
		return nil
	}
	return context.Cause(r.ctx)
}

// Leave leaves the room, waits until the servers have confirmed that, and closes the Room. Then the
// locks of this peer are free, and the entries bound to it are deleted. If the room's session has
// ended before, that is no error.
func (r *Room) Leave(ctx context.Context) error {
	r.mu.Lock()
	r.next = false
	joined := !r.observe && r.session != ""
	r.mu.Unlock()
	var err error
	if joined {
		var req *request
		req, err = newRequest("leave", struct {
			Do string `json:"do"`
		}{"leave"})
		if err != nil {
			return err
		}
		// The server closes after its answer: that must not look like a lost connection to come
		// back from.
		req.accepted = func() { r.cancel(ErrClosed) }
		err = r.ask(ctx, req, nil)
	}
	r.Close()
	var interrupted *InterruptedError
	if errors.As(err, &interrupted) && ctx.Err() == nil || errors.Is(err, ErrSessionEnded) {
		return nil // the room was over already
	}
	return err
}

// Close leaves the room without waiting for a confirmation. Calls that have no answer yet end with
// ErrClosed. If the connection is lost, the peer leaves when its grace is over. Close waits until
// all goroutines of the Room have ended, and always returns nil. It may be called twice.
func (r *Room) Close() error {
	r.cancel(ErrClosed)
	r.work.Wait()
	return nil
}

// do sends a request and decodes its answer into out, unless that is nil. The object is encoded.
func (r *Room) do(ctx context.Context, verb string, object, out any) error {
	req, err := newRequest(verb, object)
	if err != nil {
		return err
	}
	return r.ask(ctx, req, out)
}

// query is do for a request that changes nothing.
func (r *Room) query(ctx context.Context, do string, object, out any) error {
	req, err := newRequest(do, object)
	if err != nil {
		return err
	}
	req.read = true
	return r.ask(ctx, req, out)
}

// background runs a task that goes on after its caller, and for which Close waits. It returns false
// if the room has ended.
func (r *Room) background(task func()) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.err != nil {
		return false
	}
	r.work.Go(task) // the room's own goroutine, which sets err, is still counted
	return true
}

// setStatus changes the state and calls OnStatus. Only the goroutine of the connection calls it,
// without mu.
func (r *Room) setStatus(s Status) {
	r.mu.Lock()
	changed := r.state != s.State || s.State == Attached
	r.state = s.State
	if s.State == Backoff {
		r.away = s.Err
	}
	r.mu.Unlock()
	if !changed {
		return
	}
	r.log.Debug("connection", "state", s.State, "node", s.Node, "err", s.Err)
	if r.opts.OnStatus == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.statuses = append(r.statuses, s)
	if len(r.statuses) > maxStatuses {
		r.statuses = r.statuses[1:]
	}
	if !r.telling {
		r.telling = true
		r.work.Go(r.tellStatuses)
	}
}

// tellStatuses calls OnStatus with what waits. It has a goroutine of its own, so that OnStatus may use the Room: the
// goroutine of the connection takes the answers.
func (r *Room) tellStatuses() {
	for {
		r.mu.Lock()
		if len(r.statuses) == 0 {
			r.telling = false
			r.mu.Unlock()
			return
		}
		s := r.statuses[0]
		r.statuses = r.statuses[1:]
		r.mu.Unlock()
		r.opts.OnStatus(s)
	}
}

// Ping waits for an answer of the node, and returns the revision that the node has applied.
func (r *Room) Ping(ctx context.Context) (rev uint64, err error) {
	pong, err := r.ping(ctx)
	return pong.Rev, err
}

// Time returns the time of the servers. Use it with the times of entries, to show how long
// something still lasts: the clock of this machine may be wrong. The time is as old as the answer
// was under way.
func (r *Room) Time(ctx context.Context) (time.Time, error) {
	pong, err := r.ping(ctx)
	if err != nil {
		return time.Time{}, err
	}
	now, err := time.Parse(time.RFC3339, pong.Now)
	if err != nil {
		return time.Time{}, fmt.Errorf("response to ping: %w", err)
	}
	return now, nil
}

func (r *Room) ping(ctx context.Context) (pong wire.Pong, err error) {
	err = r.query(ctx, "ping", query{Do: "ping"}, &pong)
	return pong, err
}
