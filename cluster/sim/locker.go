package sim

import (
	"context"
	"slices"
	"time"

	"conclave/fsm"
)

// Locks acquires a lock again and again, until stop, and waits in its queue if needed. While it holds the lock it
// writes the locked key with the fence and renews the lease. Then it releases the lock, or lets the lease expire.
func (k *Client) Locks(room, key string, ttl time.Duration, stop <-chan struct{}) {
	k.caller.Owner = k.Name
	for ; !stopped(stop); k.pause() {
		fence := k.acquire(room, key, ttl)
		if fence == 0 {
			continue
		}
		for range k.rng.IntN(6) {
			k.pause()
			k.Do(single(room, fsm.Operation{Kind: fsm.OpPut, Key: key, Value: k.value(), Fence: fence}))
			if k.rng.IntN(2) == 0 && !k.renew(room, key, fence, ttl) {
				break
			}
		}
		switch k.rng.IntN(4) {
		case 0: // let the lease expire; the write after that must be refused
			time.Sleep(2 * ttl)
			k.Do(single(room, fsm.Operation{Kind: fsm.OpPut, Key: key, Value: k.value(), Fence: fence}))
		default:
			k.Do(single(room, fsm.Operation{Kind: fsm.OpRelease, Key: key, Fence: fence}))
		}
	}
}

// Intrudes writes a locked key with fences of other clients, until stop.
func (k *Client) Intrudes(room, key string, stop <-chan struct{}) {
	k.caller.Owner = k.Name
	for ; !stopped(stop); k.pause() {
		fence := uint64(0)
		if r := k.Read(room, key); r != nil && k.rng.IntN(4) > 0 {
			fence = k.fenceOf(room, key)
		}
		k.Do(single(room, fsm.Operation{Kind: fsm.OpPut, Key: key, Value: k.value(), Fence: fence}))
		time.Sleep(time.Second)
	}
}

// fenceOf returns the lock's current fence, which every client may see.
func (k *Client) fenceOf(room, key string) uint64 {
	_, p := k.anyServer()
	if s := p.node.View().Session(room); s != nil {
		if h := s.Lock(store, key).Oldest(); h != nil {
			return h.Fence
		}
	}
	return 0
}

// Locks in the hall that several clients may hold at the same time.
const (
	library = "library" // shared; only the keeper asks for it exclusively
	pool    = "pool"    // has two permits
	keeper  = "sharer0"
)

// Shares acquires locks that several clients may hold, and writes their keys with its fence, until stop. Then it
// releases the lock, or lets the lease expire; an expired permit is granted again only after a delay.
func (k *Client) Shares(room string, ttl time.Duration, stop <-chan struct{}) {
	k.caller.Owner = k.Name
	for ; !stopped(stop); k.pause() {
		key, req := library, fsm.LockRequest{TTL: ttl.Milliseconds(), Shared: k.Name != keeper}
		if k.rng.IntN(2) == 0 {
			key, req = pool, fsm.LockRequest{TTL: ttl.Milliseconds(), Permits: 2, Delay: ttl.Milliseconds() / 2}
		}
		fence := k.acquireAs(room, key, req)
		if fence == 0 {
			continue
		}
		for range 1 + k.rng.IntN(3) {
			k.pause()
			k.Do(single(room, fsm.Operation{Kind: fsm.OpPut, Key: key, Value: k.value(), Fence: fence}))
		}
		if k.rng.IntN(3) == 0 {
			continue // let the lease expire
		}
		k.Do(single(room, fsm.Operation{Kind: fsm.OpRelease, Key: key, Fence: fence}))
		k.Do(single(room, fsm.Operation{Kind: fsm.OpPut, Key: key, Value: k.value(), Fence: fence}))
	}
}

// acquire asks for an exclusive lock.
func (k *Client) acquire(room, key string, ttl time.Duration) (fence uint64) {
	return k.acquireAs(room, key, fsm.LockRequest{TTL: ttl.Milliseconds()})
}

// acquireAs asks for a lock and waits for twice its TTL. It returns 0 if the lock was not granted, or the client
// cannot know.
func (k *Client) acquireAs(room, key string, req fsm.LockRequest) (fence uint64) {
	_, p := k.anyServer()
	ttl := time.Duration(req.TTL) * time.Millisecond
	cmd := &fsm.Command{
		Kind: fsm.CommandAcquire, Room: room, Open: opened(),
		Acquire: &fsm.Acquire{
			Store: store, Key: key, Wait: (2 * ttl).Milliseconds(), Lock: req,
			Node: p.node.ID(), Incarnation: p.node.Incarnation(), Name: string(k.value()),
		},
	}
	sent := k.h.Now()
	op := k.Do(cmd)
	switch {
	case op.Outcome != Applied:
		return 0
	case op.Result.Waiting == 0:
		k.granted(room, key, op.Result.Fence, sent, ttl)
		return op.Result.Fence
	}
	// The request is queued. The end of the wait is in the log, so any node can tell it.
	waiter, fence := op.Result.Waiter, uint64(0)
	until := k.h.Now() + 4*ttl
	for fence == 0 && k.h.Now() < until {
		time.Sleep(20 * time.Millisecond)
		_, p := k.anyServer()
		view := p.node.View()
		s := view.Session(room)
		if s == nil || view.Rev() < waiter {
			continue
		}
		l := s.Lock(store, key)
		mine := l.Waiter(waiter) != nil
		if h := l.Holder(k.caller.LockOwner()); h != nil {
			fence = h.Fence
		}
		if !mine && fence == 0 {
			return 0
		}
	}
	if fence != 0 {
		// Renew at once: the lock may have been granted some time ago.
		k.renew(room, key, fence, ttl)
	}
	return fence
}

// granted records a lease that began when it was asked for, or later.
func (k *Client) granted(room, key string, fence uint64, sent, ttl time.Duration) {
	k.h.addRenewal(Renewal{Room: room, Key: key, Fence: fence, Sent: sent, TTL: ttl})
}

// renew renews a lease. It returns false if the lock is certainly lost.
func (k *Client) renew(room, key string, fence uint64, ttl time.Duration) bool {
	_, p := k.anyServer()
	sent := k.h.Now()
	ctx, cancel := context.WithTimeout(context.Background(), ttl)
	defer cancel()
	lease := fsm.LeaseRef{Room: room, Store: store, Key: key, Fence: fence, Owner: k.caller.LockOwner()}
	if sent/time.Millisecond%2 == 0 {
		gone := lease
		gone.Fence += 1 << 40
		notRenewed, err := p.node.RenewAll(ctx, []fsm.LeaseRef{gone, lease})
		if err == nil && slices.Equal(notRenewed, []int{0}) && !p.dead() {
			k.granted(room, key, fence, sent, ttl)
			return true
		}
	}
	_, err := p.node.Renew(ctx, lease)
	if err == nil && !p.dead() {
		k.granted(room, key, fence, sent, ttl)
	}
	_, refused := err.(*fsm.Refusal)
	return !refused
}
