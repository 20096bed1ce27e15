package fsm

import (
	"fmt"
	"iter"
	"slices"

	"conclave/access"
)

// A role with a member key has its rights only while that key exists in the room. The keys are ordinary entries, so the
// state has no list of members: State.admits looks the caller's key up, and a change that deletes one dismisses the
// peers of its user.

// NotAMember refuses a caller whom the room does not list. Clients treat it as a ban. It is the same whether the room
// has a session or not.
func NotAMember() *Refusal {
	return &Refusal{
		Code: CodeForbidden, Message: "the user is not a member of this room",
		Details: Details{Reason: "barred", Action: access.FieldMember},
	}
}

// IsNotAMember reports whether the refusal is that of NotAMember.
func (r *Refusal) IsNotAMember() bool { return r != nil && r.Details.Action == access.FieldMember }

// memberKeys returns the keys that the caller needs: that of its role, and that of its token's role if a host has
// assigned another. Each may be nil.
func (r *Rights) memberKeys() (keys [2]*access.MemberKey) {
	if r.token == nil || len(r.policy.MemberKeys()) == 0 {
		return keys
	}
	keys[0] = r.policy.MemberKey(r.Who.Role)
	if r.token.Role != r.Who.Role {
		keys[1] = r.policy.MemberKey(r.token.Role)
	}
	return keys
}

// NeedsMembership reports whether the rights depend on a member key.
func (r *Rights) NeedsMembership() bool { return r.memberKeys() != [2]*access.MemberKey{} }

// locksTheList reports whether a member asks for the lock of a member key. No policy allows that, because its holder
// could not be removed.
func (r *Rights) locksTheList(do access.Action, store, key string) bool {
	return do == access.Lock && r.NeedsMembership() && slices.ContainsFunc(r.policy.MemberKeys(), func(k access.MemberKey) bool {
		_, listsUser := k.User(store, key)
		return listsUser
	})
}

// NeedsOnlyKeysOf reports whether the member keys of the caller's other rights include all that these need.
func (r *Rights) NeedsOnlyKeysOf(other *Rights) bool {
	if r.isSameRole(other) {
		return true
	}
	theirs := other.memberKeys()
	for _, k := range r.memberKeys() {
		if k != nil && !slices.ContainsFunc(theirs[:], func(their *access.MemberKey) bool { return their != nil && *their == *k }) {
			return false
		}
	}
	return true
}

func (r *Rights) isSameRole(other *Rights) bool {
	return r.policy == other.policy && r.token == other.token && r.Who.Role == other.Who.Role
}

// MemberSince returns the revision from which the caller has been a member without a break, in the state from which
// the rights were taken. It is 0 if the caller needs no member key.
func (r *Rights) MemberSince() uint64 { return r.memberSince }

// ListedIn is MemberSince for any state of a session, which may be nil. ok is false if the caller is not a member.
func (r *Rights) ListedIn(ses *Session) (since uint64, ok bool) {
	for _, k := range r.memberKeys() {
		if k == nil {
			continue
		}
		p := ses.memberEntry(k, r.Who.User)
		if !p.exists() {
			return 0, false
		}
		e, _ := p.peek()
		since = max(since, e.CreatedRev)
	}
	return since, true
}

// memberEntry returns the entry that lists a user. s may be nil.
func (s *Session) memberEntry(k *access.MemberKey, user string) (p packedEntry) {
	if key, ok := k.Of(user); ok && s != nil {
		p = s.packed(k.Store, key)
	}
	return p
}

// RemovalIn returns the event by which a frame leaves the caller without a member key, nil if there is none. A key that
// one revision deletes and writes again has never been absent.
func (r *Rights) RemovalIn(f *Frame) *Event {
	for _, k := range r.memberKeys() {
		if k == nil {
			continue
		}
		key, _ := k.Of(r.Who.User)
		if e := f.lastWrite(&Event{Store: k.Store, Key: key}, len(f.Events)); e != nil && e.Type == EventDelete {
			return e
		}
	}
	return nil
}

// UnlistedUsers yields the users whose member keys the frame deletes, some of them more than once.
func (f *Frame) UnlistedUsers() iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, k := range f.Policy.MemberKeys() {
			for _, e := range f.parts().others {
				if user, ok := k.User(e.Store, e.Key); ok && e.Type == EventDelete && !yield(user) {
					return
				}
			}
		}
	}
}

// LastUnlisting returns the revision of the newest frame that has deleted a member key, or 0 if the ring has had none.
func (r *Ring) LastUnlisting() uint64 { return r.lastUnlisting.Load() }

// dismissFormerMembers makes the peers leave whose member keys the frame of this change has deleted. As after a ban, they
// leave by a timer each. It reads the peers at most once, however many members have gone.
func (c *change) dismissFormerMembers(f *Frame) {
	if c.ses == nil || len(f.Policy.MemberKeys()) == 0 {
		return
	}
	users, unseen := map[string]bool{}, 0
	for user := range f.UnlistedUsers() {
		if n, _ := c.ses.userPeers.get(user); n > 0 && !users[user] {
			users[user], unseen = true, unseen+n
		}
	}
	if unseen == 0 {
		return
	}
	var peers []*Peer
	c.ses.Peers(func(p *Peer) bool {
		c.touched += scanCost
		if users[p.User] {
			peers, unseen = append(peers, p), unseen-1
		}
		return unseen > 0
	})
	for _, old := range peers {
		c.touched += entryCost
		rights := PeerRights(old, f.Policy)
		if _, listed := rights.ListedIn(c.ses); !listed && !old.Dismissed {
			p := *old
			p.Dismissed = true
			c.leaveSoon(&p)
		}
	}
}

// mayStartByJoining refuses a role with "join: existing".
func (r *Rights) mayStartByJoining() *Refusal {
	if !r.policy.JoinsOnlyExisting(r.Who.Role) {
		return nil
	}
	return &Refusal{
		Code: CodeForbidden, Message: "the room has no session, and the caller's role may only join an existing one",
		Details: Details{Action: access.Join.String(), Reason: access.JoinExisting},
	}
}

// whyNotAMember tells an operator which key a refused caller lacks. ses may be nil.
func (r *Rights) whyNotAMember(ses *Session) string {
	for i, k := range r.memberKeys() {
		if k == nil || ses.memberEntry(k, r.Who.User).exists() {
			continue
		}
		line := "roles." + [...]string{r.Who.Role, r.token.Role}[i] + ".member"
		key, ok := k.Of(r.Who.User)
		switch {
		case r.Who.User == "":
			return line + " uses $user, which this caller does not have"
		case !ok:
			return line + ` cannot list this user, whose ID has a "/" or a "*", or is too long for a key`
		case k.Store != DefaultStore:
			key += " in the store " + k.Store
		}
		if ses == nil {
			return fmt.Sprintf("%s needs the key %s, but the room has no session", line, key)
		}
		return fmt.Sprintf("%s needs the key %s, which is absent", line, key)
	}
	return ""
}

// whyNoStart tells an operator why a role cannot join a room without a session.
func (r *Rights) whyNoStart() string {
	return "roles." + r.Who.Role + ".join is existing, and the room has no session"
}
