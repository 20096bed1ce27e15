package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// step is a line of a load generator's input. The generator runs it, and prints a stepResult.
type step struct {
	// Do is one of:
	//   - repeat: each of the Callers repeats the Operation without a pause, for Seconds.
	//   - arrive: the Operation starts Rate times a second with random gaps, for Seconds.
	//   - burst: the Operation starts Callers times at once.
	//   - bank: it opens Rooms accounts, and takes the leader's lock.
	//   - acquire: Callers take Locks locks between them, evenly over Seconds, which are then renewed.
	//   - idle: nothing but those renewals happens for Seconds.
	//   - release: Callers release those locks. It fails if one was lost.
	Do        string  `json:"do"`
	Operation string  `json:"operation"` // put, get, lock, or transfer, move or fenced: see bank
	Callers   int     `json:"callers"`
	Seconds   float64 `json:"seconds"`
	Rate      int     `json:"rate"`
	Locks     int     `json:"locks"`
	Rooms     int     `json:"rooms"`
}

var bankOperations = []string{"transfer", "move", "fenced"}

type stepResult struct {
	Latencies []float64 `json:"latencies_ms"` // one for each call, in ascending order
	Seconds   float64   `json:"seconds"`
	CPU       float64   `json:"cpu_seconds"` // of the generator
	Error     string    `json:"error"`

	nodesCPU time.Duration
}

// generator is a running load generator in another language.
type generator struct {
	cluster *running
	cmd     *exec.Cmd
	steps   io.WriteCloser
	results *json.Decoder
}

// startGenerator runs the language's program with one client, on the cluster that has its files in dir.
func startGenerator(ctx context.Context, l language, client string, on *running, dir string) (*generator, error) {
	secret, err := os.ReadFile(filepath.Join(dir, "app.secret"))
	if err != nil && !errors.Is(err, os.ErrNotExist) { // etcd has none
		return nil, err
	}
	cmd := exec.CommandContext(ctx, l.interpreter, l.program, client, strings.Join(on.servers, ","),
		strconv.Itoa(manyRooms), strconv.Itoa(valueBytes), strconv.Itoa(leaseSeconds))
	cmd.Env = append(os.Environ(), "CONCLAVE_SECRET="+string(secret), "PYTHONPATH=../sdk/python/src")
	cmd.Stderr = os.Stderr
	steps, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	return &generator{on, cmd, steps, json.NewDecoder(out)}, cmd.Start()
}

func (g *generator) stop() {
	_ = g.steps.Close()
	_ = g.cmd.Wait() // a failure has shown in a step
}

// warmUp opens the rooms, writes the keys that gets read, and runs each operation of these rows.
func (g *generator) warmUp(rows []languageRow, each time.Duration) error {
	most := slices.Max(callerCounts)
	steps := []step{{Do: "burst", Operation: "put", Callers: most}}
	usesBank := func(row languageRow) bool { return slices.Contains(bankOperations, row.step.Operation) }
	if slices.ContainsFunc(rows, usesBank) {
		steps = append(steps, step{Do: "bank", Rooms: accountRooms})
	}
	for _, row := range rows {
		s := step{Do: "repeat", Operation: row.step.Operation, Callers: most, Seconds: each.Seconds()}
		if s.Operation != "" && !slices.Contains(steps, s) {
			steps = append(steps, s)
		}
	}
	for _, s := range steps {
		if _, err := g.run(s); err != nil {
			return err
		}
	}
	return nil
}

func (g *generator) measure(row languageRow) (figures, error) {
	if row.better == byCores {
		return g.hold(row.step)
	}
	r, err := g.run(row.step)
	if err != nil {
		return figures{}, err
	}
	n := len(r.Latencies)
	if n == 0 {
		return figures{}, errors.New("no call was made")
	}
	f := figures{Rate: float64(n) / r.Seconds, P50: r.Latencies[n/2], P99: r.Latencies[n*99/100], Max: r.Latencies[n-1]}
	f.Client = r.CPU * 1e6 / float64(n)
	return f.costing(r.nodesCPU, n), nil
}

// hold measures the step while the generator holds heldLocks locks.
func (g *generator) hold(idle step) (figures, error) {
	acquire := step{Do: "acquire", Callers: appGoroutines, Locks: heldLocks, Seconds: takenOver.Seconds()}
	if _, err := g.run(acquire); err != nil {
		return figures{}, err
	}
	r, err := g.run(idle)
	if err != nil {
		return figures{}, err
	}
	_, err = g.run(step{Do: "release", Callers: appGoroutines})
	return holding(r.nodesCPU, time.Duration(r.CPU*1e9), time.Duration(r.Seconds*1e9)), err
}

func (g *generator) run(s step) (r stepResult, err error) {
	before, err := g.cluster.cpu()
	if err == nil {
		err = json.NewEncoder(g.steps).Encode(s)
	}
	if err == nil {
		err = g.results.Decode(&r)
	}
	if err == nil && r.Error != "" {
		err = errors.New(r.Error)
	}
	if err != nil {
		return r, fmt.Errorf("%s %s with %s: %w", s.Do, s.Operation, g.cmd.Args[2], err)
	}
	after, err := g.cluster.cpu()
	r.nodesCPU = after - before
	return r, err
}
