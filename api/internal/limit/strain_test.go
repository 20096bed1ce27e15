package limit

import (
	"testing"
	"time"
)

func TestOnStrain_ReportsOnlyALastingLackOfTime(t *testing.T) {
	var now time.Duration
	var strained bool
	throttle := newThrottle(func() time.Duration { return now }, 100, nil)
	throttle.OnStrain(func() { strained = true })
	for _, step := range []struct {
		name        string
		late, lasts time.Duration
		want        bool
	}{
		{"ordinary work", time.Millisecond, time.Minute, false},
		{"a short burst", 100 * time.Millisecond, 500 * time.Millisecond, false},
		{"busy processors", 10 * time.Millisecond, 5 * time.Second, true},
		{"calm again", time.Millisecond, 5 * time.Second, false},
		{"sudden starvation", 200 * time.Millisecond, 1500 * time.Millisecond, true},
	} {
		for end := now + step.lasts; now < end; {
			now, strained = now+probeEvery+step.late, false
			throttle.pressure.note(step.late)
		}
		if strained != step.want {
			t.Errorf("%s: strained is %v", step.name, strained)
		}
	}
}
