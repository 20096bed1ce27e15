package fsm

import (
	"fmt"
	"hash/crc32"
	"slices"
)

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
		u.RepostAt = c.s.now + repostDelay(n.Session, c.s.now, u.Backoff)
	}
	if at, noted := slices.BinarySearch(u.Dropped, webhook); !noted {
		u.Dropped = slices.Insert(slices.Clone(u.Dropped), at, webhook)
	}
	in.deadline(changedDeadline(in.ses))
}

// repostDelay returns a time from changedEvery to backoff that looks random, but is the same on every replica. Rooms
// are dropped in bursts. If they all tried again together, one outbox of them would fit, and the receiver would be idle
// until the next attempt.
func repostDelay(session string, now, backoff int64) int64 {
	jitter := int64(crc32.ChecksumIEEE(fmt.Append(nil, session, now)))
	return changedEvery + jitter%(backoff-changedEvery+1)
}

// take removes the webhooks that are to be told now: those that have missed a write, and those whose repost is due.
func (u *untold) take(now int64) (names, reposts []string) {
	names = u.Webhooks
	u.Webhooks, u.Dropped = nil, without(u.Dropped, names)
	if len(names) > 0 { // a repost sets this only if it fits, so that a full outbox delays no other webhook
		u.Next = now + changedEvery
	}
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
