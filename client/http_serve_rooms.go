package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"log/slog"
	"strings"
	"time"

	"conclave/client/wire"
)

const (
	// defaultOwnerTTL outlasts the slowest election: a lock is renewed after a third of it, and trusted for nine tenths.
	defaultOwnerTTL = 7 * time.Second
	maxReplicaName  = 128 // bytes
)

// RoomHandler serves a room, and makes all its changes through held. It must return when ctx ends. By then,
// held.Lock().Err() says whether the room has ended or the lock was lost, and is nil after a cancellation.
type RoomHandler func(ctx context.Context, room string, held *Fenced) error

// ServeOptions are the settings of ServeRooms.
type ServeOptions struct {
	// Capacity is the maximum number of rooms that this replica serves at once. It must be at least 1.
	Capacity int
	// Key is the key of the lock in each room; "" means "owner". Nobody else can write it while the room is served.
	Key string
	// When makes the replica take only rooms in which these keys of the default store have these values, as in a
	// policy's while: up to 8 keys, and no objects or lists. nil also matches an absent key. It stops no running handler.
	When map[string]any
	// TTL is the lease of each lock, from 1 s to 24 h; 0 means 7 s. With a shorter one, a dead replica is replaced
	// sooner, and a shorter outage of the cluster stops handlers.
	TTL time.Duration
	// Name identifies this replica in the data of its locks, which guests can read. It has at most 128 bytes; "" means a
	// random id. The replica logs it at its start.
	Name string
	// OnLoad is called with the first load, and after each change. The calls come one after another, and skip the loads
	// that have passed meanwhile.
	OnLoad func(Load)
	// Drain, once it is closed, makes the replica take no more rooms. ServeRooms returns nil when the handlers that are
	// running have finished.
	Drain <-chan struct{}
}

// Load is what a fleet of replicas can scale by.
type Load struct {
	Serving int // the rooms whose handlers run in this replica
	Waiting int // the rooms that no replica serves, so all replicas report about the same number
}

// ServeRooms shares the live rooms whose names begin with prefix among all replicas that call it. Each room has one
// handler, which runs under a Passive lock. If a replica dies or pauses, one with space takes over within the TTL and
// 2 s. ServeRooms never ends a room: a handler does that with Fenced.EndRoom, and then has 30 s to finish.
//
// A handler's context ends when somebody else ends its room, its lock is lost, or ctx ends. A handler that returns or
// panics before that passes the room on, and this replica waits for 1 to 30 s before it takes that room again. Errors,
// and whatever keeps a room from being served for 10 s, go to Config.Logger, or without one to slog.Default.
//
// Unless it is drained, it runs until ctx ends, the client is closed, a server refuses its watch, or the cluster lacks
// the rules for passive locks, and returns that error. All handlers have returned by then, and unless the client was
// closed, their locks are released.
func (h *HTTP) ServeRooms(ctx context.Context, prefix string, handler RoomHandler, opts ServeOptions) error {
	opts.Key, opts.TTL = cmp.Or(opts.Key, "owner"), cmp.Or(opts.TTL, defaultOwnerTTL)
	opts.Name = cmp.Or(opts.Name, strings.ToLower(rand.Text()[:8]))
	when, err := newRoomCondition(opts.When)
	switch {
	case prefix == "":
		return wire.Errorf(wire.BadRequest, "the prefix of the rooms is empty")
	case handler == nil:
		return wire.Errorf(wire.BadRequest, "the handler is nil")
	case opts.Capacity < 1:
		return wire.Errorf(wire.BadRequest, "Capacity must be at least 1, not %d", opts.Capacity)
	case strings.Contains(opts.Key, "*"):
		return wire.Errorf(wire.BadRequest, `Key must not have a "*"`)
	case opts.TTL < time.Second || opts.TTL > 24*time.Hour:
		return wire.Errorf(wire.BadRequest, "TTL must be from 1s to 24h, not %v", opts.TTL)
	case len(opts.Name) > maxReplicaName:
		return wire.Errorf(wire.BadRequest, "Name must have at most %d bytes, not %d", maxReplicaName, len(opts.Name))
	case err != nil:
		return err
	}
	log := cmp.Or(h.cfg.Logger, slog.Default()).With("replica", opts.Name)
	log.Info("serving rooms", "prefix", prefix)
	r := &replica{h: h, handler: handler, opts: opts, when: when, log: log}
	return r.run(ctx, prefix)
}
