package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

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
	lacks        []string // the names of the operations that it does not have
}

// calls returns the operations that are measured with this client.
func (c languageClient) calls() []languageCall {
	lacks := func(call languageCall) bool { return slices.Contains(c.lacks, call.name) }
	return slices.DeleteFunc(slices.Clone(languageCalls), lacks)
}

var languages = []language{
	{"node", "languages/load.mjs", "etcd3", []languageClient{
		{"join-room", "Node, `joinRoom`", []string{"get"}}, // it reads its local copy
		{"node-fetch", "Node, `nodeFetch`", nil},
		{"global-fetch", "Node, the default `fetch`", nil},
		// This is the floor for a client over HTTP: a put without retries, timeouts or idempotency keys.
		{"bare-request", "Node, a bare `node:http` request", []string{"get", "lock", "burst"}},
	}},
	{"languages/.venv/bin/python", "languages/load.py", "aetcd", []languageClient{
		{"join", "Python, `join`", nil}, {"async-client", "Python, `AsyncClient`", nil},
	}},
}

// languageCall is an operation that the programs measure.
type languageCall struct{ name, detail string }

var languageCalls = []languageCall{
	{"put", "put"},
	{"get", "linearizable get"},
	{"lock", "lock and unlock of a new key"},
	{"burst", "4,000 puts at once"},
}

// benchLanguages measures one backend process in Node and in Python, on clusters with default flags.
func benchLanguages(ctx context.Context, args []string) error {
	flags := flag.NewFlagSet("languages", flag.ExitOnError)
	rounds := flags.Int("rounds", 3, "how often each client runs")
	raw := flags.String("raw", "results/languages.json", "`file` for the results of all runs")
	page := flags.String("page", "", "Markdown `file` that has the markers for the report; empty: stdout")
	var p timing
	flags.DurationVar(&p.measure, "duration", 2*time.Second, "how long each operation is measured")
	flags.DurationVar(&p.warmUp, "warm-up", 2*time.Second, "how long each runs before the first is measured")
	if err := flags.Parse(args); err != nil {
		return err
	}
	work, err := os.MkdirTemp("", "conclave-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	systems, err := build(work, []string{"conclave", "etcd"}, nil)
	if err != nil {
		return err
	}
	res := &results{
		Date: time.Now().UTC().Format(time.DateOnly), Machine: machine(), Versions: map[string]string{},
		Command: "go run . " + strings.Join(os.Args[1:], " "),
	}
	for _, s := range systems {
		res.Versions[s.name] = s.version
	}
	for _, l := range languages {
		version, err := exec.CommandContext(ctx, l.interpreter, l.program, "version").Output()
		if err != nil {
			return fmt.Errorf("run %s, which `make bench-languages` sets up: %w", l.program, err)
		}
		res.Machine += ", " + strings.TrimSpace(string(version))
	}
	for round := range *rounds {
		for _, s := range systems {
			if err := res.measureLanguages(ctx, work, s, p, round+1); err != nil {
				return err
			}
		}
	}
	if err := save(res, *raw); err != nil {
		return err
	}
	return writePage(*page, "<!-- languages: begin -->", "<!-- languages: end -->", res.languageTable())
}

// measureLanguages runs all clients of a system, one after the other, on a new cluster.
func (r *results) measureLanguages(ctx context.Context, work string, s *system, p timing, round int) error {
	c := &testCluster{system: s.defaults, work: work}
	defer c.end()
	for _, l := range languages {
		var rates map[string]figures
		for i, client := range l.clients {
			name := client.name
			if s.name != product {
				name = l.etcd
			}
			if s.name == product || i == 0 { // the rows of a language share the run of etcd's client
				limit := 2*time.Minute + 3*(p.warmUp+p.measure)
				err := c.use(ctx, limit, func(ctx context.Context, on *running) (err error) {
					rates, err = l.run(ctx, name, on.servers, c.dir, p)
					return err
				})
				if err != nil {
					return err
				}
			}
			for _, call := range client.calls() {
				done := run{Workload: client.name + "-" + call.name, System: s.name, Round: round}
				done.Figures = rates[call.name]
				if err := r.add(done, nil); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// run runs the language's program with one client, on the cluster that has its files in dir.
func (l language) run(
	ctx context.Context, client string, servers []string, dir string, p timing,
) (rates map[string]figures, err error) {
	secret, err := os.ReadFile(filepath.Join(dir, "app.secret"))
	if err != nil && !errors.Is(err, os.ErrNotExist) { // etcd has none
		return nil, err
	}
	cmd := exec.CommandContext(ctx, l.interpreter, l.program, client, strings.Join(servers, ","),
		strconv.Itoa(appGoroutines), strconv.Itoa(valueBytes),
		fmt.Sprint(p.warmUp.Seconds()), fmt.Sprint(p.measure.Seconds()))
	cmd.Env = append(os.Environ(), "CONCLAVE_SECRET="+string(secret), "PYTHONPATH=../sdk/python/src")
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err == nil {
		err = json.Unmarshal(out, &rates)
	}
	if err != nil {
		return nil, fmt.Errorf("run %s with %s: %w", l.program, client, err)
	}
	return rates, nil
}

// languageTable returns the comparison as Markdown.
func (r *results) languageTable() string {
	var b strings.Builder
	b.WriteString(r.origin())
	b.WriteString(tableHead("per second", "Conclave", "etcd", "against etcd", "CPU time of the two clients, µs"))
	for _, l := range languages {
		for _, client := range l.clients {
			for _, call := range client.calls() {
				w := workload{name: client.name + "-" + call.name, better: byRate}
				ratio := noFigure
				if median, low, high, ok := r.ratio(w, "etcd"); ok {
					ratio = fmt.Sprintf("**%.1f ×** (%.1f–%.1f)", median, low, high)
				}
				cells := append([]string{client.detail + ": " + call.detail}, r.medians(w, w.better.value)...)
				b.WriteString(tableRow(append(cells, ratio, strings.Join(r.medians(w, figures.client), " / "))...))
			}
		}
	}
	return b.String()
}
