package fsm

import (
	"crypto/sha256"
	"encoding/base64"
	"maps"
	"strings"

	"conclave/access"
)

// userRecord is what a session keeps of a user until it ends, also while the user has no peer in it. Immutable.
type userRecord struct {
	Role   string `cbor:"1,keyasint,omitempty"` // given in this session; it counts instead of the token's
	Barred bool   `cbor:"2,keyasint,omitempty"` // the user was removed and cannot come back
	Until  int64  `cbor:"3,keyasint,omitempty"` // cluster time; only in lasting sessions: see change.tidy

	// What the call server has told of the user's newest connection: see call.go.
	Connection   int64 `cbor:"4,keyasint,omitempty"`
	RemovedAt    int64 `cbor:"5,keyasint,omitempty"`
	BarredByCall bool  `cbor:"6,keyasint,omitempty"` // that removal has set Barred, so a newer connection lifts it

	InterruptedAt int64 `cbor:"7,keyasint,omitempty"` // when the call server dropped that connection in order to stop

	// BarredRev is the revision at which Barred was set, 0 if that is not known. A ban has no event, so a watcher that
	// lags learns from it where its stream ends.
	BarredRev uint64 `cbor:"8,keyasint,omitempty"`
}

const (
	maxUsers     = 10_000
	maxUserPeers = 1_000 // of one user in a session
	userBytes    = 512   // what a record counts towards the cluster's totals
)

func usersCharge(n int) charge { return charge{Totals: Totals{Bytes: n * userBytes}} }

// barred reports whether a user was removed from the session.
func (s *Session) barred(user string) bool {
	u, _ := s.users.get(user)
	return u.Barred
}

// banConcerns reports whether bans apply to somebody who has this role from a token. They spare backends, because all
// instances of a service share one user.
func banConcerns(role string) bool { return !builtIn(role) }

// isBannable reports whether a ban of the peer's user applies to the peer. A peer without a token is never exempt,
// because it can choose its own role.
func (c *change) isBannable(p *Peer) bool {
	return p.User != "" && (p.Token == nil || banConcerns(p.Role) || !c.has(bansSpareBackends))
}

// isBanned reports whether a peer has to leave because of a ban.
func (c *change) isBanned(p *Peer) bool { return c.ses.barred(p.User) && c.isBannable(p) }

// BannedIn reports whether the caller is banned in a state of a session, which may be nil, and since which revision.
// That is 0 if it is not known.
func (r *Rights) BannedIn(ses *Session) (since uint64, banned bool) {
	if ses == nil || r.token == nil || !banConcerns(r.Who.Role) {
		return 0, false
	}
	u, _ := ses.users.get(r.Who.User)
	return u.BarredRev, u.Barred
}

// RoleIn returns the role that a caller without a peer has in a state of a session.
func (r *Rights) RoleIn(ses *Session) string {
	if r.token == nil {
		return r.Who.Role
	}
	return ses.roleOf(r.Who.User, r.token.Role)
}

// Barred calls f for each user that cannot come back, sorted, until f returns false.
func (s *Session) Barred(f func(user string) bool) {
	s.users.scan("", "", func(user string, u userRecord) bool { return !u.Barred || f(user) })
}

// GaveRole reports whether a user was given a role in the session.
func (s *Session) GaveRole(user string) bool {
	u, _ := s.users.get(user)
	return u.Role != ""
}

// roleOf returns the role of a user whose token has this role.
func (s *Session) roleOf(user, role string) string {
	if s.users.len() == 0 || builtIn(role) {
		return role
	}
	if u, _ := s.users.get(user); u.Role != "" {
		return u.Role
	}
	return role
}

// setUser changes what the session keeps of a user. In a lasting session, its time begins again.
func (c *change) setUser(user string, u userRecord) *Refusal {
	if n := c.ses.users.len() + 1; n > maxUsers && !c.ses.users.has(user) {
		return overLimit("users", maxUsers, n)
	}
	if c.ses.Lasting {
		u.Until = c.s.now + userRecordFor
	}
	before := c.ses.users.len()
	if users := writable(&c.write().users, c.s.gen); u.Role == "" && !u.Barred && u.Connection == 0 {
		users.Delete(user)
	} else {
		users.Set(user, u)
	}
	c.charge(usersCharge(c.ses.users.len() - before))
	c.changed = true
	return nil
}

// peersOf returns the peers of a user.
func (c *change) peersOf(user string) (peers []*Peer) {
	if n, _ := c.ses.userPeers.get(user); n == 0 {
		return nil
	}
	c.ses.Peers(func(p *Peer) bool {
		c.touched += scanCost
		if p.User == user {
			peers = append(peers, p)
		}
		return true
	})
	return peers
}

// barByName bans a user who may have left already.
func (c *change) barByName(user string) *Refusal {
	if !c.has(absentUsersAreBanned) {
		return badRequest("user", "a user who is not in the room can be banned only once the cluster's upgrade is finished")
	}
	if no := c.rights.mayBarByName(); no != nil {
		return no
	}
	return c.bar(user)
}

// mayBarByName refuses all but backends, because a host could fill the session's users with invented names.
func (r *Rights) mayBarByName() *Refusal {
	if !r.bound || builtIn(r.Who.Role) {
		return nil
	}
	return &Refusal{
		Code: CodeForbidden, Message: "only servers and operators may ban a user by name", Details: Details{Action: "bar"},
	}
}

// bar keeps a user out until the session ends. The user's peers may do nothing from now on. They leave by a timer each,
// because one command must not end all that they have.
func (c *change) bar(user string) *Refusal {
	u, _ := c.ses.users.get(user)
	u.BarredByCall = false
	return c.barAs(user, u)
}

// barAs is bar with a new record of the user.
func (c *change) barAs(user string, u userRecord) *Refusal {
	if !u.Barred && c.has(bansHaveARevision) {
		u.BarredRev = c.rev
	}
	u.Barred = true
	if no := c.setUser(user, u); no != nil {
		return no
	}
	for _, p := range c.peersOf(user) {
		if c.isBannable(p) {
			c.leaveSoon(p)
		}
	}
	if c.ses.leasesUntil != 0 {
		c.breakBarredLeases()
	}
	return nil
}

// leaveSoon lets the timer of a peer end now.
func (c *change) leaveSoon(old *Peer) {
	p := *old
	p.TTL, p.Deadline = 0, c.s.now
	c.putPeer(&p)
	c.deadline(peerDeadline(&p))
}

// unbar lets a user come back.
func (c *change) unbar(user string) *Refusal {
	if no := c.allow(access.RemovePeer, "", ""); no != nil {
		return no
	}
	u, _ := c.ses.users.get(user)
	if !u.Barred {
		return refuse(CodeNotFound, "this user is not barred")
	}
	u.Barred, u.BarredByCall = false, false
	return c.setUser(user, u)
}

// giveRole gives the user of a peer a role, which all other peers of the user get, too. The caller gives it to the peer
// itself.
func (c *change) giveRole(to *Peer, role string) *Refusal {
	if no := c.allow(access.SetRole, "", role); no != nil {
		return no
	}
	switch {
	case to.Token == nil:
		return nil
	case builtIn(role) || builtIn(to.Role):
		return Forbidden(access.SetRole, "", role)
	case !c.policy.policyOrNil().Has(role):
		return badRequest("role", "the policy of this room has no such role")
	}
	u, _ := c.ses.users.get(to.User)
	u.Role = role
	if no := c.setUser(to.User, u); no != nil {
		return no
	}
	for _, old := range c.peersOf(to.User) {
		if old.ID != to.ID && old.Role != role {
			p := *old
			p.Role, p.Since = role, c.rev
			c.setPeerState(&p, "updated")
		}
	}
	return nil
}

// show gives a peer the identity that a token has. It reports whether anything has changed besides the token's age.
func (c *change) show(p *Peer, t *Token) (changed bool) {
	before := *p
	p.Token, p.Ref, p.Role = t, t.Ref, c.ses.roleOf(p.User, t.Role)
	if t.Name != "" {
		p.Name = t.Name
	}
	old := before.Token
	if old == nil || p.Role != before.Role || t.Opens != old.Opens || !maps.Equal(t.Vars, old.Vars) {
		p.Since, changed = c.rev, true
	}
	return changed || p.Ref != before.Ref || p.Name != before.Name
}

const hashedKey = "sha256:"

// HashKey returns the form in which the state and the log have a resume key. So whoever reads a disk or a backup cannot
// act as a peer.
func HashKey(key string) string {
	sum := sha256.Sum256([]byte(key))
	return hashedKey + base64.RawURLEncoding.EncodeToString(sum[:])
}

// hashed returns the hash of a key that an older version has stored as it was.
func hashed(key string) string {
	if key == "" || strings.HasPrefix(key, hashedKey) {
		return key
	}
	return HashKey(key)
}
