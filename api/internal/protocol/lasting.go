package protocol

import (
	"time"

	"conclave/client/wire"
	"conclave/fsm"
)

// The silence after which a lasting session ends, in ms.
const (
	minSilence = 1_000 // less is probably meant as days
	maxSilence = 3650 * 24 * 3_600_000
)

// Never is the Silence of a profile whose lasting sessions end only when somebody ends them.
const Never time.Duration = -1

// SilenceOf returns the idle timeout of the profile's lasting sessions in ms, 0 for none.
func SilenceOf(p Profile) int64 {
	return max(0, p.Silence.Milliseconds())
}

// Lifetime is what a hello or the PUT of a room says about the end of the session and its peers. What is nil is up to
// the profile.
type Lifetime struct {
	Lasting                bool
	Grace, Linger, Silence *int64 // ms
}

func (o *Object) Lifetime() Lifetime {
	ms := func(name string, most int64) *int64 {
		if n, ok := o.Number(name, 0, most); ok {
			return &n
		}
		return nil
	}
	l := Lifetime{
		Linger: ms("linger_ms", MaxSessionTime), Grace: ms("grace_ms", maxGrace),
		Lasting: o.Flag("lasting"), Silence: ms("silence_ms", maxSilence),
	}
	switch {
	case l.Lasting && l.Linger != nil:
		o.Refuse("linger_ms", "is not possible with lasting: such a session does not end with its last peer")
	case l.Silence == nil:
	case !l.Lasting:
		o.Refuse("silence_ms", "is possible only with lasting")
	case *l.Silence > 0 && *l.Silence < minSilence:
		o.Refuse("silence_ms", "must be at least %d, or 0 for a session that never ends by itself", minSilence)
	}
	return l
}

// LastingOf describes a lasting session. It is zero for others.
func LastingOf(sess *fsm.Session) (l wire.LastingRoom) {
	if sess.Lasting {
		l.Lasting, l.SilenceMs = true, sess.Idle
	}
	if at := sess.SilentSince(); at != 0 {
		l.SilentSince = FormatTime(at)
	}
	return l
}
