package fsm

import "conclave/access"

// A backend may fill a persistent room beyond its profile, unless an operator or a policy has chosen the room's limits.
// The session stores nothing about this: the limits follow from the caller of each command.
const (
	BackendKeys  = 150_000 // in all stores together
	BackendBytes = 32 << 20
	BackendLocks = 10_000
)

// StandardLimits returns the limits of the built-in profile "standard". They are part of the rules.
func StandardLimits() Limits {
	return Limits{
		ValueBytes: 64 << 10, KeysPerStore: 1_000, Stores: 32, SessionBytes: access.StandardSessionBytes,
		Peers: 2_500, PeerDataBytes: 4 << 10, MessageBytes: 4 << 10,
		Locks: 1_000, LockWaiters: 1_000, WritesPerS: 100, WritesBurst: 200,
	}
}

// LargeLimits returns the limits of the built-in profile "large". They are part of the rules.
func LargeLimits() Limits {
	return Limits{
		ValueBytes: 512 << 10, KeysPerStore: 20_000, Stores: 256, SessionBytes: 16 << 20,
		Peers: 20_000, PeerDataBytes: 16 << 10, MessageBytes: 64 << 10,
		Locks: 10_000, LockWaiters: 10_000, WritesPerS: 1_000, WritesBurst: 2_000,
	}
}

// IsBackend reports whether the caller is no peer, and has the role server or operator, or no token.
func (c *Caller) IsBackend() bool {
	return c.Kind == CallerServer && (c.Token == nil || builtIn(c.Token.Role))
}

// IsBackend reports whether the peer, which may be nil, now has the role server or operator. Without a token, a peer can
// name its own role, so it is no backend.
func (p *Peer) IsBackend() bool { return p != nil && p.Token != nil && builtIn(p.Role) }

// BackendPeer returns the caller's peer if it has a backend's limits, and otherwise nil. The session may be nil.
func (v *View) BackendPeer(s *Session, by *Caller) *Peer {
	if s == nil || by.Kind != CallerPeer || !v.s.has(peersCanBeBackends) {
		return nil
	}
	if p := s.Peer(by.Peer); p.IsBackend() {
		return p
	}
	return nil
}

// HasDefaultLimits reports whether a session has the built-in profile standard or large, without a policy choosing it.
func (v *View) HasDefaultLimits(s *Session) bool {
	return (s.Profile == "standard" || s.Profile == "large") && isDefault(&s.Limits, v.s.policyFor(s.Room, s))
}

// BackendLimits returns the limits for a backend in a room whose session has, or would have, these settings.
func (v *View) BackendLimits(room string, profile Limits, lasting bool) Limits {
	if v.s.mayOutgrow(&profile, lasting, v.s.policyFor(room, v.Session(room))) {
		return profile.forBackend()
	}
	return profile
}

// limits returns the limits of the session for the caller.
func (c *change) limits() Limits {
	isBackend := c.caller.IsBackend() || c.asker.IsBackend() && c.has(peersCanBeBackends)
	if isBackend && c.s.mayOutgrow(&c.ses.Limits, c.ses.Lasting, c.policy) {
		return c.ses.Limits.forBackend()
	}
	return c.ses.Limits
}

func (s *State) mayOutgrow(profile *Limits, lasting bool, policy *policyRecord) bool {
	return lasting && s.has(backendRoomsGrow) && isDefault(profile, policy)
}

func isDefault(profile *Limits, policy *policyRecord) bool {
	return policy.policyOrNil().Profile() == "" && (*profile == StandardLimits() || *profile == LargeLimits())
}

func (l Limits) forBackend() Limits {
	l.KeysPerStore, l.SessionBytes, l.Locks = BackendKeys, BackendBytes, BackendLocks
	return l
}

// FitsIn reports whether the entries of the session are within keys_per_store and session_bytes.
func (s *Session) FitsIn(l Limits) bool {
	fits := s.bytes <= l.SessionBytes
	s.stores.scan("", "", func(_ string, st *store) bool {
		fits = fits && st.entries.len() <= l.KeysPerStore
		return fits
	})
	return fits
}

// withinBackendKeys checks the keys of all stores, before one of them gets more keys or bytes. The many stores of "large"
// may hold more than BackendKeys, but only while the whole room fits that profile. So whatever a room holds can be
// written again in any order, as a restore does.
func (c *change) withinBackendKeys(name string, keys, bytes int) *Refusal {
	s := c.ses
	if s.keys+keys <= BackendKeys || max(keys, bytes) <= 0 || !c.s.mayOutgrow(&s.Limits, s.Lasting, c.policy) {
		return nil
	}
	inStore := keys
	if st, ok := s.stores.get(name); ok {
		inStore += st.entries.len()
	}
	c.touched += scanCost * s.stores.len()
	if inStore <= s.Limits.KeysPerStore && s.bytes+bytes <= s.Limits.SessionBytes && s.FitsIn(s.Limits) {
		return nil
	}
	return overLimit("session_keys", BackendKeys, s.keys+keys)
}

// maySweep refuses to delete or replace more keys in one command than a profile allows in a store. It counts them
// without reading them.
func (c *change) maySweep(store, prefix string) *Refusal {
	st, ok := c.ses.stores.get(store)
	if !ok || st.entries.len() <= MaxStoreKeys || !c.has(backendRoomsGrow) {
		return nil
	}
	c.touched += countCost
	n := c.swept + st.entries.count(prefix)
	if n > MaxStoreKeys {
		return overLimit("command_keys", MaxStoreKeys, n)
	}
	c.swept = n
	return nil
}

// sweeps estimates how many keys an OpReplace or OpDeletePrefix goes through: none if maySweep will refuse it.
func (st *store) sweeps(op *Operation) int {
	n := st.entries.len()
	if op.Kind == OpDeletePrefix && n > MaxStoreKeys {
		n = st.entries.count(op.Key)
	}
	if n > MaxStoreKeys {
		return 0
	}
	return n
}
