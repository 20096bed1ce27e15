package limit

import (
	"fmt"
	"net/netip"
	"testing"
	"time"
)

// school is a saturated node without tokens, whose users share one address while another one is active.
type school struct {
	*Throttle
	now time.Duration
}

func newSchool() *school {
	s := &school{now: time.Hour}
	s.Throttle = testThrottle(func() time.Duration { return s.now }, 25)
	s.setProcessors(0.5)
	s.pressure.until.Store(int64(2 * time.Hour))
	return s
}

func pupil(name string) User { return User{netip.MustParseAddr("10.0.0.1"), "10.0.0.1", "r", name} }

func (s *school) ask(name string, took time.Duration) time.Duration {
	s.Request(netip.MustParseAddr("10.0.0.2"), "10.0.0.2", 0, time.Nanosecond)
	u := pupil(name)
	return s.Spare(u, s.Request(u.Addr, u.Caller, took, SocketRequestTime), took, SocketRequestTime)
}

func TestG12_OnlyTheHeavyUsersOfAnAddressWait(t *testing.T) {
	for name, work := range map[string]func(*school){
		"many requests": func(s *school) {
			for range 500 {
				s.ask("heavy", time.Millisecond)
			}
		},
		"large responses":    func(s *school) { s.Responded(pupil("heavy"), longestLap) },
		"writes for a crowd": func(s *school) { s.CausedBy(func() User { return pupil("heavy") }, longestLap) },
	} {
		s := newSchool()
		for i := range 50 {
			work(s)
			s.now += 200 * time.Millisecond
			if heavy, light := s.ask("heavy", 0), s.ask("ada", 200*time.Microsecond); light > 0 || i > 5 && heavy == 0 {
				t.Fatalf("%s: the heavy user waits for %v, and Ada for %v", name, heavy, light)
			}
		}
	}
}

func TestG12_AnAddressGainsNothingByPosingAsManyUsers(t *testing.T) {
	s, worked := newSchool(), time.Duration(0)
	for end := s.now + 10*time.Second; s.now < end; worked += time.Millisecond {
		s.now += s.ask(fmt.Sprint(worked), time.Millisecond) + 100*time.Microsecond
	}
	if worked > 5500*time.Millisecond {
		t.Errorf("it has used %v in ten seconds, with a share of half a CPU", worked)
	}
}

func TestPressure_TimeWithoutACPUIsNobodysWork(t *testing.T) {
	now, used := time.Duration(0), time.Second
	p := pressure{clock: func() time.Duration { return now }, used: func() time.Duration { return used }, usedBefore: used}
	p.probe.Store(&probe{used: used})
	now, used = 200*time.Millisecond, used+time.Millisecond
	for _, when := range []string{"before", "after"} {
		if got := p.ofProcessors(now); got != time.Millisecond {
			t.Errorf("%s the probe has run, a pause counts as %v", when, got)
		}
		p.note(now)
	}
	now, used = now+time.Second, used+99*time.Millisecond // other processes take most of the machine
	for range 498 {
		p.ofProcessors(time.Millisecond)
	}
	if p.note(0); p.ofProcessors(1000) != 200 {
		t.Errorf("with a fifth of the measured time, 1000 ns count as %v", p.ofProcessors(1000))
	}
}
