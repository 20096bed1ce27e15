package limit

import (
	"math"
	"time"
)

// strainOver is the time in which a wait for a processor loses its weight by a factor of e.
const strainOver = 4 * time.Second

// strain tells a lasting lack of CPU time from the short ones that any burst or garbage collection causes.
type strain struct {
	waited float64       // seconds, as of at
	at     time.Duration // by the clock of pressure
	notify func()        // may be nil
}

// note adds a probe's wait, and notifies if the probes have lately waited for a third of the time.
func (s *strain) note(now, late time.Duration) {
	s.waited, s.at = s.waited*math.Exp(-float64(now-s.at)/float64(strainOver))+late.Seconds(), now
	if s.waited > strainOver.Seconds()/3 && s.notify != nil {
		s.notify()
	}
}

// OnStrain sets a function that is called again and again while the node keeps lacking CPU time. Set it before the node
// listens.
func (t *Throttle) OnStrain(notify func()) { t.pressure.strain.notify = notify }
