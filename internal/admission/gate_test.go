package admission

import (
	"fmt"
	"path"
	"slices"
	"testing"
	"time"
)

const (
	tick     = 10 * time.Millisecond
	capacity = 20 // commands in a tick
)

// node is a queue behind a gate. Refused writes do not return.
type node struct {
	Gate
	now      time.Time
	queue    []time.Time
	spareCPU bool
	arrived  int
}

// load describes a stretch of time. Each command takes at least delay.
type load struct {
	lasts, delay   time.Duration
	arrive, finish int // in each tick
}

type counts struct {
	finished, refused, quietRefused int
	longestWait, longestPause       time.Duration
}

// newNode returns a node that has run at 70 % of its capacity.
func newNode() *node {
	n := &node{Gate: Gate{Deadline: 4 * time.Second}, now: time.Unix(1000, 0)}
	n.play(load{lasts: 5 * time.Second, arrive: 14, finish: capacity})
	return n
}

func (n *node) report() {
	var oldest time.Time
	if len(n.queue) > 0 {
		oldest = n.queue[0]
	}
	n.SetOpen(len(n.queue), oldest)
}

func (n *node) write(room string) (pause time.Duration) {
	if n.Alert() {
		pause = n.Admit(n.now, path.Dir(room), room, !n.spareCPU)
	}
	if pause == 0 {
		n.queue = append(n.queue, n.now)
		n.report()
	}
	return pause
}

// play spreads the writes over a hundred rooms. A quiet room writes once a second, after the others.
func (n *node) play(loads ...load) (c counts) {
	for _, l := range loads {
		for range l.lasts / tick {
			for range l.arrive {
				n.arrived++
				if pause := n.write(fmt.Sprint(n.arrived % 100)); pause > 0 {
					c.refused, c.longestPause = c.refused+1, max(c.longestPause, pause)
				}
			}
			if n.now.Nanosecond() == 0 && n.write("quiet") > 0 {
				c.quietRefused++
			}
			n.now = n.now.Add(tick)
			done := 0
			for done < min(l.finish, len(n.queue)) && n.now.Sub(n.queue[done]) >= l.delay {
				done++
			}
			if done > 0 {
				c.finished, c.longestWait = c.finished+done, max(c.longestWait, n.now.Sub(n.queue[0]))
				n.Finish(n.now, done)
				n.queue = n.queue[done:]
				n.report()
			}
		}
	}
	return c
}

func TestGate_RefusesNothingWhileTheNodeKeepsUp(t *testing.T) {
	usual := load{lasts: 20 * time.Second, arrive: 14, finish: capacity}
	stall := load{lasts: 1500 * time.Millisecond, arrive: 14}
	for name, loads := range map[string][]load{
		"nearly its capacity": {{lasts: time.Minute, arrive: 19, finish: capacity}},
		"a stall":             {{lasts: 3 * time.Second, arrive: 14}, usual},
		"a stutter":           {stall, {lasts: tick, arrive: 14, finish: 1}, stall, usual},
		"two stalls":          {stall, {lasts: 1500 * time.Millisecond, arrive: 14, finish: capacity}, stall, usual},
		"a sudden delay":      {{lasts: time.Minute, delay: 700 * time.Millisecond, arrive: 14, finish: capacity}},
		"a short burst":       {{lasts: tick, arrive: 800, finish: capacity}, usual},
	} {
		if c := newNode().play(loads...); c.refused+c.quietRefused > 0 {
			t.Errorf("%s: %+v", name, c)
		}
	}
}

func TestGate_TakesTheRepeatsAfterAnElection(t *testing.T) {
	n := newNode()
	n.ChangeLeader(n.now)
	c := n.play(load{lasts: time.Second, arrive: 40}, load{lasts: 20 * time.Second, arrive: 14, finish: capacity})
	if c.refused > 0 {
		t.Errorf("%+v", c)
	}
}

func TestGate_FinishesWhatItAdmitsInTime(t *testing.T) {
	for name, test := range map[string]struct {
		arrive   int
		delay    time.Duration
		spareCPU bool
	}{
		"a little too much":        {arrive: 22},
		"twice the capacity":       {arrive: 40},
		"five times the capacity":  {arrive: 100},
		"between distant nodes":    {arrive: 40, delay: 160 * time.Millisecond},
		"with a slow disk":         {arrive: 40, delay: 600 * time.Millisecond},
		"another node is too slow": {arrive: 40, spareCPU: true},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode()
			n.spareCPU = test.spareCPU
			burst := load{lasts: 30 * time.Second, delay: test.delay, arrive: test.arrive, finish: capacity}
			onset, c := n.play(burst), n.play(burst)
			if onset.longestWait >= n.Deadline || c.longestPause > longestPause {
				t.Errorf("at first %+v, and then %+v", onset, c)
			}
			if c.refused == 0 || c.quietRefused > 0 || c.finished < capacity*3000*9/10 {
				t.Errorf("%+v", c)
			}
			if n.Starved(n.now) == test.spareCPU {
				t.Errorf("starved: %v", test.spareCPU)
			}
			n.play(load{lasts: 16 * time.Second, arrive: 2, finish: capacity})
			if n.Overloaded(n.now) || n.Alert() || n.usage.rooms > 0 {
				t.Error("the overload has outlasted its cause")
			}
		})
	}
}

func TestGate_AnOverloadEndsUnderPeaksThatWouldNotStartOne(t *testing.T) {
	for name, period := range map[string][]load{
		"800 writes together every 2 s": {
			{lasts: tick, arrive: 800, finish: capacity}, {lasts: 2*time.Second - tick, finish: capacity},
		},
		"a pause of 400 ms every 3 s": {
			{lasts: 400 * time.Millisecond, arrive: 14}, {lasts: 2600 * time.Millisecond, arrive: 14, finish: capacity},
		},
	} {
		n, peaks := newNode(), slices.Repeat(period, 12)
		before := n.play(peaks...)
		burst := n.play(load{lasts: 30 * time.Second, arrive: 40, finish: capacity})
		n.play(peaks...)
		if after := n.play(peaks...); before.refused > 0 || burst.refused == 0 || after.refused > 0 {
			t.Errorf("%s: %d refusals before the burst, %d in it, and %d long after it",
				name, before.refused, burst.refused, after.refused)
		}
	}
}

// Beside a few very busy rooms, all others are below the average.
func TestGate_KeepsItsBoundWhenMostRoomsAreQuiet(t *testing.T) {
	n := newNode()
	var c counts
	for round := range 3000 {
		for i := range 2 * capacity {
			n.arrived++
			if (i+round)%5 < 2 {
				n.write(fmt.Sprint("busy", n.arrived%7))
			} else {
				n.write(fmt.Sprint(n.arrived % 499))
			}
		}
		c = n.play(load{lasts: tick, finish: capacity})
	}
	if c.longestWait > 2*queueFor {
		t.Errorf("after 30 s, a write waits for %v", c.longestWait)
	}
}

// offer plays a number of ticks, in each of which the tenants write so often. Each has 300 rooms. It returns how many
// writes of each were admitted.
func (n *node) offer(ticks int, perTick ...int) (admitted []int) {
	admitted = make([]int, len(perTick))
	for range ticks {
		for i := range slices.Max(perTick) {
			for tenant, writes := range perTick {
				if n.arrived++; i < writes && n.write(fmt.Sprint(tenant, "/", n.arrived%307)) == 0 {
					admitted[tenant]++
				}
			}
		}
		n.play(load{lasts: tick, finish: capacity})
	}
	return admitted
}

// Each tenant gets what it asks for, or as much as any other.
func TestGate_SharesItsRateAmongTenants(t *testing.T) {
	const ticks = 1000
	for name, test := range map[string]struct{ offered, want []int }{
		"a flood":                    {[]int{100, 1}, []int{19, 1}},
		"a flood and a smaller one":  {[]int{100, 12, 2}, []int{9, 9, 2}},
		"quiet tenants that use 70%": {[]int{100, 2, 2, 2, 2, 2, 2, 2}, []int{6, 2, 2, 2, 2, 2, 2, 2}},
		"equal floods":               {[]int{25, 25, 25, 25}, []int{5, 5, 5, 5}},
	} {
		for _, spareCPU := range []bool{false, true} {
			n := newNode()
			n.spareCPU = spareCPU
			n.offer(ticks, test.offered...)
			for i, got := range n.offer(ticks, test.offered...) {
				want := test.want[i] * ticks
				if got < want*9/10 || got > want*11/10 || test.want[i] == test.offered[i] && got != want {
					t.Errorf("%s, spare CPU %t: tenant %d has made %d writes, want %d", name, spareCPU, i, got, want)
				}
			}
			if waits := time.Duration(len(n.queue)/capacity) * tick; waits > 3*queueFor {
				t.Errorf("%s: a write waits for %v", name, waits)
			}
		}
	}
}

func TestGate_ATenantDoesNotWaitForTheRetriesOfAnother(t *testing.T) {
	n := newNode()
	n.offer(1000, 100)
	var pause time.Duration
	for pause == 0 {
		pause = n.write("other/room")
	}
	if flood := n.write("0/0"); pause > 2*queueFor || flood < longestPause-queueFor {
		t.Errorf("the flood is told to wait for %v, and the other tenant for %v", flood, pause)
	}
}

func TestGate_DroppedConnectionsStarveANodeButRefuseNoWrite(t *testing.T) {
	n := newNode()
	n.NoteStarved(n.now)
	if !n.Starved(n.now) || n.Overloaded(n.now) || n.Starved(n.now.Add(longestPause)) {
		t.Error("want a node that is starved for a while, and takes all writes")
	}
}
