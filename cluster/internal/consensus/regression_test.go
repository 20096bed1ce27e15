package consensus

import (
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// heartbeatSpy is a transport that knows whether raft's heartbeats take a short cut.
type heartbeatSpy struct {
	raft.LoopbackTransport
	handler func(raft.RPC)
}

func (s *heartbeatSpy) SetHeartbeatHandler(f func(raft.RPC)) { s.handler = f }

func (s *heartbeatSpy) RequestPreVote(
	raft.ServerID, raft.ServerAddress, *raft.RequestPreVoteRequest, *raft.RequestPreVoteResponse,
) error {
	return errors.New("not in this test")
}

// hashicorp/raft#695: a heartbeat handled beside raft's main loop may move the term
// while the leader's entries are being appended.
func TestRegression_raft695_HeartbeatsTakeNoShortCut(t *testing.T) {
	_, inner := raft.NewInmemTransport("")
	spy := &heartbeatSpy{LoopbackTransport: inner}
	trans, err := newTransport(spy, "a.1", "", slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer trans.Close()
	trans.SetHeartbeatHandler(func(raft.RPC) {})
	if spy.handler != nil {
		t.Error("raft's heartbeat handler reached the transport")
	}
}

// hashicorp/raft#612: after a refusal raft reads no more responses. Its sender must not wait for ever for room.
func TestRegression_raft612_ARefusalEndsEveryWait(t *testing.T) {
	a, b := newEndpoint(t, "a.1", time.Minute), newEndpoint(t, "b.2", time.Minute)
	a.addrs.Store(b.id, b.at)
	trans, err := newTransport(a.inner, a.id, "", slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer trans.Close()
	p, err := trans.AppendEntriesPipeline(b.id, raft.ServerAddress(b.at))
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	var sent atomic.Int64
	ended := make(chan error, 1)
	go func() {
		for ; ; sent.Add(1) {
			req := &raft.AppendEntriesRequest{RPCHeader: trans.header(), Term: 1, PrevLogEntry: 1, PrevLogTerm: 1}
			if _, err := p.AppendEntries(req, new(raft.AppendEntriesResponse)); err != nil {
				ended <- err
				return
			}
		}
	}()
	pollUntil(t, "the window is full", func() bool { return sent.Load() == pipelineWindow })
	rpc := <-b.inner.Consumer()
	rpc.Respond(&raft.AppendEntriesResponse{Term: 1}, nil)
	pollUntil(t, "the sender has ended", func() bool { return len(ended) > 0 })
	if err := <-ended; !errors.Is(err, errPipelineEnded) || sent.Load() != pipelineWindow {
		t.Errorf("the sender ended after %d requests: %v", sent.Load(), err)
	}
	if future := <-p.Consumer(); future.Response().Success {
		t.Error("raft is not told of the refusal")
	}
}
