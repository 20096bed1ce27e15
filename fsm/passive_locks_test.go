package fsm

import (
	"fmt"
	"testing"
)

func passiveAcquire(owner string, wait int64) Command {
	cmd := acquireCommand("a", Caller{Owner: owner}, 1_000_000, wait)
	cmd.Acquire.Lock.Passive = true
	cmd.Acquire.Node, cmd.Acquire.Incarnation, cmd.Acquire.Name = "n1", 1, owner
	return cmd
}

// livesAfter lets time pass, and reports whether the room "a" still has a session.
func (w *world) livesAfter(ms int64) bool {
	w.now += ms
	w.due()
	w.due()
	return w.s.rooms.has("a")
}

func TestPassiveLock_IsNoUseOfItsRoom(t *testing.T) {
	for name, act := range map[string]func(w *world, fence uint64){
		"holding": func(*world, uint64) {},
		"again":   func(w *world, _ uint64) { w.must(passiveAcquire("o", 0)) },
		"waiting": func(w *world, _ uint64) { w.must(passiveAcquire("p", 1_000_000)) },
		"breaking": func(w *world, _ uint64) {
			w.must(single("a", Caller{}, Operation{Kind: OpRelease, Key: "k", Break: true}))
		},
		"handing over": func(w *world, fence uint64) {
			w.must(passiveAcquire("p", 1_000_000))
			w.must(single("a", Caller{Owner: "o"}, Operation{Kind: OpRelease, Key: "k", Fence: fence}))
		},
		"cancelling": func(w *world, _ uint64) {
			w.one(Command{
				Kind: CommandCancel, Room: "a", Caller: Caller{Owner: "o"}, Cancel: &Cancel{Store: DefaultStore, Key: "k", Name: "o"},
			})
		},
		"expiring": func(w *world, _ uint64) {
			brief := passiveAcquire("o", 0)
			brief.Acquire.Lock.TTL = 1000
			w.must(brief)
		},
	} {
		w := worldWithRooms(t, "a")
		w.now += 100_000
		fence := w.must(passiveAcquire("o", 0)).Fence
		w.now += 100_000
		act(w, fence)
		w.restart()
		if !w.livesAfter(99_999) || w.livesAfter(1) {
			t.Errorf("%s has moved the idle timeout", name)
		}
	}
}

func TestG5_AnOrdinaryRequestMakesAPassiveLockKeepItsRoom(t *testing.T) {
	for _, owner := range []string{"o", "a waiter"} {
		w := worldWithRooms(t, "a")
		w.must(passiveAcquire("o", 0))
		w.must(acquireCommand("a", Caller{Owner: owner}, 1_000_000, 1_000_000))
		if !w.livesAfter(900_000) {
			t.Errorf("the room has ended under the ordinary request of %s", owner)
		}
	}
}

func TestPassiveLock_TheLingerDoesNotWaitForIt(t *testing.T) {
	for _, linger := range []int64{0, 5000} {
		w := newWorld(t)
		join := joinCommand("a")
		join.Open.Linger = linger
		r := w.must(join)
		w.must(passiveAcquire("o", 0))
		w.leave("a", Caller{Kind: CallerPeer, Peer: r.Peer, Gen: r.Gen})
		if linger > 0 && !w.livesAfter(linger-1) || w.livesAfter(1) {
			t.Errorf("the room has not ended with its linger of %d", linger)
		}
	}
}

func TestPassiveLock_LastsUntilAnEndingRoomEnds(t *testing.T) {
	w := newWorld(t)
	peer := w.joined("a")
	other := acquireCommand("a", Caller{Owner: "job"}, 3000, 0)
	other.Acquire.Key = "job"
	w.must(other)
	w.leave("a", peer)
	fence := w.must(passiveAcquire("o", 0)).Fence
	v := w.s.Publish()
	lease, _ := v.Lease(LeaseRef{Room: "a", Store: DefaultStore, Key: "k", Fence: fence, Owner: Caller{Owner: "o"}.LockOwner()})
	if no := v.RefuseLease(&lease, w.now); no != nil || !w.livesAfter(2999) || w.livesAfter(1) {
		t.Errorf("the renewal got %v, and the live rooms are %s", no, fmt.Sprint(w.s.rooms.len()))
	}
}

func TestPassiveLock_CannotProlongAnOrdinaryOneInAnEndingRoom(t *testing.T) {
	w := newWorld(t)
	peer := w.joined("a")
	w.must(acquireCommand("a", Caller{Owner: "o"}, 3000, 0))
	w.leave("a", peer)
	again := acquireCommand("a", Caller{Owner: "o"}, 60_000, 0)
	again.Acquire.Lock.Passive = true
	if r := w.one(again); code(r) != CodeLimitExceeded {
		t.Errorf("got %+v", r)
	}
}
