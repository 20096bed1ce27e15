// Package cluster runs one node of a Conclave cluster: raft around an fsm.Machine, and everything that needs raft, time
// or the other nodes.
//
// It guarantees that a command is applied at most once, in the order of its lane, whatever happens to leaders, and that
// it is acknowledged only after it was committed. It opens no sockets, and no files but those of arriving snapshots:
// transports and stores are parameters (Config), so that whole clusters run in a simulation. Package cmd opens one Node
// per process. Close waits for all goroutines of the node.
//
// The way of a write: a Lane takes the command (lane.go), the node puts it into a batch (batch_commands.go), the leader
// puts batches into log entries (leader_queue.go, leader.go), and raft replicates them. The outcome comes back with the
// node's own copy of the log (Node.published).
//
// Who leads: a node leads as long as raft says so in the same term (who_leads.go). It hands leadership over when it
// closes, when an operator asks (transfer_leadership.go), or when it is sick (sick_leader.go).
//
// Who is healthy: package health decides, from what observe_health.go and heartbeat.go collect.
//
// Leases: the leader alone knows their renewals (lease.go). It proposes the end of what has expired (expiry.go), and
// the state machine decides (fsm/expiry.go).
//
// Package consensus owns raft. Its votes are in Config.Stable; package disk stores them (disk/votes.go).
package cluster
