package fsm

// attendanceRecord is the attendance of a session or of a notice.
type attendanceRecord struct {
	Peers int     `cbor:"1,keyasint,omitempty"`
	Users []Visit `cbor:"2,keyasint,omitempty"`
	Cut   bool    `cbor:"3,keyasint,omitempty"`
}

func (a *attendance) record() attendanceRecord { return attendanceRecord{a.peers, a.visits(), a.cut} }

func (r *attendanceRecord) attendance(gen uint64) attendance {
	a := attendance{peers: r.Peers, cut: r.Cut}
	for _, v := range r.Users {
		a.set(gen, v)
	}
	return a
}

// noticeRecord is a notice of the webhook before it. Its entries follow.
type noticeRecord struct {
	Notice     Notice           `cbor:"1,keyasint"`
	Attendance attendanceRecord `cbor:"2,keyasint"`
}

// webhook writes a webhook with its notices about the wanted rooms. A backup has no notices: the cluster of which it
// was made delivers them.
func (w *recordWriter) webhook(hook *Webhook, wanted func(room string) bool) {
	w.record(recordWebhook, hook)
	if w.backup {
		return
	}
	write := func(n *Notice) bool {
		if !wanted(n.Room) {
			return true
		}
		w.record(recordNotice, &noticeRecord{*n, n.attendance.record()})
		for i := range n.ended {
			w.record(recordEndedKey, &n.ended[i])
		}
		w.entries(recordNoticeEntry, n.stores...)
		return w.err == nil
	}
	hook.Waiting(0, write)
	hook.Kept(write)
}

// webhookReader has the webhook and the notice whose records are being read; nil before the first.
type webhookReader struct {
	hook   *Webhook
	notice *Notice
}

func (r *recordReader) webhook(data []byte) error {
	w := new(Webhook)
	if err := decMode.Unmarshal(data, w); err != nil {
		return err
	}
	if r.state.webhooks.has(w.Name) {
		return errOrder
	}
	// The new cluster may be a copy, which must not call the receivers of the original.
	w.Paused = w.Paused || r.backup != nil
	r.state.putWebhook(w)
	r.hooks = webhookReader{hook: w}
	return nil
}

func (r *recordReader) notice(data []byte) error {
	var x noticeRecord
	if err := decMode.Unmarshal(data, &x); err != nil {
		return err
	}
	w, n := r.hooks.hook, &x.Notice
	if w == nil || w.Notice(n.Number) != nil {
		return errOrder
	}
	n.attendance = x.Attendance.attendance(r.state.gen)
	before := w.outbox.outboxSize
	w.outbox.add(r.state.gen, n)
	r.state.countOutbox(before, w.outbox.outboxSize)
	r.hooks.notice = n
	return nil
}

func (r *recordReader) noticeEntry(data []byte) error {
	var x entryRecord
	if err := decMode.Unmarshal(data, &x); err != nil {
		return err
	}
	n := r.hooks.notice
	if n == nil {
		return errOrder
	}
	if len(n.stores) == 0 || n.stores[len(n.stores)-1].name != x.Store {
		n.stores = append(n.stores, &store{name: x.Store})
	}
	st, bytes := n.stores[len(n.stores)-1], size(x.Entry.Key, x.Entry.Value)
	if _, double := st.entries.write(r.state.gen).Set(x.Entry.Key, &x.Entry); double {
		return errOrder
	}
	st.bytes += bytes
	o := &r.hooks.hook.outbox
	before := o.outboxSize
	o.count(r.state.gen, n, bytes+entryHead)
	r.state.countOutbox(before, o.outboxSize)
	return nil
}

// attendance reads the attendance of the session before it.
func (r *recordReader) attendance(data []byte) error {
	var x attendanceRecord
	if err := decMode.Unmarshal(data, &x); err != nil {
		return err
	}
	r.in.setAttendance(x.attendance(r.state.gen))
	return nil
}
