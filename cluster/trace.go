package cluster

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"conclave/fsm"
)

// A traced command has a span: that of the client's request, as the value of a traceparent header (W3C Trace Context).
// This package only passes it on. It reports the steps of the command to Config.Traced:
//
//	batch      until the node has sent the command to the leader
//	queue      on the leader: until it has put the command into a log entry
//	replicate  on the leader: until a majority has the entry on its disks
//	commit     until the node knows that the entry is committed, and has it on its own disk
//	apply      until the new state is visible on the node
//
// Spans are not in the log, because they are no state. So if a leader is lost, its successor may have no steps. They
// follow their batch in a separate request, so a leader that commits the batch first has no steps either.

// Step is a part of the time that a traced command takes.
type Step struct {
	Span       string // of the client's request
	Name       string
	Start, End time.Time
}

// spanKey is the key of the span in a context.
type spanKey struct{}

// WithSpan returns a context for Node.Do that makes the command a traced one.
func WithSpan(ctx context.Context, span string) context.Context {
	return context.WithValue(ctx, spanKey{}, span)
}

// tracer reports the steps that a command takes on its client's node.
type tracer struct {
	*env
	channel Channel

	applying time.Time // when the present publication began; set if commands are traced
}

// spanOf returns the span of a context, "" if it has none.
func (t *tracer) spanOf(ctx context.Context) string {
	if t.cfg.Traced == nil {
		return ""
	}
	span, _ := ctx.Value(spanKey{}).(string)
	return span
}

// spans returns the spans of a batch's commands, nil if none is traced.
func (t *tracer) spans(commands []*pendingCommand) (spans []string) {
	if t.cfg.Traced == nil {
		return nil
	}
	for _, p := range commands {
		if p.span != "" {
			spans = append(spans, p.span)
		}
	}
	return spans
}

// traceApplied reports the steps of a batch that this node has applied. It also notes the spans in the publication, for
// those who tell watchers of the change. It runs on raft's FSM goroutine.
func (t *tracer) traceApplied(sent *sentBatch, p *fsm.Published) {
	if t.cfg.Traced == nil {
		return
	}
	now := time.Now()
	for _, c := range sent.commands {
		if c.span == "" {
			continue
		}
		t.cfg.Traced(Step{c.span, "batch", c.deadline.Add(-t.deadline), sent.firstSent})
		t.cfg.Traced(Step{c.span, "commit", sent.firstSent, t.applying})
		t.cfg.Traced(Step{c.span, "apply", t.applying, now})
		rooms := append(c.command.Txn.OtherWrittenRooms(), c.command.Room)
		for i := range p.Changed {
			if slices.Contains(rooms, p.Changed[i].Room) {
				p.Changed[i].Spans = append(p.Changed[i].Spans, c.span)
			}
		}
	}
}

// traceRequest goes to the leader just after the batch whose commands have these spans.
type traceRequest struct {
	Incarnation uint64   `cbor:"1,keyasint"`
	Seq         uint64   `cbor:"2,keyasint"`
	Spans       []string `cbor:"3,keyasint"`
}

// sendSpans tells the leader the spans of a batch that was just sent to it.
func (t *tracer) sendSpans(to raft.ServerID, sent *sentBatch) {
	if spans := t.spans(sent.commands); len(spans) > 0 {
		ctx, cancel := context.WithTimeout(t.ctx, t.timeout)
		req := encode(traceRequest{t.incarnation, sent.seq, spans})
		t.channel.Send(ctx, to, methodTrace, req, func([]byte, error) { cancel() })
	}
}

// serveTrace takes the spans of a batch from another node.
func (n *Node) serveTrace(from Identity, req []byte, reply func([]byte, error)) {
	var r traceRequest
	if err := decode(req, &r); err != nil {
		reply(nil, err)
		return
	}
	if l := n.leader.leads(); l != nil && n.cfg.Traced != nil {
		l.trace(batchID{from.Node, r.Incarnation, r.Seq}, r.Spans)
	}
	reply(nil, nil)
}

// trace notes the spans of a batch that is on its way into the log.
func (l *leadership) trace(id batchID, spans []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if p := l.underWay[id]; p != nil && len(spans) <= p.batch.Len() {
		p.spans = spans
	}
}

// traceCommitted reports the leader's steps of the batches in an entry that was just committed. It was proposed at the
// given time.
func (l *leadership) traceCommitted(batches []*queuedBatch, proposed time.Time) {
	if l.cfg.Traced == nil {
		return
	}
	now := time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range batches {
		for _, span := range p.spans {
			l.cfg.Traced(Step{span, "queue", p.arrived, proposed})
			l.cfg.Traced(Step{span, "replicate", proposed, now})
		}
	}
}
