package fsm

import (
	"cmp"
	"math"
	"slices"

	"conclave/lock"
)

// raise begins higher rules.
//
// Below 3, replicas are equal in what clients can read, but their bookkeeping may differ: what came from a snapshot of
// an earlier version lacks addresses, and has other words in its remembered answers. Limits count these things, so the
// replicas would drift apart. With 3, each gives its bookkeeping one form.
func (s *State) raise(to int) {
	from := s.rules
	if from < outboxesAreFair && to >= fullOutboxesStay {
		s.inheritOutboxes(s.outboxes.bytes)
	}
	if from < visitorsAreNotLasting && to >= visitorsAreNotLasting {
		for _, ses := range itemsOf(&s.rooms) {
			if ses.Lasting {
				s.countLastingVisitors(ses, -1)
			}
		}
	}
	if from < defaultSilenceEnds && to >= defaultSilenceEnds {
		s.clearDefaultSilence()
	}
	recount := from < responsesOutliveSessions && to >= responsesOutliveSessions
	if recount {
		s.countResponses(-1)
	}
	s.rules = to
	if recount {
		s.countResponses(1)
	}
	if from < sequencesHaveRecords && to >= sequencesHaveRecords && s.indexAllExpiries() {
		s.sequences.inRoomsUntil = s.now + rememberFor
	}
	s.updateTotals()
	if from < responsesGiveWay && to >= responsesGiveWay {
		defer s.beginReservations() // once the responses have one form
	}
	if from > SecondRules || to <= SecondRules {
		return
	}
	for room, ses := range itemsOf(&s.rooms) {
		c := change{s: s, room: room, ses: ses}
		c.unifyContents(from)
		c.unifyMemory(from)
	}
	if from == FirstRules { // all nodes were stopped, so nobody asks for these results
		for id, n := range itemsOf(&s.nodes) {
			writable(&s.nodes, s.gen).Set(id, &node{NodeInfo: n.NodeInfo, last: n.last})
		}
	}
}

// formerDefaultSilence is the inactivity timeout that releases up to 0.15.0 gave to persistent rooms unasked, in ms.
const formerDefaultSilence = 90 * 24 * 3_600_000

// Silence returns the inactivity timeout that a persistent session has under the newest rules, in ms.
func (v *View) Silence(ses *Session) int64 {
	if ses.hasDefaultSilence() && !v.s.has(defaultSilenceEnds) {
		return 0
	}
	return ses.Idle
}

func (s *Session) hasDefaultSilence() bool { return s.Lasting && s.Idle == formerDefaultSilence }

// clearDefaultSilence lets the persistent rooms stay that have the former default. A timer that is set finds no timeout.
func (s *State) clearDefaultSilence() {
	for room, ses := range itemsOf(&s.rooms) {
		if ses.hasDefaultSilence() {
			c := change{s: s, room: room, ses: ses}
			c.write().Idle = 0
		}
	}
}

// unifyContents forgets for which addresses the contents of a session count. The next write brings one.
func (c *change) unifyContents(from int) {
	s := c.write()
	before := s.charge()
	s.Opener = ""
	c.replaceCharge(before, s.charge())
	for _, old := range itemsOf(&s.peers) {
		p := *old
		if p.Address = ""; from == FirstRules {
			p.Since = 0
		}
		c.putPeer(&p)
	}
	for name, st := range itemsOf(&s.stores) {
		for _, p := range itemsOf(&st.entries) {
			old := p.entry()
			if old.Address != "" {
				e := *old
				e.Address = ""
				c.put(name, &e, old)
			}
		}
	}
	forget := func(o lock.Owner, address *string) {
		c.countPlace(o, *address, -1)
		*address = ""
		c.countPlace(o, "", 1)
	}
	for at, l := range itemsOf(&s.locks) {
		r := l.Record()
		for i := range r.Holders {
			h := &r.Holders[i]
			if forget(h.Owner, &h.Address); from == FirstRules {
				h.Name = ""
			}
		}
		for i := range r.Queue {
			forget(r.Queue[i].Owner, &r.Queue[i].Address)
		}
		store, key := splitPlace(at)
		c.setLock(store, key, r.Lock())
	}
}

// earlierPayer pays for the idempotency keys from before a raise. No caller has this address, so none loses its share.
const earlierPayer = "-\x00"

// unifyMemory gives the remembered answers one form. They keep their code, revision and values.
func (c *change) unifyMemory(from int) {
	c.dropExpiredIdems(math.MaxInt)
	mem := &c.write().remembered
	mem.sweepAt = 0
	for key, m := range itemsOf(&mem.idems) {
		c.setIdem(key, &idem{m.unified(), m.hash, m.expires, earlierPayer, m.session})
	}
	for key := range itemsOf(&mem.clients) {
		m := c.writeClient(key, 0, "")
		before, bytes := m.charge(), m.bytes
		m.answers, m.bytes = slices.Clone(m.answers), 0
		for i := range m.answers {
			m.answers[i] = m.answers[i].unified()
			m.bytes += m.answers[i].size()
		}
		if from == FirstRules {
			// That release dropped answers at other moments. Keep so few that every replica has them.
			slices.SortFunc(m.answers, func(a, b answer) int { return cmp.Compare(a.id, b.id) })
			m.keepNewest(192, 128<<10)
		}
		mem.bytes += m.bytes - bytes
		c.replaceCharge(before, m.charge())
	}
}

// unified returns an answer without the words that differ from version to version.
func (a *answer) unified() answer {
	u := *a
	if a.full != nil && a.full.Refusal != nil {
		r, no := *a.full, *a.full.Refusal
		no.Message, no.Details.Owner = "this request was refused before", ""
		r.Refusal, u.full = &no, &r
	}
	return u
}
