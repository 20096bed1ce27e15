package token

import (
	"time"

	"conclave/access"
)

// Identity is who a token says that the caller is, within the bounds of the key that signed it.
type Identity struct {
	// Who is what a policy decides by. Its Peer is the token's claim "peer", which few tokens have. For a caller that
	// is a peer, it must be replaced by that peer.
	Who access.Who
	// Key is the id of the key that signed the token, or the issuer of a fetched key set.
	Key string
	// Hidden callers may observe, and must not join.
	Hidden bool
	// Lists tells that the caller may list the rooms that the token covers.
	Lists bool

	Name    string // of the peer, to show to others
	Ref     string // the app's own id of the peer
	Profile string // the limits of a session that the caller starts; "": the default

	IssuedAt time.Time // zero if the token does not say
	Expires  time.Time

	// rooms are exact names, or prefixes with "*". A room must fit one of them, and one of bounds, which are the key's.
	rooms, bounds []string
	renewable     bool
}

// Renewable reports whether the token may come from LiveKit's server, which renews the tokens of its participants
// without asking the app's backend.
func (id *Identity) Renewable() bool { return id.renewable }

// Covers reports whether the token is for a room. What the caller may do there is up to the policy.
func (id *Identity) Covers(room string) bool {
	return fitsAny(id.rooms, room) && fitsAny(id.bounds, room)
}

func fitsAny(patterns []string, name string) bool {
	for _, pattern := range patterns {
		if access.Fits(pattern, name) {
			return true
		}
	}
	return false
}
