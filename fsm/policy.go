package fsm

import (
	"errors"

	"conclave/access"
)

// maxPolicyBytes bounds the texts of all policies together.
const maxPolicyBytes = 16 << 20

// policyRecord is the policy of the rooms that fit a pattern. Immutable.
type policyRecord struct {
	rooms  string
	rev    uint64 // of its last change
	policy *access.Policy
}

// policyOrNil returns the policy; nil is the default one.
func (r *policyRecord) policyOrNil() *access.Policy {
	if r == nil {
		return nil
	}
	return r.policy
}

// policyFor returns the policy that decides for a room, nil if none is set. ses is the room's session, if it has one:
// it remembers the policy, because the search takes as long as a write.
func (s *State) policyFor(room string, ses *Session) *policyRecord {
	if ses != nil && ses.policyAt == s.policiesRev {
		return ses.policy
	}
	if s.policies.len() == 0 {
		return nil
	}
	pattern, _ := access.Choose(room, s.policies.has)
	r, _ := s.policies.get(pattern)
	return r
}

// setPolicy sets or deletes the policy of a pattern.
func (c *change) setPolicy(set *SetPolicy) *Refusal {
	s := c.s
	old, _ := s.policies.get(set.Rooms)
	rev, bytes := uint64(0), s.policyBytes
	if old != nil {
		rev = old.rev
		bytes -= len(old.policy.JSON())
	}
	if no := set.Conflict(rev); no != nil {
		return no
	}
	if set.Text == nil {
		if old == nil {
			return refuse(CodeNotFound, "no policy is set for these rooms")
		}
		writable(&s.policies, s.gen).Delete(set.Rooms)
	} else {
		policy, err := access.Parse(set.Text)
		if line := policy.ClaimOrValue(); line != "" && !c.has(claimsAndValues) {
			err = &access.Error{Line: line, Problem: "is not known to the rules of this cluster"}
		}
		if line := policy.TallyLine(); line != "" && !c.has(talliesHaveARight) {
			err = &access.Error{Line: line, Problem: "is not known to the rules of this cluster"}
		}
		if line := policy.KeptMessages(); line != "" && !c.has(messagesAreKept) {
			err = &access.Error{Line: line, Problem: "is not known to the rules of this cluster"}
		}
		if line := policy.AppRule(); line != "" && !c.has(appsHaveRules) {
			err = &access.Error{Line: line, Problem: "is not known to the rules of this cluster"}
		}
		if policy.Grace() != 0 && !c.has(policiesSetGrace) {
			err = &access.Error{Line: "grace", Problem: "is not known to the rules of this cluster"}
		}
		if line := policy.QuotaRule(); line != "" && !c.has(quotaRules) {
			err = &access.Error{Line: line, Problem: "is not known to the rules of this cluster"}
		}
		if line := policy.NestedValue(); line != "" && !c.has(nestedValues) {
			err = &access.Error{Line: line, Problem: "is not known to the rules of this cluster"}
		}
		if err != nil {
			no := badRequest("policy", err.Error())
			if at := (*access.Error)(nil); errors.As(err, &at) {
				no.Details.Field = at.Line
			}
			return no
		}
		if bytes += len(policy.JSON()); bytes > maxPolicyBytes {
			return overLimit("policy_bytes", maxPolicyBytes, bytes)
		}
		writable(&s.policies, s.gen).Set(set.Rooms, &policyRecord{set.Rooms, c.rev, policy})
	}
	s.policyBytes, s.policiesRev, c.changed = bytes, c.rev, true
	s.countPolicies()
	return nil
}

// neededRules is Command.NeededRules for a change of a policy.
func (set *SetPolicy) neededRules() (rules int, line string) {
	policy, _ := access.Parse(set.Text) // setPolicy reports the error
	if line := policy.PrivateRule(); line != "" {
		return roomsCanBePrivate, line
	}
	if policy != nil && policy.Limits.TotalWritesPerS > 0 {
		return tenantsHaveARate, "limits.total_writes_per_s"
	}
	return 0, ""
}

// Conflict refuses the change if it expects another revision of the policy than the present one.
func (set *SetPolicy) Conflict(rev uint64) *Refusal {
	if set.IfRev != nil && *set.IfRev != rev {
		return &Refusal{Code: CodeConflict, Message: "the policy has changed", Details: Details{Rev: rev}}
	}
	return nil
}

// limited reports whether the policy has limits for all its rooms together.
func (r *policyRecord) limited() bool { return r != nil && r.policy.Limits != access.Limits{} }

// underPolicy is what a session counts towards the limits of its policy. The nil Session counts nothing.
func (s *Session) underPolicy() Totals {
	if s == nil {
		return Totals{}
	}
	return Totals{Rooms: 1, Bytes: s.bytes + s.kept.bytes + s.lastSends.bytes, Peers: s.peers.len()}
}

// countPolicies works out what the sessions under each policy with limits hold. It looks at all sessions, but only when
// a policy is set; otherwise countPolicy keeps the sums.
func (s *State) countPolicies() {
	s.under = tree[Totals]{}
	limited := false
	s.policies.scan("", "", func(_ string, r *policyRecord) bool {
		limited = r.limited()
		return !limited
	})
	if !limited {
		return
	}
	s.rooms.scan("", "", func(room string, ses *Session) bool {
		if r := s.policyFor(room, ses); r.limited() {
			s.addUnder(r, ses.underPolicy())
		}
		return true
	})
}

func (s *State) addUnder(r *policyRecord, more Totals) {
	under := writable(&s.under, s.gen)
	sum, _ := under.Get(r.rooms)
	under.Set(r.rooms, sum.plus(1, more))
}

// countPolicy brings the sum of the policy up to date with the session of a change.
func (c *change) countPolicy() {
	if c.policy.limited() {
		now := c.ses.underPolicy()
		c.s.addUnder(c.policy, now.plus(-1, c.under))
		c.under = now
	}
}

// withinPolicy refuses a change if all sessions under the policy would then hold more than its limits. more is what the
// change is about to add.
func (c *change) withinPolicy(more Totals) *Refusal {
	if !c.policy.limited() {
		return nil
	}
	most, change := &c.policy.policy.Limits, c.ses.underPolicy().plus(-1, c.under).plus(1, more)
	all, _ := c.s.under.get(c.policy.rooms)
	all = all.plus(1, change)
	for _, t := range [...]struct {
		limit       string
		change, all int
		most        int64
	}{
		{"rooms", change.Rooms, all.Rooms, most.Rooms},
		{"bytes", change.Bytes, all.Bytes, most.Bytes},
		{"peers", change.Peers, all.Peers, most.Peers},
	} {
		share := c.shareOf(t.most)
		if t.change <= 0 || share == 0 || int64(t.all) <= share {
			continue
		}
		c.tenants.full = c.policy
		switch {
		case !c.has(policyNamesReserve):
			return overTotal(t.limit, int(share), t.all, "policy")
		case int64(t.all) > t.most:
			return overTotal(t.limit, int(t.most), t.all, "policy")
		}
		return reserved(overTotal(t.limit, int(share), t.all, "policy"))
	}
	return nil
}

// PolicyInfo describes a policy that is set.
type PolicyInfo struct {
	Rooms  string // the pattern
	Rev    uint64 // of its last change
	Policy *access.Policy
}

// HasLimits reports whether the policy has limits for all its rooms together.
func (p PolicyInfo) HasLimits() bool { return p.Policy.Limits != access.Limits{} }

// Policies lists the policies that are set, sorted by their patterns.
func (v *View) Policies() []PolicyInfo {
	list := make([]PolicyInfo, 0, v.s.policies.len())
	v.s.policies.scan("", "", func(_ string, r *policyRecord) bool {
		list = append(list, PolicyInfo{r.rooms, r.rev, r.policy})
		return true
	})
	return list
}

// Policy returns the policy that is set for exactly this pattern.
func (v *View) Policy(rooms string) (info PolicyInfo, ok bool) {
	r, ok := v.s.policies.get(rooms)
	if !ok {
		return PolicyInfo{}, false
	}
	return PolicyInfo{r.rooms, r.rev, r.policy}, true
}

// PolicyFor returns the policy that decides for a room. Its Rooms are "" if none is set: then the default decides.
func (v *View) PolicyFor(room string) PolicyInfo {
	if r := v.s.policyFor(room, v.Session(room)); r != nil {
		return PolicyInfo{r.rooms, r.rev, r.policy}
	}
	return PolicyInfo{Policy: access.Default()}
}

// PolicyUse returns what the rooms under the policy of a pattern hold. That is counted only if the policy has limits.
func (v *View) PolicyUse(rooms string) (used Totals, limited bool) {
	r, _ := v.s.policies.get(rooms)
	used, _ = v.s.under.get(rooms)
	return used, r.limited()
}

// PoliciesRev is the revision at which policies were last set, or tokens revoked.
func (v *View) PoliciesRev() uint64 { return max(v.s.policiesRev, v.s.revokedRev) }

// holderOf returns whose share a session's history takes in the memory of a node: that of the user who has opened it, or
// else that of all rooms under its policy.
func holderOf(s *Session, policy *policyRecord) string {
	if s.Opener != "" || policy == nil {
		return s.Opener
	}
	return policy.rooms
}
