package protocol

import (
	"fmt"
	"iter"
	"maps"
	"time"

	"conclave/client/wire"
	"conclave/fsm"
)

// Profile is a named set of limits, chosen when a session starts. The session stores the numbers, so a
// changed profile does not change a live session.
type Profile struct {
	Limits        wire.Limits
	Grace, Linger time.Duration
	// Lasting makes all sessions last, whoever starts them. Silence is the time without peers and writes after which a
	// lasting session ends: 0 or Never for none.
	Lasting bool
	Silence time.Duration
}

const defaultLinger = 5 * time.Minute

// Limits are the members of a profile's Limits by their names in the protocol, with their largest values.
// Commands, snapshots and replicas must be able to carry these. The smallest value is 1; zero does not
// mean unlimited.
var Limits = []struct {
	Name string
	Most int
	of   func(*wire.Limits) *int
}{
	// Half of a command, so that a condition on the old value fits beside the new one.
	{"value_bytes", fsm.MaxCommandBytes / 2, func(l *wire.Limits) *int { return &l.ValueBytes }},
	// One operation must be able to replace all keys of a store.
	{"keys_per_store", fsm.MaxStoreKeys, func(l *wire.Limits) *int { return &l.KeysPerStore }},
	{"stores", 1_000, func(l *wire.Limits) *int { return &l.Stores }},                 // they are listed without pages
	{"session_bytes", 64 << 20, func(l *wire.Limits) *int { return &l.SessionBytes }}, // a snapshot sends all of it
	// When a node dies, one log entry names all its peers of a room; an id has up to 64 bytes.
	{"peers", 20_000, func(l *wire.Limits) *int { return &l.Peers }},
	{"peer_data_bytes", 64 << 10, func(l *wire.Limits) *int { return &l.PeerDataBytes }}, // sent with each change
	{"message_bytes", fsm.MaxCommandBytes / 2, func(l *wire.Limits) *int { return &l.MessageBytes }},
	{"locks", 100_000, func(l *wire.Limits) *int { return &l.Locks }},
	{"lock_waiters", 10_000, func(l *wire.Limits) *int { return &l.LockWaiters }}, // with its lock they are one record
	{"writes_per_s", 10_000, func(l *wire.Limits) *int { return &l.WritesPerS }},
	{"writes_burst", 100_000, func(l *wire.Limits) *int { return &l.WritesBurst }},
}

// isOfProfile reports whether a profile sets the limit that a refusal names.
func isOfProfile(limit string) bool {
	return limit == "lock_holders" || limit == "lock_places" || new(Profile).Set(limit, 0)
}

// BuiltinProfile returns a profile of the protocol, which an operator's profile can start from.
func BuiltinProfile(name string) (p Profile, ok bool) {
	p, ok = Builtin[name]
	return p, ok
}

// Set sets a limit by its name in the protocol. ok is false if there is no such limit.
func (p *Profile) Set(limit string, n int) (ok bool) {
	for _, l := range Limits {
		if l.Name == limit {
			*l.of(&p.Limits) = n
			return true
		}
	}
	return false
}

// All iterates over all limits by their names in the protocol.
func (p Profile) All() iter.Seq2[string, int] {
	return func(yield func(string, int) bool) {
		for _, l := range Limits {
			if !yield(l.Name, *l.of(&p.Limits)) {
				return
			}
		}
	}
}

// Check returns an error that names the first value that is out of range.
func (p Profile) Check() error {
	for _, l := range Limits {
		if n := *l.of(&p.Limits); n < 1 || n > l.Most {
			return fmt.Errorf("%s: want 1 to %d, got %d", l.Name, l.Most, n)
		}
	}
	for _, d := range []struct {
		name string
		got  time.Duration
		most int64 // ms
	}{{"grace", p.Grace, maxGrace}, {"linger", p.Linger, MaxSessionTime}} {
		most := time.Duration(d.most) * time.Millisecond
		if d.got < 0 || d.got > most || d.got%time.Millisecond != 0 {
			return fmt.Errorf("%s: want whole milliseconds from 0 to %v, got %v", d.name, most, d.got)
		}
	}
	if ms := p.Silence.Milliseconds(); p.Silence != 0 && p.Silence != Never && (ms < minSilence || ms > maxSilence) {
		return fmt.Errorf("silence: want 1 second to 3650 days, or never, got %v", p.Silence)
	}
	return nil
}

// CheckProfile is Check with the name, which must have the form of a store's name.
func CheckProfile(name string, p Profile) error {
	if wrong := BadStore(name); wrong != "" {
		return fmt.Errorf("its name %s", wrong)
	}
	return p.Check()
}

const StandardProfile = "standard"

// Builtin are the profiles of docs/limits.md, "Limits". Those with a vendor's name have that vendor's limits, so
// that an app that moves to Conclave keeps them.
var Builtin = map[string]Profile{
	StandardProfile: {
		Limits: wire.Limits(fsm.StandardLimits()),
		Grace:  15 * time.Second, Linger: defaultLinger,
	},
	"100ms": {
		Limits: wire.Limits{
			ValueBytes: 1 << 10, KeysPerStore: 100, Stores: 1, SessionBytes: 64 << 10,
			Peers: 2_500, PeerDataBytes: 4 << 10, MessageBytes: 4 << 10,
			Locks: 100, LockWaiters: 1_000, WritesPerS: 100, WritesBurst: 200,
		},
		Grace: 60 * time.Second,
	},
	"realtimekit": {
		Limits: wire.Limits{
			ValueBytes: 64 << 10, KeysPerStore: 1_000, Stores: 32, SessionBytes: 1 << 20,
			Peers: 2_500, PeerDataBytes: 4 << 10, MessageBytes: 4 << 10,
			Locks: 1_000, LockWaiters: 1_000, WritesPerS: 20, WritesBurst: 40,
		},
		Grace: 15 * time.Second, Linger: 60 * time.Second,
	},
	"daily": {
		Limits: wire.Limits{
			ValueBytes: 320 << 10, KeysPerStore: 1_000, Stores: 32, SessionBytes: 320 << 10,
			Peers: 2_500, PeerDataBytes: 16 << 10, MessageBytes: 16 << 10,
			Locks: 1_000, LockWaiters: 1_000, WritesPerS: 100, WritesBurst: 200,
		},
		Grace: 15 * time.Second,
	},
	"large": {
		Limits: wire.Limits(fsm.LargeLimits()),
		Grace:  15 * time.Second, Linger: defaultLinger,
	},
}

// Profiles are the built-in profiles and the operator's. The operator's may replace built-in ones.
func Profiles(operators map[string]Profile) map[string]Profile {
	all := maps.Clone(Builtin)
	maps.Copy(all, operators)
	return all
}
