package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"conclave/fsm"
)

// MaxRecording is the longest time for which a debug report may record profiles.
const MaxRecording = time.Minute

// A DebugReporter makes the debug report of a node: what it tells about itself when somebody looks for a fault. It
// records profiles for a time, and ends early with ctx. This package does not read reports.
type DebugReporter func(ctx context.Context, record time.Duration) ([]byte, error)

type debugRequest struct {
	RecordMs int64 `cbor:"1,keyasint"`
}

// ServeDebugReports sets the function that makes this node's reports.
func (n *Node) ServeDebugReports(f DebugReporter) { n.reports.reporter.Store(&f) }

// DebugReport returns the report of a member, or of this node, also without a leader. If there is none, the error says
// why.
func (n *Node) DebugReport(ctx context.Context, id string, record time.Duration) ([]byte, error) {
	if id == n.env.self.Node {
		return n.reports.ownDebugReport(ctx, record)
	}
	server, ok := n.members.named(id)
	if !ok {
		return nil, &fsm.Refusal{Code: fsm.CodeNotFound, Message: fmt.Sprintf("%s is not a member of the cluster", id)}
	}
	// A node that is down is known at once, and a new connection tells better than an old one what is wrong.
	asking, cancel := context.WithTimeout(ctx, n.env.timeout)
	defer cancel()
	if how, why := n.members.reach(asking, &Member{ID: id, PeerAddr: string(server.Address)}); how != ReachOK {
		return nil, &UnavailableError{fmt.Sprintf("%s does not respond (%s): %s", id, how, why)}
	}
	ctx, cancel = context.WithTimeout(ctx, record+MaxRecording) // it may record for somebody else first
	defer cancel()
	var report []byte
	if err := n.members.ask(ctx, server.ID, methodDebug, debugRequest{record.Milliseconds()}, &report); err != nil {
		return nil, &UnavailableError{fmt.Sprintf("%s sends no report: %v", id, err)}
	}
	return report, nil
}

func (r *reports) ownDebugReport(ctx context.Context, record time.Duration) ([]byte, error) {
	report := r.reporter.Load()
	if report == nil {
		return nil, &UnavailableError{"this node makes no reports yet"}
	}
	if record <= 0 || record > MaxRecording {
		return nil, errors.New("the time for which a report records is out of range")
	}
	return (*report)(ctx, record)
}
