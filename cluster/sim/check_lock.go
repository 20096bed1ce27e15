package sim

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"conclave/fsm"
	"conclave/lock"
)

// grant is the time during which one owner holds a lock.
type grant struct {
	at    place
	owner lock.Owner
	fence uint64
	mode  mode
	ended uint64 // revision; 0 while held
	state string // how it ended
}

// checkLocks checks the locks:
//
//   - The holders fit together in the lock's mode, and fences grow.
//   - Only holders write a locked key (G4).
//   - No lease ends before its TTL has passed (G5).
//   - Waiters get the lock in the order in which they queued (G6).
func (h *History) checkLocks(l *Log) (errs []error) {
	grants, errs := h.grants(l)
	for _, g := range grants {
		errs = append(errs, h.checkLease(l, g)...)
	}
	return append(errs, h.checkQueue(grants)...)
}

// mode is how an owner asks for a lock. Events do not contain it. But each owner of the workload always uses the same
// mode for a lock, so its requests tell the mode.
type mode struct {
	shared  bool
	permits int
}

type ownership struct {
	at    place
	owner lock.Owner
}

func (h *History) modes() map[ownership]mode {
	modes := map[ownership]mode{}
	for _, op := range h.Ops {
		if a := op.Command.Acquire; a != nil {
			by := ownership{place{op.Command.Room, a.Key}, op.Command.Caller.LockOwner()}
			modes[by] = mode{a.Lock.Shared, a.Lock.Permits}
		}
	}
	return modes
}

// admits reports whether g may hold the lock together with the current holders.
func (g *grant) admits(holders []*grant) bool {
	for _, other := range holders {
		if other.mode != g.mode || other.owner == g.owner {
			return false
		}
	}
	return len(holders) == 0 || g.mode.shared || len(holders) < g.mode.permits
}

// grants reads all grants from the log.
func (h *History) grants(l *Log) (all []*grant, errs []error) {
	modes := h.modes()
	held := map[place][]*grant{}
	last := map[place]uint64{}
	for _, f := range l.Frames {
		for _, e := range f.Events {
			at := place{f.Room, e.Key}
			holders := held[at]
			switch {
			case e.Type == fsm.EventPut && len(holders) > 0 &&
				!slices.ContainsFunc(holders, func(g *grant) bool { return wrote(e, g.owner) }):
				errs = append(errs, fmt.Errorf("rev %d: %+v wrote %s, which %v holds with fence %d",
					f.Rev, e.By, e.Key, holders[0].owner, holders[0].fence))
			case e.Type == fsm.EventSession && e.State == "ended":
				for at, ended := range held {
					if at.room != f.Room {
						continue
					}
					for _, g := range ended {
						g.ended, g.state = f.Rev, "session"
					}
					delete(held, at)
				}
			case e.Type != fsm.EventLock || e.State == "queue":
			case e.State == "acquired":
				g := &grant{at: at, owner: e.Owner, fence: e.Fence, mode: modes[ownership{at, e.Owner}]}
				if !g.admits(holders) {
					errs = append(errs, fmt.Errorf("rev %d: %v got %s (%+v) while %d hold it, first %v",
						f.Rev, e.Owner, e.Key, g.mode, len(holders), holders[0].owner))
				}
				if e.Fence <= last[at] {
					errs = append(errs, fmt.Errorf("rev %d: fence %d of %s after fence %d",
						f.Rev, e.Fence, e.Key, last[at]))
				}
				held[at], last[at] = append(holders, g), e.Fence
				all = append(all, g)
			default:
				i := slices.IndexFunc(holders, func(g *grant) bool { return g.fence == e.Fence })
				if i < 0 {
					errs = append(errs, fmt.Errorf("rev %d: fence %d of %s ended (%s), which was not held",
						f.Rev, e.Fence, e.Key, e.State))
					continue
				}
				holders[i].ended, holders[i].state = f.Rev, e.State
				held[at] = slices.Delete(holders, i, i+1)
			}
		}
	}
	return all, errs
}

// wrote reports whether an owner is the author of an event. A server client has the same name as owner and as user
// here.
func wrote(e *fsm.Event, owner lock.Owner) bool {
	if owner.Peer != "" {
		return e.By.Peer == owner.Peer
	}
	return e.By.Peer == "" && e.By.User == owner.Subject
}

// checkLease: a lease does not end before its TTL has passed since its last acknowledged renewal was sent.
func (h *History) checkLease(l *Log, g *grant) (errs []error) {
	if g.state != "expired" {
		return nil
	}
	over := l.seenAt(g.ended)
	for _, r := range h.Renewals {
		if r.Room == g.at.room && r.Key == g.at.key && r.Fence == g.fence && over < r.Sent+r.TTL {
			errs = append(errs, fmt.Errorf(
				"fence %d of %s expired at %v, %v before the end of its lease (renewed at %v)",
				g.fence, g.at.key, over, r.Sent+r.TTL-over, r.Sent))
		}
	}
	return errs
}

// turn is when the owner of a grant queued. If earlier waits of the owner have ended without the lock, it may have kept
// its place since the first of them.
type turn struct{ queued, keptSince uint64 }

// turns returns the turn of each grant that was waited for, by fence. A waiter's number is the revision at which it
// queued. An owner that has queued twice gets the lock in its first place, and that answers both.
func (h *History) turns(grants []*grant) map[place]map[uint64]turn {
	type granted struct {
		at    place
		fence uint64
	}
	owners := map[granted]lock.Owner{}
	for _, g := range grants {
		owners[granted{g.at, g.fence}] = g.owner
	}
	turns := map[place]map[uint64]turn{}
	kept := map[ownership]uint64{}
	for _, waiter := range slices.Sorted(maps.Keys(h.Grants)) {
		g := h.Grants[waiter]
		at := place{g.Room, g.Key}
		if g.Refusal != nil {
			if owner, ok := h.Owners[waiter]; ok {
				by := ownership{at, owner}
				kept[by] = cmp.Or(kept[by], waiter)
			}
			continue
		}
		if turns[at] == nil {
			turns[at] = map[uint64]turn{}
		}
		by := ownership{at, owners[granted{at, g.Fence}]}
		if _, ok := turns[at][g.Fence]; !ok {
			turns[at][g.Fence] = turn{waiter, cmp.Or(kept[by], waiter)}
		}
		delete(kept, by)
	}
	return turns
}

// checkQueue: waiters get a lock in the order in which they queued.
func (h *History) checkQueue(grants []*grant) (errs []error) {
	for at, turns := range h.turns(grants) {
		last := uint64(0)
		for _, fence := range slices.Sorted(maps.Keys(turns)) {
			if turns[fence].queued < last {
				errs = append(errs, fmt.Errorf("%s: fence %d went to who queued at rev %d, after who queued at rev %d",
					at.key, fence, turns[fence].queued, last))
			}
			last = max(last, turns[fence].keptSince)
		}
	}
	return errs
}
