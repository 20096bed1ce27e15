package load

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"conclave/cmd/conclave/internal/cli"
)

// Report is what `conclave bench` prints.
type Report struct {
	Workload    string           `json:"workload"`
	Settings    Settings         `json:"settings"`
	Seconds     float64          `json:"seconds"` // measured
	Interrupted bool             `json:"interrupted"`
	Operations  []Operation      `json:"operations"`
	Counts      map[string]int64 `json:"counts,omitempty"`
}

// Settings are the flags that the figures depend on.
type Settings struct {
	Servers     int     `json:"servers"`
	Profile     string  `json:"profile"`
	Connections int     `json:"connections"`
	InFlight    int     `json:"in_flight,omitempty"`
	Rooms       int     `json:"rooms"`
	ValueBytes  int     `json:"value_bytes"`
	Rate        float64 `json:"rate,omitempty"`
	WarmUpMs    int64   `json:"warm_up_ms"`
	// MovesPerSecond is the rate of each cursor of `bench ephemeral`.
	MovesPerSecond float64 `json:"moves_per_second,omitempty"`
}

// Operation is one kind of operation. Count is the number of measured latencies, which are in microseconds.
type Operation struct {
	Operation string           `json:"operation"`
	Count     int64            `json:"count"`
	PerSecond float64          `json:"per_second"`
	Latency   Latency          `json:"latency_us"`
	Errors    map[string]int64 `json:"errors,omitempty"`
}

// Latency has the times of one kind of operation, in microseconds.
type Latency struct {
	Mean float64 `json:"mean"`
	P50  float64 `json:"p50"`
	P90  float64 `json:"p90"`
	P99  float64 `json:"p99"`
	P999 float64 `json:"p999"`
	Max  float64 `json:"max"`
}

// report returns the report of a run.
func (b *bench) report(workload string, rooms int, t *tally) *Report {
	now := time.Now()
	r := &Report{
		Workload: workload,
		Settings: Settings{
			Servers: len(b.Servers), Profile: b.profile, Connections: b.connections, InFlight: b.inFlight,
			Rooms: rooms, ValueBytes: b.size, Rate: b.rate, WarmUpMs: b.warmUp.Milliseconds(),
		},
		Counts: map[string]int64{},
	}
	if now.After(t.end) {
		now = t.end
	}
	r.Seconds = max(0, now.Sub(t.begin).Seconds())
	for _, kind := range t.rows {
		out := Operation{Operation: kind.name, Errors: maps.Clone(kind.errors)}
		out.Count, out.Latency = kind.Summary()
		if busy := time.Duration(kind.busy.Load()); busy > 0 {
			out.PerSecond = float64(out.Count) / busy.Seconds()
		} else if r.Seconds > 0 {
			out.PerSecond = float64(kind.inTime.Load()) / r.Seconds
		}
		r.Operations = append(r.Operations, out)
	}
	return r
}

// table prints the report for people.
func (r *Report) table(w io.Writer) {
	s := r.Settings
	fmt.Fprintf(w, "%s: connections %d", r.Workload, s.Connections)
	if s.InFlight > 0 {
		fmt.Fprintf(w, ", in flight %d each", s.InFlight)
	}
	fmt.Fprintf(w, ", rooms %d (%s), value %d bytes", s.Rooms, s.Profile, s.ValueBytes)
	if s.Rate > 0 {
		fmt.Fprintf(w, ", rate %g/s", s.Rate)
	}
	if s.MovesPerSecond > 0 {
		fmt.Fprintf(w, ", moves of a cursor %g/s", s.MovesPerSecond)
	}
	fmt.Fprintln(w)
	took := time.Duration(r.Seconds * float64(time.Second)).Round(time.Millisecond)
	if r.Interrupted {
		fmt.Fprintf(w, "interrupted; measured for %v\n\n", took)
	} else {
		fmt.Fprintf(w, "measured for %v\n\n", took)
	}
	cli.Row(w, "", "COUNT", "PER SECOND", "MEAN", "P50", "P90", "P99", "P99.9", "MAX", "ERRORS")
	for _, o := range r.Operations {
		l := o.Latency
		cli.Row(w, o.Operation, o.Count, fmt.Sprintf("%.0f", o.PerSecond), rounded(l.Mean), rounded(l.P50),
			rounded(l.P90), rounded(l.P99), rounded(l.P999), rounded(l.Max), o.failures())
	}
	if len(r.Counts) > 0 {
		cli.Row(w)
	}
	for _, name := range slices.Sorted(maps.Keys(r.Counts)) {
		cli.Row(w, strings.ReplaceAll(name, "_", " "), r.Counts[name])
	}
}

// failures lists the errors of a kind of operation with their codes.
func (o *Operation) failures() string {
	if len(o.Errors) == 0 {
		return "0"
	}
	var list []string
	for _, code := range slices.Sorted(maps.Keys(o.Errors)) {
		list = append(list, fmt.Sprintf("%d %s", o.Errors[code], code))
	}
	return strings.Join(list, ", ")
}

// rounded returns microseconds as a duration with about three digits.
func rounded(us float64) time.Duration {
	d := time.Duration(us * float64(time.Microsecond))
	switch {
	case d >= time.Second:
		return d.Round(10 * time.Millisecond)
	case d >= 10*time.Millisecond:
		return d.Round(100 * time.Microsecond)
	case d >= time.Millisecond:
		return d.Round(10 * time.Microsecond)
	}
	return d.Round(time.Microsecond)
}

// printProgress prints the progress every second, on a terminal or with --progress, until stop is called.
func (b *bench) printProgress(w io.Writer, t *tally) (stop func()) {
	if !b.progress && !cli.IsTerminal(w) {
		return func() {}
	}
	done := make(chan struct{})
	var printing sync.WaitGroup
	printing.Go(func() {
		ticker := time.NewTicker(time.Second)
		defer ticker.Stop()
		before := map[*tallyRow]int64{}
		for {
			select {
			case <-done:
				return
			case <-ticker.C:
				io.WriteString(w, t.line(before))
			}
		}
	})
	return func() { close(done); printing.Wait() }
}

// line returns the progress: the operations of the last second, and p99 so far.
func (t *tally) line(before map[*tallyRow]int64) string {
	t.mu.Lock()
	rows, running, since, begin := slices.Clone(t.rows), t.running, time.Since(t.start), t.begin.Sub(t.start)
	t.mu.Unlock()
	phase := ""
	switch {
	case !running:
		phase = " (setting up)"
	case since < begin:
		phase = " (warming up)"
	}
	var line strings.Builder
	fmt.Fprintf(&line, "%4.0fs%s", since.Seconds(), phase)
	for _, r := range rows {
		noted := r.noted.Load()
		fmt.Fprintf(&line, "  %s %d/s", r.name, noted-before[r])
		before[r] = noted
		if count, l := r.Summary(); count > 0 {
			fmt.Fprintf(&line, " p99 %v", rounded(l.P99))
		}
		if n := r.failures(); n > 0 {
			fmt.Fprintf(&line, " errors %d", n)
		}
	}
	return line.String() + "\n"
}
