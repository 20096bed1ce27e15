package fsm

import "slices"

// attendanceRecord is the attendance of a session or of a notice.
type attendanceRecord struct {
	Peers int     `cbor:"1,keyasint,omitempty"`
	Users []Visit `cbor:"2,keyasint,omitempty"`
	Cut   bool    `cbor:"3,keyasint,omitempty"`
}

func (a *attendance) record() attendanceRecord { return attendanceRecord{a.peers, a.visits(), a.cut} }

// addTo returns a with the users of the record.
func (r *attendanceRecord) addTo(a attendance, gen uint64) attendance {
	a.peers, a.cut = r.Peers, r.Cut
	for _, v := range r.Users {
		a.set(gen, v)
	}
	return a
}

// noticeRecord is a notice of the webhook before it. Its entries follow.
type noticeRecord struct {
	Notice     Notice           `cbor:"1,keyasint"`
	Attendance attendanceRecord `cbor:"2,keyasint"`
	Continues  bool             `cbor:"3,keyasint,omitempty"` // users and entries are differences: see snapshot_series.go
	GoneUsers  []string         `cbor:"4,keyasint,omitempty"`
}

// webhook writes a webhook with its notices about the wanted rooms. A backup has no notices: the cluster of which it
// was made delivers them.
func (w *recordWriter) webhook(hook *Webhook, wanted func(room string) bool) {
	w.record(recordWebhook, hook)
	if w.backup {
		return
	}
	alone := func(n *Notice) bool {
		if wanted(n.Room) && !n.inSeries() {
			w.notice(n)
		}
		return w.err == nil
	}
	hook.Waiting(0, alone)
	hook.Kept(alone)
	var before *Notice
	hook.outbox.series.scan("", "", func(_ string, n *Notice) bool {
		switch {
		case !wanted(n.Room):
		case n.continues(before):
			w.continuedNotice(n, before)
		default:
			w.notice(n)
		}
		before = n
		return w.err == nil
	})
}

// notice writes a notice with its whole state.
func (w *recordWriter) notice(n *Notice) {
	w.noticeHead(n, &noticeRecord{Notice: *n, Attendance: n.attendance.record()})
	w.entries(recordNoticeEntry, n.stores...)
}

func (w *recordWriter) noticeHead(n *Notice, x *noticeRecord) {
	w.record(recordNotice, x)
	for i := range n.ended {
		w.record(recordEndedKey, &n.ended[i])
	}
}

// webhookReader has the webhook and the notice whose records are being read; nil before the first.
type webhookReader struct {
	hook      *Webhook
	notice    *Notice // not in the outbox before finishNotice
	continues bool    // the notice began with the state of the one before it

	entries map[entryID]packedEntry // of all series: see shared
}

// store returns a store of the notice, nil if it has none with this name.
func (h *webhookReader) store(name string) *store {
	if h.notice != nil {
		for _, st := range slices.Backward(h.notice.stores) {
			if st.name == name {
				return st
			}
		}
	}
	return nil
}

func (r *recordReader) webhook(data []byte) error {
	w := new(Webhook)
	if err := decMode.Unmarshal(data, w); err != nil {
		return err
	}
	if r.state.webhooks.has(w.Name) {
		return errOrder
	}
	r.finishNotice()
	// The new cluster may be a copy, which must not call the receivers of the original.
	w.Paused = w.Paused || r.backup != nil
	r.state.putWebhook(w)
	r.hooks.hook = w
	return nil
}

func (r *recordReader) notice(data []byte) error {
	var x noticeRecord
	if err := decMode.Unmarshal(data, &x); err != nil {
		return err
	}
	w, n, before := r.hooks.hook, &x.Notice, r.hooks.notice
	r.finishNotice()
	if w == nil || w.Notice(n.Number) != nil || x.Continues && before == nil {
		return errOrder
	}
	if x.Continues {
		r.continueNotice(&x, before)
	}
	n.attendance = x.Attendance.addTo(n.attendance, r.state.gen)
	r.hooks.notice, r.hooks.continues = new(*n), x.Continues // a copy, which does not keep the record
	return nil
}

// finishNotice adds the notice whose records have been read to its outbox.
func (r *recordReader) finishNotice() {
	if r.hooks.notice == nil {
		return
	}
	o := &r.hooks.hook.outbox
	before := o.outboxSize
	o.add(r.state.gen, r.hooks.notice)
	r.state.countOutbox(before, o.outboxSize)
	r.hooks.notice = nil
}

func (r *recordReader) noticeEntry(data []byte) error {
	var x entryRecord
	if err := decMode.Unmarshal(data, &x); err != nil {
		return err
	}
	h, e := &r.hooks, pack(x.Store, &x.Entry)
	if h.notice == nil {
		return errOrder
	}
	st := h.store(x.Store)
	if st == nil {
		st = &store{name: x.Store}
		h.notice.stores = append(h.notice.stores, st)
	}
	if h.notice.inSeries() {
		e = h.shared(e)
		h.entries[e.id()] = e
	}
	st.bytes += size(x.Entry.Key, x.Entry.Value)
	if p, had := writable(&st.entries, r.state.gen).Set(e.key(), e); had {
		if !h.continues {
			return errOrder
		}
		old, _ := p.peek()
		st.bytes -= size(old.Key, old.Value)
	}
	return nil
}

// attendance reads the attendance of the session before it.
func (r *recordReader) attendance(data []byte) error {
	var x attendanceRecord
	if err := decMode.Unmarshal(data, &x); err != nil {
		return err
	}
	r.in.setAttendance(x.addTo(attendance{}, r.state.gen))
	return nil
}
