// Package fsm is Conclave's replicated state machine. It has the sessions with their peers, entries and locks, the
// commands that change them, the events that report the changes, and the formats of log entries and snapshots.
//
// It guarantees that replicas that apply the same log entries have the same state, that a refused command changes
// nothing, and that a published View never changes. It must never read a clock, use random numbers, do I/O or start a
// goroutine. The exception is Machine, the adapter to raft, which reads and writes snapshots. Package cluster owns the
// one goroutine that applies log entries. Any goroutine may read a View.
//
// Where to find what:
//
//   - command.go has the commands and log entries, result.go their results, event.go what watchers get. check.go checks
//     the form of a command, size.go its size.
//   - apply.go applies a log entry, node.go a batch, dispatch.go a command, change.go collects what the command
//     changes. remembered*.go keep the answers, for repeated requests.
//   - txn.go has the writes, edit.go those of several keys. compute.go computes values. message.go sends messages.
//   - locking.go grants locks, with the rules of package lock, and lock_queue.go hands them over. expiry.go decides what
//     has expired: leases, waits, entries, peers and sessions. deadlines.go tells the leader when to ask.
//   - lifecycle.go begins and ends sessions, peer.go has their peers. totals.go limits what all of them hold.
//   - machine.go connects the state with raft. ring.go has the recent events of a session,
//     idle_rings.go drops old ones.
//   - view.go, session.go and state.go have the state. snapshot.go writes it, restore*.go read it.
package fsm
