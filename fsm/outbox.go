package fsm

// outbox has the notices of one webhook, by the requestKey of their numbers. So the oldest are first.
type outbox struct {
	waiting tree[*Notice]
	kept    tree[*Notice] // see FateKept
	outboxSize
	finalBytes int // the part of bytes in notices of NoticeEnded that wait

	// These are computed from the notices, to find whoever holds the most: see outbox.victim.
	usage    ranking       // of holders in the group "", and of each holder's rooms in the group of its name
	tenants  ranking       // of tenants in the group "", and of each tenant's holders in the group of its name
	byHolder tree[*Notice] // by holder and room; then in the order in which they are dropped: see holderKey

	// These have only the notices of NoticeKeyEnded that have a state: see outbox_series.go.
	series   tree[*Notice] // by session; the oldest first
	byAuthor tree[*Notice] // by session, then as in byHolder
	authors  ranking       // of holders in the group of each session, without the state of its first notice

	// These have only the notices of NoticeChanged.
	changes  tree[*Notice] // those that are kept before those that wait, the oldest first
	changeOf tree[*Notice] // the one that waits, by session
}

// outboxSize is how many bytes the notices of an outbox count, or those of all outboxes.
type outboxSize struct {
	bytes     int
	keptBytes int // the part of bytes that is delivered
}

// Outbox returns how many notices wait, and how many bytes the webhook keeps.
func (w *Webhook) Outbox() (waiting, bytes int) { return w.outbox.waiting.len(), w.outbox.bytes }

// Waiting calls f for the notices that wait and have a number above after, the oldest first, until f returns false.
func (w *Webhook) Waiting(after uint64, f func(*Notice) bool) {
	w.outbox.waiting.scan("", requestKey(after), func(_ string, n *Notice) bool { return f(n) })
}

// Kept calls f for the notices that are delivered and kept, until f returns false.
func (w *Webhook) Kept(f func(*Notice) bool) {
	w.outbox.kept.scan("", "", func(_ string, n *Notice) bool { return f(n) })
}

// Notice returns a notice that waits or is kept, nil if there is none with this number.
func (w *Webhook) Notice(number uint64) *Notice {
	n, ok := w.outbox.waiting.get(requestKey(number))
	if !ok {
		n, _ = w.outbox.kept.get(requestKey(number))
	}
	return n
}

func (o *outbox) add(gen uint64, n *Notice) {
	to := &o.waiting
	if n.KeptAt != 0 {
		to = &o.kept
	}
	writable(to, gen).Set(requestKey(n.Number), n)
	writable(&o.byHolder, gen).Set(n.holderKey(), n)
	o.countNotice(gen, n, 1)
	if n.Type == NoticeChanged {
		o.indexChanged(gen, n, true)
	}
}

// remove removes a notice from one of the two trees. It returns nil if that does not have it.
func (o *outbox) remove(gen uint64, from *tree[*Notice], number uint64) *Notice {
	n, ok := writable(from, gen).Delete(requestKey(number))
	if ok {
		writable(&o.byHolder, gen).Delete(n.holderKey())
		o.countNotice(gen, n, -1)
		if n.Type == NoticeChanged {
			o.indexChanged(gen, n, false)
		}
	}
	return n
}

// count adds bytes of a notice to the sums.
func (o *outbox) count(gen uint64, n *Notice, bytes int) {
	if o.bytes += bytes; n.KeptAt != 0 {
		o.keptBytes += bytes
	} else if n.Type == NoticeEnded {
		o.finalBytes += bytes
	}
	o.usage.add(gen, "", n.holder(), bytes)
	o.usage.add(gen, n.holder(), n.Room, bytes)
	o.tenants.add(gen, "", n.tenant(), bytes)
	o.tenants.add(gen, n.tenant(), n.holder(), bytes)
}

// post adds a notice to a copy of a webhook, and drops notices until the outbox is within its limit. A state that could
// never fit costs no other notice its place.
func (c *change) post(w *Webhook, n *Notice) {
	o, gen, limit := &w.outbox, c.s.gen, c.s.outboxLimit(w)
	if n.bytes() > limit {
		n.attendance, n.stores, n.ended, n.StateLost = attendance{peers: n.attendance.peers}, nil, nil, true
		w.countDrop(&w.Counts.TooLarge, c.wall)
	}
	o.add(gen, n)
	for c.has(outboxesAreFair) && o.bytes > limit {
		c.dropNotice(w, o.victim())
	}
	for o.bytes > limit { // before that rule: what is delivered and kept, then the oldest that wait
		from := &o.kept
		if from.len() == 0 {
			from = &o.waiting
			w.countDrop(&w.Counts.Full, c.wall)
		}
		_, oldest, _ := from.m.Min()
		o.remove(gen, from, oldest.Number)
	}
}

// countDrop counts something that the receiver will never get.
func (w *Webhook) countDrop(count *uint64, wall int64) {
	*count++
	w.Counts.DroppedAt = wall
}

// ResultFate tells observers what has become of the notice of a session's end. It is no part of the state.
type ResultFate struct {
	Webhook, Session string
	Room             string
	Fate             Fate
	Dropped          bool    // from a full outbox
	Last             Attempt // zero if there was none
}

// tellFate tells observers of a report about a notice that waits. A nil report means that the notice is dropped.
func (c *change) tellFate(w *Webhook, n *Notice, r *Report) {
	if n.Type != NoticeEnded || n.KeptAt != 0 {
		return
	}
	fate := ResultFate{Webhook: w.Name, Session: n.Session, Room: n.Room, Dropped: r == nil}
	if r != nil {
		if fate.Fate = r.Fate; r.Last != nil {
			fate.Last = *r.Last
		}
	}
	c.out.Results = append(c.out.Results, fate)
}

// WaitsWithEnd reports whether the notice of the session that has ended at a revision still waits.
func (w *Webhook) WaitsWithEnd(rev uint64) bool {
	return w.outbox.waiting.has(requestKey(noticeNumber(rev, NoticeEnded)))
}

// applyReport takes the notices of a report out of the outbox of a copy of a webhook.
func (c *change) applyReport(w *Webhook, r *Report) {
	o, gen := &w.outbox, c.s.gen
	for _, number := range r.Numbers {
		if n, waits := o.waiting.get(requestKey(number)); waits {
			c.tellFate(w, n, r)
		}
		if r.Fate == FateWaits || r.Fate == FateExpired && o.remove(gen, &o.kept, number) != nil {
			continue
		}
		switch n := o.remove(gen, &o.waiting, number); {
		case n == nil:
		case r.Fate == FateGone:
			w.countDrop(&w.Counts.Gone, c.wall)
		case r.Fate == FateExpired:
			w.countDrop(&w.Counts.Expired, c.wall)
		case r.Fate == FateKept:
			kept := *n
			kept.KeptAt = max(c.wall, 1)
			o.add(gen, &kept)
			fallthrough
		default:
			w.Counts.Delivered++
		}
	}
	if r.Last != nil {
		if w.Last = *r.Last; w.Last.Status == statusTooLarge && c.has(webhooksHaveMaxBody) {
			w.BodyRefusedAt = c.wall
		}
	}
}
