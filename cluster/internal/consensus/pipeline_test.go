package consensus

import (
	"log/slog"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// Raft counts each future as contact with the follower. If it got timeouts, an isolated leader would lead for longer.
func TestPipeline_RaftSeesNoTimeout(t *testing.T) {
	a, b := newEndpoint(t, "a.1", 300*time.Millisecond), newEndpoint(t, "b.2", time.Minute)
	a.addrs.Store(b.id, b.at)
	trans, err := newTransport(a.inner, a.id, "", slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer trans.Close()
	var p raft.AppendPipeline
	pollUntil(t, "a request is sent in time", func() bool {
		if p, err = trans.AppendEntriesPipeline(b.id, raft.ServerAddress(b.at)); err != nil {
			return false
		}
		req := &raft.AppendEntriesRequest{RPCHeader: trans.header(), Term: 1}
		if _, err = p.AppendEntries(req, new(raft.AppendEntriesResponse)); err != nil {
			p.Close()
		}
		return err == nil
	})
	defer p.Close()
	pollUntil(t, "the pipeline has ended", p.(*pipeline).hasEnded)
	if len(p.Consumer()) > 0 {
		t.Error("raft has got a future for a request that timed out")
	}
}

// The log of a node that no longer leads may have another leader's entries.
func TestResize_AddsEntriesOnlyInTheTermOfTheRequest(t *testing.T) {
	c := newTrio(t, trioConfig{commitTimeout: 50 * time.Millisecond})
	leader, store := c.leader(), raft.NewInmemStore()
	for range 2 * maxAppendEntries {
		if err := leader.raft.Apply([]byte{1}, 0).Error(); err != nil {
			t.Fatal(err)
		}
	}
	term, last := leader.raft.CurrentTerm(), leader.raft.LastIndex()
	if err := store.StoreLogs(commands(1, last)); err != nil {
		t.Fatal(err)
	}
	trans := &transport{log: testLog(store, nil, 0)}
	trans.raft.Store(leader.raft)
	for term, want := range map[uint64]uint64{term: last, term - 1: maxAppendEntries} {
		req := &raft.AppendEntriesRequest{Term: term, Entries: commands(1, maxAppendEntries)}
		if more := trans.resize("b.2", req); more || lastCovered(req) != want {
			t.Errorf("a request of term %d ends with entry %d, want %d; more: %v", term, lastCovered(req), want, more)
		}
	}
}

// sentRequests is an inner pipeline that never responds.
type sentRequests struct {
	raft.AppendPipeline
	sent chan *raft.AppendEntriesRequest
}

func (s sentRequests) AppendEntries(req *raft.AppendEntriesRequest, _ *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	s.sent <- req
	return nil, nil
}

func (sentRequests) Consumer() <-chan raft.AppendFuture { return nil }
func (sentRequests) Close() error                       { return nil }

type oneInnerPipeline struct {
	*raft.InmemTransport
	inner sentRequests
}

func (o oneInnerPipeline) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return o.inner, nil
}

func TestPipeline_OnlyItsNoticesMayWaitForTheirResponse(t *testing.T) {
	_, memory := raft.NewInmemTransport("a.1")
	inner := sentRequests{sent: make(chan *raft.AppendEntriesRequest, 2)}
	trans, err := newTransport(oneInnerPipeline{memory, inner}, "a.1", "", slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer trans.Close()
	p, err := trans.AppendEntriesPipeline("b.2", "")
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	//lint:ignore SA1019 raft still fills it
	//nolint:staticcheck // the same
	empty := &raft.AppendEntriesRequest{RPCHeader: trans.header(), Leader: []byte("a.1"), Term: 1, PrevLogEntry: 7}
	if _, err := p.AppendEntries(empty, new(raft.AppendEntriesResponse)); err != nil {
		t.Fatal(err)
	}
	trans.committed(7, 1)
	if own, notice := <-inner.sent, <-inner.sent; IsPipelinedNotice(own) || !IsPipelinedNotice(notice) {
		t.Errorf("raft's own request: %+v; the notice: %+v", own, notice)
	}
}
