package fsm

import "slices"

// The notices of NoticeKeyEnded that an outbox has of one session are a series. Their states share all that has not
// changed between them, in memory and in snapshots. So the first one counts its whole state, and each of the others
// only what was written since the one before it. Hundreds of timers that end together take little more than one.

// copiedPathBytes is about how many bytes of a shared tree one change copies.
const copiedPathBytes = 3 << 10

// addChurn notes a change of an entry or of the attendance, with the bytes of what it has stored. See contents.churn.
func (c *change) addChurn(bytes int) {
	if c.s.webhooks.len() > 0 && c.has(keysCanEnd) {
		c.write().churn += uint64(copiedPathBytes + bytes)
	}
}

func (n *Notice) inSeries() bool { return n.Type == NoticeKeyEnded && !n.StateLost }

// seriesKey is the key of a notice in outbox.series.
func (n *Notice) seriesKey() string { return place(n.Session, requestKey(n.Number)) }

// continues reports whether a notice shares its state with the one before it, which may be nil. The names tell whether
// the webhook had the same stores.
func (n *Notice) continues(before *Notice) bool {
	return before != nil && before.Session == n.Session &&
		slices.EqualFunc(before.stores, n.stores, func(a, b *store) bool { return a.name == b.name })
}

// bytesAfter returns what a notice counts if it follows another in its series. before is nil for the first.
func (n *Notice) bytesAfter(before *Notice) int {
	if !n.continues(before) {
		return n.bytes()
	}
	more := n.Churn - before.Churn
	for _, st := range n.stores {
		more += uint64(16 + st.entries.len()/2) // a snapshot compares all entries, and this bounds its work
	}
	return n.headBytes() + int(min(more, uint64(n.stateBytes())))
}

// neighbours returns the notices before and after one that is not in its series. Both may be nil.
func (o *outbox) neighbours(n *Notice) (before, after *Notice) {
	if o.series.len() == 0 {
		return nil, nil
	}
	first := func(found **Notice) func(string, *Notice) bool {
		return func(_ string, other *Notice) bool {
			if other.Session == n.Session {
				*found = other
			}
			return false
		}
	}
	o.series.m.Descend(n.seriesKey(), first(&before))
	o.series.m.Ascend(n.seriesKey(), first(&after))
	return before, after
}

// countNotice counts a notice that is added to the outbox (sign 1) or removed (-1), and keeps its series.
func (o *outbox) countNotice(gen uint64, n *Notice, sign int) {
	if !n.inSeries() {
		o.count(gen, n, sign*n.bytes())
		return
	}
	series, byAuthor := writable(&o.series, gen), writable(&o.byAuthor, gen)
	series.Delete(n.seriesKey())
	byAuthor.Delete(place(n.Session, n.holderKey()))
	before, after := o.neighbours(n)
	o.countAfter(gen, n, before, sign)
	if after != nil {
		o.countAfter(gen, after, before, -sign)
		o.countAfter(gen, after, n, sign)
	}
	if sign > 0 {
		series.Set(n.seriesKey(), n)
		byAuthor.Set(place(n.Session, n.holderKey()), n)
	}
}

func (o *outbox) countAfter(gen uint64, n, before *Notice, sign int) {
	bytes := n.bytesAfter(before)
	o.count(gen, n, sign*bytes)
	if before == nil {
		bytes = n.headBytes()
	}
	o.authors.add(gen, n.Session, n.holder(), sign*bytes)
}

// authorOf returns for whom a notice of NoticeKeyEnded counts: the caller that wrote the ended values. A value ends only
// once, so nobody can pile up notices for another. If a backend or several callers wrote them, the room stands for
// itself: a guest must not drag the value of a host down with its own.
func (c *change) authorOf(ended []EndedKey) string {
	address := func(k EndedKey) string { return c.before.Entry(k.Store, k.Key).Address }
	author := address(ended[0])
	if author == "" || slices.ContainsFunc(ended[1:], func(k EndedKey) bool { return address(k) != author }) {
		return roomAsHolder(c.room)
	}
	return author
}

// fairVictim returns the notice that is dropped in place of n. The first notice of a series counts a state that the
// others need as well, so dropping it frees little. The author that has added the most to the series loses instead.
func (o *outbox) fairVictim(n *Notice) *Notice {
	if !n.inSeries() || n.KeptAt != 0 {
		return n
	}
	author, _ := o.authors.top(n.Session)
	return firstNotice(&o.byAuthor, n.Session, author)
}
