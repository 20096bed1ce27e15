package fsm

import "conclave/access"

// record adds one record to the state. It refuses unknown kinds, because they may be important.
func (r *recordReader) record(kind byte, data []byte) error {
	switch {
	case kind == recordHeader:
		return r.header(data)
	case r.backup != nil && (kind == recordNode || kind == recordBatch || kind == recordLock):
		return nil // they end with the old cluster
	}
	switch kind {
	case recordNode:
		return r.nodeRecord(data)
	case recordBatch:
		return r.batch(data)
	case recordEnding:
		var x endingRecord
		if err := decMode.Unmarshal(data, &x); err != nil {
			return err
		}
		r.state.addEnding(&ending{x.Rev, x.Request, x.Hash, x.Result, r.backup.later(x.Expires)})
		return nil
	case recordPolicy:
		return r.policy(data)
	case recordRevoked:
		var x savedRevocation
		if err := decMode.Unmarshal(data, &x); err != nil {
			return err
		}
		x.Revocation.Until = r.backup.later(x.Revocation.Until)
		writable(&r.state.revocations, r.state.gen).Set(x.Name, x.Revocation)
		return nil
	case recordWebhook:
		return r.webhook(data)
	case recordNotice:
		return r.notice(data)
	case recordNoticeEntry:
		return r.noticeEntry(data)
	case recordNoticeGone:
		return r.noticeGone(data)
	case recordEndedKey:
		return r.endedKey(data)
	case recordSession:
		return r.session(data)
	case recordSequence:
		return r.sequence(data)
	case recordMemory:
		return r.memory(data)
	}
	if r.in.ses == nil || !r.inRoom() && kind != recordIdem {
		return errOrder
	}
	switch kind {
	case recordPeer:
		return r.peer(data)
	case recordEntry:
		return r.entry(data)
	case recordLock:
		return r.lock(data)
	case recordClient:
		return r.client(data)
	case recordIdem:
		return r.idem(data)
	case recordKept:
		return r.kept(data)
	case recordLastSend:
		return r.lastSend(data)
	case recordAttendance:
		return r.attendance(data)
	case recordUser:
		var x savedUser
		if err := decMode.Unmarshal(data, &x); err != nil {
			return err
		}
		x.Record.Until = r.backup.later(x.Record.Until)
		writable(&r.in.ses.users, r.state.gen).Set(x.User, x.Record)
		r.in.charge(usersCharge(1))
		return nil
	}
	return errOrder
}

// header reads the version first. So the error about a snapshot of a later version names the version, and not an
// unknown member.
func (r *recordReader) header(data []byte) error {
	v, err := formatOf(data)
	if err == nil {
		err = checkFormat(v, NewestRules)
	}
	if err != nil {
		return err
	}
	var h headerRecord
	if err := decMode.Unmarshal(data, &h); err != nil {
		return err
	}
	s := r.state
	s.rev, s.index, s.now, s.cluster, s.chosen = h.Rev, h.Index, h.Now, h.Cluster, h.Limits
	s.wall, s.former, s.restored = h.Wall, h.Former, h.Restored
	if s.rules = h.V; h.Wall != 0 { // the first release wrote no wall time
		s.rules = max(s.rules, SecondRules)
	}
	s.policiesRev, s.revokedRev = h.PoliciesRev, h.RevokedRev
	s.deletedWebhooks, s.inheritedOutboxes = h.DeletedWebhooks, h.InheritedOutboxes
	for _, id := range h.Replicas {
		writable(&s.replicas, s.gen).Set(id, struct{}{})
	}
	if r.backup != nil {
		err = r.backup.header(s)
	}
	s.sequences.inRoomsUntil = r.backup.later(h.InRoomsUntil)
	return err
}

func (r *recordReader) policy(data []byte) error {
	var x savedPolicy
	if err := decMode.Unmarshal(data, &x); err != nil {
		return err
	}
	policy, err := access.Parse(x.Text)
	if err != nil {
		return err
	}
	writable(&r.state.policies, r.state.gen).Set(x.Rooms, &policyRecord{x.Rooms, x.Rev, policy})
	r.state.policyBytes += len(policy.JSON())
	return nil
}

func (r *recordReader) nodeRecord(data []byte) error {
	var x nodeRecord
	if err := decMode.Unmarshal(data, &x); err != nil {
		return err
	}
	if x.Register.Process != 0 { // see LogEntry.Rules
		r.state.rules = max(r.state.rules, SecondRules)
	}
	r.node = &node{NodeInfo: NodeInfo{ID: x.ID, Incarnation: x.Incarnation, Register: x.Register}, last: x.Last}
	writable(&r.state.nodes, r.state.gen).Set(x.ID, r.node)
	return nil
}

func (r *recordReader) batch(data []byte) error {
	var x batchResults
	if err := decMode.Unmarshal(data, &x); err != nil {
		return err
	}
	if r.node == nil || len(r.node.results) == BatchWindow {
		return errOrder
	}
	forgetKeys(x.Results)
	r.node.results = append(r.node.results, x)
	return nil
}

// session begins the next session. The records that follow belong to it.
func (r *recordReader) session(data []byte) error {
	var x sessionRecord
	if err := decMode.Unmarshal(data, &x); err != nil {
		return err
	}
	s := &Session{
		Room: x.Room, ID: x.ID, Opener: x.Opener, StartedAt: x.StartedAt, StartedRev: x.StartedRev, Profile: x.Profile,
		Limits: x.Limits, Grace: x.Grace, Linger: x.Linger, Idle: x.Idle, LastEventRev: x.LastEventRev, salt: x.Salt,
		Lasting: x.Lasting,
		contents: contents{
			usedAt: x.UsedAt, tidyAt: r.backup.later(x.TidyAt), userEndedRev: x.UserEndedRev, churn: x.Churn,
			gen: r.state.gen, joined: x.Joined, emptySince: x.EmptySince, emptyUntil: r.backup.later(x.EmptyUntil),
			usedRev: x.UsedRev, idleUntil: r.backup.later(x.IdleUntil), remembered: remembered{sweepAt: x.SweepAt},
			leasesUntil: r.backup.later(x.LeasesUntil),
		},
	}
	if r.backup != nil {
		r.backup.session(s, r.state.rev)
	}
	if _, double := writable(&r.state.rooms, r.state.gen).Set(s.Room, s); double || r.state.memories.has(s.Room) {
		return errOrder
	}
	r.in, r.waits = change{s: r.state, room: s.Room, ses: s}, make(map[requestID]string)
	r.in.charge(s.charge())
	r.in.setKeep(x.Keep)
	if x.Untold != nil {
		s.untold = *x.Untold
		s.untold.Next, s.untold.RepostAt = r.backup.later(x.Untold.Next), r.backup.later(x.Untold.RepostAt)
	}
	return nil
}

func (r *recordReader) kept(data []byte) error {
	m := new(KeptMessage)
	if err := decMode.Unmarshal(data, m); err != nil {
		return err
	}
	if m.Family < 0 || m.Family > len(m.Topic) || r.in.ses.kept.messages.has(keptKey(m.Topic, m.ID)) {
		return errOrder
	}
	r.in.countKept(m, 1)
	return nil
}

func (r *recordReader) peer(data []byte) error {
	p := new(Peer)
	if err := decMode.Unmarshal(data, p); err != nil {
		return err
	}
	p.Key = hashed(p.Key)
	r.in.putPeer(p)
	return nil
}

// forgetKeys removes resume keys from remembered results. Older versions kept them there.
func forgetKeys(results []Result) {
	for i := range results {
		results[i].Key = ""
	}
}

func (r *recordReader) entry(data []byte) error {
	var x entryRecord
	if err := decMode.Unmarshal(data, &x); err != nil {
		return err
	}
	return r.addEntry(&x, pack(x.Store, &x.Entry))
}

// addEntry adds an entry, of which p is the packed form. It does not keep the value of x.
func (r *recordReader) addEntry(x *entryRecord, p packedEntry) error {
	if !r.inRoom() {
		return errOrder
	}
	if r.backup != nil && x.Entry.Expires != 0 { // it keeps the time that it had left, so its date moves
		e, _ := p.peek()
		e.Expires = r.backup.later(e.Expires)
		e.ExpiresAt = r.backup.Wall + max(e.Expires-r.state.now, 0)
		x.Entry.Expires = e.Expires
		p = pack(x.Store, &e)
	}
	p = r.hooks.shared(p)
	st := r.in.writeStore(x.Store)
	if _, double := writable(&st.entries, r.state.gen).Load(p.key(), p); double {
		return errOrder
	}
	r.in.countPut(st, &x.Entry, nil)
	return nil
}

// lock adds a lock. It also adds it to the index of its holders and waiters, where leave finds it.
func (r *recordReader) lock(data []byte) error {
	var x lockRecord
	if err := decMode.Unmarshal(data, &x); err != nil {
		return err
	}
	r.in.setLock(x.Store, x.Key, x.Lock.Lock())
	for i := range x.Lock.Holders {
		h := &x.Lock.Holders[i]
		r.in.indexLock(h.Owner, h.Address, x.Store, x.Key)
	}
	for i := range x.Lock.Queue {
		w := &x.Lock.Queue[i]
		r.in.indexLock(w.Owner, w.Address, x.Store, x.Key)
		if w.Client != "" {
			r.waits[requestID{place(w.User, w.Client), w.Request}] = place(x.Store, x.Key)
		}
	}
	return nil
}

// client adds the memory of a client, with its answers in the order of the record.
func (r *recordReader) client(data []byte) error {
	var x clientRecord
	if err := decMode.Unmarshal(data, &x); err != nil {
		return err
	}
	m := &client{
		gen: r.state.gen, peer: x.Peer, address: x.Address, used: r.backup.later(x.Used),
		newest: x.Forgotten, forgotten: x.Forgotten, departed: x.Departed, key: x.Key, reserved: x.Reserved,
	}
	for _, a := range x.Answers {
		if a.Full != nil {
			a.Full.Key = ""
		}
		a := answer{a.ID, a.Rev, a.Version, a.Flags, a.Asked, a.By, a.Full}
		if a.waiting() && r.backup != nil {
			if a.id <= m.forgotten && r.state.has(socketsHaveAFloor) {
				m.add(m.gen, a.interrupted())
			}
			continue // the client asks again
		}
		if a.waiting() {
			m.addWait(m.gen, &wait{a, r.waits[requestID{x.Key, a.id}]})
		} else {
			m.add(m.gen, a)
		}
	}
	mem := &r.in.ses.remembered
	if _, double := writable(&mem.clients, r.state.gen).Set(x.Key, m); double {
		return errOrder
	}
	mem.bytes += m.bytes
	r.in.chargeVisitor(charge{}, m.charge())
	r.in.countSurplus(m)
	return nil
}

// idem adds an idempotency key.
func (r *recordReader) idem(data []byte) error {
	var x idemRecord
	if err := decMode.Unmarshal(data, &x); err != nil {
		return err
	}
	if r.in.ses.remembered.idems.has(x.Key) {
		return errOrder
	}
	x.Result.Key = ""
	r.in.setIdem(x.Key, &idem{newAnswer(0, &x.Result), x.Hash, r.backup.later(x.Expires), x.Payer, x.Result.Session})
	return nil
}
