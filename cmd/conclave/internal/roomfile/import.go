package roomfile

import (
	"context"

	"conclave/client"
)

// importFile writes what differs from the file. It refuses a file that the room cannot hold before it changes an entry.
func (f *filler) importFile(ctx context.Context, present entries) error {
	p, after := f.newPlan(f.File, present)
	f.size = newRoomSize(after)
	persists := f.File.Lasting && !f.Session.Lasting
	if persists || len(p.writes)+len(p.prunes) > 1 {
		if err := f.checkImport(ctx, p, persists); err != nil {
			return err
		}
	}
	// A room cannot become temporary again. So it becomes persistent last, unless the file needs the higher limits.
	if persists && f.size.exceeds(f.Session.Limits) != nil {
		if err := f.change(ctx, f.lifetime(true)...); err != nil {
			return err
		}
		f.MadeLasting, persists = true, false
	}
	err := f.run(ctx, p)
	if err == nil && persists {
		err = f.change(ctx, f.lifetime(true)...)
	}
	f.count(p.ran)
	f.Partial = len(p.ran) > 0 || client.MayHaveApplied(err)
	if isFinal(err) && len(p.ran) > 0 {
		f.takeBack(ctx, p.ran, present)
	}
	return err
}

// checkImport refuses a plan before its first step, because the servers would refuse only the step that is at fault.
func (f *filler) checkImport(ctx context.Context, p *plan, persists bool) error {
	query := client.FitQuery{GrowingKeys: p.growing.Keys, GrowingBytes: p.growing.Bytes, Lasting: persists}
	if err := f.checkFit(ctx, query); err != nil || f.Session.Counts.Locks == 0 {
		return err
	}
	return f.checkLocks(ctx, p)
}
