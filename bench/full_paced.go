package main

import (
	"context"
	"log"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"conclave/cmd/conclave/load"
)

// pacedRun has the results of puts at a fixed rate.
type pacedRun struct {
	Puts   figures `json:"puts"`
	Failed int64   `json:"failed"`

	// Only of Conclave:
	Snapshots []int   `json:"snapshots,omitempty"` // how many each node has worked on
	SnapshotS float64 `json:"longest_snapshot_s,omitempty"`
	During    figures `json:"during_snapshots,omitzero"`
}

// paced overwrites random entries at a fixed rate, until done returns true or an error.
func (b *fullBench) paced(
	ctx context.Context, r *running, done func(elapsed time.Duration, snapshots []*snapshotFolder) (bool, error),
) (*pacedRun, error) {
	sessions, closeAll, err := dialAll(ctx, r.backends(), fullClients)
	if err != nil {
		return nil, err
	}
	defer closeAll()
	value := valueOf(0)
	put := func(lane int) error { return sessions[lane].put(ctx, b.randomKey(), value) }
	if err := load.InParallel(fullClients, put); err != nil { // makes the connections
		return nil, err
	}
	var watched []*snapshotFolder
	for _, p := range r.procs {
		if p.data != "" {
			watched = append(watched, &snapshotFolder{path: filepath.Join(p.data, "snapshots")})
		}
	}

	loading, stop := context.WithCancel(ctx)
	loop := openLoop{begin: time.Now(), every: time.Second / time.Duration(b.rate)}
	var putting sync.WaitGroup
	var failed atomic.Int64
	putting.Go(func() {
		_ = loop.run(loading, fullClients, func(lane, _ int) error {
			if err := put(lane); err != nil && failed.Add(1) == 1 {
				log.Printf("the first put that failed: %v", err)
			}
			return nil
		})
	})
	err = poll(ctx, func() (bool, error) {
		for _, w := range watched {
			if err := w.look(time.Now()); err != nil {
				return false, err
			}
		}
		return done(time.Since(loop.begin), watched)
	})
	stop()
	putting.Wait()
	if err != nil {
		return nil, err
	}
	run := summarizePaced(&loop, watched)
	run.Failed = failed.Load()
	log.Printf("%s; %d failed; snapshots %v", run.Puts, run.Failed, run.Snapshots)
	return run, nil
}

func summarizePaced(loop *openLoop, watched []*snapshotFolder) *pacedRun {
	run := new(pacedRun)
	var spans []span
	for _, w := range watched {
		before := len(spans)
		spans = append(spans, w.spans...)
		if !w.since.IsZero() {
			spans = append(spans, span{w.since, w.looked})
		}
		run.Snapshots = append(run.Snapshots, len(spans)-before)
	}
	for _, s := range spans {
		run.SnapshotS = max(run.SnapshotS, s.end.Sub(s.begin).Seconds())
	}
	run.During, _ = tellApart(loop.puts(), spans)
	_, run.Puts = tellApart(loop.puts(), nil)
	run.Puts.Seconds = time.Since(loop.begin).Seconds()
	run.Puts.Rate = float64(run.Puts.Count) / run.Puts.Seconds
	return run
}

// poll calls done ten times a second, until it returns true or an error.
func poll(ctx context.Context, done func() (bool, error)) error {
	for {
		if ok, err := done(); ok || err != nil {
			return err
		}
		if err := pause(ctx, 100*time.Millisecond); err != nil {
			return err
		}
	}
}

func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

// span is the time from the beginning to the end of a snapshot.
type span struct{ begin, end time.Time }

// tellApart returns the figures of the puts that overlap with a span, and of all others.
func tellApart(puts []timed, spans []span) (during, others figures) {
	with, without := new(load.Times), new(load.Times)
	for _, p := range puts {
		h := without
		for _, s := range spans {
			if p.due.Before(s.end) && p.due.Add(p.took).After(s.begin) {
				h = with
			}
		}
		h.Note(0, p.took)
	}
	return summarize(with), summarize(without)
}

// snapshotFolder is the folder of a node's snapshots. The name of an incomplete one ends in .tmp.
type snapshotFolder struct {
	path   string
	whole  map[string]bool // seen so far; nil before the first look
	since  time.Time       // when one was seen to be written; zero while none is
	looked time.Time
	spans  []span
}

// look notes what has changed since the last look.
func (w *snapshotFolder) look(now time.Time) error {
	entries, err := os.ReadDir(w.path)
	if err != nil {
		return err
	}
	first := w.whole == nil
	if first {
		w.whole = map[string]bool{}
	}
	writing, fresh := false, false
	for _, e := range entries {
		if name := e.Name(); strings.HasSuffix(name, ".tmp") {
			writing = true
		} else if !w.whole[name] {
			w.whole[name], fresh = true, true
		}
	}
	if fresh && !first {
		if w.since.IsZero() {
			w.since = w.looked // written between two looks
		}
		w.spans = append(w.spans, span{w.since, now})
		w.since = time.Time{}
	}
	if !writing {
		w.since = time.Time{}
	} else if w.since.IsZero() {
		w.since = now
	}
	w.looked = now
	return nil
}
