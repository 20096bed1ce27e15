package backups

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"conclave/cmd/conclave/internal/backupfile"
	"conclave/fsm"
)

// smallDisk has 200 MB, with a node's data and twelve hourly backups of 3 MB.
type smallDisk struct {
	*Schedule
	t      *testing.T
	root   string
	view   *fsm.View
	others float64 // the bytes of another program
	greedy bool    // it takes whatever is free
	log    strings.Builder
}

func newSmallDisk(t *testing.T) *smallDisk {
	view, backup := backupOf(t, "ours")
	d := &smallDisk{t: t, root: t.TempDir(), view: view}
	for hour := range 12 {
		at := time.Now().Add(-time.Duration(hour) * time.Hour).UTC()
		d.write("backups/conclave-n1-"+at.Format(backupfile.TimeLayout)+backupfile.Suffix, backup, 3e6)
	}
	d.write("data/raft.db", nil, 1e6)
	store, _ := backupfile.OpenStore(filepath.Join(d.root, "backups"))
	d.Schedule = &Schedule{
		Store: store, Node: "n1", Data: filepath.Join(d.root, "data"), Every: time.Hour, Keep: Retention{Latest: 12},
		spaceAt: func(string) Space { return Space{d.free(), 200e6} },
	}
	return d
}

func (d *smallDisk) write(name string, head []byte, size int64) {
	path := filepath.Join(d.root, name)
	if os.MkdirAll(filepath.Dir(path), 0o700) != nil || os.WriteFile(path, head, 0o600) != nil || os.Truncate(path, size) != nil {
		d.t.Fatal("cannot write", path)
	}
}

func (d *smallDisk) free() float64 {
	if d.greedy {
		return 0
	}
	return max(0, 200e6-d.others-SizeOnDisk(d.root))
}

func (d *smallDisk) logger() *slog.Logger { return slog.New(slog.NewTextHandler(&d.log, nil)) }

// run returns the last advice.
func (d *smallDisk) run(duration time.Duration) (told string) {
	ctx, cancel := context.WithTimeout(d.t.Context(), duration)
	defer cancel()
	d.Run(ctx, func() *fsm.View { return d.view },
		func(_ string, advice ...string) { told = strings.Join(advice, "") }, d.logger())
	return told
}

func (d *smallDisk) lost(want int, when string) {
	d.t.Helper()
	left, _ := d.Store.List(d.t.Context())
	if logged := strings.Count(d.log.String(), "deleted a backup"); 12-len(left) != want || logged != want {
		d.t.Errorf("%s: %d backups are gone and %d are logged, want %d", when, 12-len(left), logged, want)
	}
}

func TestSpace_another_program_costs_backups_only_while_that_helps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newSmallDisk(t)
		d.run(time.Second)
		d.others = 163e6
		d.run(30 * time.Second)
		d.others = 0
		d.run(2 * time.Second)
		d.lost(0, "after a spike")

		d.greedy = true
		if told := d.run(5 * time.Minute); !strings.Contains(told, "fewer than 12") {
			t.Errorf("got the advice %q", told)
		}
		d.lost(1, "beside a program that keeps writing")
		d.greedy = false
		if told := d.run(2 * time.Second); told != "" {
			t.Errorf("with space again, got the advice %q", told)
		}

		d.others = 111e6
		d.run(6 * time.Minute)
		d.lost(4, "beside a program that keeps its files")
	})
}

func TestSpace_the_data_gets_space_at_once(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newSmallDisk(t)
		d.run(time.Second)
		d.write("data/raft.db", nil, 110e6)
		d.run(time.Millisecond)
		d.lost(3, "after the log has grown")
	})
}

func TestSpace_a_start_frees_only_what_it_needs(t *testing.T) {
	for greedy, want := range map[bool]int{true: 1, false: 9} {
		synctest.Test(t, func(t *testing.T) {
			d := newSmallDisk(t)
			d.others, d.greedy = 163e6, greedy
			_ = d.BeforeStart(t.Context(), d.logger()) // the disk stays short of space
			d.lost(want, "after a start on a full disk")
		})
	}
}

func TestSpace_repeated_starts_do_not_feed_another_program(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newSmallDisk(t)
		d.greedy = true
		start := func() {
			d.short = shortage{}
			_ = d.BeforeStart(t.Context(), d.logger())
		}
		for range 10 {
			start()
		}
		d.lost(1, "after ten starts")
		time.Sleep(2 * roomMemory)
		start()
		d.lost(2, "when that is long ago")
	})
}
