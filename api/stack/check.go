package stack

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"conclave/client"
	"conclave/client/wire"
)

// Check compares what the clients saw with the log. Each complaint begins with the name of its checker. The checker
// "settles" needs the running clients, and is in settle.go.
func (r *Record) Check() []error {
	log, wrong := r.history.Log()
	return slices.Concat(wrong, r.check(newTruth(log, r.policyRevs)), r.checkShow(log), r.checkGallery(log))
}

func (r *Record) check(t *truth) []error {
	return slices.Concat(r.checkOnce(t), r.checkMirrors(t), r.checkSight(t), r.checkHolders(), r.checkFinalErrors(t))
}

// checkOnce (G9): each acknowledged call is in the log once, at its revision. One that was reported as not applied is
// not there, and no call is there twice.
func (r *Record) checkOnce(t *truth) (wrong []error) {
	for _, c := range r.calls {
		revs := t.written[c.value]
		if c.err == nil && !slices.Equal(revs, []uint64{c.rev}) ||
			c.err != nil && (len(revs) > 1 || len(revs) == 1 && !client.MayHaveApplied(c.err)) {
			wrong = append(wrong, fmt.Errorf("once: %s to %s in [%v, %v] got rev %d, error %s, but the log has it at %v",
				c.value, c.name, c.began, c.ended, c.rev, fmt.Sprint(c.err), revs))
		}
	}
	return wrong
}

// checkMirrors (G7, G8): at each revision that a watcher reports, its copy is the hall as its filters and rights show
// it. A peer is told of its new role just before the snapshot, so at that one revision it has its former rights.
func (r *Record) checkMirrors(t *truth) (wrong []error) {
	for _, w := range r.watchers {
		var last uint64 // the revision of the last update
		for _, c := range w.copies {
			rightsRev := c.rev
			if !c.snapshot && slices.ContainsFunc(t.roles[w.user], func(role term) bool { return role.rev == c.rev }) {
				rightsRev--
			}
			diff := w.differences(c.state, t.hallAt(c.rev), t.claimsAt(w.user, c.rev), t.rightsAt(w.user, hall, rightsRev))
			if c.rev < last {
				diff = append(diff, fmt.Sprint("it had been at rev ", last))
			}
			if last = c.rev; diff != nil {
				wrong = append(wrong, fmt.Errorf("mirror: %s with %+v at rev %d: %s (roles %v, policies %v)",
					w.user, w.stream, c.rev, strings.Join(diff, "; "), t.roles[w.user], t.policyRevs))
				break // what follows has the same cause
			}
		}
	}
	return wrong
}

// differences compares a copy with the whole state.
func (w *watcher) differences(got, whole, claims state, r rights) (diff []string) {
	all := maps.Clone(got)
	maps.Copy(all, whole)
	for it := range all {
		want := whole[it]
		if !w.selects(it) {
			want = ""
		} else if !r.allow(it) {
			want = claims[it]
		}
		// With these options, the watcher gets only what is its own.
		partial := it.kind == peer && w.stream.PeerCount || it.kind == holder && w.stream.OwnLocks
		if got[it] != want && !partial {
			diff = append(diff, fmt.Sprintf("%v is %.60q, want %.60q", it, got[it], want))
		}
	}
	slices.Sort(diff)
	return diff
}

// selects knows the kinds of filters that the storm uses.
func (w *watcher) selects(it item) bool {
	return slices.ContainsFunc(w.filters, func(f client.Filter) bool {
		switch it.kind {
		case peer:
			return slices.Contains(f.Types, client.EventPeer)
		case message:
			return matches(f.Topics, it.name)
		default:
			return matches(f.Keys, it.name)
		}
	})
}

// checkSight (G13): no frame has a key or a message that the watcher may not read at that revision, except for its
// own claim and the end of it.
func (r *Record) checkSight(t *truth) (wrong []error) {
	for _, s := range r.sightings {
		own := s.room == hall && slices.ContainsFunc(t.claims, func(c claim) bool {
			return c.user == s.user && c.item == s.item && c.from <= s.rev && s.rev <= c.to
		})
		if !own && !t.rightsAt(s.user, s.room, s.rev).allow(s.item) {
			wrong = append(wrong, fmt.Errorf("sight: %s was sent %v of the %s at rev %d (roles %v, policies %v)",
				s.user, s.item, s.room, s.rev, t.roles[s.user], t.policyRevs))
		}
	}
	return wrong
}

// checkHolders (G4, G5): two clients never believe in the lock at the same instant. A bubble has one clock, so this is
// exact.
func (r *Record) checkHolders() (wrong []error) {
	for i, a := range r.beliefs {
		for _, b := range r.beliefs[:i] {
			if max(a.from, b.from) < min(a.to, b.to) {
				wrong = append(wrong, fmt.Errorf("holders: both %v and %v held the lock", a, b))
			}
		}
	}
	return wrong
}

// checkFinalErrors: an error that tells a client to give up has a cause in the log.
func (r *Record) checkFinalErrors(t *truth) (wrong []error) {
	for _, c := range r.calls {
		if isFinal(c.err) && !t.explainsRefusal(c) {
			wrong = append(wrong, fmt.Errorf("final errors: %s to %s in [%v, %v] got %w (roles %v)",
				c.value, c.name, c.began, c.ended, c.err, t.roles[c.user]))
		}
	}
	for _, f := range r.failures {
		if !t.explainsFailure(f) {
			wrong = append(wrong, fmt.Errorf("final errors: %s: %s in the %s: %w", f.user, f.what, f.room, f.err))
		}
	}
	return wrong
}

func (t *truth) explainsRefusal(c call) bool {
	switch {
	case errors.Is(c.err, client.ErrForbidden):
		return strings.HasPrefix(c.name, "secret/") && t.wasGuest(c.user, c.began, c.ended)
	case errors.Is(c.err, client.ErrStaleFence), errors.Is(c.err, client.ErrNotHolder):
		return c.name == lockedKey && t.lost[c.user]
	}
	return false
}

func (t *truth) explainsFailure(f failure) bool {
	if closeCode(f.err) == wire.CloseRemoved {
		return t.removed[f.user]
	}
	ended := closeCode(f.err) == wire.CloseSessionEnded || errors.Is(f.err, client.ErrSessionEnded)
	// A visitor that has had no welcome does not know its session.
	return ended && f.room == lobby && (t.ended[f.session] || f.session == "" && len(t.ended) > 0)
}
