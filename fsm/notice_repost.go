package fsm

import "slices"

// A full outbox drops notices of NoticeChanged first, because their sessions still have the state. The session later
// reposts the notice by itself, since it may never get another write. A repost never evicts a pending delivery, or the
// rooms behind a slow receiver would keep evicting each other's notices.

// maxRepostBackoff is the longest time between two attempts to repost, in ms. The first comes after changedEvery.
const maxRepostBackoff = 10 * 60_000

// repostLater schedules a repost of a notice that a webhook has not received. It records this in the notice's session,
// which may belong to another room than the current change.
func (c *change) repostLater(webhook string, n *Notice) {
	in := c
	if n.Room != c.room {
		in = &change{s: c.s, out: c.out, room: n.Room}
		in.ses, _ = c.s.rooms.get(n.Room)
	}
	if in.ses == nil || in.ses.ID != n.Session {
		return
	}
	u := &in.write().untold
	if len(u.Dropped) == 0 {
		if c.s.now > u.RepostAt+maxRepostBackoff { // the last attempt was long ago, or there was none
			u.Backoff = 0
		}
		u.Backoff = min(max(2*u.Backoff, changedEvery), maxRepostBackoff)
		u.RepostAt = c.s.now + u.Backoff
	}
	if at, noted := slices.BinarySearch(u.Dropped, webhook); !noted {
		u.Dropped = slices.Insert(slices.Clone(u.Dropped), at, webhook)
	}
	in.deadline(changedDeadline(in.ses))
}

// take removes the webhooks that are to be told now: those that have missed a write, and those whose repost is due.
func (u *untold) take(now int64) (names, reposts []string) {
	names = u.Webhooks
	u.Webhooks, u.Next, u.Dropped = nil, now+changedEvery, without(u.Dropped, names)
	if u.RepostAt <= now {
		reposts, u.Dropped = u.Dropped, nil
	}
	return names, reposts
}

// without returns a new list of the names that are not among the others.
func without(names, others []string) (rest []string) {
	for _, name := range names {
		if !slices.Contains(others, name) {
			rest = append(rest, name)
		}
	}
	return rest
}

// makeRoom evicts delivered states from a copy of a webhook until a notice fits, within both this outbox's limit and
// the total limit of all outboxes. If that would not be enough, it evicts nothing and returns false.
func (c *change) makeRoom(w *Webhook, n *Notice) bool {
	o, limit, size := &w.outbox, c.s.outboxLimit(w), n.bytes()
	if size > limit {
		size = n.headBytes() // post leaves the state out
	}
	stored, _ := c.s.webhooks.get(w.Name)
	inOthers := c.s.outboxes.bytes - stored.outbox.bytes
	most := min(limit, c.s.allOutboxesLimit()-inOthers) - size
	if o.bytes-o.keptBytes > most {
		return false
	}
	for o.bytes > most {
		_, oldest, _ := o.kept.m.Min()
		c.dropNotice(w, oldest)
	}
	return true
}
