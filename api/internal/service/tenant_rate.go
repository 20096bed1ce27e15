package service

import (
	"slices"
	"time"

	"conclave/api/internal/limit"
	"conclave/client/wire"
	"conclave/fsm"
	"conclave/internal/admission"
)

// pendingWrite is an admitted command in the accounts of the tenants that it may write. It counts there until its outcome
// is known. Otherwise a node would admit any number of writes before the log has shown the first.
type pendingWrite struct {
	accounts []*tenantAccount
	guest    bool // the policy's reserve applies to its caller
}

// takeTenantRate refuses a command if one of its tenants has used up total_writes_per_s. It spares what an overload
// spares, but a socket's repeats only until the tenant has the longest debt.
func (s *Service) takeTenantRate(c *fsm.Command, a Arrival, t *Ticket) *wire.Error {
	v := s.node.View()
	var policies []fsm.PolicyInfo
	if c.Kind != fsm.CommandTxn || c.Txn.WritesOwnRoom() {
		policies = appendRated(policies, v, c.Room)
	}
	for _, room := range t.written {
		policies = appendRated(policies, v, room)
	}
	if len(policies) == 0 || !s.mayShed(c, Arrival{}) {
		return nil
	}
	// Until its own registration, a node that has just started replays the policies and debts of the past.
	if self, _ := v.Node(s.node.ID()); self.Incarnation != s.node.Incarnation() {
		return nil
	}
	rights, no := v.Rights(c.Room, &c.Caller)
	// Many commands reach the log even if they are forbidden. They must not keep the writes of others out meanwhile.
	mayCount := no == nil && rights.MayChange(c)
	var bad *wire.Error
	if t.pending, bad = s.Tenants.admit(policies, rights.Reserve() > 0, mayCount, a); bad != nil {
		s.limits.NoteRefusedByPolicy()
	}
	return bad
}

// appendRated appends the policy of a room, if it limits the rate and is not in the list yet.
func appendRated(list []fsm.PolicyInfo, v *fsm.View, room string) []fsm.PolicyInfo {
	p := v.PolicyFor(room)
	if p.Policy.Limits.TotalWritesPerS == 0 || slices.Contains(list, p) {
		return list
	}
	return append(list, p)
}

// admit checks the rates of all policies. If they allow a write and it may count, it is pending until settle is called.
func (t *Tenants) admit(policies []fsm.PolicyInfo, guest, mayCount bool, a Arrival) (pendingWrite, *wire.Error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	w := pendingWrite{guest: guest}
	for _, p := range policies {
		account, q := t.account(p.Rooms), quotaOf(p)
		if a.Place <= 1 || !account.rate.AllowsRest(t.now(), q, guest) {
			if bad := account.check(t.now(), q, guest, a.Repeat); bad != nil {
				return pendingWrite{}, bad
			}
		}
		if mayCount {
			w.accounts = append(w.accounts, account)
		}
	}
	w.add(1)
	return w, nil
}

// check refuses a write that the rate does not allow, and counts the refusal.
func (a *tenantAccount) check(now time.Duration, q admission.Quota, guest, repeat bool) *wire.Error {
	check := a.rate.Check
	if repeat {
		check = a.rate.CheckRepeat
	}
	pause, byReserve := check(now, q, guest)
	if pause == 0 {
		return nil
	}
	a.refused[limit.TotalWrites]++
	if byReserve {
		return limit.OverPolicyRate(q.GuestsPerS(), pause, true)
	}
	return limit.OverPolicyRate(q.PerS, pause, false)
}

// settle ends a pending write. The log tells whether it counts.
func (t *Tenants) settle(w pendingWrite) {
	if w.accounts != nil {
		t.mu.Lock()
		defer t.mu.Unlock()
		w.add(-1)
	}
}

func (w pendingWrite) add(n int) {
	for _, account := range w.accounts {
		account.rate.AddPending(w.guest, n)
	}
}
