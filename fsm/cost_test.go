package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"conclave/internal/tier"
)

// BenchmarkCost applies the transactions that cost the most for what a request takes.
// One iteration is one transaction; MB/s are of the stored bytes that it touches.
func BenchmarkCost(b *testing.B) {
	for _, test := range costly() {
		b.Run(test.name, func(b *testing.B) {
			s, puts := benchState(b, 1, 1)
			apply := benchApply(b, s)
			stored, cmd := puts[0], puts[0]
			stored.Client, cmd.Client = "", ""
			stored.Txn = &Txn{Single: true, Then: []Operation{{Kind: OpPut, Store: DefaultStore, Key: "k", Value: []byte(test.stored)}}}
			cmd.Txn = test.txn
			b.SetBytes(int64(len(test.stored) * max(len(test.txn.Then), len(test.txn.If))))
			b.ReportAllocs()
			for b.Loop() {
				apply(stored) // which costs next to nothing
				apply(cmd)
				s.Publish()
			}
		})
	}
}

// TestRegression_NoMemoryPerMember_NoRace: an operation takes no memory for each member or item
// of the value that it works on. When it did, three peers that updated a large object
// held up the writes of all rooms.
func TestRegression_NoMemoryPerMember_NoRace(t *testing.T) {
	tier.Long(t)
	tier.NoRace(t)
	for _, test := range costly() {
		t.Run(test.name, func(t *testing.T) {
			w := newWorld(t)
			ada := w.joined("r")
			w.must(single("r", ada, putOp("k", test.stored)))
			c := &change{s: w.s, ses: w.s.Publish().Session("r")}
			e, n := c.ses.Entry(DefaultStore, "k"), 0
			allocs := testing.AllocsPerRun(3, func() {
				c.work, n = worksFor(&standardLimits), 0
				for i := range test.txn.If {
					test.txn.If[i].If.holds(e)
					n++
				}
				for i := range test.txn.Then {
					if _, no := c.compute(&test.txn.Then[i], e.Value); no != nil {
						t.Fatal(no)
					}
					n++
				}
			})
			// The shortest of the values has 5,000 members or items.
			if most := float64(100 * n); allocs > most {
				t.Errorf("%v allocations in %d operations, want %v at most", allocs, n, most)
			}
		})
	}
}

// TestCost_IsWhatIsTouched_NoRace: what a transaction is charged for is in proportion to the
// bytes that it touches, and known before it is applied.
func TestCost_IsWhatIsTouched_NoRace(t *testing.T) {
	tier.Long(t)
	tier.NoRace(t)
	plain := costlyTest{"put", "1", &Txn{Then: []Operation{putOp("k", "2"), putOp("l", "["+strings.Repeat("0,", 30_000)+"0]")}}}
	edits := costlyTest{"edits", "1", &Txn{Then: []Operation{
		{Kind: OpMerge, Store: DefaultStore, Set: []KeyValue{{"a", []byte("1")}, {"b", []byte("2")}}},
		{Kind: OpReplace, Store: DefaultStore, Set: []KeyValue{{"a", []byte("1.0")}, {"c", []byte("3")}}},
	}}}
	for _, test := range append(costly(), plain, edits) {
		t.Run(test.name, func(t *testing.T) {
			w := newWorld(t)
			ada := w.joined("r")
			w.must(single("r", ada, putOp("k", test.stored)))
			estimate := w.s.Publish().Session("r").Cost(test.txn, func(string, string) int { return 0 })
			r := w.must(Command{Kind: CommandTxn, Room: "r", Caller: ada, Txn: test.txn})
			touched := commandCost
			for i := range test.txn.If {
				touched += min(len(test.stored)+storedItemsCost([]byte(test.stored)), 4*len(test.stored)) + len(test.txn.If[i].If.Value)
				if !r.Applied {
					break // at the first that does not hold
				}
			}
			for i := range test.txn.Then {
				op := &test.txn.Then[i]
				touched += entryCost + len(op.Value)/8
				if op.Kind != OpPut && op.Key == "k" {
					touched += len(test.stored) + len(op.Value)
				}
				if i == 0 && (op.Kind == OpRemove || op.Unique) {
					touched += storedItemsCost([]byte(test.stored))
				}
				touched += len(op.Set) * entryCost
			}
			if r.Cost < touched/2 || r.Cost > 4*touched {
				t.Errorf("it cost %d, and touched about %d", r.Cost, touched)
			}
			if estimate < r.Cost/2 || r.Applied && estimate > 2*r.Cost {
				t.Errorf("it cost %d, and was estimated to cost %d", r.Cost, estimate)
			}
		})
	}
}

// TestRegression_NamedKeysCost: a guest deleted hundreds of thousands of keys that did not exist, or sent as many
// fences. That cost next to nothing, and held up the writes of all rooms. With many conditions in the policy, one such
// request took ten seconds.
func TestRegression_NamedKeysCost(t *testing.T) {
	w := newWorld(t)
	w.setPolicy("*", `{"roles": {"guest": {"join": true, "delete": {"key": "*", "while": {"a": null, "b": null}}}}}`)
	ada := w.joinedAs("r", "ada", "guest")
	const n = 1000
	txn := &Txn{Then: []Operation{{Kind: OpMerge, Store: DefaultStore}}}
	for i := range n {
		txn.Then[0].Delete = append(txn.Then[0].Delete, fmt.Sprintf("%04d", i))
	}
	cmd, v := Command{Kind: CommandTxn, Room: "r", Caller: ada, Txn: txn}, w.s.Publish()
	if estimate, least := v.Session("r").Cost(txn, nil), n*entryCost; estimate < least {
		t.Errorf("it was estimated to cost %d, want %d or more", estimate, least)
	}
	// Without an estimate, a client could send many at once before the first was charged for.
	if estimate, least := v.PolicyCost(&cmd), n*2*conditionCost; estimate < least {
		t.Errorf("its conditions were estimated to cost %d, want %d or more", estimate, least)
	}
	r := w.must(cmd)
	if least := n * (entryCost + 2*conditionCost); r.Cost < least {
		t.Errorf("it cost %d, want %d or more", r.Cost, least)
	}

	ben := w.joined("free")
	lock := w.must(Command{Kind: CommandTxn, Room: "free", Caller: ben, Txn: &Txn{Then: []Operation{
		{Kind: OpAcquire, Store: DefaultStore, Key: "k", Lock: &LockRequest{}},
	}}})
	txn = &Txn{}
	for range MaxOperations {
		txn.Then = append(txn.Then, Operation{Kind: OpMerge, Store: DefaultStore, Fences: []KeyFence{{"k", lock.Ops[0].Fence}}})
	}
	estimate := w.s.Publish().Session("free").Cost(txn, nil)
	r = w.must(Command{Kind: CommandTxn, Room: "free", Caller: ben, Txn: txn})
	if least := MaxOperations * entryCost; r.Cost < least || estimate < least {
		t.Errorf("the fences cost %d, and were estimated to cost %d, want %d or more", r.Cost, estimate, least)
	}
}

// Operations that change no entry cost as much as others: a transaction of 128 messages, or of 128 locks, cost as much
// as one of a single message.
func TestRegression_EachOperationCosts(t *testing.T) {
	w := newWorld(t)
	ada := w.joined("r")
	for _, kind := range []OpKind{OpGet, OpSend, OpAcquire} {
		txn := &Txn{}
		for i := range MaxOperations {
			op := Operation{Kind: kind, Store: DefaultStore, Key: fmt.Sprint(i)}
			switch kind {
			case OpSend:
				op = Operation{Kind: kind, Message: &Message{Topic: "a", Data: []byte("1")}}
			case OpAcquire:
				op.Lock = &LockRequest{}
			}
			txn.Then = append(txn.Then, op)
		}
		r := w.must(Command{Kind: CommandTxn, Room: "r", Caller: ada, Txn: txn})
		if least := MaxOperations * entryCost; r.Cost < least {
			t.Errorf("%d operations of kind %d cost %d, want %d or more", MaxOperations, kind, r.Cost, least)
		}
	}
}

// A guest removed 600,000 tiny items with each request. Splitting them took five times as long as their bytes were
// charged for, and held up the writes of all rooms. A refusal comes only after that work, so it costs the same.
func TestRegression_SuppliedItemsCost(t *testing.T) {
	const n = 50_000
	items := []byte("[" + strings.Repeat("0,", n) + "0]")
	fields := []byte("{")
	for i := range n {
		fields = fmt.Appendf(fields, `"%x":null,`, i)
	}
	fields = append(fields, `"":null}`...)
	for name, op := range map[string]Operation{
		"remove": {Kind: OpRemove, Key: "list", Value: items},
		"append": {Kind: OpAppend, Key: "list", Value: items},
		"unique": {Kind: OpAppend, Key: "list", Value: items, Unique: true},
		"update": {Kind: OpUpdate, Key: "object", Value: fields},
		"merge":  {Kind: OpPatch, Key: "object", Value: fields},
	} {
		w := newWorld(t)
		ada := w.joined("r")
		w.must(single("r", ada, putOp("list", "[1]")))
		w.must(single("r", ada, putOp("object", "{}")))
		op.Store = DefaultStore
		cmd := single("r", ada, op)
		estimate := w.s.Publish().Session("r").Cost(cmd.Txn, func(string, string) int { return 0 })
		results, _ := w.do(cmd)
		if got, least := results[0].Cost, n*itemCost; got < least || estimate < least {
			t.Errorf("%s cost %d, and was estimated to cost %d, want %d or more", name, got, estimate, least)
		}
	}
}

// Eight connections removed from lists of 12,500 numbers. That took ten times as long as the bytes were charged for,
// and held up the writes of all rooms.
func TestRegression_ComparedItemsCost(t *testing.T) {
	list := func(n int, item string) string { return "[" + strings.Repeat(item+",", n-1) + item + "]" }
	for stored, test := range map[string]struct{ least, most int }{
		list(12_500, "1234"): {12_000 * itemCost, 13_000 * itemCost},
		list(100, strings.Repeat(`{"a":`, 100)+"1"+strings.Repeat("}", 100)): {9_000 * itemCost, 11_000 * itemCost},
		// Ordinary lists cost only their bytes.
		list(200, "1234"): {1_000, 3_000},
		list(1_000, `"`+strings.Repeat("x", 36)+`"`): {39_000, 41_000},
	} {
		op := func(kind OpKind, key string, x *ComputeOptions) *Txn {
			return &Txn{Then: []Operation{{
				Kind: kind, Store: DefaultStore, Key: key, Value: []byte("[0]"), Unique: kind == OpAppend, Options: x,
			}}}
		}
		for name, txn := range map[string]*Txn{
			"remove":    op(OpRemove, "k", nil),
			"unique":    op(OpAppend, "k", nil),
			"initial":   op(OpRemove, "absent", &ComputeOptions{Initial: []byte(stored)}),
			"condition": {If: []Condition{{Store: DefaultStore, Key: "k", If: If{Value: []byte("[0]")}}}},
		} {
			w := newWorld(t)
			ada := w.joined("r")
			w.must(single("r", ada, putOp("k", stored)))
			estimate := w.s.Publish().Session("r").Cost(txn, func(string, string) int { return 0 })
			cost := w.must(Command{Kind: CommandTxn, Room: "r", Caller: ada, Txn: txn}).Cost
			least, most := test.least, test.most
			switch name {
			case "initial": // it is supplied, and stored too
				most += 3 * len(stored)
			case "condition":
				least = min(least, 4*len(stored))
			}
			if min(cost, estimate) < least || max(cost, estimate) > most {
				t.Errorf("%s on %.20s costs %d, and is estimated at %d; want %d to %d",
					name, stored, cost, estimate, least, most)
			}
		}
	}
}

// costlyTest is a transaction on a stored value.
type costlyTest struct {
	name, stored string
	txn          *Txn
}

// costly are the worst transactions that a session of the standard profile admits.
func costly() []costlyTest {
	list := func(bytes int, item string) string {
		return "[" + strings.Repeat(item+",", bytes/(len(item)+1)) + item + "]"
	}
	members := func(n int) string {
		all := make([]string, n)
		for i := range all {
			all[i] = fmt.Sprintf(`"%04x":0`, i)
		}
		return "{" + strings.Join(all, ",") + "}"
	}
	reversed := func(object string) string {
		all := strings.Split(strings.Trim(object, "{}"), ",")
		slices.Reverse(all)
		return "{" + strings.Join(all, ",") + "}"
	}
	repeat := func(n int, op func(i int) Operation) *Txn {
		t := &Txn{}
		for i := range n {
			o := op(i)
			o.Store, o.Key = DefaultStore, "k"
			t.Then = append(t.Then, o)
		}
		return t
	}
	unique := func(item string) func(int) Operation {
		return func(i int) Operation {
			return Operation{Kind: OpAppend, Unique: true, Value: fmt.Appendf(nil, "["+item+"]", i)}
		}
	}
	// As many as a transaction may have, and a command has room for.
	conditions := func(value string) *Txn {
		t := &Txn{}
		for range min(MaxOperations, MaxCommandBytes/len(value)) {
			t.If = append(t.If, Condition{Store: DefaultStore, Key: "k", If: If{Value: []byte(value)}})
		}
		return t
	}
	users := make([]string, 4000)
	for i := range users {
		users[i] = fmt.Sprintf(`"user-%04d"`, i)
	}
	strs := "[" + strings.Join(users, ",") + "]"
	return []costlyTest{
		{"unique/strings", strs, repeat(40, unique(`"user-x%03d"`))},
		{"remove/strings", strs, repeat(40, func(i int) Operation {
			return Operation{Kind: OpRemove, Value: fmt.Appendf(nil, `["user-%04d"]`, 100*i)}
		})},
		{"unique/numbers", list(45_000, "7"), repeat(40, unique("1%d"))},
		{"unique/objects", list(45_000, `{"a":1}`), repeat(40, unique(`{"a":2%d}`))},
		{"unique/decimals", list(45_000, `1.5`), repeat(40, unique(`%d.25`))},
		{"unique/escapes", list(45_000, `"\n"`), repeat(40, unique(`"\t%d"`))},
		{"remove/objects", list(45_000, `{}`), repeat(40, func(i int) Operation { return Operation{Kind: OpRemove, Value: fmt.Appendf(nil, `[{"a":%d}]`, i)} })},
		{"update/members", members(6_500), repeat(1, func(int) Operation { return Operation{Kind: OpUpdate, Value: []byte(`{"0a0a":1}`)} })},
		{"merge/members", members(6_500), repeat(1, func(int) Operation { return Operation{Kind: OpPatch, Value: []byte(`{"0a0a":1}`)} })},
		{"patch/members", members(6_500), repeat(1, func(int) Operation {
			return Operation{Kind: OpPatch, Steps: true, Value: []byte(`[{"op":"replace","path":"/0a0a","value":1}]`)}
		})},
		{"condition/other", list(64_000, "7"), conditions(`[7]`)},
		{"condition/equal", list(64_000, "7"), conditions(strings.Replace(list(64_000, "7"), "7]", "7.0]", 1))},
		{"condition/numbers", list(64_000, "7.0"), conditions(list(32_000, "7"))},
		{"condition/objects", list(64_000, `{"b":0,"a":0}`), conditions(list(64_000, `{"a":0,"b":0}`))},
		{"condition/order", members(6_500), conditions(reversed(members(6_500)))},
		{"condition/members", members(6_500), conditions(strings.Replace(members(6_500), ":0}", ":0.0}", 1))},
	}
}

// Items that are written differently are found, and cost no more than others.
func TestRegression_EqualItemsCostNoMore(t *testing.T) {
	items := func(format string) string {
		var b strings.Builder
		for i := range 3000 {
			fmt.Fprintf(&b, ","+format, i)
		}
		return "[" + b.String()[1:] + "]"
	}
	same := items(`{"b":%d,"a":1}`)
	for _, given := range []string{same, items(`{"a":1,"b":%d}`)} {
		w := newWorld(t)
		ada := w.joined("r")
		w.must(single("r", ada, putOp("k", same)))
		add := Operation{Kind: OpAppend, Store: DefaultStore, Key: "k", Value: []byte(given), Unique: true}
		r := w.must(single("r", ada, add))
		if got := string(r.Ops[0].Value); got != same {
			t.Errorf("the array has changed to %.100s", got)
		}
		if r.Cost > 3*len(same)+itemsCost([]byte(same))+storedItemsCost([]byte(same)) {
			t.Errorf("given %.40s: a cost of %d for %d bytes", given, r.Cost, len(same))
		}
	}
}
