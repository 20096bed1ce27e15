package service

import (
	"cmp"
	"context"

	"conclave/api/internal/protocol"
	"conclave/client/wire"
	"conclave/fsm"
)

// SetLifetime changes the settings that a session has from its profile.
func (s *Service) SetLifetime(open *fsm.Open, l protocol.Lifetime, who *Principal) *wire.Error {
	if l.Lasting {
		open.Lasting, open.AlsoLive, open.Linger, open.Idle = true, true, 0, protocol.SilenceOf(s.profiles[open.Profile])
	}
	if l.Grace != nil {
		open.Grace = *l.Grace
	}
	if l.Linger != nil && !open.Lasting {
		open.Linger = *l.Linger
	}
	if l.Silence != nil {
		if !who.IsBackend() {
			return wire.Errorf(wire.Forbidden, "only a profile or a server chooses silence_ms").With("action", "silence")
		}
		open.Idle, open.NewIdle = *l.Silence, true
	}
	return nil
}

// NewSession has the settings of a session that a request may open. idle is its idle timeout in ms, 0 for
// none. ok is false if there is no such profile; "" means the configured default.
func (s *Service) NewSession(profile string, idle int64) (_ *fsm.Open, ok bool) {
	// The command carries numbers, not the profile's name, so that all replicas enforce the same limits even if
	// their configurations differ.
	if profile == "" {
		profile = s.cfg.Profile
	}
	p, ok := s.profiles[profile]
	if p.Lasting {
		p.Linger, idle = 0, protocol.SilenceOf(p)
	}
	return &fsm.Open{
		Profile: profile,
		Limits:  fsm.Limits(p.Limits),
		Grace:   p.Grace.Milliseconds(),
		Linger:  p.Linger.Milliseconds(),
		Idle:    idle,
		Lasting: p.Lasting,
		Salt:    []byte(protocol.RandomName("")),
	}, ok
}

// View is a view as current as the request wants. A linearizable read needs one round of the leader, which
// many reads share. A stale read needs no leader. Sockets use runReads instead, where one round serves all
// waiting reads.
func (s *Service) View(ctx context.Context, q protocol.Consistency) (*fsm.View, error) {
	read := s.read
	if q.Stale {
		read = func(context.Context) (*fsm.View, error) { return s.node.Stale() }
	}
	v, err := read(ctx)
	if err == nil && v.Rev() < q.MinRev {
		return s.node.WaitRev(ctx, q.MinRev)
	}
	return v, err
}

// HasProfile reports whether this node knows a profile.
func (s *Service) HasProfile(name string) bool {
	_, ok := s.profiles[name]
	return ok
}

// ProfileLimits returns the limits of each profile that this node knows.
func (s *Service) ProfileLimits() map[string]wire.Limits {
	all := make(map[string]wire.Limits, len(s.profiles))
	for name, p := range s.profiles {
		all[name] = p.Limits
	}
	return all
}

// ProfileFor returns the profile of the session that a caller may open. That of the room's policy comes first. Users of
// an app cannot choose it: it is that of their token.
func (s *Service) ProfileFor(who *Principal, room, asked string) (profile string, _ *wire.Error) {
	if profile = s.node.View().PolicyFor(room).Policy.Profile(); profile != "" {
		if !s.HasProfile(profile) { // another node may have it
			return "", wire.Errorf(wire.Unavailable, "this node lacks the profile %q of the room's policy", profile)
		}
		return profile, nil
	}
	switch id := who.id; {
	case isBackend(id):
		profile = cmp.Or(asked, id.Profile)
	case id == nil: // a peer, whose session is there
	case asked != "" && asked != id.Profile:
		return "", wire.Errorf(wire.Forbidden, "only the token or a server chooses the profile of a session").
			With("action", "profile")
	default:
		profile = id.Profile
	}
	if profile != "" && profile != asked && !s.HasProfile(profile) {
		return "", protocol.BadRequest("profile", `there is no profile %q; if this is OpenID's claim "profile", `+
			`add claims: {profile: ""} to the token's entry in the keys file`, profile)
	}
	if _, known := s.profiles[who.profile]; profile == "" && known {
		profile = who.profile
	}
	return profile, nil
}
