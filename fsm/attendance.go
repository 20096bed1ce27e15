package fsm

import "cmp"

// MaxVisits is how many users a session remembers for its webhooks.
const MaxVisits = 1000

// visitHead is what a visit counts besides its names.
const visitHead = 128

// attendance says who was in a session. Peers are added when they leave, and only while a webhook is set for the room.
type attendance struct {
	peers int
	users tree[Visit]
	cut   bool // there were more than MaxVisits users
	bytes int  // of users
}

// Visit is the time from a user's first join to the last leave. Immutable.
type Visit struct {
	User  string `cbor:"1,keyasint"` // the token's subject; without tokens the peer's ref
	Name  string `cbor:"2,keyasint,omitempty"`
	First int64  `cbor:"3,keyasint"` // wall, Unix ms
	Last  int64  `cbor:"4,keyasint"`
}

func (v *Visit) bytes() int { return visitHead + len(v.User) + len(v.Name) }

// Peers returns how many peers the session has had.
func (n *Notice) Peers() int { return n.attendance.peers }

// Users returns the users of these peers, sorted. cut reports that some are missing.
func (n *Notice) Users() (users []Visit, cut bool) { return n.attendance.visits(), n.attendance.cut }

func (a *attendance) visits() (all []Visit) {
	a.users.scan("", "", func(_ string, v Visit) bool {
		all = append(all, v)
		return true
	})
	return all
}

// attend adds the peers that have left to the attendance of a session, and returns that. If the session has ended, all
// its peers have left.
func (c *change) attend(ses *Session, left []*Peer) attendance {
	a := ses.attendance
	for _, p := range left {
		a.add(c.s.gen, p, c.wall, ses.Lasting)
		if c.ended == nil {
			c.addChurn(copiedPathBytes + visitHead + p.bytes()) // it may also forget a user
		}
	}
	if c.ended != nil {
		ses.Peers(func(p *Peer) bool {
			a.add(c.s.gen, p, c.wall, false)
			return true
		})
		return a
	}
	c.setAttendance(a)
	return a
}

func (c *change) setAttendance(a attendance) {
	c.charge(charge{Totals: Totals{Bytes: a.bytes - c.ses.attendance.bytes}})
	c.write().attendance = a
}

// add adds a peer that leaves now. With replaces, a full list forgets the user who has been away for longest: a lasting
// session sees many calls.
func (a *attendance) add(gen uint64, p *Peer, wall int64, replaces bool) {
	a.peers++
	v := Visit{User: cmp.Or(p.User, p.Ref), Name: p.Name, First: p.JoinedAt, Last: wall}
	old, known := a.users.get(v.User)
	switch {
	case v.User == "":
		return
	case known:
		v.First = min(v.First, old.First)
	case a.users.len() >= MaxVisits:
		if a.cut = true; !replaces {
			return
		}
		a.forgetEarliest(gen)
	}
	a.set(gen, v)
}

func (a *attendance) set(gen uint64, v Visit) {
	if old, ok := writable(&a.users, gen).Set(v.User, v); ok {
		a.bytes -= old.bytes()
	}
	a.bytes += v.bytes()
}

func (a *attendance) forgetEarliest(gen uint64) {
	var earliest Visit
	a.users.scan("", "", func(_ string, v Visit) bool {
		if earliest.User == "" || v.Last < earliest.Last {
			earliest = v
		}
		return true
	})
	a.forget(gen, earliest.User)
}

func (a *attendance) forget(gen uint64, user string) {
	if old, ok := writable(&a.users, gen).Delete(user); ok {
		a.bytes -= old.bytes()
	}
}
