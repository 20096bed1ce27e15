// Package fsm is Conclave's replicated state machine. It has the sessions with their peers, entries and locks, the
// commands that change them, the events that report the changes, and the formats of log entries and snapshots.
//
// It guarantees that replicas that apply the same log entries have the same state, that a refused command changes
// nothing, and that a published View never changes. It must never read a clock, use random numbers, do I/O or start a
// goroutine. The exception is Machine, the adapter to raft, which reads and writes snapshots. Package cluster owns the
// one goroutine that applies log entries. Any goroutine may read a View.
//
// The files, by subject:
//
//   - Commands and results: command.go, verbs.go, result.go, refusal.go. check.go checks a command's form; size.go and
//     cost.go measure it.
//   - Their encoding in the log: codec*.go, encode*.go, decode.go.
//   - Applying, from the outside in: machine.go (raft), apply.go (a log entry), node.go, skips.go and pipeline.go (a
//     batch), dispatch.go (a command), change.go (what it changes).
//   - The state: state.go, session*.go, store.go, packed_entry.go, tree.go. Readers use view.go, of_room.go and
//     tally.go.
//   - Writes: txn.go, edit.go (several keys), field_condition.go, prefix_condition.go. Computed values: compute*.go,
//     add.go, patch*.go. Several rooms: other_rooms.go, multi_room.go.
//   - Responses kept for retries: recall.go, remembered*.go, departed_clients.go, answer*.go, *_floor.go, ending.go. Of
//     the client libraries: sequence*.go, seal.go. Their memory: client_reservation.go, surplus.go.
//   - Locks, with the rules of package lock: locking.go, lock_*.go, short_grace.go, passive_locks.go. Any command
//     can depend on them: fences.go.
//   - Sessions and peers: lifecycle.go, lasting*.go, linger.go, peer.go, user.go, call.go (a call server's events).
//   - Time: expiry.go ends what is due, and deadlines.go tells the leader when to ask.
//   - Messages: message.go, kept*.go, slow_mode.go.
//   - Rights: policy*.go, rights.go, revocation.go, denials.go, claim.go, max_keys.go, quotas.go, nested_values.go,
//     tenants.go, members.go. never.go, rehearse.go, condition.go and why_not.go decide what a refusal reveals.
//   - Limits: *_limits.go, reserve.go, totals.go (of the cluster), fit.go (checked in advance).
//   - Events for watchers: event.go, frame.go, replaced.go, ring*.go, idle_rings.go, ended_rings.go.
//   - Webhooks: webhook.go, notice*.go, outbox*.go, attendance.go.
//   - Snapshots and backups: snapshot*.go, restore*.go, continuation.go. hash.go compares replicas.
//   - Versions: rules*.go, features.go, raise.go (new rules begin).
//   - Planted faults, which test the checkers: defect*.go.
package fsm
