package api

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"conclave/client/wire"
	"conclave/cluster/sim"
	"conclave/fsm"
	"conclave/internal/memnet"
)

func TestG9_InAFullClusterARepeatOf128WritesGetsAllOutcomes(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newSocketServer(t, unhurried())
		c := s.joinToRepeat(`"floors":true`)
		c.must(nil, "put", `"key":"n","value":1000`)
		held, _ := s.store.View().Totals()
		if _, err := s.store.Do(t.Context(), &fsm.Command{Kind: fsm.CommandLimits, Limits: &held}); err != nil {
			t.Fatal(err)
		}
		lost := c.sendWrites(slices.Repeat([]string{`"do":"add","key":"n","by":1`}, 128)...)
		c.outcomes(lost, "")
		c = s.repeatWrites(c, lost)
		for i, o := range c.outcomes(lost, strings.Repeat("ok ", 127)+"ok") {
			if o.OK.Value != float64(1001+i) {
				t.Fatalf("write %d has the sum %v", i, o.OK.Value)
			}
		}

		c.must(nil, "writes", fmt.Sprintf(`"floor":%d,"writes":[{"do":"add","key":"n","by":1}]`, c.id+1))
		if left := s.store.View().SurplusBytes(); left != 0 {
			t.Errorf("%d bytes of acknowledged responses are left", left)
		}
		c = s.repeatWrites(c, lost)
		c.outcomes(lost, strings.Repeat("unknown_outcome ", 127)+"unknown_outcome")
		c.wantStored("n", "1129")
	})
}

func TestG9_WritesAfterAForgottenConflictAreNotApplied(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newSocketServer(t, unhurried())
		c := s.joinToRepeat(`"floors":true`)
		const add = `"key":"n","by":1`
		stopped := c.sendWrites(`"do":"put","key":"k","value":1,"if":{"exists":true},"stop_on_conflict":true`,
			`"do":"add",`+add)
		c.outcomes(stopped, "conflict")
		c.must(nil, "add", fmt.Sprintf(`"floor":%d,%s`, stopped.id+1, add))
		c = s.repeatWrites(c, stopped)
		c.outcomes(stopped, "unknown_outcome unknown_outcome")
		c.wantStored("n", "1")
	})
}

func TestSocket_RefusesImpossibleFloors(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		c := newSocketServer(t, unhurried()).joinToRepeat(`"floors":true`)
		const writes = `,"writes":[{"do":"delete","key":"a"},{"do":"delete","key":"b"}]`
		for _, bad := range [][2]string{
			{"floor", `"floor":3`}, // the id of the second write
			{"floor", `"floor":0`},
			{"floor", `"floor":"1"`},
			{"wait_floor", `"wait_floor":1`},
			{"wait_floor", `"floor":1,"wait_floor":2`},
		} {
			if e := c.fails(wire.BadRequest, "writes", bad[1]+writes); e.Details["field"] != bad[0] {
				t.Errorf("%s: got %v", bad[1], e)
			}
		}
		c.must(nil, "leave", `"floor":2`)
	})
}

func TestSocket_AClientWithFloorsReserves2KiB(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		nodes, servers := socketServersOn(t, sim.Start(t, sim.Options{Seed: 1}), unhurried())
		for _, hello := range []string{`"floors":true`, `"floors":true,"observe":true`} {
			servers[0].join("r", hello).must(nil, "put", `"key":"k","value":1,"floor":2`)
		}
		if held, _ := nodes.Node(0).View().Totals(); held.Bytes/(2<<10) != 2 {
			t.Errorf("a peer and an observer count %d bytes", held.Bytes)
		}
	})
}
