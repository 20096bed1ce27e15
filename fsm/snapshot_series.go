package fsm

// A notice that continues another (see outbox_series.go) is written as the difference between their states. A replica
// that reads it shares the rest, as the one that wrote it did.

// goneRecord is an entry that the notice before had, and this one has not.
type goneRecord struct {
	Store string `cbor:"1,keyasint"`
	Key   string `cbor:"2,keyasint"`
}

// differences calls put for the items of t that old lacks or has otherwise, and gone for the keys that only old has.
func differences[V any](t, old *tree[V], same func(a, b V) bool, put func(V), gone func(key string)) {
	if t.m == old.m {
		return
	}
	a, b := mapOf(old).Iter(), mapOf(t).Iter()
	inOld, inNew := old.len() > 0 && a.First(), t.len() > 0 && b.First()
	for inOld || inNew {
		switch {
		case inOld && inNew && a.Key() == b.Key():
			if !same(a.Value(), b.Value()) {
				put(b.Value())
			}
			inOld, inNew = a.Next(), b.Next()
		case !inNew || inOld && a.Key() < b.Key():
			gone(a.Key())
			inOld = a.Next()
		default:
			put(b.Value())
			inNew = b.Next()
		}
	}
}

// entryID tells the entries of a cluster apart. A recovery moves Expires, and keeps Rev.
type entryID struct {
	store, key string
	rev        uint64
	expires    int64
}

func (p packedEntry) id() entryID {
	e, store := p.peek()
	return entryID{store, e.Key, e.Rev, e.Expires}
}

// continuedNotice writes a notice that continues the one that was written last.
func (w *recordWriter) continuedNotice(n, before *Notice) {
	x := &noticeRecord{
		Notice: *n, Attendance: attendanceRecord{Peers: n.attendance.peers, Cut: n.attendance.cut}, Continues: true,
	}
	differences(&n.attendance.users, &before.attendance.users, func(a, b Visit) bool { return a == b },
		func(v Visit) { x.Attendance.Users = append(x.Attendance.Users, v) },
		func(user string) { x.GoneUsers = append(x.GoneUsers, user) })
	w.noticeHead(n, x)
	for i, st := range n.stores {
		differences(&st.entries, &before.stores[i].entries, func(a, b packedEntry) bool { return a == b || a.id() == b.id() },
			func(e packedEntry) { w.entry(recordNoticeEntry, e) },
			func(key string) { w.record(recordNoticeGone, &goneRecord{st.name, key}) })
	}
}

// continueNotice gives a notice the state of the one before it, to which the following records are applied.
func (r *recordReader) continueNotice(x *noticeRecord, before *Notice) {
	r.state.gen++
	n := &x.Notice
	n.attendance = before.attendance
	for _, user := range x.GoneUsers {
		n.attendance.forget(r.state.gen, user)
	}
	for _, st := range before.stores {
		n.stores = append(n.stores, new(*st))
	}
}

func (r *recordReader) noticeGone(data []byte) error {
	var x goneRecord
	if err := decMode.Unmarshal(data, &x); err != nil {
		return err
	}
	st := r.hooks.store(x.Store)
	if st == nil || !r.hooks.continues {
		return errOrder
	}
	p, had := writable(&st.entries, r.state.gen).Delete(x.Key)
	if !had {
		return errOrder
	}
	old, _ := p.peek()
	st.bytes -= size(old.Key, old.Value)
	return nil
}

// shared returns the entry of a series that is the same as e, or else e. The next notice of a series has the entries of
// the live session, and counts only those that have changed. So the session must share the others.
func (h *webhookReader) shared(e packedEntry) packedEntry {
	if len(h.entries) == 0 {
		return e
	}
	if known, ok := h.entries[e.id()]; ok {
		return known
	}
	return e
}
