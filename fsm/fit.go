package fsm

// Extent counts entries, and the bytes of their keys and values.
type Extent struct{ Keys, Bytes int }

func (x Extent) charged() int { return entryHead*x.Keys + x.Bytes }

// Fit refuses a series of writes in advance if the quotas of the policy or the cluster would stop it. after is what the
// room's live session will hold, and growing is the part of it that the caller creates or enlarges. With lasting, the
// caller also makes the session persistent. Fit reserves nothing, so nil is no promise.
func (v *View) Fit(room string, by *Caller, after, growing Extent, lasting bool) *Refusal {
	rights, no := v.Rights(room, by)
	if no != nil {
		return no
	}
	s, ses := *v.s, *v.Session(room)
	c := change{s: &s, ses: &ses, caller: *by, rights: rights, policy: s.policyFor(room, &ses), under: ses.underPolicy()}

	// The caller's part is a lower bound, because it is not known whose entries it replaces.
	own, _ := ses.callers.get(by.Address)
	more := after.charged() - Extent{ses.keys, ses.bytes}.charged()
	callers := max(more, growing.charged()-own.Bytes)
	if lasting && !ses.Lasting {
		if no := rights.mayChoose(); no != nil {
			return no
		}
		all, theirs := Totals{Rooms: 1, Bytes: ses.held.Bytes + more}, Totals{Rooms: 1, Bytes: own.Bytes + callers}
		if no := c.withinLasting(all, theirs, by.Token != nil); no != nil {
			return no
		}
	}
	if growing.Bytes == 0 {
		return nil
	}

	// A room that shrinks as a whole can still be refused a write that grows. So ask for the last byte of the series.
	s.held.Bytes += more - 1
	s.callers = sumsPlus(&s.callers, map[string]int{by.Address: callers - 1})
	s.lasting = sumsPlus(&s.lasting, map[string]int{by.Address: callers - 1, allLasting: more - 1})
	if c.policy.limited() {
		s.under = sumsPlus(&s.under, map[string]int{c.policy.rooms: after.Bytes - ses.bytes - 1})
	}
	return c.mayHold(Totals{Bytes: 1})
}

// sumsPlus returns some of the sums, with bytes added. It builds a new tree, because a reader must not copy one.
func sumsPlus(sums *tree[Totals], bytes map[string]int) (some tree[Totals]) {
	for name, more := range bytes {
		sum, _ := sums.get(name)
		sum.Bytes += more
		writable(&some, 0).Set(name, sum)
	}
	return some
}
