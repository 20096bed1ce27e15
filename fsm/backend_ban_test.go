package fsm

import "testing"

// holdingBackends returns two instances of a service in the room "a". Each holds the lock of its own peer id, with a
// lock delay.
func holdingBackends(t *testing.T, rules int) (w *world, first, second Caller) {
	w = newWorldAt(t, rules)
	w.joinedAs("a", "ada", "guest") // keeps the session
	first, second = w.joinedAs("a", "backend", "server"), w.joinedAs("a", "backend", "server")
	for _, peer := range []Caller{first, second} {
		w.must(Command{Kind: CommandAcquire, Room: "a", Caller: peer, Acquire: &Acquire{
			Store: DefaultStore, Key: peer.Peer, Lock: LockRequest{Delay: 5000},
		}})
	}
	return w, first, second
}

func TestLeave_RemovingABackendBansNobody(t *testing.T) {
	for rules, spares := range map[int]bool{NinthRules: false, bansSpareBackends: true} {
		w, removed, other := holdingBackends(t, rules)
		w.must(Command{Kind: CommandLeave, Room: "a", Target: removed.Peer, Bar: true})
		w.due()
		s := w.s.Publish().Session("a")
		if s.Peer(removed.Peer) != nil || s.Lock(DefaultStore, removed.Peer) != nil {
			t.Errorf("rules %d: the removed peer or its lock is left", rules)
		}
		if s.barred("backend") == spares || s.Lock(DefaultStore, other.Peer).Held() != spares {
			t.Errorf("rules %d: banned %t, the other instance is %+v", rules, s.barred("backend"), s.Peer(other.Peer))
		}
	}
}

func TestDetach_ABackendKeepsItsGraceAndLockDelayUnderABanOfItsUser(t *testing.T) {
	w, cut, other := holdingBackends(t, bansSpareBackends)
	namesake := w.joinedAs("a", "backend", "guest")
	w.must(Command{Kind: CommandLeave, Room: "a", Target: namesake.Peer, Bar: true})
	w.detach(cut)
	w.now += 14_000
	w.due()
	s := w.s.Publish().Session("a")
	if !s.barred("backend") || s.Peer(other.Peer) == nil || !s.Lock(DefaultStore, cut.Peer).Held() {
		t.Fatalf("within the grace period: banned %t, peers %+v and %+v",
			s.barred("backend"), s.Peer(cut.Peer), s.Peer(other.Peer))
	}
	w.now += 1000
	w.due()
	if l := w.s.Publish().Session("a").Lock(DefaultStore, cut.Peer); l.Held() || !l.Delayed(w.now) {
		t.Errorf("after the grace period, the lock is %+v, want its delay", l)
	}
}
