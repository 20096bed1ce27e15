package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"conclave/cluster"
)

// Fault is one fault of a schedule. It begins after some time without faults, lasts, and ends before the next one
// begins. The whole schedule is drawn from the seed before the storm begins, so that a part of it can be run alone.
type Fault struct {
	N      int // its place in the full schedule
	Kind   string
	Calm   time.Duration // the time without faults before it
	Lasts  time.Duration
	Victim int    // number of a node, modulo the number of nodes; -1: the leader
	Draw   uint64 // seed for the fault's other choices
}

func (f Fault) String() string {
	victim := "the leader"
	if f.Victim >= 0 {
		victim = fmt.Sprint("node ", f.Victim)
	}
	return fmt.Sprintf("#%d after %v: %s (%s) for %v",
		f.N, f.Calm.Round(time.Millisecond), f.Kind, victim, f.Lasts.Round(time.Millisecond))
}

// Schedule is the list of a storm's faults, in order.
type Schedule []Fault

func (s Schedule) String() string {
	lines := make([]string, len(s))
	for i, f := range s {
		lines[i] = f.String()
	}
	return strings.Join(lines, "\n")
}

// faultPace limits the times between and during faults.
type faultPace struct {
	calm, fault time.Duration // at most
}

// diskLimit is Config.DiskLimit of the nodes. No pause holds a write that long, so only a disk that is broken on purpose
// stops a node.
func (p faultPace) diskLimit() time.Duration { return 2*p.fault + time.Second }

// activeFault is a fault that has begun.
type activeFault struct {
	*Cluster
	Fault
	victim int
	others []int // all other nodes, in random order
	rng    *rand.Rand
	limit  time.Duration // Config.DiskLimit of the nodes

	freeDisk *time.Timer // see pause
}

// faultKinds are all kinds of faults. begin starts the fault, and end, if there is one, ends it before Cluster.Mend
// repairs everything. often is how often the kind is drawn, relative to the others.
var faultKinds = []struct {
	kind  string
	often int
	begin func(t *activeFault)
	end   func(t *activeFault)
}{
	{"killed", 2, func(t *activeFault) { t.Kill(t.victim) }, nil},
	{"power cut for all", 1, (*activeFault).killAll, nil},
	{"stopped", 1, func(t *activeFault) { t.Stop(t.victim) }, nil},
	{"paused", 1, (*activeFault).pause, func(t *activeFault) { t.freeDisk.Stop() }},
	{"isolated", 1, func(t *activeFault) { t.Isolate(t.victim) }, nil},
	{"isolated for long", 1, func(t *activeFault) { t.Isolate(t.victim); time.Sleep(2 * t.Lasts) }, nil},
	{"split in two", 1, (*activeFault).split, nil},
	{"a bridge between others", 1, (*activeFault).bridge, nil},
	{"a ring", 1, (*activeFault).ring, nil},
	{"not heard by one", 1, func(t *activeFault) { t.Net.Cut(t.name(t.victim), t.name(t.others[0])) }, nil},
	{"deaf", 1, func(t *activeFault) { t.cutFrom(t.others, t.victim) }, nil},
	{"not heard", 1, func(t *activeFault) { t.cutTo(t.victim, t.others) }, nil},
	{"rejected", 1, (*activeFault).sever, nil},
	{"connections reset", 1, (*activeFault).resets, nil},
	{"slow network", 1, func(t *activeFault) { t.Net.SetConditions(slowNetwork) }, nil},
	{"lossy network", 1, func(t *activeFault) { t.Net.SetConditions(Lossy) }, nil},
	{"lags", 1, func(t *activeFault) { t.Lag(t.victim, time.Duration(10+t.rng.IntN(90))*time.Millisecond) }, nil},
	{"slow disk", 1, func(t *activeFault) { t.Server(t.victim).Disk.Slow(30) }, nil},
	{"hanging disk", 1, (*activeFault).hang, (*activeFault).replaceDisk},
	{"failing disk", 1, (*activeFault).fail, (*activeFault).replaceDisk},
	{"old snapshot", 1, (*activeFault).oldSnapshot, nil},
	{"clock jumps", 1, (*activeFault).skew, nil},
	{"clock jumps, another killed", 1, func(t *activeFault) { t.skew(); t.Kill(t.others[0]) }, nil},
	{"leadership transferred", 1, func(t *activeFault) { t.transfer(1) }, nil},
	{"leadership transferred again and again", 1, func(t *activeFault) { t.transfer(6) }, nil},
	{"all stopped in turn", 0, (*activeFault).stopInTurn, nil}, // for folders
	{"all upgraded in turn", 0, (*activeFault).upgradeInTurn, nil},
	{throttledDisk, 0, func(t *activeFault) { t.Server(t.victim).Disk.Throttle(t.timeout() * 9 / 10) }, nil},
	{crawlingDisk, 0, func(t *activeFault) { t.Server(t.victim).Disk.Throttle(8 * t.timeout()) }, nil},
	{wrongMTU, 0, func(t *activeFault) { t.Net.LoseLarge(t.name(t.victim)) }, nil},
	{wrongMTUTo, 0, func(t *activeFault) { t.Net.LoseLargeTo(t.name(t.victim)) }, nil},
	{wrongMTUBoth, 0, (*activeFault).loseLargeBothWays, nil},
	{firewallDrops, 0, func(t *activeFault) { t.firewall(t.Net.Drop) }, nil},
	{firewallRejects, 0, func(t *activeFault) { t.firewall(t.Net.Sever) }, nil},
	{cloned, 0, (*activeFault).clone, nil},
	{wiped, 0, (*activeFault).wipe, nil},
	{moved, 0, (*activeFault).move, nil},
	{operated, 0, (*activeFault).operate, nil},
}

// These kinds take long, so draw chooses them separately.
const (
	wiped = "disk wiped"
	moved = "replaced by a new node"
)

// slowNetwork is a network on which everything takes long.
var slowNetwork = Conditions{Delay: 30 * time.Millisecond, Jitter: 60 * time.Millisecond, Spike: 0.02}

// schedule returns the storm's schedule, or draws one from its seed.
func (s Storm) schedule() Schedule {
	if s.Schedule != nil {
		return s.Schedule
	}
	return s.draw()
}

// draw returns the schedule of the storm's seed.
func (s Storm) draw() (all Schedule) {
	if s.Calm {
		return nil
	}
	rng := rand.New(rand.NewPCG(s.Seed, 3))
	var kinds []string
	for _, t := range faultKinds {
		for range t.often {
			kinds = append(kinds, t.kind)
		}
	}
	p := s.pace()
	for total := time.Duration(0); total < s.Duration; {
		f := Fault{
			N: len(all), Kind: kinds[rng.IntN(len(kinds))], Victim: rng.IntN(60), Draw: rng.Uint64(),
			Calm: time.Duration(rng.Int64N(int64(p.calm))), Lasts: time.Duration(rng.Int64N(int64(p.fault))),
		}
		if rng.IntN(2) == 0 {
			f.Victim = -1
		}
		switch apart := rng.IntN(3); {
		case apart == 0 && s.Wipes:
			f.Kind = wiped
		case apart == 1 && s.Moves:
			f.Kind = moved
		}
		total += f.Calm + f.Lasts
		all = append(all, f)
	}
	return all
}

// Faults returns the storm's schedule.
func (s Storm) Faults() Schedule { return s.schedule() }

// Inject runs the storm's faults on a cluster, for a caller that brings its own workload.
func (s Storm) Inject(c *Cluster) { s.faults(c, s.schedule()) }

// faults runs one fault after the other.
func (s Storm) faults(c *Cluster, schedule Schedule) {
	for _, f := range schedule {
		time.Sleep(f.Calm)
		s.fault(c, f)
	}
}

func (s Storm) fault(c *Cluster, f Fault) {
	c.t.Helper()
	t := &activeFault{Cluster: c, Fault: f, rng: rand.New(rand.NewPCG(f.Draw, 4)), limit: s.pace().diskLimit()}
	servers := c.Servers()
	if f.Victim < 0 {
		t.victim = c.Leader()
	} else {
		t.victim = servers[f.Victim%len(servers)].number()
	}
	for _, i := range t.rng.Perm(len(servers)) {
		if other := servers[i].number(); other != t.victim {
			t.others = append(t.others, other)
		}
	}
	for _, kind := range faultKinds {
		if kind.kind != f.Kind {
			continue
		}
		kind.begin(t)
		time.Sleep(f.Lasts)
		if s.checksLive {
			t.checkLive()
		}
		if kind.end != nil {
			kind.end(t)
		}
		c.Mend()
		if s.checksLive && f.Kind == "isolated for long" { // after the others, the next fault may hit the recovery
			c.checkHealed(liveWithin * c.timeout())
		}
		return
	}
	c.t.Fatalf("no fault is called %q", f.Kind)
}

func (t *activeFault) name(i int) string { return t.Server(i).Name }

func (t *activeFault) names(list []int) (names []string) {
	for _, i := range list {
		names = append(names, t.name(i))
	}
	return names
}

// killAll kills all nodes at the same time, like a power cut.
func (t *activeFault) killAll() {
	for _, s := range t.Servers() {
		t.Kill(s.number())
	}
}

// pause pauses the victim. checkLive may prolong that beyond the disk limit, which a stopped process would not notice
// but a simulated one does, because its timers run. So its disk works again before then, and only its messages wait.
func (t *activeFault) pause() {
	t.Pause(t.victim)
	t.freeDisk = time.AfterFunc(t.limit-time.Second, t.Server(t.victim).Disk.Work)
}

// stopInTurn stops each node cleanly and starts it again, one after the other.
func (t *activeFault) stopInTurn() {
	for _, i := range append([]int{t.victim}, t.others...) {
		t.Stop(i)
		t.Restart(i)
		t.AwaitReady()
	}
}

// split cuts the cluster into two groups. The victim's group has between one node and all but one.
func (t *activeFault) split() {
	with := t.rng.IntN(len(t.others))
	t.Net.Partition(t.names(append([]int{t.victim}, t.others[:with]...)), t.names(t.others[with:]))
}

// bridge cuts the other nodes into two groups that both still reach the victim. Each side sees a majority that the
// other side does not see.
func (t *activeFault) bridge() {
	half := len(t.others) / 2
	t.Net.Partition(t.names(t.others[:half]), t.names(t.others[half:]))
}

// ring leaves each node only the links to its two neighbours. With three nodes, where all are neighbours, it leaves
// only one direction.
func (t *activeFault) ring() {
	round := t.names(append([]int{t.victim}, t.others...))
	for i, from := range round {
		for j, to := range round {
			ahead := (j - i + len(round)) % len(round)
			if ahead > 1 && (len(round) == 3 || ahead < len(round)-1) {
				t.Net.Cut(from, to)
			}
		}
	}
}

// cutTo cuts the links from one node to others, cutFrom those from others to one.
func (t *activeFault) cutTo(from int, to []int) {
	for _, i := range to {
		t.Net.Cut(t.name(from), t.name(i))
	}
}

func (t *activeFault) cutFrom(from []int, to int) {
	for _, i := range from {
		t.Net.Cut(t.name(i), t.name(to))
	}
}

// sever refuses connections between two nodes, in one direction or both, like a firewall that rejects.
func (t *activeFault) sever() {
	t.Net.Sever(t.name(t.victim), t.name(t.others[0]))
	if t.rng.IntN(2) == 0 {
		t.Net.Sever(t.name(t.others[0]), t.name(t.victim))
	}
}

// resets breaks connections again and again. They can be made again at once.
func (t *activeFault) resets() {
	for range 20 {
		for _, other := range t.others {
			t.Net.Reset(t.name(other), t.name(t.victim))
			t.Net.Reset(t.name(t.victim), t.name(other))
		}
		time.Sleep(t.Lasts / 20)
	}
}

// hang and fail break a disk for good. The node stops itself when it notices. replaceDisk then kills it if it still
// runs; what was durable remains.
func (t *activeFault) hang() {
	t.Doom(t.victim)
	t.Server(t.victim).Disk.Hang()
	time.Sleep(t.limit)
}

func (t *activeFault) fail() {
	t.Doom(t.victim)
	t.Server(t.victim).Disk.Fail(errors.New("input/output error"))
}

func (t *activeFault) replaceDisk() { t.Kill(t.victim) }

// oldSnapshot makes the node start from the snapshot before its latest, if its log reaches back that far. Otherwise
// its latest snapshot is old because the node was down for some time.
func (t *activeFault) oldSnapshot() {
	t.Kill(t.victim)
	t.Server(t.victim).Disk.ForgetSnapshot()
	time.Sleep(2 * t.Lasts)
}

// skew changes the wall clock of the victim by up to 48 hours, while the node runs.
func (t *activeFault) skew() {
	jump := time.Duration(1+t.rng.IntN(48*3600)) * time.Second
	if t.rng.IntN(2) == 0 {
		jump = -jump
	}
	t.Skew(t.victim, jump)
}

// transfer transfers leadership to a random node, several times.
func (t *activeFault) transfer(times int) {
	for range times {
		servers := t.Servers()
		to := servers[t.rng.IntN(len(servers))].Name
		if node := t.Node(t.Leader()); node != nil {
			ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
			node.Transfer(ctx, to)
			cancel()
		}
		time.Sleep(t.Lasts / time.Duration(times))
	}
}

// wipe empties the disk of a node, and waits until the node is a voter again. Another fault before that could cost
// the majority.
func (t *activeFault) wipe() {
	t.AwaitReady()
	t.Kill(t.victim)
	t.Wipe(t.victim)
	time.Sleep(t.Lasts)
	t.Restart(t.victim)
	t.AwaitVoter(t.victim)
}

// move adds a new node and removes the victim. It asks random nodes for this until it is done.
func (t *activeFault) move() {
	t.AwaitReady()
	servers := t.Servers()
	comes := t.Add()
	name, addr := t.name(comes), t.Net.Addr(t.name(comes))
	ask := func(what string, f func(ctx context.Context, n *cluster.Node) error, done func(cluster.Status) bool) {
		t.Await(what, func() bool {
			ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
			defer cancel()
			node := servers[t.rng.IntN(len(servers))].Node()
			if node == nil {
				return false
			}
			f(ctx, node)
			leader := t.Node(t.Leader())
			return leader != nil && done(leader.Status(ctx))
		})
	}
	// A leader lists a member before that is committed, and the next leader may drop it. A promotion proves the commit.
	listed := false
	ask(name+" to be added and promoted", func(ctx context.Context, n *cluster.Node) error {
		if listed {
			return nil
		}
		return n.AddMember(ctx, name, addr, false, 0)
	}, func(st cluster.Status) bool {
		listed = member(st, name)
		for _, m := range st.Members {
			if m.ID == name && m.Voter {
				return true
			}
		}
		return false
	})
	t.AwaitVoter(comes)
	gone := t.name(t.victim)
	ask(gone+" to be removed", func(ctx context.Context, n *cluster.Node) error {
		return n.RemoveMember(ctx, gone, false, 0)
	}, func(st cluster.Status) bool { return !member(st, gone) })
	t.Retire(t.victim)
}
