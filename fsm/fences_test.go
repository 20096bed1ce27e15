package fsm

import (
	"fmt"
	"testing"
)

// fencedWorld has a room "a" with a peer, a lock and a banned user, and a lock in "cron" that the result names.
func fencedWorld(t *testing.T) (w *world, peer string, held []Fence) {
	w = worldWithRooms(t, "cron", "b")
	peer = w.joinedAs("a", "ada", "host").Peer
	w.joined("a")
	w.must(acquireCommand("a", Caller{Owner: "other"}, 60_000, 0))
	w.must(Command{Kind: CommandBar, Room: "a", Target: "eve"})
	fence := w.must(acquireCommand("cron", Caller{Owner: "o"}, 3000, 0)).Fence
	return w, peer, []Fence{{Room: "cron", Store: DefaultStore, Key: "k", Fence: fence}}
}

func everyChange(peer string) map[string]Command {
	opens := single("new", Caller{}, putOp("x", "1"))
	opens.Open = lastingOpen()
	raise := openFrom("", "a")
	raise.Open.Raise, raise.Open.Profile, raise.Open.Limits = true, "large", LargeLimits()
	return map[string]Command{
		"open": openFrom("", "new"), "raise": raise, "end": endRoom("a"), "a write that opens": opens,
		"put":     single("a", Caller{}, putOp("x", "1")),
		"rooms":   txnOf("a", Txn{Then: []Operation{addOne("b")}}),
		"message": single("a", Caller{}, Operation{Kind: OpSend, Message: &Message{Topic: "t", Data: []byte("1")}}),
		"join":    {Kind: CommandJoin, Room: "a", Join: &Join{Key: "k", TTL: 60_000}},
		"remove":  {Kind: CommandLeave, Room: "a", Target: peer},
		"role":    {Kind: CommandSetPeer, Room: "a", Target: peer, SetPeer: &SetPeer{Role: new("guest")}},
		"ban":     {Kind: CommandBar, Room: "a", Target: "max"},
		"unban":   {Kind: CommandUnbar, Room: "a", Target: "eve"},
		"acquire": acquireCommand("b", Caller{Owner: "p"}, 60_000, 0),
		"wait":    acquireCommand("a", Caller{Owner: "p"}, 60_000, 60_000),
		"break":   single("a", Caller{}, Operation{Kind: OpRelease, Key: "k", Break: true}),
	}
}

func TestG4_EveryChangeCanBeFenced(t *testing.T) {
	for name := range everyChange("") {
		for _, loss := range []string{"expiry", "end"} {
			w, peer, held := fencedWorld(t)
			cmd := keyed(everyChange(peer)[name], "a-random-name-of-a-client.0000000000000001")
			cmd.Fences = held
			first := w.must(cmd)
			if loss == "end" {
				w.must(endRoom("cron"))
			} else {
				w.now += 3000
				w.due()
			}
			rev := w.s.rev
			retry := w.must(cmd)
			if !first.Changed || retry.Session != first.Session || retry.Waiter != first.Waiter || w.s.rev != rev {
				t.Errorf("%s: the retry got %+v, and the request %+v", name, retry, first)
			}
			cmd.Idem = "another"
			no := w.one(cmd).Refusal
			if no == nil || no.Code != CodeStaleFence || no.Details.Room != "cron" || no.Details.Key != "k" || w.s.rev != rev {
				t.Errorf("%s after the lock's %s: got %+v", name, loss, no)
			}
		}
	}
}

func TestFences_AllMustBeHeld(t *testing.T) {
	w, _, held := fencedWorld(t)
	reads := txnOf("nowhere", Txn{Then: []Operation{{Kind: OpGet, Room: "a", Store: DefaultStore, Key: "x"}}})
	for _, cmd := range []Command{single("a", Caller{}, putOp("x", "1")), reads} {
		cmd.Fences = append(held[:1:1], Fence{Room: "b", Store: DefaultStore, Key: "k", Fence: held[0].Fence})
		if no := w.one(cmd).Refusal; no == nil || no.Code != CodeStaleFence || no.Details.Room != "b" {
			t.Errorf("got %+v", no)
		}
	}
}

func TestG13_AFenceNeedsTheRightToValidateIt(t *testing.T) {
	w := newWorld(t)
	w.setPolicy("*", `{"roles":{"host":{"all":true},"reader":{"join":true,"read":["k"],"write":["x"]},
		"locker":{"join":true,"lock":["k"],"write":["x"]},"writer":{"join":true,"write":["x"]}}}`)
	holder := w.joinedAs("a", "holder", "locker")
	fence := w.must(acquireCommand("a", holder, 60_000, 0)).Fence
	for name, x := range map[string]struct {
		by          Caller
		held, wrong Code
	}{
		"the holder":       {holder, "", CodeStaleFence},
		"a reader":         {withToken("r", "reader"), "", CodeStaleFence},
		"another locker":   {w.joinedAs("a", "other", "locker"), CodeStaleFence, CodeStaleFence},
		"a locker's token": {withToken("t", "locker"), CodeStaleFence, CodeStaleFence},
		"a writer":         {w.joinedAs("a", "w", "writer"), CodeForbidden, CodeForbidden},
	} {
		for named, want := range map[uint64]Code{fence: x.held, fence + 1: x.wrong} {
			cmd := single("a", x.by, putOp("x", "1"))
			cmd.Fences = []Fence{{Store: DefaultStore, Key: "k", Fence: named}}
			r := w.one(cmd)
			if code(r) != want || name != "a reader" && r.Refusal != nil && r.Refusal.Details.Fence != 0 {
				t.Errorf("%s with the fence %d: got %+v, want %q", name, named, r.Refusal, want)
			}
		}
	}
	cmd := single("b", withToken("h", "host"), putOp("x", "1"))
	cmd.Fences = []Fence{{Room: "a", Store: DefaultStore, Key: "k", Fence: fence}}
	if r := w.one(cmd); code(r) != CodeBadRequest {
		t.Errorf("a user who names another room got %+v", r)
	}
}

func TestG13_AUserMayNameTheirOwnGrantWithoutReadingIt(t *testing.T) {
	w := newWorld(t)
	w.setPolicy("*", `{"roles":{"locker":{"join":true,"lock":["k"],"write":["x"]}}}`)
	w.joinedAs("a", "first", "locker")
	ada := withToken("ada", "locker")
	acquire := acquireCommand("a", ada, 60_000, 0)
	acquire.Caller.Owner = "a name"
	fence := w.must(acquire).Fence
	for user, want := range map[string]Code{"ada": "", "bob": CodeStaleFence} {
		cmd := single("a", withToken(user, "locker"), putOp("x", "1"))
		cmd.Fences = []Fence{{Store: DefaultStore, Key: "k", Fence: fence}}
		if r := w.one(cmd); code(r) != want {
			t.Errorf("%s got %+v, want %q", user, r.Refusal, want)
		}
	}
}

func TestRules13_RefuseWhatTheyCannotRead(t *testing.T) {
	opens := txnOf("a", Txn{Then: []Operation{addOne("b")}})
	opens.Open = lastingOpen()
	many := txnOf("a", Txn{})
	for i := range maxRoomsAtFirst {
		many.Txn.Then = append(many.Txn.Then, Operation{Kind: OpGet, Room: fmt.Sprint(i), Store: DefaultStore, Key: "k"})
	}
	for _, cmd := range []Command{opens, many, txnOf("a", Txn{Rooms: []TxnRoom{{Room: "b"}}})} {
		if no := cmd.CheckRules(ThirteenthRules); no == nil || no.Details.Reason != "rules" || cmd.CheckRules(NewestRules) != nil {
			t.Errorf("%+v: got %v", cmd, no)
		}
	}
}
