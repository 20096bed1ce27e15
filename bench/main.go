package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// run is one run of a workload on a fresh cluster of a system.
type run struct {
	Workload string  `json:"workload"`
	System   string  `json:"system"`
	Round    int     `json:"round"`
	Figures  figures `json:"figures"`
	Skipped  bool    `json:"skipped,omitempty"` // the system has no such operation
	Failure  string  `json:"failure,omitempty"` // why a peer has no figures
}

// results has everything that the report needs.
type results struct {
	Date     string            `json:"date"`
	Machine  string            `json:"machine"`
	Command  string            `json:"command"`
	Versions map[string]string `json:"versions"`
	Runs     []run             `json:"runs"`
}

func main() {
	log.SetFlags(log.Ltime)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	mode := ""
	if len(os.Args) > 1 {
		mode = os.Args[1]
	}
	var err error
	switch mode {
	case "growth":
		err = benchGrowth(ctx, os.Args[2:])
	case "full":
		err = benchFull(ctx, os.Args[2:])
	case "join":
		err = benchJoin(ctx, os.Args[2:])
	case "ephemeral":
		err = benchEphemeral(ctx, os.Args[2:])
	case "crowd":
		err = benchCrowd(ctx, os.Args[2:])
	case "rooms":
		err = benchRooms(ctx, os.Args[2:])
	case "languages":
		err = benchLanguages(ctx, os.Args[2:])
	case "java":
		err = benchJava(ctx, os.Args[2:])
	case "hold":
		err = holdPackets(os.Args[2:], os.Stdout)
	default:
		err = bench(ctx)
	}
	if err != nil {
		log.Fatal(err)
	}
}

func bench(ctx context.Context) error {
	var (
		only = flag.String("workloads", "",
			"run only the workloads with these comma-separated `names` or prefixes (put-1$: only that); empty: all but far-* "+
				"and defaults-*")
		against = flag.String("systems", "conclave,etcd,nats",
			"comma-separated `systems` to run, in this order; NAME=PATH is another build of Conclave")
		rounds = flag.Int("rounds", 3, "how often each workload runs on each system")
		keep   = flag.Bool("keep", false,
			"keep the clusters from round to round; many short rounds then tell small differences on a noisy machine")
		p    timing
		raw  = flag.String("raw", "results/peers.json", "`file` for the results of all runs")
		page = flag.String("page", "",
			"Markdown `file` for the report, between the markers of this program; empty: stdout")
		plot   = flag.String("plot", "", "SVG `file` for the plot of ratios; empty: none")
		render = flag.Bool("render", false, "do not measure: make the page and the plot from the raw file")
		flags  = flag.String("conclave-flags", "", "space-separated `flags` for conclave serve")
	)
	flag.DurationVar(&p.measure, "duration", 8*time.Second, "how long each run is measured")
	flag.DurationVar(&p.warmUp, "warm-up", 2*time.Second, "how long each runs before that")
	flag.IntVar(&valueBytes, "value-bytes", valueBytes, "the size of values, 32 or more")
	flag.IntVar(&roundSize, "round-size", roundSize, "how many puts start together in the workloads defaults-round-*")
	flag.Parse()
	if roundSize < 1 {
		return errors.New("-round-size: want 1 or more")
	}
	if valueBytes < 32 {
		return errors.New("-value-bytes: want 32 or more")
	}

	res := &results{
		Date: time.Now().UTC().Format(time.DateOnly), Machine: machine(), Versions: map[string]string{},
		Command: "go run . " + strings.Join(os.Args[1:], " "),
	}
	if *render {
		if err := read(res, *raw); err != nil {
			return err
		}
		return res.publish(*page, *plot)
	}

	var err error
	work, isolated := os.LookupEnv(workVariable)
	if isolated {
		err = command(ctx, "ip link set lo up")
	} else {
		work, err = os.MkdirTemp("", "conclave-bench-")
		defer os.RemoveAll(work)
	}
	if err != nil {
		return err
	}
	systems, err := build(work, strings.Split(*against, ","), strings.Fields(*flags))
	if err != nil {
		return err
	}
	far := func(w workload) bool { return w.roundTrip > 0 && wanted(w.name, *only) }
	if !isolated && slices.ContainsFunc(workloads(), far) {
		return inNamespace(ctx, work)
	}
	for _, s := range systems {
		res.Versions[s.name] = s.version
	}
	for _, w := range workloads() {
		if !wanted(w.name, *only) {
			continue
		}
		if err := res.measure(ctx, work, w, systems, p, *rounds, *keep); err != nil {
			return err
		}
		if err := save(res, *raw); err != nil {
			return err
		}
	}
	return res.publish(*page, *plot)
}

// measure lets the systems take turns at a workload.
func (r *results) measure(
	ctx context.Context, work string, w workload, systems []*system, p timing, rounds int, keep bool,
) error {
	clusters := map[*system]*testCluster{}
	defer func() {
		for _, c := range clusters {
			c.end()
		}
	}()
	if w.oneRound {
		rounds, keep = 1, false
	}
	for round := range rounds {
		for _, s := range systems {
			variant := s
			if w.defaults {
				variant = s.defaults
			}
			if w.secure {
				variant = s.secure
			}
			if variant == nil || w.skipsNATS && s.name == "NATS" {
				continue
			}
			if clusters[s] == nil {
				clusters[s] = &testCluster{system: variant, work: work}
			}
			var f figures
			var err error
			for i, row := range w.withEachClient() {
				if i == 0 || isConclave(s.name) {
					f, err = clusters[s].run(ctx, row, p)
				}
				if err != nil || !keep {
					clusters[s].end()
				}
				if ctx.Err() != nil {
					return ctx.Err()
				}
				if err := r.add(run{Workload: row.name, System: s.name, Round: round + 1, Figures: f}, err); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// run runs a workload once. A time limit ends it if it hangs.
func (c *testCluster) run(ctx context.Context, w workload, p timing) (f figures, err error) {
	err = c.use(ctx, 3*time.Minute+p.warmUp+p.measure, func(ctx context.Context, r *running) (err error) {
		if w.roundTrip > 0 {
			undo, err := separate(ctx, r.peerPorts, w.roundTrip)
			if err != nil {
				return err
			}
			defer undo()
			time.Sleep(c.system.learnsDistance)
		}
		f, err = w.run(ctx, r, p)
		return err
	})
	return f, err
}

// add notes how a run has ended. Only a failure of Conclave is an error: that of a peer leaves a gap in the report.
func (r *results) add(done run, err error) error {
	switch {
	case err == nil:
		log.Printf("%-14s %-9s %d: %s", done.Workload, done.System, done.Round, done.Figures)
	case errors.Is(err, errUnsupported):
		done.Skipped = true
	case done.System == product:
		return fmt.Errorf("%s on %s: %w", done.Workload, done.System, err)
	default:
		log.Printf("%-14s %-9s %d: FAILED: %v", done.Workload, done.System, done.Round, err)
		done.Figures = figures{}
		done.Failure, _, _ = strings.Cut(err.Error(), "\n")
	}
	r.Runs = append(r.Runs, done)
	return nil
}

// build builds the servers of the named systems.
func build(work string, names, conclaveFlags []string) ([]*system, error) {
	var list []*system
	for _, name := range names {
		var s *system
		var err error
		log.Printf("building %s", name)
		switch label, path, built := strings.Cut(name, "="); {
		case built:
			s = conclaveSystem(path, conclaveShape{voters: nodes, rooms: conclaveRooms, flags: conclaveFlags})
			s.name, s.version = label, filepath.Base(path)
		case name == "conclave":
			s, err = newConclave(work, conclaveFlags...)
		case name == "etcd":
			s, err = newEtcd(work)
		case name == "nats":
			s, err = newNATS(work)
		default:
			err = fmt.Errorf("-systems: there is no %q; want conclave, etcd, nats", name)
		}
		if err != nil {
			return nil, err
		}
		list = append(list, s)
	}
	return list, nil
}

func wanted(name, only string) bool {
	return only == "" && tableOf(name) == mainTable ||
		only != "" &&
			slices.ContainsFunc(strings.Split(only, ","), func(o string) bool { return strings.HasPrefix(name+"$", o) })
}

// onConclave runs f on a new cluster of Conclave.
func onConclave(ctx context.Context, f func(context.Context, *running) error) error {
	work, err := os.MkdirTemp("", "conclave-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	s, err := newConclave(work)
	if err != nil {
		return err
	}
	return once(ctx, work, s, 10*time.Minute, f)
}

// read reads what save has written.
func read(results any, path string) error {
	b, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(b, results); err != nil {
		return fmt.Errorf("read %s: %w", path, err)
	}
	return nil
}

// save writes results as JSON.
func save(results any, path string) error {
	b, err := json.MarshalIndent(results, "", "\t")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, append(b, '\n'), 0o644)
}

// String returns the figures on one line.
func (f figures) String() string {
	s := fmt.Sprintf("p50 %.2f ms, p99 %.2f ms, max %.1f ms", f.P50, f.P99, f.Max)
	if f.P50 == 0 && f.Seconds > 0 {
		s = fmt.Sprintf("%.2f s", f.Seconds)
	}
	if f.Rate > 0 && f.P50 == 0 && f.Seconds == 0 { // no latency was measured
		s = fmt.Sprintf("%.0f/s", f.Rate)
	} else if f.Rate > 0 {
		s = fmt.Sprintf("%.0f/s, %s", f.Rate, s)
	}
	if f.SlowestNode > 0 {
		s += fmt.Sprintf(", p50 of the slowest node %.2f ms", f.SlowestNode)
	}
	if f.CPU > 0 {
		s += fmt.Sprintf(", CPU %.1f µs", f.CPU)
	}
	if f.Client > 0 {
		s += fmt.Sprintf(", client %.1f µs", f.Client)
	}
	if f.CorePercent > 0 {
		s += fmt.Sprintf(", %.1f %% of a core", f.CorePercent)
	}
	if f.Gaps > 0 {
		s += fmt.Sprintf(", %d GAPS", f.Gaps)
	}
	return s
}
