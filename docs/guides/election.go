package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"

	"conclave/client"
)

// ErrDeposed says that the caller is not the leader any more.
var ErrDeposed = errors.New("another leads by now, or nobody")

// leaderTTL is how long it takes until a leader that has died is replaced.
const leaderTTL = 3 * time.Second

// Lead waits until this peer is the leader, and then runs work. The context of work ends when the peer is not the
// leader any more. When work returns, the next candidate leads at once. The fence of the lock is the number of the
// term; each term has a higher one than those before.
func Lead(
	ctx context.Context, room *client.Room, name string, work func(ctx context.Context, term *client.Lock) error,
) error {
	for {
		elected := false
		err := room.WithLock(ctx, "leader", func(ctx context.Context, term *client.Lock) error {
			elected = true
			return work(ctx, term)
		}, client.TTL(leaderTTL), client.LockData(name))
		if elected || !errors.Is(err, client.ErrNotHolder) || room.Err() != nil {
			return err
		}
		// The candidate was offline for longer than the grace period, and has lost its place in the queue.
	}
}

// Decide writes a key as the leader. The servers refuse the write if the term is over, even if this leader does not
// know that yet.
func Decide(ctx context.Context, room *client.Room, term *client.Lock, key string, value any) error {
	_, err := room.Fenced(term).Put(ctx, key, value)
	if errors.Is(err, client.ErrStaleFence) {
		err = ErrDeposed
	}
	return err
}

// Leader returns the present leader: its peer, its term and its name. It returns nil if nobody leads.
func Leader(ctx context.Context, room *client.Room) (*client.Holder, error) {
	for lock, err := range room.AllLocks(ctx, client.Prefix("default/leader")) {
		if err != nil {
			return nil, err
		}
		if lock.Key == "leader" && len(lock.Holders) > 0 {
			return &lock.Holders[0], nil
		}
	}
	return nil, nil
}

// FollowLeader calls show with the present leader, and again after every change, until ctx ends. nil means that nobody
// leads. If several changes follow one another quickly, it may show only the last one.
func FollowLeader(ctx context.Context, room *client.Room, show func(leader *client.Holder)) error {
	watch, err := room.Watch(ctx, client.Filter{Keys: []string{"leader"}, Types: []string{"lock"}})
	if err != nil {
		return err
	}
	defer watch.Close()
	for _, err := range watch.All(ctx) {
		if err != nil {
			return err
		}
		leader, err := Leader(ctx, room)
		if err != nil {
			return err
		}
		show(leader)
	}
	return ctx.Err()
}

// ForLeader protects a resource outside of Conclave: only requests of the present leader reach it. Each request has the
// number of its term. A request of an earlier leader is refused. If it is being handled when a request of a newer
// leader arrives, its context ends.
func ForLeader(room *client.Room, resource http.Handler) http.Handler {
	return client.Fencing{
		Resource: func(*http.Request) string { return "leader" },
		Validate: func(ctx context.Context, key string, fence uint64) (bool, error) {
			return room.Validate(ctx, key, fence)
		},
		Always: true, // also a leader that was late, but has no successor yet
	}.Handler(resource)
}

// Request sends a request to such a resource as the leader.
func Request(ctx context.Context, term *client.Lock, method, url string) (status int, err error) {
	req, err := http.NewRequestWithContext(ctx, method, url, http.NoBody)
	if err != nil {
		return 0, err
	}
	resp, err := term.Transport(nil).RoundTrip(req)
	if err != nil {
		return 0, err
	}
	return resp.StatusCode, resp.Body.Close()
}

func playElection(ctx context.Context, peers []*client.Room, say func(string, ...any)) error {
	ada, bob, eve := peers[0], peers[1], peers[2]
	printer, stop, err := serve(ForLeader(eve, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})))
	if err != nil {
		return err
	}
	defer stop()

	// Ada leads, and hands over to Bob, who waits in line.
	var bobs sync.WaitGroup
	defer bobs.Wait()
	var first uint64
	err = Lead(ctx, ada, "Ada", func(mine context.Context, term *client.Lock) error {
		leader, err := Leader(mine, eve)
		if err != nil {
			return err
		}
		first = term.Fence()
		say("Eve sees that %s leads, in term %d", leader.Data, leader.Fence)
		bobs.Go(func() {
			err := Lead(ctx, bob, "Bob", func(ctx context.Context, term *client.Lock) error {
				say("Bob leads, in a later term: %v", term.Fence() > first)
				return Decide(ctx, bob, term, "plan", "Bob's")
			})
			if err != nil {
				say("Bob never led: %v", err)
			}
		})
		status, err := Request(mine, term, http.MethodPost, printer)
		say("the printer answers Ada %d", status)
		return errors.Join(err, Decide(mine, ada, term, "plan", "Ada's"))
	})
	if err != nil {
		return err
	}
	bobs.Wait()

	// A leader that is paused does not renew its lock, and does not know that it has lost it. This code takes the lock
	// without renewing it, which has the same effect.
	taken, err := ada.Txn(ctx, client.Txn{Then: []client.Op{client.AcquireOp("leader", time.Second)}})
	if err != nil {
		return err
	}
	say("Ada leads again, and is paused")
	return Lead(ctx, bob, "Bob", func(ctx context.Context, term *client.Lock) error {
		say("Bob leads")
		if _, err := Request(ctx, term, http.MethodPost, printer); err != nil {
			return err
		}
		if _, err := ada.Put(ctx, "leader", "Ada",
			client.Fence(taken.Results[0].Fence)); !errors.Is(err, client.ErrStaleFence) {
			return fmt.Errorf("a write of Ada after her term: %v", err)
		}
		say("Ada wakes, and her late write is refused: her fence is stale")
		return nil
	})
}

// serve serves a handler on this machine.
func serve(h http.Handler) (url string, stop func(), err error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", nil, err
	}
	server := &http.Server{Handler: h, ReadHeaderTimeout: time.Second}
	done := make(chan struct{})
	go func() { defer close(done); _ = server.Serve(listener) }()
	return "http://" + listener.Addr().String(), func() { server.Close(); <-done }, nil
}
