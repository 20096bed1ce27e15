package watch

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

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

// tallyPool has tallies of one room each, in a pool for about five of a thousand values.
type tallyPool struct {
	t   *testing.T
	hub *Hub
}

// poolUser is a user of such a tally.
type poolUser struct {
	*watchedTally
	feed *feed
}

func newTallyPool(t *testing.T) tallyPool {
	p := tallyPool{t, testHub()}
	p.hub.tallies.pool.Max = 500 << 10
	return p
}

func (p tallyPool) join(f *feed, caller string) poolUser { return p.joinPrefix(f, caller, "") }

func (p tallyPool) joinPrefix(f *feed, caller, prefix string) poolUser {
	user := poolUser{&watchedTally{stream: streamOf(caller), scope: tally.Scope{Store: fsm.DefaultStore, Prefix: prefix}}, f}
	if _, refusal := f.addTally(user.watchedTally, false); refusal != nil {
		p.t.Fatal(refusal)
	}
	p.t.Cleanup(user.leave)
	return user
}

func (p tallyPool) watch(caller string) poolUser { return p.join(newFeed(p.hub, "r", nil), caller) }

func (u poolUser) leave() { u.feed.dropTally(u.watchedTally) }

// grow writes a thousand different values.
func (u poolUser) grow() poolUser {
	u.feed.mu.Lock()
	for i := range 1000 {
		e := putEvent(1, fmt.Sprint(u.scope.Prefix, i), fmt.Sprint(i))
		u.feed.updateTallies([]*fsm.Frame{{Rev: 1, Events: []*fsm.Event{e}}}, true, nil)
	}
	u.feed.mu.Unlock()
	synctest.Wait()
	return u
}

func suspended(users ...poolUser) (n int) {
	for _, u := range users {
		u.feed.mu.Lock()
		if u.feed.tallies[u.scope].Counter == nil {
			n++
		}
		u.feed.mu.Unlock()
	}
	return n
}

func TestG12_AFullPoolOfTalliesTakesFromItsLargestHolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newTallyPool(t)
		pool, first := &p.hub.tallies.pool, p.watch("ada").grow()
		var hogs []poolUser
		for range 20 {
			hogs = append(hogs, p.watch("mallory").grow())
		}
		shared := p.watch("mallory")
		host := p.join(shared.feed, "host").grow()
		last := p.watch("bob").grow()
		if suspended(first, host, last) > 0 || suspended(hogs...) < 15 || pool.Used() > pool.Max {
			t.Errorf("%d honest tallies and %d of Mallory are suspended", suspended(first, host, last), suspended(hogs...))
		}

		// The memory of a tally passes to its next user.
		p.join(first.feed, "eve")
		for _, user := range append(hogs, first, shared, host, last) {
			if user.leave(); killed(user.stream) > 0 {
				t.Errorf("a connection of %s was ended", user.stream.caller)
			}
		}
		if used := pool.Used(); used == 0 || used != pool.UsedBy("eve") {
			t.Errorf("the pool has %d bytes, and Eve %d", used, pool.UsedBy("eve"))
		}
	})
}

// An idle connection must not keep a node counting the same keys for dozens of tallies.
func TestG12_SuspendedTalliesOfOneCallerAreCountedInTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newTallyPool(t)
		f, prefix := newFeed(p.hub, "r", nil), strings.Repeat("v", 20)
		var hogs []poolUser
		for n := range len(prefix) {
			hogs = append(hogs, p.joinPrefix(f, "mallory", prefix[:n]))
		}
		hogs[len(hogs)-1].grow()
		before := suspended(hogs...)
		if before < 10 {
			t.Fatalf("only %d tallies are suspended", before)
		}
		for want := before - 1; want >= 0; want-- { // the room has no session, so each fits when it is counted
			time.Sleep(resumeEvery)
			if synctest.Wait(); suspended(hogs...) != want {
				t.Fatalf("%d of %d tallies are still suspended, want %d", suspended(hogs...), before, want)
			}
		}
	})
}

// The feeds stay locked, as if their goroutines were waiting for a CPU.
func TestG12_TalliesReserveMemoryBeforeTheyGrow(t *testing.T) {
	p, prefix, frame := newTallyPool(t), strings.Repeat("v", 32), &fsm.Frame{Rev: 1}
	for i := range 1000 {
		frame.Events = append(frame.Events, putEvent(1, fmt.Sprint(prefix, i), fmt.Sprint(i)))
	}
	held := 0
	for room := range 8 {
		f := newFeed(p.hub, "r", nil)
		for n := range len(prefix) {
			p.joinPrefix(f, fmt.Sprint("guest", room), prefix[:n])
		}
		f.mu.Lock()
		defer f.mu.Unlock()
		f.updateTallies([]*fsm.Frame{frame}, true, nil)
		for _, shared := range f.tallies {
			if shared.Counter != nil {
				if held += inSteps(shared.Bytes()); shared.Keys() != len(frame.Events) {
					t.Errorf("a tally has counted only %d keys", shared.Keys())
				}
			}
		}
	}
	if most := 2 * p.hub.tallies.pool.Max; held == 0 || held > most {
		t.Errorf("the tallies hold %d bytes, want at most %d", held, most)
	}
}

func TestG12_OneTallyTooManyEndsNoConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newTallyPool(t)
		f := newFeed(p.hub, "r", nil)
		var first []poolUser
		for i := range maxRoomTallies {
			first = append(first, p.joinPrefix(f, fmt.Sprint("user", i/2), fmt.Sprint(i)))
		}
		last := p.joinPrefix(f, "ada", "more")
		epoch := f.epoch
		time.Sleep(10 * resumeEvery)
		if synctest.Wait(); suspended(first...) != 1 || suspended(last) != 0 || f.epoch != epoch {
			t.Errorf("%d tallies are withheld, after %d changes", suspended(first...), f.epoch-epoch)
		}
		last.leave()
		time.Sleep(2 * resumeEvery)
		for _, user := range first {
			if killed(user.stream)+suspended(user) > 0 {
				t.Errorf("%s has lost a connection or a tally", user.stream.caller)
			}
		}
	})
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
