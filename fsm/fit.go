package fsm

// Extent counts entries, and the bytes of their keys and values.
type Extent struct{ Keys, Bytes int }

func (x Extent) charged() int { return entryHead*x.Keys + x.Bytes }

// Fill describes a series of writes to a room with a live session.
type Fill struct {
	After   Extent // what the room holds in the end
	Growing Extent // the part of After that the caller creates or enlarges
	Lasting bool   // the caller also makes the session persistent
	Reopens bool   // the caller first ends the session, and opens another
}

// Fit refuses a series of writes in advance if the quotas of the policy or the cluster would stop it. It reserves nothing,
// so nil is no promise.
func (v *View) Fit(room string, by *Caller, f Fill) *Refusal {
	rights, no := v.Rights(room, by)
	if no != nil {
		return no
	}
	s, ses := *v.s, *v.Session(room)
	c := change{s: &s, ses: &ses, caller: *by, rights: rights, policy: s.policyFor(room, &ses), under: ses.underPolicy()}
	if f.Reopens || f.Lasting && !ses.Lasting {
		if no := rights.mayChoose(); no != nil {
			return no
		}
	}
	own, _ := ses.callers.get(by.Address)
	asLasting, ownAsLasting := c.heldAsLasting()
	// last is the end of the series, which is checked as any write is. All before it is taken as done.
	var last Totals
	if f.Growing.Bytes > 0 || f.After.Bytes > ses.bytes {
		last.Bytes = 1 // a room that shrinks as a whole can still be refused a write that grows
	}
	if f.Reopens {
		c.assume(-1, ses.held, own, c.under)
		c.assumeLasting(-1, asLasting, ownAsLasting)
		ses, own, last.Rooms = Session{Lasting: f.Lasting}, Totals{}, 1
		asLasting, ownAsLasting = Totals{}, Totals{}
		c.under = ses.underPolicy()
	}

	// The caller's part is a lower bound, because it is not known whose entries it replaces.
	more := f.After.charged() - Extent{ses.keys, ses.bytes}.charged()
	callers := max(more, f.Growing.charged()-own.Bytes)
	if f.Lasting && !ses.Lasting {
		all := Totals{Rooms: 1, Bytes: asLasting.Bytes + more}
		theirs := Totals{Rooms: 1, Bytes: ownAsLasting.Bytes + callers}
		if no := c.withinLasting(all, theirs, by.Token != nil); no != nil {
			return no
		}
	}
	beforeLast := func(bytes int) Totals { return Totals{Bytes: bytes - last.Bytes} }
	c.assume(1, beforeLast(more), beforeLast(callers), beforeLast(f.After.Bytes-ses.bytes))
	c.assumeLasting(1, beforeLast(more), beforeLast(callers))
	return c.mayHold(last)
}

// Unreserved returns the limits on entries without the part that the policy reserves for others.
func (r *Rights) Unreserved(l Limits) Limits {
	c := change{rights: *r}
	for _, most := range []*int{&l.Stores, &l.KeysPerStore, &l.SessionBytes} {
		*most = int(c.shareOf(int64(*most)))
	}
	return l
}

// assume adds n times so much to the sums of the cluster, the caller and the policy, in a private copy of the state.
func (c *change) assume(n int, all, callers, underPolicy Totals) {
	s, address := c.s, c.caller.Address
	s.held = s.held.plus(n, all)
	s.callers = sumsPlus(&s.callers, n, map[string]Totals{address: callers})
	if c.policy.limited() {
		s.under = sumsPlus(&s.under, n, map[string]Totals{c.policy.rooms: underPolicy})
	}
}

// assumeLasting is assume for the sums of persistent rooms.
func (c *change) assumeLasting(n int, all, callers Totals) {
	if c.ses.Lasting {
		c.s.lasting = sumsPlus(&c.s.lasting, n, map[string]Totals{c.caller.Address: callers, allLasting: all})
	}
}

// sumsPlus returns only the sums that it changes. It builds a new tree, because a reader must not copy one.
func sumsPlus(sums *tree[Totals], n int, more map[string]Totals) (changed tree[Totals]) {
	for name, t := range more {
		sum, _ := sums.get(name)
		writable(&changed, 0).Set(name, sum.plus(n, t))
	}
	return changed
}
