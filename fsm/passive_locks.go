package fsm

import "conclave/lock"

// A passive lock is no use of its room: it neither restarts nor suspends the idle timeout, and the linger does not wait
// for it. It ends with the session. So a service can hold a lock in every live room without keeping any of them alive.

// usesRoom returns 1 if a lock keeps its session from ending, and otherwise 0. l may be nil.
func usesRoom(l *lock.Lock) int {
	if l.Active() {
		return 1
	}
	return 0
}

// isPassive reports whether a command only takes a passive lock, or ends places in a lock that has no other ones.
func (c *change) isPassive(cmd *Command) bool {
	var store, key string
	switch {
	case cmd.Kind == CommandAcquire:
		return cmd.Acquire.Lock.Passive
	case c.ses == nil || c.ses.activeLocks == c.ses.locks.len():
		return false
	case cmd.Kind == CommandCancel:
		store, key = cmd.Cancel.Store, cmd.Cancel.Key
	case cmd.Kind == CommandTxn && cmd.givesBack():
		store, key = cmd.Txn.Then[0].Store, cmd.Txn.Then[0].Key
	}
	l := c.ses.Lock(store, key)
	return l != nil && !l.Active()
}
