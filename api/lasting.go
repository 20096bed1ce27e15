package api

import (
	"cmp"
	"time"

	"conclave/client/wire"
	"conclave/fsm"
)

// The silence after which a lasting session ends, in ms.
const (
	defaultSilence = 90 * 24 * 3_600_000
	minSilence     = 1_000 // less is probably meant as days
	maxSilence     = 3650 * 24 * 3_600_000
)

// Never is the Silence of a profile whose lasting sessions end only when somebody ends them.
const Never time.Duration = -1

// silenceOf returns the idle timeout of the profile's lasting sessions in ms, 0 for none.
func silenceOf(p Profile) int64 {
	if p.Silence == Never {
		return 0
	}
	return cmp.Or(p.Silence.Milliseconds(), defaultSilence)
}

// lifetime is what a hello or the PUT of a room says about the end of the session and its peers. What is nil is up to
// the profile.
type lifetime struct {
	lasting                bool
	grace, linger, silence *int64 // ms
}

func (o *object) lifetime() lifetime {
	ms := func(name string, most int64) *int64 {
		if n, ok := o.number(name, 0, most); ok {
			return &n
		}
		return nil
	}
	l := lifetime{
		linger: ms("linger_ms", maxSessionTime), grace: ms("grace_ms", maxGrace),
		lasting: o.flag("lasting"), silence: ms("silence_ms", maxSilence),
	}
	switch {
	case l.lasting && l.linger != nil:
		o.refuse("linger_ms", "is not possible with lasting: such a session does not end with its last peer")
	case l.silence == nil:
	case !l.lasting:
		o.refuse("silence_ms", "is possible only with lasting")
	case *l.silence > 0 && *l.silence < minSilence:
		o.refuse("silence_ms", "must be at least %d, or 0 for a session that never ends by itself", minSilence)
	}
	return l
}

// setLifetime changes the settings that a session has from its profile.
func (s *Server) setLifetime(open *fsm.Open, l lifetime, who *principal) *wire.Error {
	if l.lasting {
		open.Lasting, open.AlsoLive, open.Linger, open.Idle = true, true, 0, silenceOf(s.profiles[open.Profile])
	}
	if l.grace != nil {
		open.Grace = *l.grace
	}
	if l.linger != nil && !open.Lasting {
		open.Linger = *l.linger
	}
	if l.silence != nil {
		if !who.isBackend() {
			return wire.Errorf(wire.Forbidden, "only a profile or a server chooses silence_ms").With("action", "silence")
		}
		open.Idle, open.NewIdle = *l.silence, true
	}
	return nil
}

// lastingOf describes a lasting session. It is zero for others.
func lastingOf(sess *fsm.Session) (l wire.LastingRoom) {
	if sess.Lasting {
		l.Lasting, l.SilenceMs = true, sess.Idle
	}
	if at := sess.SilentSince(); at != 0 {
		l.SilentSince = formatTime(at)
	}
	return l
}
