package limit

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestTurnstile_WaitsForAPlaceButNotForLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gate, begun := newTurnstile(), time.Now()
		var leave func()
		for range turnstilePlaces {
			leave = gate.Enter()
		}
		time.AfterFunc(time.Second, leave)
		gate.Enter()
		if waited := time.Since(begun); waited != time.Second {
			t.Errorf("waited %v for a place that was free after 1s", waited)
		}
		gate.Enter()()
		if waited := time.Since(begun); waited != time.Second+turnstileWait || len(gate) != turnstilePlaces {
			t.Errorf("without a place: waited %v, and %d places are taken", waited, len(gate))
		}
	})
}
