package cluster

import (
	"context"
	"sync"
	"sync/atomic"
)

// reports holds the functions that make this node's reports for other members. Each is nil until it is set.
type reports struct {
	loadReport atomic.Pointer[func() []byte]
	refusals   atomic.Pointer[func(room string) []byte]
	deliveries atomic.Pointer[func() []byte]
	reporter   atomic.Pointer[DebugReporter]
}

// ServeLoad sets the function that tells other members who causes this node's load. This package does not read reports.
func (n *Node) ServeLoad(report func() []byte) { n.reports.loadReport.Store(&report) }

// LoadOfOthers returns the reports of all other members by their names, also without a leader. That of a member which
// sends none within two timeouts is nil.
func (n *Node) LoadOfOthers(ctx context.Context) map[string][]byte {
	return n.reportsOfOthers(ctx, methodLoad, struct{}{})
}

// ServeRefusals sets the function that tells other members which writes to a room this node has refused.
func (n *Node) ServeRefusals(report func(room string) []byte) { n.reports.refusals.Store(&report) }

// RefusalsOfOthers is LoadOfOthers for the reports of ServeRefusals.
func (n *Node) RefusalsOfOthers(ctx context.Context, room string) map[string][]byte {
	return n.reportsOfOthers(ctx, methodRefusals, room)
}

func (r *reports) serveRefusals(_ context.Context, room string) (any, error) {
	if report := r.refusals.Load(); report != nil {
		return (*report)(room), nil
	}
	return nil, RemoteError("this node makes no reports yet")
}

func (n *Node) reportsOfOthers(ctx context.Context, m Method, request any) map[string][]byte {
	ctx, cancel := context.WithTimeout(ctx, 2*n.env.timeout)
	defer cancel()
	var (
		asking  sync.WaitGroup
		mu      sync.Mutex
		reports = map[string][]byte{}
	)
	for _, s := range n.members.configuration().Servers {
		if s.ID == n.env.self.ServerID() {
			continue
		}
		asking.Go(func() {
			var report []byte
			if n.settings.await(ctx) != nil || n.members.ask(ctx, s.ID, m, request, &report) != nil {
				report = nil
			}
			mu.Lock()
			defer mu.Unlock()
			reports[nodeOf(s.ID)] = report
		})
	}
	asking.Wait()
	return reports
}

func (r *reports) serveLoad(context.Context, struct{}) (any, error) {
	if report := r.loadReport.Load(); report != nil {
		return (*report)(), nil
	}
	return nil, RemoteError("this node makes no reports yet")
}
