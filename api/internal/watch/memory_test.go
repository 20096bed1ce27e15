package watch

import (
	"fmt"
	"testing"

	"conclave/api/internal/metrics"
	"conclave/api/internal/service"
	"conclave/api/internal/tally"
	"conclave/cluster"
	"conclave/fsm"
)

// killable is a watcher of which only Kill is called.
type killable struct {
	Watcher
	killed bool
}

func (k *killable) Kill() { k.killed = true }

func streamOf(caller string) *Stream {
	return &Stream{caller: caller, watcher: new(killable), inbox: new(Inbox), metrics: metrics.New(nil)}
}

func killed(streams ...*Stream) (n int) {
	for _, s := range streams {
		if s.watcher.(*killable).killed {
			n++
		}
	}
	return n
}

// emptyNode is a node whose state never changes.
type emptyNode struct{ service.Node }

func (emptyNode) View() *fsm.View { return fsm.NewState().Publish() }

func TestG12_AFullPoolOfTalliesTakesFromItsLargestHolder(t *testing.T) {
	hub := testHub()
	hub.tallies.pool.Max = 500 << 10
	var users []*watchedTally
	var feeds []*feed
	watch := func(caller string, values int) *Stream {
		f := newFeed(hub, "r", nil)
		user := &watchedTally{stream: streamOf(caller), scope: tally.Scope{Store: fsm.DefaultStore}}
		if _, refusal := f.addTally(user, false); refusal != nil {
			t.Fatal(refusal)
		}
		for i := range values {
			e := putEvent(1, fmt.Sprint(i), fmt.Sprint(i))
			f.updateTallies([]*fsm.Frame{{Rev: 1, Events: []*fsm.Event{e}}}, true, nil)
		}
		users, feeds = append(users, user), append(feeds, f)
		return user.stream
	}
	first := watch("ada", 1000)
	var hogs []*Stream
	for range 20 {
		hogs = append(hogs, watch("mallory", 1000))
	}
	if last := watch("bob", 1000); killed(first, last) > 0 || killed(hogs...) < 15 || hub.tallies.pool.Used() > 500<<10 {
		t.Errorf("%d honest connections and %d of Mallory were ended", killed(first, last), killed(hogs...))
	}

	// The memory of a tally passes to its next user.
	second := &watchedTally{stream: streamOf("eve"), scope: users[0].scope}
	if _, refusal := feeds[0].addTally(second, false); refusal != nil {
		t.Fatal(refusal)
	}
	for i, user := range users {
		feeds[i].dropTally(user)
	}
	if used := hub.tallies.pool.Used(); used == 0 || used != hub.tallies.pool.UsedBy("eve") {
		t.Errorf("the pool has %d bytes, and Eve %d", used, hub.tallies.pool.UsedBy("eve"))
	}
}

func TestG12_WatchersThatKeepOldFramesAliveAreEnded(t *testing.T) {
	b := behind{streams: map[*Stream]struct{}{}, most: 10 << 20}
	stall := func(caller string, ring *fsm.Ring, rev uint64) *Stream {
		s := streamOf(caller)
		s.setRing(ring)
		s.holds.keep(rev, 3<<20)
		b.add(s)
		return s
	}
	const dropped, kept = 0, 1 // the floor of an empty ring is 0
	var honest, hogs []*Stream
	for shared := new(fsm.Ring); len(hogs) < 10; {
		honest = append(honest, stall("ada", shared, dropped), stall("bob", new(fsm.Ring), kept))
		hogs = append(hogs, stall("mallory", new(fsm.Ring), dropped))
	}
	if b.sweep(); killed(hogs...) > 0 {
		t.Error("a watcher was ended without time to make progress")
	}
	if b.sweep(); killed(honest...) > 0 || killed(hogs...) != 8 {
		t.Errorf("%d honest connections and %d of Mallory were ended, want 0 and 8", killed(honest...), killed(hogs...))
	}
}

func TestG12_WatchersWhoseEphemeralMessagesPileUpAreEnded(t *testing.T) {
	b := behind{streams: map[*Stream]struct{}{}, most: 1 << 20}
	waiting := func(caller string, bytes int) *Stream {
		s := streamOf(caller)
		message := cluster.NewEphemeral("r", "s1", 1, fsm.By{}, &fsm.Message{Topic: "t", Data: make([]byte, bytes)})
		s.inbox.Return([]*cluster.Ephemeral{message})
		b.add(s)
		return s
	}
	var honest, hogs []*Stream
	for range 10 {
		honest = append(honest, waiting("ada", 30<<10), waiting("ada", 30<<10), waiting("bob", 100<<10))
		hogs = append(hogs, waiting("mallory", 100<<10))
	}
	b.sweep()
	for _, s := range honest {
		if s.caller == "bob" {
			s.inbox.Take()
		}
	}
	if b.sweep(); killed(honest...) > 0 || killed(hogs...) != 5 {
		t.Errorf("%d honest connections and %d of Mallory were ended, want 0 and 5", killed(honest...), killed(hogs...))
	}
}
