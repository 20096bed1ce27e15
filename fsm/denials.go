package fsm

// What operators are shown of revocations and bans. Nothing here changes the state.

// Revocation is a revocation that is in force. User, Key or both are set.
type Revocation struct {
	User, Key string
	Leaked    bool  // all tokens of the key are refused for good; then At and Until are 0
	At, Until int64 // wall time, Unix ms
}

// Revocations returns the revocations that are in force: those of keys, of users, and of single keys' users.
func (v *View) Revocations() (all []Revocation) {
	v.s.revocations.scan("", "", func(name string, r revocation) bool {
		if r.Until <= v.Now() {
			return true
		}
		out := Revocation{Leaked: r.At == forever}
		if !out.Leaked {
			out.At, out.Until = r.At, r.Until+v.Wall()-v.Now()
		}
		out.User, out.Key = parseRevoked(name)
		all = append(all, out)
		return true
	})
	return all
}

// BanEndsAt returns when the ban of a user ends, in Unix ms. It is 0 if the ban ends only with the session.
func (v *View) BanEndsAt(s *Session, user string) int64 {
	u, _ := s.users.get(user)
	if u.Until == 0 {
		return 0
	}
	return u.Until + v.Wall() - v.Now()
}

// Denial says why a peer was no longer allowed in its room when it was disconnected or left. It is for display, and no
// part of the state.
type Denial uint8

// The denials. A peer that was still allowed has 0.
const (
	DeniedRevoked Denial = iota + 1 // its token was revoked
	DeniedBarred                    // its user was banned
	DeniedPolicy                    // its role may not join any more
)

// String returns the denial as the wire names it, "" for none.
func (d Denial) String() string { return [...]string{"", "revoked", "barred", "policy"}[d] }

// denialOf returns the denial for an event of a peer with this state.
func (c *change) denialOf(p *Peer, state string) Denial {
	if state != "detached" && state != "left" {
		return 0
	}
	switch _, no := c.s.peerRights(c.ses, p); {
	case no == nil:
		return 0
	case no.Details.Reason == "revoked":
		return DeniedRevoked
	case no.Details.Reason == "barred":
		return DeniedBarred
	}
	return DeniedPolicy
}
