package fsm

import (
	"cmp"
	"math"
	"strings"
)

// Outboxes are shared by all tenants and users, so what is dropped from a full one is taken from whoever has filled it.
// All outboxes together have one share of the cluster's bytes, and states that were delivered give way to writes.

const (
	// allOutboxesShare says that all outboxes together may hold a quarter of the cluster's bytes.
	allOutboxesShare = 4

	// maxTrimmed is how many notices one command drops for the limits of the cluster. After an operator has lowered a
	// limit, the next commands go on with it.
	maxTrimmed = 1000
)

// AllOutboxes returns how many bytes all outboxes hold together, and may hold; 0 means that there is no such limit.
func (v *View) AllOutboxes() (held, most int) {
	if v.s.most.Bytes > 0 && v.s.has(outboxesAreFair) {
		most = v.s.allOutboxesLimit()
	}
	return v.s.outboxes.bytes, most
}

func (s *State) allOutboxesLimit() int {
	if s.most.Bytes == 0 || !s.has(outboxesAreFair) {
		return math.MaxInt
	}
	return max(s.outboxesShare(), s.inheritedOutboxes)
}

func (s *State) outboxesShare() int { return max(MinOutboxBytes, s.most.Bytes/allOutboxesShare) }

// inheritOutboxes lets the outboxes keep what they hold, if that is more than their share.
func (s *State) inheritOutboxes(most int) {
	if s.inheritedOutboxes = min(most, s.outboxes.bytes); s.inheritedOutboxes <= s.outboxesShare() {
		s.inheritedOutboxes = 0
	}
}

// givesWay returns how many of the bytes that the cluster holds do not stand in the way of a write.
func (s *State) givesWay() int {
	if s.has(outboxesAreFair) {
		return s.outboxes.keptBytes
	}
	return 0
}

// countOutbox counts that an outbox has changed its size.
func (s *State) countOutbox(before, now outboxSize) {
	s.outboxes.bytes += now.bytes - before.bytes
	s.outboxes.keptBytes += now.keptBytes - before.keptBytes
	s.count(charge{Totals: Totals{Bytes: now.bytes - before.bytes}})
}

// trimOutboxes drops notices of the largest outboxes while all together are above their share, and kept ones while the
// cluster is above its limit.
func (c *change) trimOutboxes() {
	s := c.s
	for range maxTrimmed {
		var w Webhook
		switch {
		case s.outboxes.bytes > s.allOutboxesLimit():
			w = s.largestOutbox(func(o *outbox) int { return o.bytes })
			c.dropNotice(&w, w.outbox.victim())
		case s.most.Bytes > 0 && s.held.Bytes > s.most.Bytes && s.outboxes.keptBytes > 0:
			w = s.largestOutbox(func(o *outbox) int { return o.keptBytes })
			_, oldest, _ := w.outbox.kept.m.Min()
			c.dropNotice(&w, oldest)
		default:
			return
		}
		s.putWebhook(&w)
		c.touched += scanCost * s.webhooks.len()
	}
}

// largestOutbox returns a copy of the webhook whose outbox has the greatest size. There must be a webhook.
func (s *State) largestOutbox(size func(*outbox) int) Webhook {
	var largest *Webhook
	s.webhooks.scan("", "", func(_ string, w *Webhook) bool {
		if largest == nil || size(&w.outbox) > size(&largest.outbox) {
			largest = w
		}
		return true
	})
	return *largest
}

// victim returns the notice that is dropped next from an outbox that is too full.
//
// Normally a delivered state goes first, the oldest one, since the receiver has most likely fetched it. But whoever has
// piled up more than a quarter of the outbox loses first. When nothing is delivered, the tenant that holds the most
// loses, and of its holders the one that holds the most: otherwise many small rooms would push out a few larger ones.
func (o *outbox) victim() *Notice {
	if n := o.changedVictim(); n != nil {
		return n
	}
	holder, bytes := o.usage.top("")
	// One large result that waits is no pile: it is worth more than states that were delivered long ago.
	if theirs := o.firstOf(holder); bytes > o.bytes/callerShare && bytes > theirs.bytes() {
		return o.fairVictim(theirs)
	}
	if o.kept.len() > 0 {
		_, oldest, _ := o.kept.m.Min()
		return oldest
	}
	tenant, _ := o.tenants.top("")
	holder, _ = o.tenants.top(tenant)
	return o.fairVictim(o.firstOf(holder))
}

// firstOf returns the notice that a holder loses first: one of its room with the most bytes.
func (o *outbox) firstOf(holder string) *Notice {
	room, _ := o.usage.top(holder)
	return firstNotice(&o.byHolder, holder, room)
}

// firstNotice returns the first notice of an index whose key begins with these two names.
func firstNotice(index *tree[*Notice], group, name string) (first *Notice) {
	index.scan(place(group, place(name, "")), "", func(_ string, n *Notice) bool {
		first = n
		return false
	})
	return first
}

// dropNotice drops a notice from a copy of a webhook to free space, and counts that.
func (c *change) dropNotice(w *Webhook, n *Notice) {
	from, count := &w.outbox.waiting, &w.Counts.Full
	if n.KeptAt != 0 {
		from, count = &w.outbox.kept, &w.Counts.Evicted
	}
	c.tellFate(w, n, nil)
	w.outbox.remove(c.s.gen, from, n.Number)
	w.countDrop(count, c.wall)
	if n.Type == NoticeChanged && n.KeptAt == 0 && c.has(droppedChangesReturn) {
		c.repostLater(w.Name, n)
	}
}

// holderOf returns for whom the notices of a session count: the caller that has the most bytes in it. What backends
// write counts for no caller; if that is more, the room stands for itself.
func (c *change) holderOf(ses *Session) string {
	holder, most, rest := "", 0, ses.held.Bytes
	ses.callers.scan("", "", func(address string, t Totals) bool {
		if rest -= t.Bytes; t.Bytes > most || holder == "" {
			holder, most = address, t.Bytes
		}
		return true
	})
	c.touched += scanCost * ses.callers.len()
	if holder == "" || rest > most {
		return roomAsHolder(ses.Room)
	}
	return holder
}

func roomAsHolder(room string) string { return " " + room }

// holder returns for whom a notice counts. Those from before outboxesAreFair do not say.
func (n *Notice) holder() string {
	if n.Holder == "" {
		return roomAsHolder(n.Room)
	}
	return n.Holder
}

// tenantOf returns the pattern of a session's policy, "" if it has none. The rooms under one policy are one tenant.
func (c *change) tenantOf(ses *Session) string {
	if r := c.s.policyFor(ses.Room, ses); r != nil {
		return r.rooms
	}
	return ""
}

// noTenant stands for the rooms without a policy in outbox.tenants, whose names are never empty.
const noTenant = "*"

// tenant returns the name of a notice's tenant in outbox.tenants.
func (n *Notice) tenant() string { return cmp.Or(n.Tenant, noTenant) }

// holderKey is the key of a notice in outbox.byHolder. Those that are kept come first, then those of NoticeKeyEnded,
// which users can cause at will, and then the others. Each kind begins with its oldest.
func (n *Notice) holderKey() string {
	kind := "w"
	if n.KeptAt != 0 {
		kind = "k"
	} else if n.Type == NoticeKeyEnded {
		kind = "v"
	}
	return place(n.holder(), place(n.Room, kind+requestKey(n.Number)))
}

// ranking has sums by group and name, and finds the greatest sum of a group. Neither groups nor names have a NUL.
type ranking struct {
	sums  tree[int]      // by group and name; none is 0
	order tree[struct{}] // by rankKey
}

// rankKey sorts by group, then by falling sums, then by name.
func rankKey(group, name string, sum int) string { return place(group, requestKey(^uint64(sum))+name) }

func (r *ranking) add(gen uint64, group, name string, more int) {
	sum, _ := r.sums.get(place(group, name))
	order := writable(&r.order, gen)
	order.Delete(rankKey(group, name, sum))
	if sum += more; sum != 0 {
		order.Set(rankKey(group, name, sum), struct{}{})
	}
	addCount(&r.sums, gen, place(group, name), more)
}

// top returns the name with the greatest sum of a group.
func (r *ranking) top(group string) (name string, sum int) {
	start := place(group, "")
	r.order.scan(start, "", func(key string, _ struct{}) bool {
		name = strings.TrimPrefix(key, start)[len(requestKey(0)):]
		return false
	})
	sum, _ = r.sums.get(place(group, name))
	return name, sum
}
