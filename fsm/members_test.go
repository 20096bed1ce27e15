package fsm

import (
	"fmt"
	"strings"
	"testing"

	"conclave/access"
)

const privatePolicy = `{"roles":{
	"user":{"member":"member/$user","join":true,"open":true,"read":true,"write":true,"lock":true},
	"staff":{"member":{"store":"staff","key":"$user"},"join":true,"read":true,"write":true},
	"visitor":{"join":"existing","read":true,"write":true},
	"host":{"all":true}}}`

// privateRoom returns the persistent room "a" with these members.
func privateRoom(t tester, members ...string) *world {
	w := newWorld(t)
	w.setPolicy("*", privatePolicy)
	seed := &Txn{}
	for _, user := range members {
		seed.Then = append(seed.Then, putOp("member/"+user, "1"))
	}
	limits := standardLimits
	limits.KeysPerStore, limits.Peers = 10_000, 10_000
	w.must(Command{Kind: CommandOpen, Room: "a", Open: &Open{Limits: limits, Grace: 15_000, Lasting: true}, Txn: seed})
	return w
}

func unlist(user string) Command {
	return single("a", Caller{}, Operation{Kind: OpDelete, Key: "member/" + user})
}

func TestG13_ADismissedPeerLeavesWithAllItHasEvenIfItsUserIsBack(t *testing.T) {
	w := privateRoom(t, "ada", "bob")
	ada, bob, namesake := w.joinedAs("a", "ada", "user"), w.joinedAs("a", "bob", "user"), w.joinedAs("a", "ada", "server")
	w.must(single("a", ada, Operation{Kind: OpPut, Key: "seat", Value: []byte("1"), Bind: ada.Peer}))
	acquire := func(by Caller) Result {
		return w.must(Command{Kind: CommandAcquire, Room: "a", Caller: by, Acquire: &Acquire{Store: DefaultStore, Key: "pen", Wait: 9000}})
	}
	acquire(ada)
	acquire(bob)
	w.do(unlist("ada"), single("a", Caller{}, putOp("member/ada", "1")))
	if r := w.one(single("a", ada, putOp("k", "1"))); !r.Refusal.IsNotAMember() {
		t.Errorf("a write of the old peer: %+v", r.Refusal)
	}
	again := w.joinedAs("a", "ada", "user")
	w.due()
	s := w.s.Publish().Session("a")
	if s.Peer(ada.Peer) != nil || s.Entry(DefaultStore, "seat") != nil || s.Lock(DefaultStore, "pen").Holder(bob.LockOwner()) == nil {
		t.Errorf("the old peer is %+v, and the lock %+v", s.Peer(ada.Peer), s.Lock(DefaultStore, "pen"))
	}
	for _, stays := range []Caller{again, bob, namesake} {
		w.must(single("a", stays, putOp("k", "1")))
	}
}

func TestG13_ARepeatedJoinDoesNotReviveADismissedPeer(t *testing.T) {
	w := privateRoom(t, "ada")
	join := joinCommand("a")
	join.Caller, join.Client, join.Request, join.Hello = withToken("ada", "user"), "c", 1, 1
	first := w.must(join)
	w.do(unlist("ada"), single("a", Caller{}, putOp("member/ada", "1")))
	second := w.must(join)
	w.due()
	if s := w.s.Publish().Session("a"); s.Peer(first.Peer) != nil || s.Peer(second.Peer) == nil {
		t.Errorf("the first peer is %+v, and the second %+v", s.Peer(first.Peer), s.Peer(second.Peer))
	}
}

func TestG13_AFormerMemberWhoWaitsOverHTTPDoesNotGetTheLock(t *testing.T) {
	w := privateRoom(t, "ada", "bob")
	ask := func(user string) (Caller, Result) {
		by := withToken(user, "user")
		by.Owner = "o"
		return by, w.must(Command{Kind: CommandAcquire, Room: "a", Caller: by, Acquire: &Acquire{
			Store: DefaultStore, Key: "pen", Wait: 9000, Lock: LockRequest{TTL: 5000},
		}})
	}
	bob, grant := ask("bob")
	ask("ada")
	w.must(unlist("ada"))
	_, out := w.do(single("a", bob, Operation{Kind: OpRelease, Key: "pen", Fence: grant.Fence}))
	if len(out.WaitEnds) != 1 || !out.WaitEnds[0].Refusal.IsNotAMember() {
		t.Errorf("the waits end with %+v", out.WaitEnds)
	}
}

func TestG13_ARefusedTransactionRemovesNobody(t *testing.T) {
	w := privateRoom(t, "ada")
	ada := w.joinedAs("a", "ada", "user")
	fails := Operation{Kind: OpDelete, Store: DefaultStore, Key: "k", If: &If{Exists: true}, Room: "b"}
	r := w.one(Command{Kind: CommandTxn, Room: "a", Txn: &Txn{Then: []Operation{unlist("ada").Txn.Then[0], fails}}})
	w.due()
	if r.Refusal == nil || w.one(single("a", ada, putOp("k", "1"))).Refusal != nil {
		t.Errorf("after the refusal %v, the peer is %+v", r.Refusal, w.s.Publish().Session("a").Peer(ada.Peer))
	}
}

func TestJoin_Existing(t *testing.T) {
	w := newWorld(t)
	w.setPolicy("*", privatePolicy)
	join := joinCommand("a")
	join.Caller = withToken("ada", "visitor")
	refused := func(when string) {
		t.Helper()
		r := w.one(join)
		if code(r) != CodeForbidden || r.Refusal.Details.Reason != "existing" || w.s.Publish().Session("a") != nil {
			t.Fatalf("%s: got %+v", when, r)
		}
	}
	refused("before the session")
	w.must(Command{Kind: CommandOpen, Room: "a", Open: &Open{Limits: standardLimits, Idle: 60_000, Linger: 1000}})
	for range 2 { // in the open session, and in the lingering one
		p := w.joinedAs("a", "ada", "visitor")
		w.must(Command{Kind: CommandLeave, Room: "a", Caller: p, Target: p.Peer})
	}
	w.now += 1000
	w.due()
	refused("after the session")
}

func TestSetPolicy_PrivateRoomsNeedTheirRules(t *testing.T) {
	for role, line := range map[string]string{`"member":"m/$user"`: "roles.a.member", `"join":"existing"`: "roles.a.join"} {
		set := Command{Kind: CommandPolicy, Policy: &SetPolicy{Rooms: "*", Text: []byte(`{"roles":{"a":{` + role + `}}}`)}}
		if no := newWorldAt(t, FourteenthRules).one(set).Refusal; no == nil || no.Details.Reason != "rules" || no.Details.Field != line {
			t.Errorf("%s under rules 14: %+v", role, no)
		}
		newWorld(t).must(set)
	}
}

func TestTry_NamesTheMissingMemberKey(t *testing.T) {
	v := privateRoom(t, "ada").s.Publish()
	for _, c := range []struct{ room, user, role, want string }{
		{"a", "ada", "user", ""},
		{"a", "bob", "user", "roles.user.member needs the key member/bob, which is absent"},
		{"b", "ada", "user", "roles.user.member needs the key member/ada, but the room has no session"},
		{"a", "ada", "staff", "roles.staff.member needs the key ada in the store staff, which is absent"},
		{"a", "", "user", "roles.user.member uses $user, which this caller does not have"},
		{"a", "a/b", "user", `roles.user.member cannot list this user, whose ID has a "/" or a "*", or is too long for a key`},
		{"a", "bob", "visitor", ""},
		{"b", "bob", "visitor", "roles.visitor.join is existing, and the room has no session"},
	} {
		by := withToken(c.user, c.role)
		if got := v.Try(c.room, &by, access.Join, "", "", nil); got.Allowed != (c.want == "") || got.Reason != c.want {
			t.Errorf("%+v: got %+v", c, got)
		}
		if _, no := v.Why(c.room, &by, access.Join, "", ""); no != nil {
			if got := v.WhyRefused(c.room, &by, no.Details.Action, no.Details.Reason, "", ""); got != c.want {
				t.Errorf("%+v: the log says %q", c, got)
			}
		}
	}
}

// crowdedPrivateRoom returns a room in which each of n members has a peer.
func crowdedPrivateRoom(t tester, n int) *world {
	users, joins := make([]string, n), make([]Command, n)
	for i := range users {
		users[i], joins[i] = fmt.Sprint("u", i), joinCommand("a")
		joins[i].Caller = withToken(users[i], "user")
	}
	w := privateRoom(t, users...)
	w.do(joins...)
	return w
}

var unlistAll = single("a", Caller{}, Operation{Kind: OpDeletePrefix, Key: "member/"})

func TestG12_RemovingMembersCostsTheirNumberPlusThePeers(t *testing.T) {
	cost := func(n int) int {
		w := crowdedPrivateRoom(t, n)
		r := w.must(unlistAll)
		w.due()
		if left := w.s.Publish().Session("a").PeerCount(); left != 0 {
			t.Errorf("%d of %d peers are left", left, n)
		}
		return r.Cost
	}
	if few, many := cost(100), cost(1000); many > 11*few {
		t.Errorf("100 members cost %d, and 1,000 cost %d", few, many)
	}
}

// BenchmarkMembers_RemoveAll removes all members, each of whom has a peer, in one request.
func BenchmarkMembers_RemoveAll(b *testing.B) {
	for _, n := range []int{250, 1000, 4000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			w := crowdedPrivateRoom(b, n)
			full, seq := w.s.copy(), w.seq
			for b.Loop() {
				w.s.restore(full)
				w.seq, w.log = seq, nil
				w.must(unlistAll)
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*n), "ns/member")
		})
	}
}

// Nobody can delete or create a locked key, so such a lock would prevent a removal or an addition.
func TestG13_AMemberCannotLockTheList(t *testing.T) {
	w := privateRoom(t, "ada", "bob")
	acquire := func(by Caller, store, key string) *Refusal {
		return w.one(Command{Kind: CommandAcquire, Room: "a", Caller: by, Acquire: &Acquire{Store: store, Key: key}}).Refusal
	}
	ada := w.joinedAs("a", "ada", "user")
	for _, k := range [][2]string{{DefaultStore, "member/ada"}, {DefaultStore, "member/eve"}, {"staff", "eve"}} {
		if no := acquire(ada, k[0], k[1]); no == nil || no.Code != CodeForbidden {
			t.Errorf("the lock of %v: got %+v", k, no)
		}
		v := w.s.Publish()
		_, no := v.Why("a", &ada, access.Lock, k[0], k[1])
		if why := v.WhyNot("a", &ada, access.Lock, k[0], k[1]); no == nil || !strings.Contains(why, "member key") {
			t.Errorf("a test of the policy for %v: got %+v and %q", k, no, why)
		}
	}
	if no := acquire(ada, DefaultStore, "member/ada/notes"); no != nil {
		t.Errorf("the lock of another key: %+v", no)
	}
	if no := acquire(w.joinedAs("a", "eve", "host"), DefaultStore, "member/bob"); no != nil {
		t.Errorf("the lock of a role without member: %+v", no)
	}
	w.must(unlist("ada"))
}
