package cluster

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"conclave/fsm"
	"conclave/internal/memnet"
)

// callsWithLongTokens are tiny puts that together exceed a log entry.
func callsWithLongTokens(t *testing.T) []*Call {
	token := &fsm.Token{Role: "server", Vars: map[string]string{}}
	for i := range 12 {
		token.Vars[fmt.Sprint("v", i)] = strings.Repeat("x", 256)
	}
	calls := make([]*Call, 256)
	for i := range calls {
		calls[i] = &Call{Context: t.Context(), Command: put("room", "key", "1")}
		calls[i].Command.Caller = fsm.Caller{User: "app", Token: token}
	}
	return calls
}

func TestG12_DoAllSplitsByEncodedSize(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		g := startGroup(t, 3)
		g.ready()
		calls, began := callsWithLongTokens(t), time.Now()
		g.leader().DoAll(calls)
		for i, call := range calls {
			if call.Err != nil || call.Result.Refusal != nil || call.Result.Ops[0].Version != uint64(i+1) {
				t.Fatalf("call %d got %+v, %v", i, call.Result, call.Err)
			}
		}
		if took := time.Since(began); took > time.Second {
			t.Errorf("the node took %v", took)
		}
	})
}

func TestG11_DoAllAttemptsNothingBehindARefusalThatIsNotRemembered(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		g := startGroup(t, 1)
		g.ready()
		node := g.leader()
		do(t, node, &fsm.Command{Kind: fsm.CommandRevoke, Revoke: &fsm.Revoke{User: "old", For: 60_000}})
		calls := callsWithLongTokens(t)
		calls[0].Command.Caller.User, calls[255].Command.Room = "old", "other"
		node.DoAll(calls)
		for i, call := range calls[1:255] {
			if no := call.Result.Refusal; no == nil || no.Code != fsm.CodeUnavailable {
				t.Fatalf("call %d got %+v", i+1, call.Result)
			}
		}
		if no := calls[255].Result.Refusal; no != nil {
			t.Errorf("another room's write got %v", no)
		}
	})
}

func TestDoAll_NoGroupFollowsOneThatHasFailed(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		g := startGroup(t, 1)
		g.ready()
		node := g.leader()
		calls := callsWithLongTokens(t)
		resume := holdEntries(node.leader.leads())
		node.DoAll(calls)
		resume()
		if _, unknown := errors.AsType[*UnknownError](calls[0].Err); !unknown || !errors.Is(calls[255].Err, errAfterFailure) {
			t.Errorf("the first call got %v, and the last %v", calls[0].Err, calls[255].Err)
		}
	})
}
