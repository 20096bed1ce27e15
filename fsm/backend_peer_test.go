package fsm

import (
	"fmt"
	"testing"
)

func TestBackendPeer_ItsCurrentRoleDecides(t *testing.T) {
	for rules, asBackend := range map[int]string{EighthRules: "keys_per_store", NewestRules: ""} {
		w := newWorldAt(t, rules)
		w.openWith(StandardLimits(), true)
		peer := w.joinedAs("r", "u", "guest")
		for _, step := range [][2]string{{"server", asBackend}, {"host", "keys_per_store"}, {"operator", asBackend}} {
			auth := Command{Kind: CommandAuth, Room: "r", Caller: peer}
			auth.Caller.Token = &Token{Role: step[0]}
			w.must(auth)
			w.wantLimit(step[1], single("r", peer, mergeOfKeys(DefaultStore, step[0], 1001)))
		}
	}
}

func TestBackendPeer_NeedsAToken(t *testing.T) {
	w := newWorld(t)
	w.openWith(StandardLimits(), true)
	join := joinCommand("r")
	join.Join.Role = "server"
	r := w.must(join)
	peer := Caller{Kind: CallerPeer, Peer: r.Peer, Gen: r.Gen}
	w.wantLimit("keys_per_store", single("r", peer, mergeOfKeys(DefaultStore, "", 1001)))
}

func TestBackendPeer_HoldsTenThousandLocks(t *testing.T) {
	for _, c := range []struct {
		role        string
		rules, most int
	}{{"server", NewestRules, BackendLocks}, {"server", EighthRules, maxPeerLocks}, {"host", NewestRules, maxPeerLocks}} {
		w := newWorldAt(t, c.rules)
		w.openWith(LargeLimits(), true)
		peer := w.joinedAs("r", "u", c.role)
		var all []Command
		for i := range c.most + 1 {
			all = append(all, Command{Kind: CommandAcquire, Room: "r", Caller: peer, Acquire: &Acquire{Store: DefaultStore, Key: fmt.Sprint(i)}})
		}
		w.do(all...)
		if got := w.s.Publish().Session("r").locks.len(); got != c.most {
			t.Errorf("%+v: holds %d locks", c, got)
		}
	}
}
