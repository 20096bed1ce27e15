package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"time"
)

// languageArrivals is the rate of independent puts a second. It is within the capacity of the slowest client.
const languageArrivals = 1_000

// language is a runtime in which Conclave's clients are compared with an etcd client. Its load generator is in the
// directory "languages", and `make bench-languages` installs its dependencies.
type language struct {
	interpreter, program string
	etcd                 string // the name of etcd's client
	clients              []languageClient
}

// languageClient has the argument that selects a client in the program, and its label in the report.
type languageClient struct {
	name, detail string
	only         []string // the names of its rows; nil means all
}

// joinedRows are those of a client that joins. It uses one room, while the HTTP clients use manyRooms.
var joinedRows = []string{"put-64", "lock-64", "burst"}

var languages = []language{
	{"node", "languages/load.mjs", "etcd3", []languageClient{
		{"join-room", "Node, `joinRoom`", joinedRows},
		{"node-fetch", "Node, `nodeFetch`", nil},
		{"global-fetch", "Node, the default `fetch`", nil},
	}},
	{"languages/.venv/bin/python", "languages/load.py", "aetcd", []languageClient{
		{"join", "Python, `join`", joinedRows}, {"async-client", "Python, `AsyncClient`", nil},
	}},
}

// languageRow is a row of the report for each client that has it.
type languageRow struct {
	name, detail string
	better       judged
	step         step
}

func languageRows(p timing) (rows []languageRow) {
	seconds := p.measure.Seconds()
	for _, op := range [][2]string{
		{"put", "put"},
		{"get", "linearizable get"},
		{"lock", "lock and unlock"},
		{"transfer", "transfer with reads"},
		{"move", "transfer with `add`"},
		{"fenced", "fenced put"},
	} {
		for _, n := range callerCounts {
			repeat := step{Do: "repeat", Operation: op[0], Callers: n, Seconds: seconds}
			rows = append(rows, languageRow{fmt.Sprint(op[0], "-", n), op[1] + ", " + someCallers(n), byRate, repeat})
		}
	}
	arrive := step{Do: "arrive", Operation: "put", Rate: languageArrivals, Seconds: seconds}
	return append(rows,
		languageRow{"independent", "1,000 independent puts a second", byP50, arrive},
		languageRow{"burst", "4,000 puts at once", byRate, step{Do: "burst", Operation: "put", Callers: 4_000}},
		languageRow{"hold", "hold 5,000 locks", byCores, step{Do: "idle", Seconds: heldFor.Seconds()}},
	)
}

// languageBench is one invocation of "bench languages".
type languageBench struct {
	*results
	timing
	work string
	only *regexp.Regexp // selects workloads by their names
}

// benchLanguages measures one backend process in Node and in Python, on clusters with default flags.
func benchLanguages(ctx context.Context, args []string) error {
	flags := flag.NewFlagSet("languages", flag.ExitOnError)
	rounds := flags.Int("rounds", 3, "how often each client runs; locks are held only in the first round")
	only := flags.String("only", "", "run only the rows that match this `regexp`, such as node-fetch-put-256 or -64$")
	raw := flags.String("raw", "results/languages.json", "`file` for the results of all runs")
	page := flags.String("page", "", "Markdown `file` that has the markers for the report; empty: stdout")
	b := languageBench{results: &results{
		Date: time.Now().UTC().Format(time.DateOnly), Machine: machine(), Versions: map[string]string{},
		Command: "go run . " + strings.Join(os.Args[1:], " "),
	}}
	flags.DurationVar(&b.timing.measure, "duration", time.Second, "how long each row is measured")
	flags.DurationVar(&b.warmUp, "warm-up", time.Second, "how long each operation runs before the first row")
	err := flags.Parse(args)
	if err != nil {
		return err
	}
	if b.only, err = regexp.Compile(*only); err != nil {
		return fmt.Errorf("-only: %w", err)
	}
	if b.work, err = os.MkdirTemp("", "conclave-bench-"); err != nil {
		return err
	}
	defer os.RemoveAll(b.work)
	systems, err := build(b.work, []string{"conclave", "etcd"}, nil)
	if err != nil {
		return err
	}
	for _, s := range systems {
		b.Versions[s.name] = s.version
	}
	for _, l := range languages {
		version, err := exec.CommandContext(ctx, l.interpreter, l.program, "version").Output()
		if err != nil {
			return fmt.Errorf("run %s, which `make bench-languages` sets up: %w", l.program, err)
		}
		b.Machine += ", " + strings.TrimSpace(string(version))
	}
	for round := range *rounds {
		for _, s := range systems {
			if err := b.measureSystem(ctx, s, round+1); err != nil {
				return err
			}
		}
	}
	if len(b.Runs) == 0 {
		return fmt.Errorf("-only: no row matches %q", *only)
	}
	if err := save(b.results, *raw); err != nil {
		return err
	}
	return writePage(*page, "<!-- languages: begin -->", "<!-- languages: end -->", b.languageTable())
}

// measureSystem runs all clients of a system, one after the other, on a new cluster.
func (b languageBench) measureSystem(ctx context.Context, s *system, round int) error {
	c := &testCluster{system: s.defaults, work: b.work}
	defer c.end()
	for _, l := range languages {
		if s.name != product { // the clients of a language share the run of etcd's
			if err := b.measureClient(ctx, c, l, l.etcd, l.clients, round); err != nil {
				return err
			}
			continue
		}
		for i, client := range l.clients {
			if err := b.measureClient(ctx, c, l, client.name, l.clients[i:i+1], round); err != nil {
				return err
			}
		}
	}
	return nil
}

// measureClient runs one process with the named client, and records its figures in the rows of these clients.
func (b languageBench) measureClient(
	ctx context.Context, c *testCluster, l language, name string, of []languageClient, round int,
) error {
	rows := slices.DeleteFunc(languageRows(b.timing), func(row languageRow) bool {
		return len(b.workloadsOf(row, of)) == 0 || row.better == byCores && round > 1
	})
	if len(rows) == 0 {
		return nil
	}
	limit := 5*time.Minute + time.Duration(len(rows))*(b.warmUp+b.timing.measure)
	return c.use(ctx, limit, func(ctx context.Context, on *running) error {
		g, err := startGenerator(ctx, l, name, on, c.dir)
		if err != nil {
			return err
		}
		defer g.stop()
		if err := g.warmUp(rows, b.warmUp); err != nil {
			return err
		}
		for _, row := range rows {
			f, failure := g.measure(row)
			for _, w := range b.workloadsOf(row, of) {
				if err := b.add(run{Workload: w, System: c.system.name, Round: round, Figures: f}, failure); err != nil {
					return err
				}
			}
		}
		return ctx.Err()
	})
}

// workloadsOf returns the names under which these clients have a row, if they are selected.
func (b languageBench) workloadsOf(row languageRow, clients []languageClient) (names []string) {
	for _, c := range clients {
		name := c.name + "-" + row.name
		if (c.only == nil || slices.Contains(c.only, row.name)) && b.only.MatchString(name) {
			names = append(names, name)
		}
	}
	return names
}

// languageTable returns the comparison as Markdown.
func (r *results) languageTable() string {
	var b strings.Builder
	b.WriteString(r.origin())
	b.WriteString(tableHead("workload", "Conclave", "etcd", "against etcd", "p99, ms",
		"CPU time of the client, µs", "of the nodes, µs"))
	for _, l := range languages {
		for _, client := range l.clients {
			for _, row := range languageRows(timing{}) {
				w := workload{name: client.name + "-" + row.name, better: row.better}
				if len(r.of(w, product)) == 0 {
					continue
				}
				ratio := noFigure
				if median, low, high, ok := r.ratio(w, "etcd"); ok {
					ratio = fmt.Sprintf("**%.1f ×** (%.1f–%.1f)", median, low, high)
				}
				label := client.detail + ": " + row.detail
				if w.better != byRate {
					label += " (" + w.better.unit() + ")"
				}
				cells := append([]string{label}, r.medians(w, w.better.value)...)
				cells = append(cells, ratio)
				for _, figure := range []func(figures) float64{figures.p99, figures.client, figures.cpu} {
					cells = append(cells, strings.Join(r.medians(w, figure), "/"))
				}
				b.WriteString(tableRow(cells...))
			}
		}
	}
	b.WriteString("\nFigures without a unit are per second. The last three columns are Conclave/etcd.\n")
	b.WriteString("CPU time is per call, or per held lock and second.\n")
	return b.String() + r.failures()
}
