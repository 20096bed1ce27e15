package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	fullPerRoom = 1000
	fullClients = 64
)

// fullBench is "bench full". In each round, it fills each system once, and takes all figures from that cluster.
type fullBench struct {
	entries, rate  int
	rest, duration time.Duration
	flatOut        timing
	parts          string
}

// fullPart is one measurement on a filled cluster.
type fullPart struct {
	name         string
	onlyConclave bool
	run          func(context.Context, *running, *fullFigures) error
}

// allParts returns the parts in the order in which they run.
func (b *fullBench) allParts() []fullPart {
	return []fullPart{
		{"paced", false, b.measurePaced},
		{"throughput", false, b.measureThroughput},
		{"backend", false, b.measureBackend},
		{"restart", false, b.measureRestart},
		{"backup", true, b.measureBackup},
		{"join", true, b.measureJoin}, // a restored cluster lacks the beginning of its log, as an old one does
	}
}

func benchFull(ctx context.Context, args []string) error {
	b := fullBench{flatOut: timing{warmUp: time.Second}}
	f := flag.NewFlagSet("full", flag.ExitOnError)
	var (
		against = f.String("systems", "conclave,etcd,nats",
			"comma-separated `systems` to run, in this order; NAME=PATH is another build of Conclave")
		flags  = f.String("conclave-flags", "", "space-separated `flags` for conclave serve")
		raw    = f.String("raw", "results/full.json", "`file` for all results")
		page   = f.String("page", "", "Markdown `file` for the report, between its markers; empty: stdout")
		render = f.Bool("render", false, "do not measure: make the page from the raw file")
		rounds = f.Int("rounds", 1, "how often each system is filled and measured; the report has medians and ranges")
		update = f.Bool("update", false, "keep the results of the other systems in the raw file")
	)
	f.IntVar(&b.entries, "entries", 1_000_000, "`number` of entries, a multiple of 1,000")
	f.IntVar(&b.rate, "rate", 800, "`puts` a second in the paced runs")
	f.DurationVar(&b.rest, "pause", 20*time.Second, "how long a cluster rests after it is filled")
	f.DurationVar(&b.duration, "paced", 100*time.Second, "how long a paced run lasts")
	f.DurationVar(&b.flatOut.measure, "duration", 10*time.Second, "how long throughput is measured")
	f.StringVar(&b.parts, "parts", "",
		"comma-separated `names` of paced, throughput, backend, restart, backup (with snapshots), join; empty: all")
	_ = f.Parse(args) // it exits
	if b.entries < 1 || b.entries%fullPerRoom != 0 || b.rate < 1 || *rounds < 1 {
		return errors.New("want a positive -rate and -rounds, and a positive multiple of 1,000 for -entries")
	}

	setup := fullSetup{Machine: machine(), Entries: b.entries, Rate: b.rate, PacedS: b.duration.Seconds()}
	res := &fullResults{fullSetup: setup, Command: strings.Join(append([]string{"go run . full"}, args...), " ")}
	if *render || *update {
		if err := read(res, *raw); err != nil {
			return err
		}
	}
	if *render {
		return res.publish(*page)
	}
	if res.fullSetup != setup {
		return fmt.Errorf("-update: %s was measured with %+v", *raw, res.fullSetup)
	}
	res.Date = time.Now().UTC().Format(time.DateOnly)

	work, err := os.MkdirTemp("", "conclave-full-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	systems, err := build(work, strings.Split(*against, ","), strings.Fields(*flags))
	if err != nil {
		return err
	}
	var failed error
	for _, s := range systems {
		res.Systems = slices.DeleteFunc(res.Systems, func(old *fullFigures) bool { return old.System == s.name })
	}
	for _, s := range slices.Repeat(systems, *rounds) {
		got := &fullFigures{System: s.name, Version: s.version}
		err := once(ctx, work, s, 15*time.Minute+b.rest+2*b.duration, func(ctx context.Context, r *running) error {
			return b.measure(ctx, r, got)
		})
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			got.Failure, _, _ = strings.Cut(err.Error(), "\n")
			log.Printf("%s FAILED: %s", s.name, got.Failure)
			failed = errors.Join(failed, fmt.Errorf("%s: %w", s.name, err))
		}
		res.Systems = append(res.Systems, got)
		if err := save(res, *raw); err != nil {
			return err
		}
	}
	return errors.Join(failed, res.publish(*page))
}

func (b *fullBench) measure(ctx context.Context, r *running, f *fullFigures) error {
	defer f.sampleAnonymous(ctx, r.procs)()
	begun := time.Now()
	if err := r.fill(ctx, b.entries/fullPerRoom, fullPerRoom); err != nil {
		return err
	}
	f.FillS = time.Since(begun).Seconds()
	log.Printf("%s: filled in %.1f s", f.System, f.FillS)
	if err := errors.Join(pause(ctx, b.rest), f.notePeak(r)); err != nil {
		return err
	}
	for _, part := range b.allParts() {
		if !wanted(part.name, b.parts) || part.onlyConclave && r.procs[0].data == "" {
			continue
		}
		log.Printf("%s: %s (peak memory so far: %.0f MB)", f.System, part.name, f.PeakMB)
		if err := errors.Join(part.run(ctx, r, f), f.notePeak(r)); err != nil {
			return fmt.Errorf("%s: %w", part.name, err)
		}
	}
	return nil
}

// sampleAnonymous notes the peak of the memory that the kernel cannot reclaim, until stop is called. Linux keeps a peak
// only for the whole resident set, which includes the pages of mapped files.
func (f *fullFigures) sampleAnonymous(ctx context.Context, procs []*process) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var sampler sync.WaitGroup
	sampler.Go(func() {
		for pause(ctx, 100*time.Millisecond) == nil {
			for _, p := range procs {
				status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.pid.Load())) // the node may be down
				_, rest, _ := strings.Cut(string(status), "RssAnon:")
				var kb float64
				if _, err := fmt.Sscan(rest, &kb); err == nil {
					f.AnonymousMB = max(f.AnonymousMB, kb*1024/1e6)
				}
			}
		}
	})
	return func() {
		cancel()
		sampler.Wait()
	}
}

// notePeak must be called before nodes are killed.
func (f *fullFigures) notePeak(r *running) error {
	for _, p := range r.procs {
		_, most, err := p.memory()
		if err != nil {
			return err
		}
		f.PeakMB = max(f.PeakMB, most/1e6)
	}
	if f.RestartS == 0 && f.Join == nil && f.BackupS == 0 {
		f.LoadPeakMB = f.PeakMB
	}
	return nil
}

func (b *fullBench) randomKey() string {
	return filledKey(rand.IntN(b.entries/fullPerRoom), rand.IntN(fullPerRoom))
}

func (b *fullBench) measurePaced(ctx context.Context, r *running, f *fullFigures) (err error) {
	f.Paced, err = b.paced(ctx, r, func(elapsed time.Duration, _ []*snapshotFolder) (bool, error) {
		return elapsed >= b.duration, nil
	})
	return err
}

func (b *fullBench) measureThroughput(ctx context.Context, r *running, f *fullFigures) (err error) {
	f.Throughput, err = closedLoop(fullClients, func(ctx context.Context, s session, _ int, v []byte) (bool, error) {
		return true, s.put(ctx, b.randomKey(), v)
	})(ctx, r.backends(), b.flatOut)
	log.Print(f.Throughput)
	return err
}

// measureBackend has all callers share one client. Only then can Conclave's puts form batches.
func (b *fullBench) measureBackend(ctx context.Context, r *running, f *fullFigures) error {
	backend, err := r.dialApp(ctx, 0, overHTTP)
	if err != nil {
		return err
	}
	defer backend.close()
	f.Backend, err = r.load(ctx, fullClients, b.flatOut, func(int) (bool, error) {
		return true, backend.overwrite(ctx, b.randomKey())
	})
	log.Print(f.Backend)
	return err
}

func (b *fullBench) measureRestart(ctx context.Context, r *running, f *fullFigures) (err error) {
	for _, p := range r.procs {
		p.kill()
	}
	f.RestartS, err = b.startUntilWrite(ctx, r)
	return err
}

// startUntilWrite starts the nodes, and returns the seconds until the first write succeeds. A new client tries ten
// times a second, so that no client's backoff counts.
func (b *fullBench) startUntilWrite(ctx context.Context, r *running) (float64, error) {
	begun := time.Now()
	if err := startAll(r.procs); err != nil {
		return 0, err
	}
	r.share = math.MaxInt
	defer func() { r.share = sharedConns }()
	var attempts sync.WaitGroup
	defer attempts.Wait()
	ctx, cancel := context.WithTimeout(ctx, 3*time.Minute)
	defer cancel()
	var first sync.Once
	var took time.Duration
	for i := sharedConns; pause(ctx, 100*time.Millisecond) == nil; i++ {
		if slices.ContainsFunc(r.procs, (*process).ended) {
			return 0, errors.New("a node has ended")
		}
		if !accepts(r.servers[i%nodes]) {
			continue
		}
		attempts.Go(func() {
			if b.putOnce(ctx, r, i) == nil {
				first.Do(func() { took = time.Since(begun) })
				cancel()
			}
		})
	}
	attempts.Wait()
	if took == 0 {
		return 0, fmt.Errorf("wait for the first write: %w", ctx.Err())
	}
	log.Printf("first write after %.1f s", took.Seconds())
	return took.Seconds(), nil
}

func (b *fullBench) putOnce(ctx context.Context, r *running, client int) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	s, err := r.backends().dial(ctx, client)
	if err != nil {
		return err
	}
	defer s.close()
	return s.put(ctx, b.randomKey(), valueOf(0))
}
