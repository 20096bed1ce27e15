package client

import (
	"context"
	"sync"
	"time"

	"conclave/client/wire"
)

// writePause holds all writes of a room back after an overloaded node has refused one. If each were sent and retried by
// itself, the refusals would use up the time that the node lacks. After the pause one write goes, and each that ends
// lets two more go.
type writePause struct {
	mu      sync.Mutex
	until   time.Time
	cause   *wire.Error
	turns   *window // nil unless writes are held back
	size    int     // of turns
	writers int     // that hold a turn or wait for one
}

// pauses reports whether a request waits for the room's pause. An overloaded node never refuses the verbs below, nor the
// release of a lock in a transaction. An acquire would keep its turn for as long as it waits for its lock.
func (req *request) pauses() bool {
	switch req.do {
	case "release", "cancel", "leave", "auth", "remove_peer", "end":
		return false
	}
	return !req.read && !req.once && !req.acquire && !req.unlocks
}

// isOverload also covers the rate limit of a tenant. It spares the same requests, and other clients can keep it used up.
func isOverload(e *wire.Error) bool {
	return e.Code == wire.RateLimited && (e.Details["limit"] == "overload" || e.Details["limit"] == "total_writes_per_s")
}

// awaitPause waits for a write's turn. Meanwhile the write has no place in the window, which releases and reads need.
func (r *Room) awaitPause(ctx context.Context, req *request) error {
	if !r.pause.isOn() {
		return nil
	}
	r.leaveWindow(req)
	if err := r.pause.wait(ctx, r.Done(), req); err != nil {
		return err
	}
	return r.enterWindow(ctx, req)
}

// awaitRetry waits until a request that an overloaded node has refused may be sent again. Meanwhile it has no place in
// the window either.
func (r *Room) awaitRetry(ctx context.Context, req *request, cause *wire.Error, pause time.Duration) error {
	if req.pauses() {
		r.pause.begin(cause, pause)
		return r.awaitPause(ctx, req)
	}
	r.leaveWindow(req)
	if sleep(ctx, pause) != nil {
		return &InterruptedError{Do: req.do, Err: ctx.Err(), Last: cause}
	}
	return r.enterWindow(ctx, req)
}

func (p *writePause) isOn() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.turns != nil
}

// begin starts or extends the pause.
func (p *writePause) begin(cause *wire.Error, length time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if until := time.Now().Add(length); until.After(p.until) {
		p.until = until
	}
	if p.turns == nil {
		p.turns = newWindow(1)
	}
	p.cause, p.size = cause, 1
	p.turns.resize(p.size)
}

// wait returns when a write may be sent, or the room has ended. The write keeps its turn until end is called.
func (p *writePause) wait(ctx context.Context, roomEnded <-chan struct{}, req *request) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	var err error
	if turns := p.turns; turns != nil && !req.hasTurn {
		p.writers++
		p.mu.Unlock()
		err = turns.enter(ctx)
		p.mu.Lock()
		req.hasTurn = err == nil
		if err != nil {
			p.writers--
		}
	}
	for ended := false; req.hasTurn && err == nil && !ended && time.Now().Before(p.until); {
		left := time.Until(p.until)
		p.mu.Unlock()
		select {
		case <-time.After(left):
		case <-roomEnded:
			ended = true
		case <-ctx.Done():
			err = ctx.Err()
		}
		p.mu.Lock()
	}
	if err != nil {
		return &InterruptedError{Do: req.do, Err: err, Last: p.cause}
	}
	return nil
}

// end gives back the turn of a write, if it has one.
func (p *writePause) end(req *request) {
	if !req.hasTurn {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	req.hasTurn = false
	p.writers--
	p.turns.leave()
	if time.Now().Before(p.until) {
		return
	}
	p.size++
	p.turns.resize(p.size)
	if p.writers == 0 {
		p.turns = nil
	}
}
