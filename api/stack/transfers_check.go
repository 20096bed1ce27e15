package stack

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"conclave/client"
	"conclave/cluster/sim"
	"conclave/fsm"
)

// check (G4, G9, G17) holds each transfer against the log. repeated has the bodies that the proxy has sent twice.
func (b *ledger) check(log *sim.Log, repeated map[string]bool) (seen map[string]int, wrong []error) {
	seen, wrong = map[string]int{"audits": len(b.audits)}, b.sums
	fences := map[string][]uint64{} // for each id, the leader's fence at each of its writes
	var held uint64
	for _, f := range log.Frames {
		for _, e := range f.Events {
			switch {
			case e.Type == fsm.EventLock && e.State == "acquired":
				held = e.Fence
			case e.Type == fsm.EventLock && e.Fence == held && e.State != "queue":
				held = 0
			case e.Type == fsm.EventPut && e.Key == "last":
				fences[string(e.Entry.Value)] = append(fences[string(e.Entry.Value)], held)
			case e.Type == fsm.EventSession && e.State == "ended":
				seen["ended rooms"]++
			}
		}
	}
	for _, call := range b.transfers {
		written := fences[strconv.Quote(call.id)]
		seen[call.outcome()]++
		if complaint := call.judge(written, repeated); complaint != "" {
			wrong = append(wrong, fmt.Errorf("%s: %+v, and the log has it under the fences %v", complaint, call, written))
		}
	}
	return seen, wrong
}

func (call transfer) outcome() string {
	switch {
	case call.applied:
		return "applied"
	case errors.Is(call.err, client.ErrNoSession):
		return "no session"
	case errors.Is(call.err, client.ErrStaleFence):
		return "stale fence"
	case call.err == nil && call.fence != 0:
		return "fenced off"
	case call.err == nil:
		return "failed condition"
	}
	return "other"
}

// judge returns what is wrong with a transfer that the log has under these fences, or "".
func (call transfer) judge(written []uint64, repeated map[string]bool) string {
	refusal, _ := errors.AsType[*client.Error](call.err)
	switch {
	case refusal != nil && refusal.Details["reason"] == "forgotten":
		return "forgotten"
	case len(written) == 0 && call.applied:
		return "lost"
	case len(written) == 0:
		return ""
	case len(written) != call.rooms:
		return "not once"
	case call.fence != 0 && written[0] != call.fence:
		return "deposed"
	case call.applied, client.MayHaveApplied(call.err):
		return ""
	case call.err == nil, errors.Is(call.err, client.ErrNoSession), errors.Is(call.err, client.ErrStaleFence): // these are final
		return "not applied"
	}
	for body := range repeated { // no client can know of the proxy's own repeat
		if strings.Contains(body, strconv.Quote(call.id)) {
			return ""
		}
	}
	return "not applied"
}
