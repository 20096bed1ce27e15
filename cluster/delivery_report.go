package cluster

import "context"

// ServeDeliveries sets the function that tells other members how this node's webhook deliveries fail.
func (n *Node) ServeDeliveries(report func() []byte) { n.reports.deliveries.Store(&report) }

// DeliveriesOfLeader returns the leader's report of ServeDeliveries, nil if it sends none within one timeout. It asks
// only once, because the report is for display.
func (n *Node) DeliveriesOfLeader(ctx context.Context) (report []byte) {
	leader := n.leader.id()
	if leader == "" || leader == n.env.self.ServerID() {
		return n.reports.ownDeliveries()
	}
	ctx, cancel := context.WithTimeout(ctx, n.env.timeout)
	defer cancel()
	if n.members.ask(ctx, leader, methodDeliveries, struct{}{}, &report) != nil {
		return nil
	}
	return report
}

func (r *reports) ownDeliveries() []byte {
	if report := r.deliveries.Load(); report != nil {
		return (*report)()
	}
	return nil
}

func (r *reports) serveDeliveries(context.Context, struct{}) (any, error) {
	return r.ownDeliveries(), nil
}
