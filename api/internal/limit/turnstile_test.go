package limit

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestTurnstile_WaitsForAPlaceButNotForLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gate, begun := newTurnstile(testThrottle(MonotonicClock(), 25)), time.Now()
		var leave func()
		for range turnstilePlaces {
			leave = gate.Enter(true)
		}
		time.AfterFunc(time.Second, leave)
		gate.Enter(true)
		if waited := time.Since(begun); waited != time.Second {
			t.Errorf("waited %v for a place that was free after 1s", waited)
		}
		gate.Enter(true)()
		if waited := time.Since(begun); waited != time.Second+turnstileWait || len(gate.all) != turnstilePlaces {
			t.Errorf("without a place: waited %v, and %d places are taken", waited, len(gate.all))
		}
	})
}

func TestTurnstile_NewPeersYieldOnASaturatedNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gate, begun := newTurnstile(testThrottle(MonotonicClock(), 25)), time.Now()
		for range lateProbes {
			gate.throttle.pressure.note(lateAbove)
		}
		for range yieldingPlaces {
			gate.Enter(true)
		}
		if gate.Enter(false); time.Since(begun) != 0 {
			t.Errorf("a peer that resumes has waited %v", time.Since(begun))
		}
		if gate.Enter(true); time.Since(begun) != turnstileWait {
			t.Errorf("a new peer has waited %v", time.Since(begun))
		}
	})
}
