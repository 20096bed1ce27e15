package fsm

import (
	"cmp"

	"conclave/access"
)

// A lasting session does not end with its last peer. Whenever it has no peer, it is like a session that nobody has
// joined yet: its idle timeout, if it has one, is the silence after which it ends.

const (
	// lastingShare says that lasting sessions may hold half of the rooms and bytes, of the cluster and of each caller.
	// So the other half is always there for calls.
	lastingShare = 2

	// userRecordFor is how long a bar or a given role counts in a lasting session, in ms. Tokens are valid for a day at
	// most, so after that the app's backend has decided again.
	userRecordFor = 24 * 3_600_000
)

// Lasting returns how much the lasting sessions hold.
func (v *View) Lasting() (held Totals) {
	held, _ = v.s.lasting.get(allLasting)
	return held
}

// allLasting is the key of the sum of all callers in State.lasting. No address has a NUL.
const allLasting = "\x00"

// lastingPart returns the part of a limit that is for lasting sessions; 0 if there is no limit.
func lastingPart(limit int) int { return min(limit, max(1, limit/lastingShare)) }

// LastingLimits returns the limits on all persistent rooms together. Their peers have no limit of their own.
func (v *View) LastingLimits() Totals {
	return Totals{Rooms: lastingPart(v.s.most.Rooms), Bytes: lastingPart(v.s.most.Bytes)}
}

// SilentSince returns since when a lasting session has had no peer, no lock and no write, in Unix ms, for display. It
// is 0 for all other sessions.
func (s *Session) SilentSince() int64 {
	if s.joined || s.activeLocks > 0 {
		return 0
	}
	return s.usedAt
}

// opensWithoutTimeout reports whether a command opens a lasting session that no silence ends: a backend's data may be
// only read for years. Idle then applies only if the command makes a call last that peers have joined. Earlier rules
// ignore Chosen outside of a join, so a node need not know which rules will apply its command.
func (c *change) opensWithoutTimeout(o *Open, byJoin bool) bool {
	return o.Lasting && o.Chosen && !o.NewIdle && !byJoin && c.has(backendDataStays)
}

// makesLasting reports whether the command makes a session last that has begun without this: a guest may have come
// before the host. It also reports a new silence for one that lasts.
func (c *change) makesLasting(cmd *Command) bool {
	o, s := cmd.Open, c.ses
	return o != nil && o.AlsoLive && s != nil && (!s.Lasting || o.NewIdle && o.Idle != s.Idle)
}

// makeLasting makes the live session last. peer is the one that the command has joined or attached, if any.
func (c *change) makeLasting(o *Open, peer string) *Refusal {
	rights := c.rights
	if p := c.ses.Peer(peer); p != nil { // a peer comes back without a token
		rights, _ = c.s.peerRights(c.ses, p)
	}
	if no := rights.mayChoose(); no != nil {
		return no
	}
	idle := o.Idle
	if !c.ses.Lasting {
		if c.has(lastingIsForGood) && !c.ses.joined && c.opensWithoutTimeout(o, peer != "") {
			idle = 0
		}
		if no := c.moveToLasting(rights.bound); no != nil {
			return no
		}
	}
	s := c.write()
	s.Idle = idle
	if c.changed = true; s.peers.len() == 0 {
		c.beginSilence()
	}
	return nil
}

// moveToLasting moves a session into the share of lasting ones, and gives its bars and roles an end. hasToken says
// that the caller has shown one: with this request, or when its peer joined.
func (c *change) moveToLasting(hasToken bool) *Refusal {
	if c.has(lastingHasAnOwner) { // otherwise a host could have any number of rooms that guests have started
		s := c.write()
		before := s.charge()
		s.Opener = c.caller.Address
		c.replaceCharge(before, s.charge())
	} else {
		hasToken = c.caller.Token != nil
	}
	all, callers := c.heldAsLasting()
	if no := c.withinLasting(all, callers, hasToken); no != nil {
		return no
	}
	s := c.write()
	s.Lasting, s.Linger = true, 0
	c.s.countLastingSession(s, 1)
	for _, user := range s.usersUntil(0) {
		u, _ := s.users.get(user)
		u.Until = c.s.now + userRecordFor
		writable(&s.users, c.s.gen).Set(user, u)
	}
	return nil
}

// mayChoose refuses a caller who may not choose the settings of a session.
func (r *Rights) mayChoose() *Refusal {
	no := r.allow(access.Open, "", "", nil)
	if no != nil {
		no.Message = "only a role with the right open chooses lasting, grace and linger; a profile sets them for all"
	}
	return no
}

// beginSilence starts the idle timeout of a lasting session that has no peer.
func (c *change) beginSilence() {
	s := c.write()
	s.joined, s.emptySince, s.emptyUntil = false, 0, 0
	if c.used(); s.Idle > 0 {
		c.deadline(idleDeadline(s))
	}
}

// countLasting counts what a lasting session holds more, or less, than before.
func (s *State) countLasting(x charge) {
	addTotals(&s.lasting, s.gen, x)
	addTotals(&s.lasting, s.gen, charge{allLasting, x.Totals})
}

// countLastingSession adds all that a session holds to the sums of lasting sessions, or with -1 takes it away.
func (s *State) countLastingSession(ses *Session, n int) {
	ses.callers.scan("", "", func(address string, t Totals) bool {
		addTotals(&s.lasting, s.gen, charge{address, Totals{}.plus(n, t)})
		return true
	})
	addTotals(&s.lasting, s.gen, charge{allLasting, Totals{}.plus(n, ses.held)})
	if s.has(visitorsAreNotLasting) {
		s.countLastingVisitors(ses, -n)
	}
}

// countLastingVisitors adds the peers and remembered clients of a session n times to the sums of lasting sessions.
func (s *State) countLastingVisitors(ses *Session, n int) {
	ses.visitorCharges(func(x charge) { s.countLasting(charge{x.address, Totals{}.plus(n, x.Totals)}) })
}

// visitorCharges calls f with what each peer and each remembered client counts.
func (s *Session) visitorCharges(f func(charge)) {
	s.Peers(func(p *Peer) bool {
		f(p.charge())
		return true
	})
	s.remembered.clients.scan("", "", func(_ string, m *client) bool {
		f(m.charge())
		return true
	})
}

// heldAsLasting returns what the session would count towards the limits of persistent rooms, in total and for the
// caller.
func (c *change) heldAsLasting() (all, callers Totals) {
	all = c.ses.held
	callers, _ = c.ses.callers.get(c.caller.Address)
	if !c.has(visitorsAreNotLasting) {
		return all, callers
	}
	c.ses.visitorCharges(func(x charge) {
		c.touched += scanCost
		all = all.plus(-1, x.Totals)
		if x.address != "" && x.address == c.caller.Address {
			callers = callers.plus(-1, x.Totals)
		}
	})
	return all, callers
}

// withinLasting refuses more for lasting sessions than their share allows. callers is the part of more that counts for
// the caller. Only rooms and entries are checked: people must be able to join a full room, and to delete something.
func (c *change) withinLasting(more, callers Totals, hasToken bool) *Refusal {
	all, _ := c.s.lasting.get(allLasting)
	theirs, _ := c.s.lasting.get(c.caller.Address)
	all, theirs = all.plus(1, more), theirs.plus(1, callers)
	for _, t := range [...]struct {
		limit                   string
		more, most, all, theirs int
	}{
		{"lasting_rooms", more.Rooms, lastingPart(c.s.most.Rooms), all.Rooms, theirs.Rooms},
		{"lasting_bytes", more.Bytes, lastingPart(c.s.most.Bytes), all.Bytes, theirs.Bytes},
	} {
		share := max(1, t.most/callerShare)
		switch {
		case t.more <= 0 || t.most == 0:
		case t.all > t.most:
			return overTotal(t.limit, t.most, t.all, "cluster")
		case t.all > c.unreserved(t.most):
			return reserved(overTotal(t.limit, c.unreserved(t.most), t.all, "cluster"))
		case t.limit == "lasting_rooms" && !hasToken: // it may be the backend: see within
		case c.caller.Address != "" && t.theirs > share:
			return overTotal(t.limit, share, t.theirs, "caller")
		}
	}
	return nil
}

// tidyLater makes sure that a session is tidied after a command, if it lasts or holds responses.
func (c *change) tidyLater() {
	if c.ses != nil && (c.ses.Lasting || c.holdsSharedResponses()) {
		c.scheduleTidy()
	}
}

// holdsSharedResponses reports whether the session has responses that count against their callers in other rooms too.
func (c *change) holdsSharedResponses() bool {
	return c.has(responsesOutliveSessions) && c.ses.remembered.idems.len() > 0
}

// scheduleTidy makes sure that the session is tidied within rememberFor, and soon after its next response expires.
func (c *change) scheduleTidy() {
	at := c.nextFreeing(c.s.now + rememberFor)
	if s := c.ses; s.tidyAt == 0 || s.tidyAt > at {
		c.write().tidyAt = at
		c.deadline(tidyDeadline(c.ses))
	}
}

// tidy drops the answers to old requests, and the bars and given roles whose time is over. Nobody's role changes while
// that user is in the room. A temporary session drops only the answers, because the rest ends with it.
func (c *change) tidy() {
	switch s := c.ses; {
	case s.tidyAt == 0:
		return
	case s.tidyAt > c.s.now:
		c.deadline(tidyDeadline(s))
		return
	}
	c.dropExpiredIdems(maxFreed)
	if at := c.nextFreeing(forever); at <= c.s.now { // the rest can wait for the last of these steps
		c.write().tidyAt = at
		c.deadline(tidyDeadline(c.ses))
		return
	}
	c.dropUnusedClients()
	if !c.ses.Lasting {
		c.write().tidyAt = 0
		if c.ses.hasUnusedClient() || c.holdsSharedResponses() {
			c.scheduleTidy()
		}
		return
	}
	c.dropLastSends(c.ses.lastSends.byName.len())
	s := c.write()
	for _, user := range s.usersUntil(c.s.now) {
		if !s.userPeers.has(user) {
			c.setUser(user, userRecord{}) // only a new record can be refused
			s.userEndedRev = c.rev
		}
	}
	s.tidyAt = c.nextFreeing(s.nextTidy(c.s.now))
	if s.tidyAt != 0 {
		c.deadline(tidyDeadline(s))
	}
}

// nextTidy returns when there may be something to drop again, 0 if never.
func (s *Session) nextTidy(now int64) (at int64) {
	soon := now + rememberFor
	if s.remembered.clients.len()+s.remembered.idems.len()+s.lastSends.byName.len() > 0 {
		return soon
	}
	s.users.scan("", "", func(_ string, u userRecord) bool {
		at = max(soon, min(cmp.Or(at, u.Until), u.Until))
		return true
	})
	return at
}

// usersUntil lists the users whose records end at this time or before.
func (s *Session) usersUntil(at int64) (users []string) {
	s.users.scan("", "", func(user string, u userRecord) bool {
		if u.Until <= at {
			users = append(users, user)
		}
		return true
	})
	return users
}

// RoleEndedAfter reports whether a role that was given to somebody may have ended after a revision.
func (s *Session) RoleEndedAfter(rev uint64) bool { return s.userEndedRev > rev }

func tidyDeadline(s *Session) Deadline {
	return Deadline{At: s.tidyAt, Timer: Control{Kind: ControlTidy}}
}
