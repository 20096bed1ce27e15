package fsm

import (
	"fmt"
	"runtime"
	"testing"

	"conclave/internal/tier"
)

func lastingOpen() *Open { return &Open{Limits: standardLimits, Lasting: true, AlsoLive: true} }

func keyed(cmd Command, key string) Command {
	cmd.Idem, cmd.Hash = key, fmt.Append(nil, cmd.Kind, cmd.Txn.WritesOtherRooms())
	return cmd
}

func endRoom(room string) Command { return Command{Kind: CommandEnd, Room: room} }

func backendOf(key, subject string) Caller {
	return Caller{User: subject, Token: &Token{Role: "server", Key: key}}
}

// coldStart is the first write of a new process.
func coldStart(cmd Command, by Caller, n int) Command {
	cmd.Caller, cmd.Idem, cmd.Floor = by, fmt.Sprintf("a-random-name-%016d.%016d", n, 1), 1
	cmd.Hash = make([]byte, 32)
	return cmd
}

func TestG9_AChosenKeyNamesOneRequestInBothMemories(t *testing.T) {
	one := keyed(txnOf("a", Txn{Then: []Operation{addOne("")}}), "k")
	two := keyed(txnOf("a", Txn{Then: []Operation{addOne(""), addOne("b")}}), "k")
	for _, pair := range [][2]Command{{one, two}, {two, one}} {
		w := worldWithRooms(t, "a", "b")
		w.must(pair[0])
		if r := w.one(pair[1]); code(r) != CodeBadRequest || w.valueIn("a", "n") != "1" {
			t.Errorf("the second request got %+v", r)
		}
	}
}

func TestG9_AChosenKeyThatNamesItsSessionKeepsItsResponse(t *testing.T) {
	w := worldWithRooms(t, "a")
	cmd := keyed(txnOf("a", Txn{Then: []Operation{addOne("")}}), "k")
	cmd.Session = w.s.Publish().Session("a").ID
	first := w.must(cmd)
	w.must(endRoom("a"))
	w.must(openFrom("", "a"))
	if r := w.must(cmd); r.Rev != first.Rev || r.Session != cmd.Session || string(r.Ops[0].Value) != "1" {
		t.Errorf("the retry got %+v, and the request %+v", r, first)
	}
}

func TestG9_AnEndThatFoundNoSessionSparesTheNextOne(t *testing.T) {
	w := newWorld(t)
	end := keyed(endRoom("a"), "k")
	if r := w.one(end); code(r) != CodeNoSession {
		t.Fatalf("got %+v", r)
	}
	w.must(openFrom("", "a"))
	if r := w.one(end); code(r) != CodeNoSession || w.s.Publish().Session("a") == nil {
		t.Errorf("the late copy got %+v", r)
	}
}

func TestG9_AFloorOutlivesItsSession(t *testing.T) {
	w := newWorld(t)
	write := func(n uint64) Command {
		cmd := numberedTransfer("a", n)
		cmd.Txn, cmd.Open = &Txn{Then: []Operation{addOne("")}}, lastingOpen()
		return cmd
	}
	w.must(write(1))
	w.must(write(2))
	w.must(endRoom("a"))
	if r := w.one(write(1)); code(r) != CodeUnknownOutcome || w.s.rooms.len() > 0 {
		t.Errorf("a copy below the floor got %+v", r)
	}
}

func TestG10_APlaceInLineEndsWithItsSession(t *testing.T) {
	w := worldWithRooms(t, "a")
	wait := func(owner string, ms int64) Result {
		cmd := acquireCommand("a", Caller{Owner: owner}, 60_000, ms)
		cmd.Acquire.Node, cmd.Acquire.Incarnation, cmd.Acquire.Name = "n1", 1, fmt.Sprint("w", w.seq)
		return w.must(cmd)
	}
	wait("holder", 0)
	wait("early", 1000)
	w.now += 1000
	w.due()
	w.must(endRoom("a"))
	w.must(openFrom("", "a"))
	wait("holder", 0)
	wait("first", 1000)
	if r := wait("early", 1000); r.Waiting != 2 {
		t.Errorf("a waiter of the earlier session is at position %d", r.Waiting)
	}
}

func TestMemory_ARefusedCallerLeavesNone(t *testing.T) {
	w := newWorld(t)
	w.setPolicy("*", `{"roles":{"guest":{"read":true}}}`)
	join := keyed(joinCommand("a"), "k")
	join.Caller = withToken("u", "guest")
	plain := keyed(single("b", Caller{}, putOp("k", "1")), "k")
	for want, cmd := range map[Code]Command{CodeForbidden: join, CodeNoSession: plain} {
		if r := w.one(cmd); code(r) != want || w.s.memories.len() > 0 || w.s.held != (Totals{}) {
			t.Errorf("got %+v, and the cluster counts %+v", r, w.s.held)
		}
	}
}

func TestMemory_EndingARoomNeedsNoneAndIsQuick(t *testing.T) {
	allocations := func(responses int) float64 {
		w := worldWithRooms(t, "a")
		var writes []Command
		for i := range responses {
			writes = append(writes, keyed(single("a", Caller{Address: fmt.Sprint(i)}, putOp("k", "1")), fmt.Sprint(i)))
		}
		w.do(append(writes, single("a", Caller{}, putOp("k", "1")))...)
		w.must(Command{Kind: CommandLimits, Limits: &Totals{Bytes: 1}})
		full := w.s.copy()
		return testing.AllocsPerRun(3, func() {
			w.s.restore(full)
			c := change{s: w.s, out: new(Outcome)}
			if r := c.command(new(keyed(endRoom("a"), "end"))); r.Refusal != nil || w.s.memories.len() != 1 {
				t.Fatalf("the end got %+v", r)
			}
		})
	}
	if few, many := allocations(10), allocations(2000); many > 2*few {
		t.Errorf("the end takes %v allocations with 10 responses, and %v with 2,000", few, many)
	}
}

// fillMemory sends requests until one is refused for lack of memory, and returns how many were not.
func (w *world) fillMemory(request func(n int) Command) (n int) {
	w.t.Helper()
	for ; n < 1_000_000; n++ {
		if no := w.one(request(int(w.seq))).Refusal; no != nil && no.Details.Limit == "request_memory" {
			return n
		}
		w.log = nil
	}
	w.t.Fatal("nothing limits the responses")
	return n
}

func TestG12_NoCallerFillsTheMemoriesForOthers(t *testing.T) {
	transfer := func(int) Command { return txnOf("a", Txn{Then: []Operation{addOne("b")}}) }
	opensNothing := func(n int) Command {
		cmd := txnOf(fmt.Sprint("room", n), Txn{})
		cmd.Open = lastingOpen()
		return cmd
	}
	for name, request := range map[string]func(int) Command{"transfers": transfer, "ever new rooms": opensNothing} {
		w := limited(t, Totals{Bytes: 1 << 20})
		w.must(openFrom("", "b"))
		for _, by := range []Caller{
			backendOf("acme", "web"), backendOf("acme", "cron"), backendOf("zeta", "web"), {Address: "10.0.0.1"},
		} {
			if n := w.fillMemory(func(n int) Command { return coldStart(request(n), by, n) }); n < 10 {
				t.Errorf("%s: %+v got %d responses", name, by, n)
			}
		}
		w.must(coldStart(single("b", Caller{}, putOp("k", "1")), backendOf("new", "web"), 0))
	}
}

func TestMemory_ATemporaryRoomFreesItsExpiredResponses(t *testing.T) {
	w, by := newWorld(t), backendOf("acme", "web")
	open := openFrom("", "a")
	open.Open.Idle = 86_400_000
	w.must(open)
	w.must(coldStart(single("a", by, putOp("k", "1")), by, 1))
	w.now += rememberFor / 2
	w.must(coldStart(single("a", by, putOp("k", "2")), by, 2))
	for range 4 {
		w.now += rememberFor / 2
		w.due()
	}
	if w.s.accounts.bytes != 0 || w.s.Publish().Session("a") == nil {
		t.Errorf("%d bytes are still charged to the backend", w.s.accounts.bytes)
	}
}

func TestG12_ABackendsPeerUsesTheShareOfItsKey(t *testing.T) {
	w := newWorld(t)
	join := joinCommand("a")
	join.Caller, join.Join = backendOf("acme", "web"), &Join{Key: "secret", TTL: 60_000}
	peer := Caller{Kind: CallerPeer, Peer: w.must(join).Peer, User: "web"}
	w.must(keyed(single("a", peer, putOp("k", "1")), "k"))
	if used, _ := w.s.accounts.shares.get(place("", "acme")); used == 0 {
		t.Error("the key is not charged for the response")
	}
}

func TestSharedMemory_GrowsWithTheCluster(t *testing.T) {
	for bytes, fits := range map[int]bool{128 << 20: false, 1 << 30: true} {
		w := limited(t, Totals{Bytes: bytes})
		w.must(openFrom("", "b"))
		cmd := coldStart(txnOf("a", Txn{Then: []Operation{addOne("b")}}), backendOf("acme", "web"), 0)
		c := change{s: w.s, out: new(Outcome)}
		c.withResponses(sharedMemoryRoom, func() { // as after 100,000 cold starts
			c.setIdem("others", &idem{expires: w.now + rememberFor, payer: c.payer(&cmd), hash: make([]byte, 80<<20)})
		})
		if no := w.one(cmd).Refusal; (no == nil) != fits || no != nil && no.Details.Reason != "cluster" {
			t.Errorf("with %d bytes: got %+v", bytes, no)
		}
	}
}

func TestMemory_HeapFollowsCountedBytes_NoRace(t *testing.T) {
	tier.NoRace(t)
	const rooms, timerBytes = 2000, 200
	before := heapBytes()
	w := newWorld(t)
	for i := range rooms {
		write := coldStart(single(fmt.Sprint("call/", i), Caller{}, putOp("k", "1")), backendOf("k1", "app"), i)
		write.Open = lastingOpen()
		w.do(write, endRoom(write.Room))
		w.log = nil
	}
	live, counted := (int(heapBytes())-int(before))/rooms+timerBytes, w.s.held.Bytes/rooms
	if t.Logf("an ended room takes %d bytes, and counts %d", live, counted); live > counted*16/10 || live < counted*6/10 {
		t.Error("that is outside the range of docs/sizing.md")
	}
	runtime.KeepAlive(w)
}
