package watch

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	dto "github.com/prometheus/client_model/go"

	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/fsm"
)

// machineNode is a node with the state of a machine.
type machineNode struct {
	service.Node
	machine *fsm.Machine
}

func (n machineNode) View() *fsm.View            { return n.machine.View() }
func (n machineNode) Ring(room string) *fsm.Ring { return n.machine.Ring(room) }

// nodeWithManyEvents returns a node whose room r has had enough events for a long scan.
func nodeWithManyEvents(t *testing.T) machineNode {
	t.Helper()
	m := fsm.NewMachine(func(err error) { t.Error(err) })
	merge := fsm.Operation{Kind: fsm.OpMerge, Store: fsm.DefaultStore}
	for i := range manyEvents {
		merge.Set = append(merge.Set, fsm.KeyValue{Key: fmt.Sprintf("%04d", i), Value: []byte("1")})
	}
	limits := fsm.Limits{ValueBytes: 1, KeysPerStore: manyEvents, Stores: 1, SessionBytes: 1 << 20, Peers: 1}
	for i, b := range []fsm.Batch{
		{Register: &fsm.Register{}},
		{Commands: []fsm.Command{{Kind: fsm.CommandOpen, Room: "r", Open: &fsm.Open{Limits: limits, Idle: 1000}}}},
		{Commands: []fsm.Command{{Kind: fsm.CommandTxn, Room: "r", Txn: &fsm.Txn{Then: []fsm.Operation{merge}}}}},
	} {
		b.Node, b.Incarnation, b.Seq = "n1", 1, uint64(i)
		data, err := fsm.EncodeLogEntry(&fsm.LogEntry{V: fsm.FormatVersion, Batches: []fsm.Batch{b}})
		if err != nil {
			t.Fatal(err)
		}
		m.Apply(&raft.Log{Index: uint64(i + 1), Term: 1, Type: raft.LogCommand, Data: data})
	}
	return machineNode{machine: m}
}

func chargedSeconds(t *testing.T, h *Hub) float64 {
	t.Helper()
	var spent dto.Metric
	if err := h.metrics.ClientSeconds.Write(&spent); err != nil {
		t.Fatal(err)
	}
	return spent.GetCounter().GetValue()
}

// If the author paid for a resume, anybody could slow down an honest writer by resuming again and again.
func TestG12_TheAuthorPaysForARoundButNotForAResume(t *testing.T) {
	h, out := testHub(), new(frameList)
	h.node = nodeWithManyEvents(t)
	filters, ring := protocol.Filters{{Types: protocol.TypePut}}, h.node.Ring("r")
	s := &Stream{
		hub: h, node: h.node, metrics: h.metrics, room: "r", out: out, backlog: 1 << 20,
		Filters: filters, match: filters.Matcher(),
	}
	for i, isRound := range []bool{false, true, false} {
		if !s.Resume(ring.Session(), h.node.View().Rev()-1) {
			t.Fatal("the stream was not resumed")
		}
		s.presenceDue = false // the hub has no presence values
		follow, before := s.Follow, chargedSeconds(t, h)
		if isRound {
			follow = func() (*fsm.View, *fsm.Session, error) { return s.FollowDue(true) }
		}
		if _, _, err := follow(); err != nil || len(*out) != i+1 {
			t.Fatalf("after %d frames: %v", len(*out), err)
		}
		if charged := chargedSeconds(t, h) > before; charged != isRound {
			t.Errorf("step %d: the author was charged: %t, want %t", i, charged, isRound)
		}
	}
}

// A stalled watcher does not end its round, so a charge at that end would come when the author has long gone on.
func TestG12_ALongScanIsChargedOnce(t *testing.T) {
	for _, authorPays := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			const took = 20 * time.Millisecond
			h := testHub()
			s := &Stream{hub: h, node: h.node, Work: new(limit.Stopwatch), authorPays: authorPays}
			s.Work.Start()
			s.inTurn(manyEvents, func() { time.Sleep(took) })
			atOnce, atEnd := chargedSeconds(t, h), s.Work.Lap().Seconds()
			if atOnce+atEnd != took.Seconds() || (atOnce > 0) != authorPays {
				t.Errorf("authorPays is %t: charged %v s at once, and left %v s for the round", authorPays, atOnce, atEnd)
			}
		})
	}
}
