package main

import (
	"errors"
	"strings"
	"testing"
)

func TestResults_APeerThatFailsLosesOnlyItsRound(t *testing.T) {
	w, r, broken := workload{name: "put-16", better: byRate}, new(results), errors.New("no leader")
	of := func(system string, round int, rate float64) run {
		return run{Workload: w.name, System: system, Round: round, Figures: figures{Rate: rate}}
	}
	if err := errors.Join(
		r.add(of(product, 1, 900), nil), r.add(of("NATS", 1, 1), broken),
		r.add(of(product, 2, 200), nil), r.add(of("NATS", 2, 100), nil),
	); err != nil {
		t.Fatal(err)
	}
	if _, low, high, _ := r.ratio(w, "NATS"); low != 2 || high != 2 {
		t.Errorf("the ratio is %v to %v, want 2", low, high)
	}
	if !strings.Contains(r.table(), "NATS failed in round 1") {
		t.Errorf("the report hides the failure:\n%s", r.table())
	}
	if r.add(of(product, 3, 0), broken) == nil {
		t.Error("the run goes on after Conclave has failed")
	}
}

func TestResults_ARatioIsThatOfTheFiguresBesideIt(t *testing.T) {
	r := new(results)
	for round, p99 := range [][2]float64{{58.3, 99}, {37, 63.7}, {70, 63}} {
		for i, system := range []string{product, "NATS"} {
			r.Runs = append(r.Runs, run{
				Workload: "watch-1000-20", System: system, Round: round, Figures: figures{P99: p99[i]},
			})
		}
	}
	if want := "| 58.3 | 63.7 | **1.1 ×** (0.9–1.7) |"; !strings.Contains(r.table(), want) {
		t.Errorf("the report lacks %q:\n%s", want, r.table())
	}
}

func TestFullResults_HaveTheMedianAndRangeOfTheRuns(t *testing.T) {
	r := &fullResults{Systems: []*fullFigures{{System: "etcd", FillS: 40}, {System: product, Failure: "no leader"}}}
	for i, p99 := range []float64{137, 22, 56} {
		paced := &pacedRun{Puts: figures{P99: p99, Max: 200}, Failed: int64(i / 2 * 7)}
		r.Systems = append(r.Systems, &fullFigures{System: product, Paced: paced})
	}
	for _, want := range []string{"| – | 40.0 |", "| 56.0 (22.0–137), 200; 7 puts failed in a run | – |", "no leader"} {
		if !strings.Contains(r.table(), want) {
			t.Errorf("the report lacks %q:\n%s", want, r.table())
		}
	}
}
