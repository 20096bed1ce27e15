package fsm

import (
	"strconv"
	"strings"
)

// revocation refuses tokens. Immutable.
type revocation struct {
	At    int64 `cbor:"1,keyasint"` // wall time, Unix ms: tokens that were issued later count
	Until int64 `cbor:"2,keyasint"` // cluster time
}

const maxRevocations = 10_000

// forever is later than any time, and leaves room to add one.
const forever = 1 << 62

// The keys of State.revocations.
func revokedUser(user string) string { return "user\x00" + user }
func revokedKey(key string) string   { return "key\x00" + key }

// revokedUserOfKey begins with the length of the key's id, because both names may have any character.
func revokedUserOfKey(user, key string) string {
	return userOfKeyPrefix + strconv.Itoa(len(key)) + " " + key + user
}

const userOfKeyPrefix = "user of\x00"

// name returns the key in State.revocations.
func (r *Revoke) name() string {
	switch {
	case r.User == "":
		return revokedKey(r.Key)
	case r.Key == "":
		return revokedUser(r.User)
	}
	return revokedUserOfKey(r.User, r.Key)
}

// parseRevoked is the inverse of Revoke.name.
func parseRevoked(name string) (user, key string) {
	if rest, ok := strings.CutPrefix(name, userOfKeyPrefix); ok {
		number, names, _ := strings.Cut(rest, " ")
		length, _ := strconv.ParseUint(number, 10, 16)
		end := min(int(length), len(names))
		return names[end:], names[:end]
	}
	if user, ok := strings.CutPrefix(name, revokedUser("")); ok {
		return user, ""
	}
	return "", strings.TrimPrefix(name, revokedKey(""))
}

// revoked reports whether a token was revoked.
func (s *State) revoked(user string, t *Token) bool {
	if s.revocations.len() == 0 {
		return false
	}
	ofKey := t.Issued
	if ofKey < 0 && s.has(renewedTokens) {
		ofKey = -ofKey
	}
	return s.refuses(revokedUser(user), t.Issued) || s.refuses(revokedKey(t.Key), ofKey) ||
		s.refuses(revokedUserOfKey(user, t.Key), t.Issued)
}

// RefuseRevoked refuses a caller whose token was revoked. t may be nil.
func (v *View) RefuseRevoked(user string, t *Token) *Refusal {
	if t != nil && v.s.revoked(user, t) {
		return revokedToken()
	}
	return nil
}

// Token returns the token from which the caller has its rights, nil if there is none.
func (r *Rights) Token() *Token { return r.token }

// refuses reports whether a revocation is in force for a token that was issued at a time, in Unix s.
func (s *State) refuses(name string, issued int64) bool {
	r, ok := s.revocations.get(name)
	return ok && r.Until > s.now && issued*1000 <= r.At
}

// RenewedAt returns the Token.Issued of a token that a call server may have renewed by itself, at a time in Unix s.
// Such a time says nothing about what the app's backend wants, so it does not lift the revocation of a user. It is
// stored as a negative number, which the rules of every release take as earlier than any revocation.
func RenewedAt(seconds int64) int64 { return -max(seconds, 0) }

// KeyRevoked reports whether a revocation of a key is in force.
func (v *View) KeyRevoked(key string) bool { return v.s.refuses(revokedKey(key), 0) }

// KeyLeaked reports whether all tokens of a key are refused, whenever they were issued.
func (v *View) KeyLeaked(key string) bool {
	r, _ := v.s.revocations.get(revokedKey(key))
	return r.At == forever
}

// revoke adds a revocation, and drops those that are over. With Revoke.Lift it removes one, if that is in force.
func (c *change) revoke(r *Revoke) *Refusal {
	name := r.name()
	if r.Lift {
		if c.s.refuses(name, 0) {
			writable(&c.s.revocations, c.s.gen).Delete(name)
			c.s.revokedRev, c.changed = c.rev, true
		}
		return nil
	}
	all := writable(&c.s.revocations, c.s.gen)
	var over []string
	all.Scan(func(name string, r revocation) bool {
		if r.Until <= c.s.now {
			over = append(over, name)
		}
		return true
	})
	for _, name := range over {
		all.Delete(name)
	}
	old, ok := all.Get(name)
	if n := all.Len() + 1; !ok && n > maxRevocations {
		return overLimit("revocations", maxRevocations, n)
	}
	if r.Leaked && c.has(keysCanLeak) {
		old = revocation{At: forever, Until: forever}
	}
	all.Set(name, revocation{At: max(old.At, c.wall), Until: max(old.Until, c.s.now+r.For)})
	c.s.revokedRev, c.changed = c.rev, true
	return nil
}
