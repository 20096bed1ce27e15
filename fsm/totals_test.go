package fsm

import (
	"bytes"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"conclave/internal/tier"
)

func openFrom(address, room string) Command {
	return Command{
		Kind: CommandOpen, Room: room, Caller: Caller{Address: address},
		Open: &Open{Limits: standardLimits, Idle: 300_000},
	}
}

// limited returns a world whose sessions may hold these totals.
func limited(t *testing.T, most Totals) *world {
	w := newWorld(t)
	w.must(Command{Kind: CommandLimits, Limits: &most})
	return w
}

func overTotals(t *testing.T, r Result, limit string, most int64, reason string) {
	t.Helper()
	if code(r) != CodeLimitExceeded || r.Refusal.Details.Limit != limit || r.Refusal.Details.Max != most ||
		r.Refusal.Details.Actual <= most || r.Refusal.Details.Reason != reason {
		t.Errorf("got %+v, want limit_exceeded %s %d %s", r.Refusal, limit, most, reason)
	}
}

// TestRegression_RoomsHaveATotal: each room was within its limits, but nothing limited the rooms together. So anybody
// could fill the memory of all nodes.
func TestRegression_RoomsHaveATotal(t *testing.T) {
	w := limited(t, Totals{Rooms: 8})
	for i := range 8 {
		w.must(openFrom(fmt.Sprint("10.0.0.", i%4), fmt.Sprint("r", i)))
	}
	overTotals(t, w.one(openFrom("10.0.0.9", "new")), "rooms", 8, "cluster")
	join := joinCommand("new")
	overTotals(t, w.one(join), "rooms", 8, "cluster")
	if w.s.Publish().Session("new") != nil {
		t.Error("a room that was refused is open")
	}
	w.must(Command{Kind: CommandEnd, Room: "r3"})
	w.must(join)
}

func TestTotals_ACallerHasAShare(t *testing.T) {
	w := limited(t, Totals{Rooms: 8, Bytes: 1 << 20, Peers: 8})
	w.must(openFrom("10.0.0.1", "a"))
	w.must(openFrom("10.0.0.1", "b"))
	third := openFrom("10.0.0.1", "c")
	third.Caller.Token = &Token{Role: "host"}
	overTotals(t, w.one(third), "rooms", 2, "caller")

	join := joinCommand("a")
	join.Caller.Address = "10.0.0.1"
	w.must(join)
	w.must(join)
	overTotals(t, w.one(join), "peers", 2, "caller")
	value := `"` + strings.Repeat("x", 60_000) + `"`
	var r Result
	for i := 0; r.Refusal == nil; i++ {
		r = w.one(single("a", Caller{Address: "10.0.0.1"}, putOp(fmt.Sprint("k", i), value)))
	}
	overTotals(t, r, "bytes", 1<<18, "caller")
	w.must(single("a", Caller{Address: "10.0.0.1"}, putOp("k0", `"less"`))) // what makes it smaller is always let through

	// Others are not refused, and a caller whose address is not known has no share.
	w.must(openFrom("10.0.0.2", "c"))
	for _, room := range []string{"d", "e", "f"} {
		w.must(openFrom("", room))
	}
	for range 4 {
		w.joined("d")
	}
}

// What Excess refuses, the log refuses too, and in the same words. All else is up to the log.
func TestView_Excess(t *testing.T) {
	tier.RaceSample(t)
	w := limited(t, Totals{Rooms: 8, Bytes: 1 << 20, Peers: 8})
	by := Caller{Address: "10.0.0.1"}
	value := `"` + strings.Repeat("x", 60_000) + `"`
	w.must(openFrom("10.0.0.1", "a"))
	for i := range 4 {
		w.must(single("a", by, putOp(fmt.Sprint("k", i), value)))
	}
	seeded := openFrom("10.0.0.1", "b")
	seeded.Txn = &Txn{Then: []Operation{putOp("k", value)}}
	message := func(bytes int) Command {
		return single("a", by, Operation{Kind: OpSend, Message: &Message{Topic: "t", Data: []byte(value[:bytes])}})
	}
	both := single("a", by, putOp("new", value))
	both.Txn.Single, both.Txn.Then = false, append(both.Txn.Then, putOp("k0", `1`))
	ends := single("a", by, putOp("new", value))
	ends.Session = "another"
	repeat := single("a", by, putOp("new", value))
	repeat.Idem, repeat.Hash = "key", []byte("hash")
	for _, x := range []struct {
		name    string
		cmd     Command
		refused bool
	}{
		{"a value above the share of its caller", single("a", by, putOp("new", value)), true},
		{"a room with such a value", seeded, true},
		{"a message above the limit", message(5_000), true},
		{"a message", message(4_000), false},
		{"a value in the place of another", single("a", by, putOp("k1", value)), false},
		{"a value of another caller", single("a", Caller{Address: "10.0.0.2"}, putOp("new", value)), false},
		{"a value in a room that has ended", ends, false},
		{"a value that may be there already", repeat, false},
		{"a value beside one that gets shorter", both, false},
	} {
		no := w.s.Publish().Excess(&x.cmd)
		if (no != nil) != x.refused {
			t.Errorf("%s: got %v", x.name, no)
		}
		if no == nil {
			continue
		}
		got, want := no.Details, w.one(x.cmd).Refusal
		if want == nil || no.Code != want.Code || no.Message != want.Message || got.Limit != want.Details.Limit ||
			got.Max != want.Details.Max || got.Reason != want.Details.Reason {
			t.Errorf("%s: got %+v, but the log answers %+v", x.name, no, want)
		}
	}
}

// TestRegression_VisitorsUseUpTheShareOfAnOpener: everything in a room counted for the address that opened it. So the
// visitors of one room could fill the share of an app, and writes were refused in all its rooms.
func TestRegression_VisitorsUseUpTheShareOfAnOpener(t *testing.T) {
	w := limited(t, Totals{Rooms: 400, Bytes: 4 << 20, Peers: 400})
	const app, visitor = "10.0.0.1", "10.0.0.2"
	for i := range 20 {
		w.must(openFrom(app, fmt.Sprint("r", i)))
	}
	w.must(single("r0", Caller{Address: app}, putOp("list", `["`+strings.Repeat("x", 1000)+`"]`)))
	before, _ := w.s.callers.get(app)
	value := []byte(`"` + strings.Repeat("x", 1000) + `"`)
	for name, command := range map[string]func(room string, i int) Command{
		"entries": func(room string, i int) Command {
			return single(room, Caller{}, putOp(fmt.Sprint("k", i), string(value)))
		},
		"a list that the app began": func(string, int) Command {
			return single("r0", Caller{}, Operation{Kind: OpAppend, Store: DefaultStore, Key: "list", Value: []byte(`[` + string(value) + `]`)})
		},
		"peers": func(room string, _ int) Command {
			c := joinCommand(room)
			c.Join.Data = value
			return c
		},
		"clients": func(room string, i int) Command {
			c := single(room, Caller{}, putOp("k", `1`))
			c.Client, c.Request = fmt.Sprint("c", i), 1
			return c
		},
		"answers": func(room string, i int) Command {
			c := single(room, Caller{}, putOp("k", `1`))
			c.Idem, c.Hash = fmt.Sprint("i", i), []byte("h")
			return c
		},
		"locks": func(room string, i int) Command {
			return single(room, Caller{Owner: "o"}, Operation{
				Kind: OpAcquire, Store: DefaultStore, Key: fmt.Sprint("k", i), Lock: &LockRequest{TTL: 60_000, Data: value},
			})
		},
	} {
		refused := false
		for i := 0; i < 5000 && !refused; i++ {
			c := command(fmt.Sprint("r", i%20), i)
			c.Caller.Address = visitor
			refused = w.one(c).Refusal != nil
			w.log = nil
		}
		if !refused {
			t.Errorf("%s: nothing limits the visitor", name)
		}
	}
	if after, _ := w.s.callers.get(app); after.Bytes > before.Bytes || after.Rooms != 20 {
		t.Errorf("the app held %+v before the visitor came, and %+v afterwards", before, after)
	}
	for i := range 20 {
		w.must(single(fmt.Sprint("r", i), Caller{Address: app}, putOp("app", string(value))))
	}
	for i := range 20 {
		w.must(Command{Kind: CommandEnd, Room: fmt.Sprint("r", i)})
	}
	w.now += rememberFor
	w.due()
	if w.s.held != (Totals{}) || w.s.callers.len() != 0 {
		t.Errorf("without rooms, %+v are held, by %d addresses", w.s.held, w.s.callers.len())
	}
}

// TestTotals_CountWhatTakesMemory_NoRace fills rooms with each kind of content that a client can leave there, until it is
// refused, and measures the memory. docs/sizing.md, "Memory", says how much a counted byte takes at most.
func TestTotals_CountWhatTakesMemory_NoRace(t *testing.T) {
	tier.Long(t)
	tier.NoRace(t)
	const most = 2_000_000
	long := `"` + strings.Repeat("x", 1000) + `"`
	acquire := Operation{Kind: OpAcquire, Lock: &LockRequest{TTL: 60_000, Data: []byte(long)}}
	for name, command := range map[string]func(room string, i int) Command{
		"values":  func(room string, i int) Command { return single(room, Caller{}, putOp(fmt.Sprint("k", i), long)) },
		"entries": func(room string, i int) Command { return single(room, Caller{}, putOp(fmt.Sprint("k", i), `1`)) },
		"entries with a TTL": func(room string, i int) Command {
			op := putOp(fmt.Sprint("k", i), `1`)
			op.TTL = 60_000
			return single(room, Caller{}, op)
		},
		"peers": func(room string, _ int) Command { return joinCommand(room) },
		"peers with data": func(room string, _ int) Command {
			c := joinCommand(room)
			c.Join.Data = []byte(long)
			return c
		},
		"clients": func(room string, i int) Command {
			c := single(room, Caller{}, putOp("k", `1`))
			c.Client, c.Request = fmt.Sprint("c", i), 1
			return c
		},
		"locks": func(room string, i int) Command {
			acquire.Key = fmt.Sprint("k", i)
			return single(room, Caller{Owner: "o"}, acquire)
		},
		"answers": func(room string, i int) Command {
			c := single(room, Caller{}, putOp("k", `1`))
			c.Idem, c.Hash = fmt.Sprint("i", i), []byte("h")
			return c
		},
	} {
		t.Run(name, func(t *testing.T) {
			before := heapBytes()
			w := limited(t, Totals{Bytes: most})
			var r Result
			for i := 0; r.Refusal == nil && i < 100_000; i++ {
				c := command(fmt.Sprint("r", i/900), i)
				c.Open = &Open{Limits: standardLimits, Idle: 300_000}
				r = w.one(c)
				w.log = nil
			}
			held, _ := w.s.Publish().Totals()
			if code(r) != CodeLimitExceeded || held.Bytes > most+2000 || held.Bytes < most/10 {
				t.Errorf("%d bytes are held, %+v", held.Bytes, r.Refusal)
			}
			heap := float64(heapBytes()) - float64(before)
			t.Logf("%.2f bytes of memory for each that is counted", heap/float64(held.Bytes))
			if heap > 1.6*float64(held.Bytes)+200_000 {
				t.Errorf("%.0f bytes of memory for %d that are counted", heap, held.Bytes)
			}
			runtime.KeepAlive(w)
		})
	}
}

func TestTotals_FollowTheSmallestNode(t *testing.T) {
	w := newWorld(t)
	register := func(node string, memory int) {
		w.propose(&LogEntry{Batches: []Batch{{Node: node, Incarnation: 1, Register: &Register{Memory: memory}}}})
	}
	expect := func(why string, want Totals) {
		t.Helper()
		var file bytes.Buffer
		v := w.s.Publish()
		if err := v.WriteSnapshot(&file); err != nil {
			t.Fatal(err)
		}
		restored, err := ReadSnapshot(&file)
		if err != nil {
			t.Fatal(err)
		}
		if _, most := v.Totals(); most != want || restored.most != want {
			t.Errorf("%s: %+v, restored %+v, want %+v", why, most, restored.most, want)
		}
	}
	expect("no node knows its memory", Totals{})
	register("n2", 16<<30)
	register("n3", 8<<30)
	register("n4", 32<<30)
	least := defaultTotals(8 << 30)
	expect("three nodes", least)
	w.must(Command{Kind: CommandLimits, Limits: &Totals{Rooms: 7}})
	expect("an operator has set the rooms", Totals{Rooms: 7, Bytes: least.Bytes, Peers: least.Peers})
	w.must(Command{Kind: CommandLimits, Limits: &Totals{Rooms: -1, Peers: 9}})
	expect("the rooms follow the nodes again", Totals{Rooms: least.Rooms, Bytes: least.Bytes, Peers: 9})
	w.must(Command{Kind: CommandLimits, Limits: &Totals{Peers: -1}})
	w.propose(&LogEntry{Controls: []Control{{Kind: ControlForget, Node: "n3"}}})
	expect("the smallest has left", defaultTotals(16<<30))
}

func TestTotals_TheDefaultOfBytesRisesWithRules7(t *testing.T) {
	w := newWorldAt(t, SixthRules)
	w.propose(&LogEntry{Batches: []Batch{{Node: "n2", Incarnation: 1, Register: &Register{Memory: 24 << 20}}}})
	before := w.s.most.Bytes
	w.rules = moreBytesFit
	w.propose(&LogEntry{})
	if before != 2<<20 || w.s.most.Bytes != 3<<20 {
		t.Errorf("got %d and then %d bytes, want a twelfth and then an eighth", before, w.s.most.Bytes)
	}
}
