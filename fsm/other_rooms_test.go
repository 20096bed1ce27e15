package fsm

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

func inRoom(room string, op Operation) Operation {
	op.Room = room
	return op
}

func addOne(room string) Operation {
	return Operation{Kind: OpAdd, Room: room, Store: DefaultStore, Key: "n", Value: []byte("1")}
}

func txnOf(room string, t Txn) Command {
	return Command{Kind: CommandTxn, Room: room, Caller: Caller{Owner: "o"}, Txn: &t}
}

func worldWithRooms(t *testing.T, rooms ...string) *world {
	w := newWorld(t)
	for _, room := range rooms {
		w.must(openFrom("", room))
	}
	return w
}

func (w *world) valueIn(room, key string) string {
	if e := w.s.Publish().Session(room).Entry(DefaultStore, key); e != nil {
		return string(e.Value)
	}
	return ""
}

func TestG4_AFenceGuardsWritesToOtherRooms(t *testing.T) {
	w := worldWithRooms(t, "services", "a", "b")
	fence := w.must(acquireCommand("services", Caller{Owner: "o"}, 3000, 0)).Fence
	held := []Condition{{Room: "services", Store: DefaultStore, Key: "k", Fence: fence}}
	forms := []Command{
		txnOf("a", Txn{If: held, Then: []Operation{addOne("")}}),
		txnOf("a", Txn{If: held, Then: []Operation{addOne(""), addOne("b")}}),
	}
	expect := func(applied bool, why string, by Caller) {
		t.Helper()
		for _, cmd := range forms {
			cmd.Caller = by
			if r := w.must(cmd); r.Applied != applied || r.Changed != applied {
				t.Errorf("%s: got %+v", why, r)
			}
		}
	}
	expect(true, "the holder", Caller{Owner: "o"})
	expect(false, "another owner", Caller{Owner: "p"})
	w.now += 3000
	w.due()
	expect(false, "an expired lease", Caller{Owner: "o"})
	w.must(Command{Kind: CommandEnd, Room: "services"})
	expect(false, "an ended room", Caller{Owner: "o"})
	if a, b := w.valueIn("a", "n"), w.valueIn("b", "n"); a != "2" || b != "1" {
		t.Errorf("the rooms have %s and %s, want 2 and 1", a, b)
	}
}

func TestOtherRooms_EachKindOfConditionReadsItsRoom(t *testing.T) {
	w := worldWithRooms(t, "a", "b")
	rev := w.must(single("b", Caller{}, putOp("x/1", `{"n":1}`))).Rev
	for name, cond := range map[string]Condition{
		"exists":  {Store: DefaultStore, Key: "x/1", If: If{Exists: true}},
		"value":   {Store: DefaultStore, Key: "x/1", If: If{Value: []byte(`{"n":1.0}`)}},
		"tests":   {Store: DefaultStore, Key: "x/1", Tests: []byte(`[{"op":"test","path":"/n","value":1}]`)},
		"prefix":  {Store: DefaultStore, Key: "x/", Prefix: &Prefix{Count: 1, MaxRev: rev}},
		"session": {Session: w.s.Publish().Session("b").ID},
	} {
		for room, want := range map[string]bool{"b": true, "": false, "nowhere": false} {
			cond.Room = room
			if r := w.must(txnOf("a", Txn{If: []Condition{cond}})); r.Applied != want {
				t.Errorf("%s in the room %q: applied is %t", name, room, r.Applied)
			}
		}
	}
}

func TestOtherRooms_OnlyWrittenRoomsAreUsed(t *testing.T) {
	w := worldWithRooms(t, "url", "read", "written")
	get := func(room string) Operation { return Operation{Kind: OpGet, Room: room, Store: DefaultStore, Key: "n"} }
	w.now += 200_000
	w.must(txnOf("written", Txn{Then: []Operation{get("read"), get("nowhere")}}))
	w.now += 50_000
	w.must(txnOf("url", Txn{Then: []Operation{get(""), get("read"), get("nowhere"), addOne("written")}}))
	w.now += 290_000
	w.due()
	var live []string
	w.s.Publish().Rooms("", "", func(s *Session) bool {
		live = append(live, s.Room)
		return true
	})
	if !slices.Equal(live, []string{"written"}) {
		t.Errorf("the live rooms are %v", live)
	}
}

func TestG17_ARefusalAtAnyPositionChangesNoRoom(t *testing.T) {
	rooms := []string{"", "b", "c", "", "b", "c"}
	for at, room := range rooms {
		w := worldWithRooms(t, "a", "b", "c")
		w.setPolicy("*", `{"roles":{},"limits":{"bytes":1000}}`)
		w.setWebhook("all", WebhookSettings{Events: NoticeTypes[:]})
		var ops []Operation
		for i, room := range rooms {
			op := inRoom(room, putOp(fmt.Sprint("k", i), "1"))
			op.TTL = 1000
			ops = append(ops, op)
		}
		ops[at].Value = []byte(strings.Repeat("1", 1000))
		before := w.s.Publish()
		results, out := w.do(txnOf("a", Txn{Then: ops}))
		no := results[0].Refusal
		if room == "" {
			room = "a"
		}
		if no == nil || no.Details.Reason != "policy" || no.Details.Room != room || *no.Details.Index != at {
			t.Fatalf("operation %d: got %+v", at, no)
		}
		after := *w.s
		after.index, after.nodes = before.s.index, before.s.nodes
		used, _ := after.under.get("*")
		if newView(&after).Hash() != before.Hash() || after.held != before.s.held || used != (Totals{Rooms: 3}) ||
			len(out.Frames)+len(out.Deadlines) > 0 {
			t.Errorf("operation %d: the refusal has left %+v under the policy, and the outcome %+v", at, used, out)
		}
	}
}

func TestMultiRoomWrite_EachRoomsLocksApply(t *testing.T) {
	w := worldWithRooms(t, "a", "b")
	fence := w.must(acquireCommand("b", Caller{Owner: "o"}, 3000, 0)).Fence
	locked := inRoom("b", putOp("k", "1"))
	if r := w.one(txnOf("a", Txn{Then: []Operation{putOp("k", "1"), locked}})); code(r) != CodeLocked {
		t.Errorf("without the fence: %+v", r)
	}
	locked.Fence = fence
	w.must(txnOf("a", Txn{Then: []Operation{putOp("k", "1"), locked}}))
}

func TestMultiRoomWrite_BoundsCountForTheWhole(t *testing.T) {
	w := worldWithRooms(t, "a", "b", "c")
	list := "[" + strings.Repeat("1,", 30_000) + "1]"
	for _, room := range []string{"b", "c"} {
		w.must(single(room, Caller{}, putOp("list", list)))
	}
	for limit, op := range map[string]Operation{
		"result_bytes": {Kind: OpGet, Store: DefaultStore, Key: "list"},
		"work_bytes":   {Kind: OpAppend, Store: DefaultStore, Key: "list", Value: []byte("[]")},
	} {
		run := func(times int, rooms ...string) *Refusal {
			ops := []Operation{addOne("b")}
			for _, room := range rooms {
				ops = append(ops, slices.Repeat([]Operation{inRoom(room, op)}, times)...)
			}
			return w.one(txnOf("a", Txn{Then: ops, SumsOnly: true})).Refusal
		}
		times := 1
		for times < MaxOperations/2 && run(2*times, "b") == nil {
			times++
		}
		if no := run(times, "b", "c"); run(times, "b") != nil || no == nil || no.Details.Limit != limit {
			t.Errorf("%d operations in each of two rooms: got %v, want %s", times, no, limit)
		}
	}
}

func TestOtherRooms_Refusals(t *testing.T) {
	var many []Operation
	for i := range MaxRooms {
		many = append(many, addOne(fmt.Sprint(i)))
	}
	release := Operation{Kind: OpRelease, Store: DefaultStore, Key: "k", Fence: 1}
	for name, spoil := range map[string]func(*world, *Command){
		"earlier rules":  func(w *world, _ *Command) { w.s.rules, w.rules = TwelfthRules, TwelfthRules },
		"a user":         func(_ *world, c *Command) { c.Caller = withToken("u", "host") },
		"a peer":         func(w *world, c *Command) { c.Caller = w.joined("a") },
		"a socket":       func(_ *world, c *Command) { c.Client, c.Request = "c", 1 },
		"a release":      func(_ *world, c *Command) { c.Txn.Else = []Operation{release} },
		"too many rooms": func(_ *world, c *Command) { c.Txn.Else = many[1:] },
		"its own name":   func(_ *world, c *Command) { c.Txn.Else = []Operation{addOne("a")} },
		"a NUL":          func(_ *world, c *Command) { c.Txn.Else = []Operation{addOne(sharedMemoryRoom)} },
	} {
		w, cmd := worldWithRooms(t, "a", "b"), txnOf("a", Txn{Then: []Operation{addOne("b")}, Else: many[2:]})
		w.must(cmd)
		spoil(w, &cmd)
		if r := w.one(cmd); code(r) != CodeBadRequest || w.valueIn("b", "n") != "1" {
			t.Errorf("%s: got %+v", name, r)
		}
	}
}

func numberedTransfer(room string, n uint64) Command {
	cmd := txnOf(room, Txn{Then: []Operation{addOne(""), addOne("b")}})
	cmd.Idem, cmd.Floor = fmt.Sprintf("a-random-name-of-a-client.%016d", n), n
	return cmd
}

func TestG9_AMultiRoomWriteOutlivesItsRooms(t *testing.T) {
	w := worldWithRooms(t, "a")
	failed, applied := numberedTransfer("a", 1), txnOf("a", Txn{Then: []Operation{addOne(""), addOne("b")}})
	applied.Idem, applied.Session = "chosen", w.s.Publish().Session("a").ID
	if r := w.one(failed); code(r) != CodeNoSession || r.Refusal.Details.Room != "b" {
		t.Fatalf("without a session: %+v", r)
	}
	w.must(openFrom("", "b"))
	first := w.must(applied)
	for _, room := range []string{"a", "b"} {
		w.must(Command{Kind: CommandEnd, Room: room})
		w.must(openFrom("", room))
	}
	w.restart()
	if r := w.one(failed); code(r) != CodeNoSession {
		t.Errorf("the late copy of a refused write: %+v", r)
	}
	if r := w.must(applied); r.Rev != first.Rev || r.Ops[0].Rev != first.Rev-1 || string(r.Ops[1].Value) != "1" {
		t.Errorf("the repeat got %+v, and the first attempt %+v", r, first)
	}
	applied.Idem = "another"
	if r := w.one(applied); code(r) != CodeSessionEnded {
		t.Errorf("a new write for the ended session: %+v", r)
	}
	if a, b := w.valueIn("a", "n"), w.valueIn("b", "n"); a+b != "" {
		t.Errorf("the new sessions have %q and %q", a, b)
	}
}

func TestG9_MultiRoomWritesHaveTheirOwnFloor(t *testing.T) {
	w := worldWithRooms(t, "a", "b", "c")
	plain := numberedTransfer("a", 9)
	plain.Txn = &Txn{Then: []Operation{putOp("x", "1")}}
	w.must(plain)
	w.must(numberedTransfer("a", 1)) // below the floor of the room
	w.must(numberedTransfer("c", 2))
	if r := w.one(numberedTransfer("a", 1)); code(r) != CodeUnknownOutcome || w.valueIn("b", "n") != "2" {
		t.Errorf("a late copy below the floor: %+v", r)
	}
	if n := w.s.holderOfResponses(sharedMemoryRoom).remembered.idems.len(); n != 2 {
		t.Errorf("%d keys are remembered, want the floor and the last response", n)
	}
}

func TestSharedMemory_IsCountedAndExpires(t *testing.T) {
	w := worldWithRooms(t, "a", "b")
	for _, room := range []string{"a", "b"} {
		w.must(single(room, Caller{}, putOp("n", "1")))
	}
	transfer, rooms := numberedTransfer("a", 1), w.s.held.Bytes
	w.must(transfer)
	if kept := w.s.holderOfResponses(sharedMemoryRoom).remembered.idemBytes; kept == 0 || w.s.held.Bytes != rooms+kept {
		t.Errorf("the cluster counts %d bytes: %d in rooms, and %d of responses", w.s.held.Bytes, rooms, kept)
	}
	var backup bytes.Buffer
	if err := w.s.Publish().WriteBackup(&backup); err != nil {
		t.Fatal(err)
	}
	if info := must(CheckBackup(bytes.NewReader(backup.Bytes()))); info.Rooms != 2 {
		t.Errorf("the backup has %d rooms", info.Rooms)
	}
	if !must(ReadBackup(&backup, Continuation{Cluster: "c2"})).RemembersKey(&transfer) {
		t.Error("a restore has lost the response")
	}
	w.now += 1000
	w.must(numberedTransfer("a", 2)) // it outlasts the first timer
	for range 2 {
		w.now += rememberFor - 1
		if _, ok := w.s.Publish().Pending(Control{Kind: ControlTidy, Room: sharedMemoryRoom}); !ok {
			t.Error("the leader would drop the timer")
		}
		w.now -= 500
		w.due()
		w.now += 501
	}
	w.due()
	if w.s.held != (Totals{}) {
		t.Errorf("in the end, the cluster counts %+v", w.s.held)
	}
}

func TestSharedMemory_TenantsDoNotAffectEachOther(t *testing.T) {
	w := limited(t, Totals{Bytes: 200_000})
	write := func(tenant, key string) Result {
		cmd := txnOf(tenant+"/a", Txn{Then: []Operation{addOne(tenant + "/b")}})
		cmd.Caller = Caller{User: "backend", Token: &Token{Role: "server", Key: tenant}}
		cmd.Idem, cmd.Hash = key, []byte(tenant)
		return w.one(cmd)
	}
	w.must(openFrom("", "acme/b"))
	w.must(openFrom("", "zeta/b"))
	n := 0
	for n < 1000 && write("acme", fmt.Sprint(n)).Refusal == nil {
		n++
	}
	if no := write("acme", "more").Refusal; no == nil || no.Details.Limit != "request_memory" {
		t.Fatalf("after %d keys: %v", n, no)
	}
	if r := write("zeta", "0"); r.Refusal != nil || r.Repeated {
		t.Errorf("another tenant with the same key got %+v", r)
	}
}

func TestG17_EachWrittenRoomGetsItsLifetime(t *testing.T) {
	w := worldWithRooms(t, "url", "live", "read")
	get := Operation{Kind: OpGet, Room: "read", Store: DefaultStore, Key: "n"}
	cmd := txnOf("url", Txn{
		Then: []Operation{addOne("live"), addOne("new"), addOne("brief"), get}, Else: []Operation{addOne("else"), addOne("")},
		Rooms: []TxnRoom{{Room: "brief", Open: &Open{Limits: standardLimits, Idle: 1000}}},
	})
	cmd.Open = lastingOpen()
	for _, room := range []string{"live", "new", "read", "else"} {
		cmd.Txn.Rooms = append(cmd.Txn.Rooms, TxnRoom{Room: room, Open: lastingOpen()})
	}
	refused, before := cmd, readableHash(w.s)
	refused.Txn = new(*cmd.Txn)
	refused.Txn.Then = append(slices.Clone(cmd.Txn.Then), addOne("nowhere"))
	no := w.one(refused).Refusal
	w.s.index--
	if no == nil || no.Code != CodeNoSession || no.Details.Room != "nowhere" || readableHash(w.s) != before {
		t.Fatalf("the refusal %+v has changed a room", no)
	}
	w.must(cmd)
	got := map[string]bool{}
	w.s.Publish().Rooms("", "", func(s *Session) bool {
		got[s.Room] = s.Lasting
		return true
	})
	if want := map[string]bool{"url": false, "live": true, "new": true, "brief": false, "read": false}; !maps.Equal(got, want) {
		t.Errorf("the rooms are persistent as in %v, want %v", got, want)
	}
}

func TestG10_TheSessionOfAnyRoomIsACondition(t *testing.T) {
	get := Operation{Kind: OpGet, Room: "group", Store: DefaultStore, Key: "n"}
	for name, cmd := range map[string]Command{
		"only reads":      txnOf("nowhere", Txn{Then: []Operation{get}}),
		"writes its room": txnOf("a", Txn{Then: []Operation{get, addOne("")}}),
		"writes another":  txnOf("a", Txn{Then: []Operation{addOne("b")}}),
		"writes that one": txnOf("a", Txn{Then: []Operation{addOne("group")}}),
	} {
		w := worldWithRooms(t, "a", "b", "group")
		cmd.Txn.Rooms = []TxnRoom{{Room: "group", Session: w.s.Publish().Session("group").ID, Open: lastingOpen()}}
		w.must(cmd)
		for _, next := range []Command{endRoom("group"), openFrom("", "group")} {
			rev := w.must(next).Rev
			if no := w.one(cmd).Refusal; no == nil || no.Code != CodeSessionEnded || no.Details.Room != "group" || w.s.rev != rev {
				t.Errorf("%s: got %+v", name, no)
			}
		}
	}
}

func TestTxn_ThatOnlyReadsOpensNothing(t *testing.T) {
	for rules, opens := range map[int]bool{ThirteenthRules: true, transactionsOpenRooms: false} {
		w, cmd := newWorldAt(t, rules), txnOf("a", Txn{Then: []Operation{{Kind: OpGet, Store: DefaultStore, Key: "n"}}})
		cmd.Open = lastingOpen()
		if r := w.must(cmd); !r.Applied || w.s.rooms.has("a") != opens {
			t.Errorf("under rules %d: got %+v", rules, r)
		}
	}
}
