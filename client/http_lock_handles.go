package client

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"
)

// lockHandles tracks the handles of an HTTP's locks. Calls with the same owner get the same grant, so a release through
// one handle must end the others before somebody else can get the lock.
type lockHandles struct {
	mu   sync.Mutex
	uses map[ownedLock][]*lockUse
}

// ownedLock is the path of a lock, and an owner.
type ownedLock struct{ path, owner string }

// lockUse is a release or an undo in flight, or a call of Lock from its first request to the end of its handle. The mu
// of lockHandles guards its fields.
type lockUse struct {
	of        ownedLock
	releasing uint64   // the fence, if this is a release
	lock      *Lock    // nil until the call has its grant
	released  []uint64 // the fences whose releases have overlapped with the call, until it has its grant

	undone chan struct{} // if this is an undo, it is closed at its end
}

// beginLock registers a call of Lock. The caller must call remove when the call has failed or its handle has ended.
func (s *lockHandles) beginLock(of ownedLock) *lockUse {
	s.mu.Lock()
	defer s.mu.Unlock()
	use := &lockUse{of: of}
	for _, other := range s.uses[of] {
		if other.releasing != 0 {
			use.released = append(use.released, other.releasing)
		}
	}
	s.add(use)
	return use
}

func (s *lockHandles) add(use *lockUse) {
	if s.uses == nil {
		s.uses = map[ownedLock][]*lockUse{}
	}
	s.uses[use.of] = append(s.uses[use.of], use)
}

func (s *lockHandles) remove(use *lockUse) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.uses[use.of] = slices.DeleteFunc(s.uses[use.of], func(other *lockUse) bool { return other == use })
	if len(s.uses[use.of]) == 0 {
		delete(s.uses, use.of)
	}
}

// wasReleased reports whether this client has released a grant during the call that has got it.
func (s *lockHandles) wasReleased(use *lockUse, fence uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Contains(use.released, fence)
}

// granted records the handle of a call, and ends it if its grant has been released meanwhile.
func (s *lockHandles) granted(use *lockUse, l *Lock) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if slices.Contains(use.released, l.fence) {
		l.endAs(string(LostReleased))
	}
	use.lock, use.released = l, nil
}

// live returns the handles of an owner's lock that have not ended, and for which match is true.
func (s *lockHandles) live(of ownedLock, match func(*Lock) bool) (locks []*Lock) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, use := range s.uses[of] {
		if use.lock != nil && use.lock.Err() == nil && match(use.lock) {
			locks = append(locks, use.lock)
		}
	}
	return locks
}

func (s *lockHandles) ofGrant(of ownedLock, fence uint64) []*Lock {
	return s.live(of, func(l *Lock) bool { return l.fence == fence })
}

// beginRelease ends the handles of a grant, including those that calls in progress get before done is called. It
// returns the context for the release, because ctx may derive from one of those handles.
//
// If the program itself has passed on an owner that was drawn for a handle, that handle ends as it does with Unlock.
func (s *lockHandles) beginRelease(
	ctx context.Context, of ownedLock, fence uint64, explicit bool,
) (_ context.Context, done func()) {
	release := &lockUse{of: of, releasing: fence}
	s.mu.Lock()
	for _, use := range s.uses[of] {
		if use.lock == nil && use.releasing == 0 {
			use.released = append(use.released, fence)
		}
	}
	s.add(release)
	s.mu.Unlock()
	ended := s.ofGrant(of, fence)
	for _, l := range ended {
		if explicit && !l.named {
			l.end(ErrReleased)
			l.keeper.forget(l) // only a lost lock does that itself
		} else {
			l.endAs(string(LostReleased))
		}
	}
	ctx, cancel := outlast(ctx, ended)
	return ctx, func() { cancel(); s.remove(release) }
}

// outlast returns a context that ends with ctx, unless the end of one of these locks is the cause. In that case, it
// lasts as long as their lease.
func outlast(ctx context.Context, ended []*Lock) (context.Context, func()) {
	if len(ended) == 0 {
		return ctx, func() {}
	}
	deadline := time.Now().Add(ended[0].lease)
	if own, ok := ctx.Deadline(); ok && own.Before(deadline) {
		deadline = own
	}
	detached, cancel := context.WithDeadline(context.WithoutCancel(ctx), deadline)
	stop := context.AfterFunc(ctx, func() {
		isCause := func(l *Lock) bool { return errors.Is(context.Cause(ctx), l.Err()) }
		if !slices.ContainsFunc(ended, isCause) && !errors.Is(ctx.Err(), context.DeadlineExceeded) {
			cancel()
		}
	})
	return detached, func() { stop(); cancel() }
}
