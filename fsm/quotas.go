package fsm

import (
	"cmp"
	"slices"

	"conclave/access"
)

// Under a policy with the words of quotaRules, a transaction is judged by the state before and after it. So each one has a
// mark, whatever its length, and its operations only note what has to be judged at the end.

// steppedKey is a key that an operation has written, although no line allows the step that it has then made.
type steppedKey struct {
	store, key string
	do         access.Action
	operation  int // its index in the transaction
}

func (c *change) judgesResults() bool { return c.rights.policy.QuotaRule() != "" }

// Value implements access.Numbers.
func (s asOf) Value(store, key string) []byte {
	if !s.Exists(store, key) {
		return nil
	}
	return s.Entry(store, key).Value
}

// Value implements access.Numbers, like Is by the state before the request.
func (c *change) Value(store, key string) []byte {
	value := asOf{Session: c.before}.Value(store, key)
	c.touched += stepCost + len(value)
	return value
}

// AllowsTies implements access.Numbers.
func (asOf) AllowsTies() bool { return false }

// AllowsTies implements access.Numbers.
func (c *change) AllowsTies() bool { return !c.has(stepsRefuseTies) }

// noteStep leaves a step to resultWithinSteps. Later operations may undo it, and a failed condition comes first: the
// caller may have computed the value from an older one.
func (c *change) noteStep(do access.Action, store, key string) *Refusal {
	if no := c.allow(access.Read, store, key); no != nil {
		return no
	}
	c.stepped = append(c.stepped, steppedKey{store, key, do, c.operationAt})
	return nil
}

// resultWithinSteps checks the noted steps after the last operation of a transaction. It returns the one that is at fault.
func (c *change) resultWithinSteps() (operation int, _ *Refusal) {
	judged := map[packedEntry]bool{}
	for _, k := range slices.Backward(c.stepped) {
		p := c.ses.packed(k.store, k.key)
		if !p.exists() || judged[p] {
			continue
		}
		e := p.entry()
		judged[p], c.touched = true, c.touched+len(e.Value)
		if !c.rights.policy.JudgeWrite(c.rights.Who, k.do, k.store, k.key, e.Value, c).OK() {
			return k.operation, forbiddenBy(access.MemberStep, k.do, k.store, k.key)
		}
	}
	return 0, nil
}

// isClaim reports whether an operation binds a key to its caller, under a policy that may limit that.
func (c *change) isClaim(op *Operation) bool {
	return op.Bind != "" && op.Kind == OpPut && c.judgesResults() && !builtIn(c.rights.Who.Role) && c.isCallers(op.Bind)
}

// limitClaim shortens the TTL of the entry that a put makes to the longest hold, and notes the limits of which one must
// hold for its key. The rights to write may allow the put too, with their own limits.
func (c *change) limitClaim(op *Operation, e, old *Entry) *Refusal {
	r := &c.rights
	c.touched += len(op.Value)
	limits, writes := r.policy.ClaimLimits(r.Who, op.Store, op.Key, op.Value, c), c.mayWriteOver(op, old) == nil
	held := c.heldBefore(op.Store, op.Key)
	deadline, pause := c.endedHold(op.Store, op.Key)
	if held != nil {
		deadline, pause = held.Expires, 0
	}
	if ttl := longestHold(limits); ttl > 0 && !writes {
		if pause > 0 && deadline <= c.s.now {
			no := forbiddenBy(access.MemberMaxTTL, access.Claim, op.Store, op.Key)
			no.Details.RetryAfter = pause
			return no
		}
		e.Expires = earlier(e.Expires, earlier(c.s.now+ttl, deadline))
		e.ExpiresAt = c.wall + max(e.Expires-c.s.now, 0) // so that ExpiresAt - At is the time left
	}
	if held != nil && earlier(e.Expires, held.Expires) == e.Expires {
		return nil // the user has no more than before
	}
	limits = slices.DeleteFunc(limits, func(limit access.KeyLimit) bool {
		return limit.TTL > 0 && earlier(e.Expires, earlier(c.s.now+limit.TTL, deadline)) != e.Expires
	})
	k := createdKey{store: op.Store, key: op.Key, limits: limits, operation: c.operationAt, peer: op.Bind}
	if writes && (!c.limitCreation(&k, op.Value) || old != nil) {
		return nil
	}
	c.created = append(c.created, k)
	return nil
}

// heldBefore returns the entry of a key if it was a claim of the caller's user before the request.
func (c *change) heldBefore(store, key string) *Entry {
	if e := c.before.Entry(store, key); e != nil && c.isCallers(e.Bound) {
		return e
	}
	return nil
}

// holdPause is for how many ms a user's deadline outlasts the claim. Otherwise a holder could give a claim back and take
// it again before anybody else has seen it free.
const holdPause = 5000

// holdName names an ended hold among the records of slow mode, whose At is then the deadline. No topic has this form.
func holdName(store, key, user string) string { return place("\x01"+store+"\x01"+key, user) }

// noteEndedHold remembers the deadline of an entry that is being deleted, if max_ttl may have set it.
func (c *change) noteEndedHold(store string, e *Entry) {
	if e.Bound == "" || e.Expires == 0 || e.CreatedRev == c.rev || c.policy.policyOrNil().QuotaRule() == "" {
		return
	}
	user := e.By.User
	if holder := c.ses.Peer(e.Bound); holder != nil {
		user = holder.User
	}
	c.setLastSend(holdName(store, e.Key, user), lastSend{e.Expires, c.s.now + holdPause, e.Address})
	c.dropLastSends(dropsPerSend)
	c.touched += entryCost
}

// endedHold returns the deadline of a claim that the caller's user has just lost, and for how many more ms it counts.
func (c *change) endedHold(store, key string) (deadline, pause int64) {
	x, _ := c.ses.lastSends.byName.get(holdName(store, key, c.rights.Who.User))
	if x.Until <= c.s.now {
		return 0, 0
	}
	return x.At, x.Until - c.s.now
}

// longestHold returns the greatest max_ttl, 0 if a line has none.
func longestHold(limits []access.KeyLimit) (ttl int64) {
	for _, limit := range limits {
		if limit.TTL == 0 {
			return 0
		}
		ttl = max(ttl, limit.TTL)
	}
	return ttl
}

// earlier returns the earlier of two deadlines, of which 0 is none.
func earlier(a, b int64) int64 { return min(cmp.Or(a, b), cmp.Or(b, a)) }

// quotaCounts counts keys for the limits of one user. It remembers each count, because many keys share their limits.
type quotaCounts struct {
	ses    *Session
	user   string
	adds   int // keys that the session does not have yet
	work   *work
	peers  []string // of the user; nil until they are needed
	counts map[quotaRange]int
}

type quotaRange struct {
	store, prefix string
	claims        bool
}

// exceeded returns the refusal of a key by one limit, nil if it is within it. peer is one of the user's, if known.
func (q *quotaCounts) exceeded(store, peer string, limit access.KeyLimit) *Refusal {
	if limit.Most > 0 {
		if n := q.count(quotaRange{store, limit.Prefix, limit.Claims}, peer); n > limit.Most {
			return overLimit(access.MemberMaxKeys, limit.Most, n)
		}
	}
	if limit.Total > 0 {
		if n := q.count(quotaRange{store, limit.TotalPrefix, false}, peer); n > limit.Total {
			return overLimit(access.MemberMaxTotal, limit.Total, n)
		}
	}
	return nil
}

func (q *quotaCounts) count(at quotaRange, peer string) int {
	n, known := q.counts[at]
	q.work.spend(conditionCost)
	if known {
		return n + q.adds
	}
	if at.claims {
		for _, id := range q.userPeers(peer) {
			if q.work.spend(countCost) {
				n += q.ses.bound.count(place(id, place(at.store, at.prefix)))
			}
		}
	} else if st, ok := q.ses.stores.get(at.store); ok && q.work.spend(countCost) {
		n = st.entries.count(at.prefix)
	}
	q.counts[at] = n
	return n + q.adds
}

// userPeers returns the user's peers that may have claims. Only a user with several tabs causes a search.
func (q *quotaCounts) userPeers(known string) []string {
	if n, _ := q.ses.userPeers.get(q.user); n == 1 && known != "" {
		return []string{known}
	}
	if q.peers == nil {
		q.peers = []string{}
		q.ses.Peers(func(p *Peer) bool {
			if p.User == q.user && q.ses.boundTo.has(p.ID) {
				q.peers = append(q.peers, p.ID)
			}
			return q.work.spend(scanCost)
		})
	}
	return q.peers
}

// resultWithinQuotas is resultWithinMaxKeys for a policy whose results are judged.
func (c *change) resultWithinQuotas() (operation int, _ *Refusal) {
	q := quotaCounts{ses: c.ses, user: c.rights.Who.User, work: &c.work, counts: map[quotaRange]int{}}
	for _, k := range c.created {
		e := c.ses.Entry(k.store, k.key)
		if e == nil {
			continue
		}
		if k.first != nil {
			c.touched += len(e.Value)
			k.limits = append(k.limits, c.rights.policy.LimitsOfCreation(c.rights.Who, k.store, k.key, k.first, e.Value, c)...)
		}
		if len(k.limits) == 0 {
			return k.operation, forbiddenBy(access.MemberStep, access.Create, k.store, k.key)
		}
		allowed := slices.ContainsFunc(k.limits, func(l access.KeyLimit) bool { return q.exceeded(k.store, k.peer, l) == nil })
		if c.work < 0 {
			return k.operation, c.overWork()
		}
		if !allowed {
			limit := k.limits[0]
			no := q.exceeded(k.store, k.peer, limit)
			if !c.rights.MayAll(access.Read, k.store, limit.TotalPrefix, nil) {
				no.Details.Actual = no.Details.Max + 1
			}
			no.Details.Store, no.Details.Key = k.store, k.key
			return k.operation, no
		}
	}
	return c.resultWithinSteps()
}
