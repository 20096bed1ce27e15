package roomfile

import (
	"context"
	"errors"
	"time"

	"conclave/client"
	"conclave/client/wire"
)

// A restore waits for keys that an app has locked since it began, until it has written nothing for lockWait.
const (
	lockWait  = 10 * time.Second
	lockPause = 100 * time.Millisecond
)

// replace gives the live session the backup's entries. The session goes on, so its bans and locks stay, and no version
// is used twice. It changes nothing if a lock is in its way. If it fails later, it saves the session's former entries.
func (f *filler) replace(ctx context.Context) error {
	live := f.Session
	err := f.checkFit(ctx, client.FitQuery{
		GrowingKeys: f.size.keys, GrowingBytes: f.size.bytes, Lasting: f.File.Lasting, Reopen: f.File.Profile,
	})
	if err != nil {
		return err
	}
	former, err := f.allEntries(ctx)
	if err != nil {
		return err
	}
	f.Prune = true
	p, _ := f.newPlan(f.File, former)
	if err := f.checkLocks(ctx, p); err != nil {
		return err
	}
	f.Partial = true
	err = f.restore(ctx, f.File, former)
	if err != nil {
		f.rescue(live, former)
	}
	return err
}

// restore gives the session the backup's settings as far as it can, and then writes the entries.
func (f *filler) restore(ctx context.Context, rest *File, present entries) error {
	if !f.Opened && f.Session.Profile != f.File.Profile {
		// A policy or a larger profile may refuse this. The entries may fit anyway, and Warning tells.
		err := f.change(ctx, client.Profile(f.File.Profile), client.RaiseLimits())
		if err != nil && !isFinal(err) && !errors.Is(err, client.ErrConflict) {
			return err
		}
	}
	if f.File.Lasting && !f.Session.Lasting {
		if err := f.change(ctx, f.lifetime(true)...); err != nil {
			return err
		}
	}
	p, _ := f.newPlan(rest, present)
	var stuckSince time.Time
	for {
		err := f.run(ctx, p)
		f.count(p.ran)
		waiting := changesOf(p.writes[len(p.ran):])
		if !errors.Is(err, client.ErrLocked) {
			return err
		}
		if stuckSince.IsZero() || len(p.ran) > 0 {
			stuckSince = time.Now()
		}
		if time.Since(stuckSince) >= lockWait {
			f.Unwritten = len(waiting)
			return err
		}
		p, err = f.lockedLast(ctx, waiting, err)
		if err != nil {
			return err
		}
	}
}

// lockedLast plans changes again after a lock has refused one. Those of locked keys come last, and each by itself.
func (f *filler) lockedLast(ctx context.Context, changes []change, cause error) (*plan, error) {
	refusal, _ := errors.AsType[*wire.Error](cause)
	time.Sleep(lockPause) // the next request notices a signal
	held, err := f.heldLocks(ctx)
	var free []change
	var locked []*step
	for _, c := range changes {
		if held[entryName{c.Store, c.Key}] != nil || refusal.Details["key"] == c.Key {
			locked = append(locked, &step{changes: []change{c}})
		} else {
			free = append(free, c)
		}
	}
	return &plan{writes: append(divide(free), locked...)}, err
}
