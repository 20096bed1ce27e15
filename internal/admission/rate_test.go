package admission

import (
	"testing"
	"time"
)

// burst admits writes until the rate refuses one, and leaves them pending.
func (r *Rate) burst(now time.Duration, q Quota, guest bool) (writes int) {
	for {
		if pause, _ := r.Check(now, q, guest); pause > 0 {
			return writes
		}
		r.AddPending(guest, 1)
		writes++
	}
}

func TestRate_AllowsTheBurstOfOneSecond(t *testing.T) {
	for _, perS := range []int64{1, 3, 500} {
		var r Rate
		if got := r.burst(time.Hour, Quota{PerS: perS}, false); got != int(perS) {
			t.Errorf("%d a second: a burst of %d", perS, got)
		}
		r.AddPending(false, -int(perS)) // all were refused in the log
		if got := r.burst(time.Hour, Quota{PerS: perS}, false); got != int(perS) {
			t.Errorf("%d a second: a burst of %d after refusals", perS, got)
		}
	}
}

func TestRate_CarriesABoundedDebt(t *testing.T) {
	q := Quota{PerS: 100}
	for writes, debt := range map[int]time.Duration{300: 2 * time.Second, 100_000: longestDebt} {
		var r Rate
		r.Count(0, q, writes, 0)
		if pause, _ := r.Check(0, q, false); (pause - debt).Abs() > 20*time.Millisecond {
			t.Errorf("after %d writes, the next is told to wait for %v, want %v", writes, pause, debt)
		}
		if got := r.burst(debt+time.Second/2, q, false); got != 50 {
			t.Errorf("after %d writes, half a second after the debt is paid: a burst of %d", writes, got)
		}
	}
}

func TestRate_KeepsTheReserveForHosts(t *testing.T) {
	q := Quota{PerS: 100, Reserve: 25}
	var r Rate
	guests := r.burst(0, q, true)
	if _, byReserve := r.Check(0, q, true); guests != 75 || !byReserve || r.burst(0, q, false) != 25 {
		t.Errorf("guests have made %d writes; refused by the reserve: %t", guests, byReserve)
	}
	r = Rate{}
	r.Count(0, q, 1000, 1000) // joins, which are never refused
	if guests, hosts := r.burst(0, q, true), r.burst(0, q, false); guests != 0 || hosts != 25 {
		t.Errorf("during a debt of the guests, they make %d writes, and hosts %d", guests, hosts)
	}
}
