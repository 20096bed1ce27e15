package client

import (
	"context"
	"time"
)

// undo releases what the acquire may have taken, which nobody waits for any more. It follows the rule H9 of
// writing-a-client.md, and works in the background unless the client is closed.
func (w *lockWait) undo(ctx context.Context) {
	done := w.h.handles.beginUndo(w.o.ownedLock(w.room, w.key))
	work := func() {
		defer done()
		ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
		defer cancel()
		defer context.AfterFunc(w.h.ctx, func() { time.AfterFunc(lateRelease, cancel) })()
		if err := w.releaseGrant(ctx); err != nil {
			w.h.log.Debug("a lock may end only with its lease", "room", w.room, "key", w.key, "err", err)
		}
	}
	if w.h.ctx.Err() != nil {
		work()
	} else {
		w.h.work.Go(work)
	}
}

// releaseGrant acquires the lock again, because only that tells the fence of an owner's grant.
func (w *lockWait) releaseGrant(ctx context.Context) error {
	if batch := w.call.leftBatch; batch != nil { // it must not overtake the acquire
		select {
		case <-batch:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	h, o := w.h, w.o
	o.wait, o.request.idempotencyKey, o.request.open, o.request.lasting = 0, "", 0, false
	again := h.newLockWait(w.room, w.key, o)
	again.undoesFor = min(max(o.ttl, h.patience), repeatLimit)
	if o.named { // later on, the grant could be that of another process with this name
		again.undoesFor = lateRelease
	}
	limited, cancel := context.WithTimeout(ctx, again.undoesFor)
	defer cancel()
	g, err := again.run(limited)
	if err != nil || g.Fence == o.inherited {
		return err
	}
	return h.release(ctx, again.call.path, g.Fence, g.Owner, false)
}

// beginUndo makes later calls of the owner wait until done is called.
func (s *lockHandles) beginUndo(of ownedLock) (done func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	undo := &lockUse{of: of, undone: make(chan struct{})}
	s.add(undo)
	return func() {
		s.remove(undo)
		close(undo.undone)
	}
}

// awaitUndos waits for the undos of the owner's earlier calls, which would release the grant of the next one.
func (s *lockHandles) awaitUndos(ctx context.Context, of ownedLock) error {
	var pending []chan struct{}
	s.mu.Lock()
	for _, use := range s.uses[of] {
		if use.undone != nil {
			pending = append(pending, use.undone)
		}
	}
	s.mu.Unlock()
	for _, undone := range pending {
		select {
		case <-undone:
		case <-ctx.Done():
			return &InterruptedError{Do: "POST " + of.path, Err: ctx.Err()}
		}
	}
	return nil
}
