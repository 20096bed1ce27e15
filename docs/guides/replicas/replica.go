package main

import (
	"context"
	"errors"
	"log"
	"sync"
	"time"

	"conclave/client"
)

// maxAsking limits the requests for locks in flight. Hundreds at once would delay the renewals of the held ones, and
// most would go to rooms that another replica has just taken.
const maxAsking = 16

// replica serves its share of the rooms with a prefix.
type replica struct {
	http        *client.HTTP
	capacity    int           // the maximum number of rooms
	joinTimeout time.Duration // how long a room may wait for its first peer

	// handle serves a room until ctx ends, and writes only through held. If it returns nil, the room is ended.
	handle func(ctx context.Context, room string, held *client.Fenced) error

	owners  sync.WaitGroup
	mu      sync.Mutex
	vacant  map[string]string // the rooms whose lock is free, by session; guarded by mu
	serving map[string]bool   // the sessions whose lock this replica holds or asks for; guarded by mu
	asking  int               // how many of those requests are in flight; guarded by mu
}

// run follows the lock "owner" of all rooms with the prefix. When it returns, it has released its locks.
func (r *replica) run(ctx context.Context, prefix string) error {
	r.vacant, r.serving = map[string]string{}, map[string]bool{}
	ctx, cancel := context.WithCancel(ctx)
	defer r.owners.Wait()
	defer cancel()
	for u, err := range r.http.WatchRooms(ctx, prefix, client.Keys("owner")) {
		if err != nil {
			return err
		}
		r.update(ctx, func() { r.note(u) })
	}
	return nil
}

// note records whether a room's lock is free. The caller holds mu.
func (r *replica) note(u client.RoomUpdate) {
	_, isVacant := r.vacant[u.Session]
	if u.Snapshot != nil {
		isVacant = len(u.Snapshot.Locks) == 0
	}
	for _, e := range u.Events {
		switch e.State {
		case client.SessionStarted, client.LockReleased, client.LockExpired, client.LockBroken:
			isVacant = true
		case client.LockAcquired, client.SessionEnded:
			isVacant = false
		}
	}
	delete(r.vacant, u.Session)
	if isVacant && !u.Ended {
		r.vacant[u.Session] = u.Room
	}
}

// update makes a change under mu, and then asks for vacant rooms while there is space.
func (r *replica) update(ctx context.Context, change func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change()
	for session, room := range r.vacant { // in random order, so that replicas seldom ask for the same room
		if len(r.serving) >= r.capacity || r.asking >= maxAsking || ctx.Err() != nil {
			return
		}
		if !r.serving[session] {
			r.serving[session] = true
			r.asking++
			r.owners.Go(func() { r.serve(ctx, room, session) })
		}
	}
}

func (r *replica) serve(ctx context.Context, room, session string) {
	answered := sync.OnceFunc(func() { r.update(ctx, func() { r.asking-- }) })
	err := r.own(ctx, room, session, answered)
	answered()
	if err != nil && !errors.Is(err, client.ErrLocked) && ctx.Err() == nil {
		log.Printf("room %q: %v", room, err)
	}
	sleep(ctx, 200*time.Millisecond) // until the watch shows the outcome, the room may look vacant
	r.update(ctx, func() { delete(r.serving, session) })
}

// own serves a room under its lock, unless another replica was faster.
func (r *replica) own(ctx context.Context, room, session string, granted func()) error {
	return r.http.WithFencedLock(ctx, room, "owner", func(ctx context.Context, held *client.Fenced) error {
		granted()
		ctx, cancel := context.WithCancel(ctx)
		var timer sync.WaitGroup
		defer timer.Wait()
		defer cancel()
		timer.Go(func() { r.endIfUnused(ctx, room, session, held) })
		if err := r.handle(ctx, room, held); err != nil || ctx.Err() != nil {
			return err
		}
		return r.end(ctx, room, session, held)
	}, client.TTL(3*time.Second), client.Wait(0), client.InSession(session))
}

// end ends a room, unless this replica has lost it. EndRoom takes no fence, so a fenced write makes the decision.
func (r *replica) end(ctx context.Context, room, session string, held *client.Fenced) error {
	if _, err := held.Delete(ctx, "owner"); err != nil { // changes nothing, and works in a full room
		return err
	}
	return r.http.EndRoom(ctx, room, client.InSession(session))
}

// endIfUnused replaces the idle timeout, which a held lock suspends. A room that has had a peer ends after its linger.
func (r *replica) endIfUnused(ctx context.Context, room, session string, held *client.Fenced) {
	for sleep(ctx, r.joinTimeout) {
		peers, err := r.http.Peers(ctx, room)
		if err == nil && len(peers) == 0 {
			err = r.end(ctx, room, session, held)
		}
		if err == nil {
			return
		}
	}
}
