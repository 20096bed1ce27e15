// Package cluster runs one node of a Conclave cluster: raft around an fsm.Machine, and everything that needs raft, time
// or the other nodes.
//
// It guarantees that a command is applied at most once, in the order of its lane, whatever happens to leaders, and that
// it is acknowledged only after it was committed. It opens no sockets, and no files but those of arriving snapshots:
// transports and stores are parameters (Config), so that whole clusters run in a simulation. Package cmd opens one Node
// per process. Close waits for the loops listed below, and for all that env.spawn has started. Only a survey of logs
// (joinSurvey) and a late refusal (leadership.enqueue) may outlast it, and they end by themselves.
//
// The way of a write: a Lane takes the command (lane.go), the node puts it into a batch (batch_commands.go), the leader
// puts batches into log entries (leader_queue.go, leader.go), and raft replicates them. The outcome comes back with the
// node's own copy of the log (Node.published).
//
// Who leads: a node leads as long as raft says so in the same term (who_leads.go). It hands leadership over when it
// closes, when an operator asks (transfer_leadership.go), when it is sick (sick_leader.go), or when most voters cannot
// connect to it (unreachable_leader.go).
//
// Who is a member: a node asks to join (found_or_join.go), and the leader's memberManager decides (member_manager.go).
//
// Who is healthy: package health decides, from what observe_health.go and heartbeat.go collect.
//
// Leases: the leader alone knows their renewals (lease.go, lease_many.go). It proposes the end of what has expired
// (expiry.go), and the state machine decides (fsm/expiry.go).
//
// Package consensus owns raft. Its votes are in Config.Stable; package disk stores them (disk/votes.go).
//
// # Jobs and their loops
//
// Node has the exported API, and passes the requests of other nodes on (node_requests.go). It has no loop of its own.
// The work is done by jobs, each of which guards its own state. Most embed env; their first fields name what else they
// need. jobs.go supplies that, except for memberList (Open) and a leadership (Node.lead). They reach the Node only
// through three functions, named in jobs.go. These loops start with the node:
//
//	leaderWatch.watchRaft                follows who leads; starts and ends a leadership
//	failover.Detector.WatchSilence       notices a silent leader
//	failover.Detector.ReplaceDeadLeader  stands for election when the leader is lost
//	vitals.measureLateness               measures how late timers fire
//	vitals.relieveSickLeader             hands leadership over if this node is sick
//	leaderLink.watch                     notices that this node is cut off from the leader
//	leaderLink.watchPackets              notices that large packets are lost
//	heartbeats.run                       reports to the leader
//	joiner.joinCluster                   finds a cluster and joins it, or has the founder bootstrap one
//	announcer.callSilentMembers          stops a second cluster at a member's address
//	upgrader.watchUpgrade                begins new rules, and then ends
//	divergence.run                       hashes the state, and compares it with the other replicas
//	settingsExchange.run                 compares settings with the other members
//	batcher.run                          sends commands to the leader
//	reader.catchUp                       makes the first linearizable read, and then ends
//	relay.run                            sends ephemeral messages
//	consensus.Raft                       starts its own loops, which take snapshots and limit the size of the log
//
// reader.run asks for read indexes while reads wait. A leadership owns the loops that end with its term:
//
//	leadership.run                 puts batches into log entries
//	leadership.watchNodes          detaches the peers of dead nodes; has the memberManager check the members
//	leadership.yieldIfUnreachable  hands leadership over if most voters cannot connect to this node
//	leadership.compareStates       asks all replicas for a hash
//	timers.run                     proposes the end of what has expired
//	readRounds.run                 confirms the leadership for linearizable reads
//
// The other jobs have no loop: memberList, memberManager, ownMembership, founder, progress, tracer and reports.
package cluster
