package sim

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"conclave/cluster"
)

// Trial runs a storm on a new cluster in virtual time. It returns the history and everything that is wrong with it.
// It does not fail the test, so that many storms can be tried.
func Trial(t *testing.T, s Storm, opts Options) (h *History, wrong []error) {
	t.Helper()
	wrong = Try(t, s, func(t testing.TB) {
		h = NewHistory()
		opts.Seed, opts.History = s.Seed, h
		s.Run(Start(t, opts), h)
	})
	return h, append(wrong, h.Check()...)
}

// Try calls run in a new bubble, and returns the failures that it reports instead of failing the test. If goroutines are
// stuck, it panics with the storm's seed and schedule.
func Try(t *testing.T, s Storm, run func(testing.TB)) []error {
	t.Helper()
	v := &verdict{}
	var bubble string
	defer func() {
		if p := recover(); p != nil { // from synctest: all goroutines are blocked, or some are left at the end
			panic(fmt.Sprintf("seed %d: %v\n%v\n%v\n%s",
				s.Seed, p, s.schedule(), errors.Join(v.wrong...), stuck(bubble)))
		}
	}()
	synctest.Test(t, func(t *testing.T) {
		v.TB, bubble = t, bubbleName()
		over := make(chan struct{})
		go func() { // a failure ends this goroutine (verdict.Fatalf)
			defer close(over)
			run(v)
		}()
		<-over
	})
	return v.wrong
}

// bubbleName returns the name of this goroutine's synctest bubble in stack traces.
func bubbleName() string {
	buf := make([]byte, 200)
	return regexp.MustCompile(`synctest bubble \d+`).FindString(string(buf[:runtime.Stack(buf, false)]))
}

// stuck returns the stack traces of up to 20 goroutines that are left in a bubble.
func stuck(bubble string) string {
	buf := make([]byte, 16<<20)
	buf = buf[:runtime.Stack(buf, true)]
	var found []string
	for _, goroutine := range strings.Split(string(buf), "\n\n") {
		if strings.Contains(goroutine, bubble+"]") {
			found = append(found, goroutine)
		}
	}
	return strings.Join(found[:min(len(found), 20)], "\n\n")
}

// verdict is the testing.TB of a trial's cluster. It collects failures instead of failing the test.
type verdict struct {
	testing.TB

	mu    sync.Mutex
	wrong []error
}

func (v *verdict) Errorf(format string, args ...any) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.wrong = append(v.wrong, fmt.Errorf(format, args...))
}

func (v *verdict) Fatalf(format string, args ...any) {
	v.Errorf(format, args...)
	runtime.Goexit()
}

func (v *verdict) Error(args ...any) { v.Errorf("%s", fmt.Sprint(args...)) }
func (v *verdict) Fatal(args ...any) { v.Fatalf("%s", fmt.Sprint(args...)) }

// Shrink shortens the schedule of a storm that fails, in at most that many trials. It leaves out halves, then smaller
// parts, then single faults, as long as the storm still fails. The same seed does not always fail, because goroutines
// interleave differently. So a shorter schedule counts as correct only after it has passed twice.
func Shrink(t *testing.T, s Storm, opts Options, trials int) Schedule {
	t.Helper()
	return s.Shrink(trials, func(s Storm) bool {
		_, wrong := Trial(t, s, opts)
		return len(wrong) > 0
	})
}

// Shrink is like the function Shrink, for any kind of trial.
func (s Storm) Shrink(trials int, fails func(Storm) bool) Schedule {
	return shrink(s.schedule(), func(part Schedule) bool {
		for range 2 {
			if trials--; trials < 0 {
				return false
			}
			if s.Schedule = part; fails(s) {
				return true
			}
		}
		return false
	})
}

// shrink returns a shorter schedule that still fails.
func shrink(full Schedule, fails func(Schedule) bool) Schedule {
	for size := (len(full) + 1) / 2; size > 0; size /= 2 {
		for from := 0; from < len(full); {
			part := slices.Concat(Schedule{}, full[:from], full[min(len(full), from+size):])
			if len(full) > 1 && fails(part) {
				full = part
			} else {
				from += size
			}
		}
	}
	return full
}

// CompactStorm returns the short storm of a seed, and the options of its cluster, for runs with many seeds. The seeds
// differ in the network, the number of voters and replicas, the length of the logs, and in whether disks are wiped and
// nodes replaced or upgraded.
func CompactStorm(seed uint64) (Storm, Options) {
	s := Storm{Seed: seed, Duration: 4500 * time.Millisecond, Compact: true, Wipes: seed%7 == 3, Moves: seed%9 == 4}
	opts := Options{
		Net: []Conditions{LAN, Rough, Rough, Lossy}[seed%4], Sync: time.Millisecond, Hiccups: 0.005,
		Configure: s.configure(150*time.Millisecond, seed%3 > 0),
	}
	if seed%8 == 5 {
		opts.Nodes = 5
	}
	if configure := opts.Configure; seed%2 == 1 { // then a paused leader sends nothing new
		opts.Configure = func(cfg *cluster.Config) {
			configure(cfg)
			cfg.WriteFirst = true
		}
	}
	if configure := opts.Configure; seed%5 == 2 {
		opts.Configure = func(cfg *cluster.Config) {
			configure(cfg)
			cfg.SlowTimers = 200 * time.Millisecond
		}
	}
	if seed%5 == 2 {
		return WithUpgrade(s, opts)
	}
	s.Replica = seed%5 == 1 && !s.Wipes && !s.Moves // those wait for their victim to vote
	return s, opts
}

// DistantStorm is like CompactStorm, but the nodes are about 10 or 40 ms apart, and the clients are busier, so that
// entries and reads overlap.
func DistantStorm(seed uint64) (Storm, Options) {
	s, opts := CompactStorm(seed)
	s.Think = 60 * time.Millisecond
	opts.RoundTrip = []time.Duration{10 * time.Millisecond, 40 * time.Millisecond}[seed/4%2]
	configure := opts.Configure
	opts.Configure = func(cfg *cluster.Config) {
		configure(cfg)
		cfg.Timeout += 4 * opts.RoundTrip
	}
	return s, opts
}

// FolderStorm is like CompactStorm, but the nodes have real data folders. Snapshots are taken, sent and deleted all
// the time. Nodes miss more entries than the logs of the others still have; they are killed or stopped cleanly. At
// the end all nodes start once more.
func FolderStorm(seed uint64) (Storm, Options) {
	s := Storm{
		Seed: seed, Duration: 2 * time.Second, Compact: true,
		Roles: []string{"register", "hallwatch"}, Think: 20 * time.Millisecond,
	}
	s.Schedule = s.draw()
	kinds := []string{
		"killed", "killed", "power cut for all", "stopped", "isolated", "isolated for long",
		"failing disk", "slow disk",
	}
	rng := rand.New(rand.NewPCG(seed, 6))
	for i := range s.Schedule {
		s.Schedule[i].Kind = kinds[rng.IntN(len(kinds))]
	}
	s.Schedule = append(s.Schedule, Fault{N: len(s.Schedule), Kind: "all stopped in turn"})
	configure := s.configure(100*time.Millisecond, true)
	return s, Options{
		Net: LAN, Sync: time.Millisecond, Hiccups: 0.005, Folders: true,
		Configure: func(cfg *cluster.Config) {
			configure(cfg)
			cfg.SnapshotThreshold, cfg.TrailingLogs, cfg.SnapshotInterval = 8, 3, 50*time.Millisecond
		},
	}
}
