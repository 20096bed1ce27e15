package cluster

import (
	"context"
	"sync"
)

// ServeLoad sets the function that tells other members who causes this node's load. This package does not read reports.
func (n *Node) ServeLoad(report func() []byte) { n.loadReport.Store(&report) }

// LoadOfOthers returns the reports of all other members by their names, also without a leader. That of a member which
// sends none within two timeouts is nil.
func (n *Node) LoadOfOthers(ctx context.Context) map[string][]byte {
	return n.reportsOfOthers(ctx, methodLoad, struct{}{})
}

// ServeRefusals sets the function that tells other members which writes to a room this node has refused.
func (n *Node) ServeRefusals(report func(room string) []byte) { n.refusals.Store(&report) }

// RefusalsOfOthers is LoadOfOthers for the reports of ServeRefusals.
func (n *Node) RefusalsOfOthers(ctx context.Context, room string) map[string][]byte {
	return n.reportsOfOthers(ctx, methodRefusals, room)
}

func (n *Node) serveRefusals(_ context.Context, room string) (any, error) {
	if report := n.refusals.Load(); report != nil {
		return (*report)(room), nil
	}
	return nil, RemoteError("this node makes no reports yet")
}

func (n *Node) reportsOfOthers(ctx context.Context, m Method, request any) map[string][]byte {
	ctx, cancel := context.WithTimeout(ctx, 2*n.timeout)
	defer cancel()
	var (
		asking  sync.WaitGroup
		mu      sync.Mutex
		reports = map[string][]byte{}
	)
	for _, s := range n.configuration().Servers {
		if s.ID == n.self.ServerID() {
			continue
		}
		asking.Go(func() {
			var report []byte
			if n.settings.await(ctx) != nil || n.ask(ctx, s.ID, m, request, &report) != nil {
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

func (n *Node) serveLoad(context.Context, struct{}) (any, error) {
	if report := n.loadReport.Load(); report != nil {
		return (*report)(), nil
	}
	return nil, RemoteError("this node makes no reports yet")
}
