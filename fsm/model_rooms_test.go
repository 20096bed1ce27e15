package fsm

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"testing"

	"pgregory.net/rapid"

	"conclave/internal/tier"
)

// naiveRooms is a model of transactions that span rooms: numbers under one-letter keys, in rooms that share a quota.
type naiveRooms struct {
	rooms map[string]map[string]naiveNumber // only those with a session
	rev   uint64
}

type naiveNumber struct {
	value int
	rev   uint64
}

// naiveOutcome is what the model and the state machine must agree on.
type naiveOutcome struct {
	Code    Code
	Room    string
	Index   int
	Applied bool
	Revs    []uint64 // of each operation's entry
	Frames  []string // rooms
}

const naiveQuota = 7 // bytes

var naiveRoomNames = []string{"a", "b", "c", "d"}

func (m *naiveRooms) bytes() (n int) {
	for _, keys := range m.rooms {
		for key, e := range keys {
			n += len(key) + len(strconv.Itoa(e.value))
		}
	}
	return n
}

// apply runs a transaction on a copy, which replaces the model unless an operation is refused.
func (m *naiveRooms) apply(cmd *Command) naiveOutcome {
	multiRoom := cmd.Txn.WritesOtherRooms()
	named := func(room string) string { // in a refusal
		if !cmd.Txn.NamesOtherRooms() {
			return ""
		}
		return room
	}
	onlyReads := !slices.ContainsFunc(slices.Concat(cmd.Txn.Then, cmd.Txn.Else), func(op Operation) bool {
		return op.Kind != OpGet
	})
	if m.rooms[cmd.Room] == nil && cmd.Open == nil && !multiRoom && (!onlyReads || !cmd.Txn.NamesOtherRooms()) {
		return naiveOutcome{Code: CodeNoSession, Room: named(cmd.Room)}
	}
	out := naiveOutcome{Applied: !slices.ContainsFunc(cmd.Txn.If, func(c Condition) bool {
		return m.rooms[cmp.Or(c.Room, cmd.Room)][c.Key].rev != *c.If.Rev
	})}
	next := naiveRooms{map[string]map[string]naiveNumber{}, m.rev}
	for room, keys := range m.rooms {
		next.rooms[room] = maps.Clone(keys)
	}
	ops := cmd.Txn.branch(out.Applied)
	out.Revs = make([]uint64, len(ops))
	var order []string
	for _, op := range ops {
		order = appendNew(order, cmp.Or(op.Room, cmd.Room))
	}
	for _, room := range order {
		changed := false
		for i, op := range ops {
			if cmp.Or(op.Room, cmd.Room) != room {
				continue
			}
			if next.rooms[room] == nil && op.Kind != OpGet && cmd.OpenOf(room) != nil {
				next.rooms[room], changed = map[string]naiveNumber{}, true
			}
			wrote, no := next.operation(room, &op)
			switch {
			case no == CodeNoSession:
				return naiveOutcome{Code: no, Room: room}
			case no != "":
				return naiveOutcome{Code: no, Room: named(room), Index: i}
			}
			changed, out.Revs[i] = changed || wrote, next.rooms[room][op.Key].rev
		}
		if changed {
			next.rev++
			out.Frames = append(out.Frames, room)
		}
	}
	*m = next
	return out
}

func (m *naiveRooms) operation(room string, op *Operation) (wrote bool, no Code) {
	keys := m.rooms[room]
	old, existed := keys[op.Key]
	n, _ := strconv.Atoi(string(op.Value))
	switch {
	case op.Kind == OpGet:
		return false, ""
	case keys == nil:
		return false, CodeNoSession
	case op.Kind == OpDelete:
		delete(keys, op.Key)
	case op.Kind == OpAdd:
		keys[op.Key] = naiveNumber{old.value + n, m.rev + 1}
	default:
		keys[op.Key] = naiveNumber{n, m.rev + 1}
	}
	switch {
	case op.If != nil && *op.If.Rev == 0 && existed: // a write "only if absent" loses before any limit is checked
		return false, CodeConflict
	case m.bytes() > naiveQuota:
		return false, CodeLimitExceeded
	case op.If != nil && *op.If.Rev != old.rev:
		return false, CodeConflict
	}
	return existed || op.Kind != OpDelete, ""
}

func outcomeOf(r Result, out *Outcome) (o naiveOutcome) {
	for _, f := range out.Frames {
		o.Frames = append(o.Frames, f.Room)
	}
	if no := r.Refusal; no != nil {
		o.Code, o.Room = no.Code, no.Details.Room
		if no.Details.Index != nil {
			o.Index = *no.Details.Index
		}
		return o
	}
	o.Applied = r.Applied
	for _, op := range r.Ops {
		if op.Entry != nil {
			op.Rev = op.Entry.Rev
		}
		o.Revs = append(o.Revs, op.Rev)
	}
	return o
}

func (m *naiveRooms) drawTxn(t *rapid.T) Command {
	cmd := Command{
		Kind: CommandTxn, Room: rapid.SampledFrom(naiveRoomNames).Draw(t, "room"), Caller: withToken("app", "server"),
		Txn: new(Txn),
	}
	place := func() (room, key string, rev uint64) {
		room, key = rapid.SampledFrom(naiveRoomNames).Draw(t, "in"), rapid.SampledFrom([]string{"x", "y"}).Draw(t, "key")
		rev = m.rooms[room][key].rev
		if rapid.IntRange(0, 4).Draw(t, "outdated") == 4 {
			rev++
		}
		if room == cmd.Room {
			room = ""
		}
		return room, key, rev
	}
	for range rapid.IntRange(0, 2).Draw(t, "conditions") {
		room, key, rev := place()
		cmd.Txn.If = append(cmd.Txn.If, Condition{Room: room, Store: DefaultStore, Key: key, If: If{Rev: &rev}})
	}
	branch := func(most int) (ops []Operation) {
		for range rapid.IntRange(0, most).Draw(t, "operations") {
			room, key, rev := place()
			op := Operation{Room: room, Store: DefaultStore, Key: key}
			op.Kind = rapid.SampledFrom([]OpKind{OpPut, OpAdd, OpDelete, OpGet}).Draw(t, "do")
			if op.Kind.Stores() {
				op.Value = []byte(strconv.Itoa(rapid.IntRange(1, 9).Draw(t, "value")))
			}
			if op.Kind != OpGet && rapid.IntRange(0, 2).Draw(t, "if") == 2 {
				op.If = &If{Rev: &rev}
			}
			ops = append(ops, op)
		}
		return ops
	}
	cmd.Txn.Then, cmd.Txn.Else = branch(5), branch(2)
	for _, room := range naiveRoomNames {
		switch {
		case rapid.IntRange(0, 3).Draw(t, "opens") < 3:
		case room == cmd.Room:
			cmd.Open = openFrom("", room).Open
		default:
			cmd.Txn.Rooms = append(cmd.Txn.Rooms, TxnRoom{Room: room, Open: openFrom("", room).Open})
		}
	}
	return cmd
}

// TestG17_Model_NoRace compares transactions over several rooms with the model, while rooms end and open, and across
// snapshots. Each repeat of a multi-room write must get its first outcome, and change nothing.
func TestG17_Model_NoRace(t *testing.T) {
	tier.NoRace(t)
	seen := map[string]int{}
	for i := range 15 {
		t.Run(fmt.Sprint(i), rapid.MakeCheck(func(t *rapid.T) { roomsHistory(t, seen) }))
	}
	for _, what := range []string{"no_session", "conflict", "limit_exceeded", "several frames", "repeat"} {
		if seen[what] < 5 && !t.Failed() {
			t.Errorf("the histories have %q only %d times", what, seen[what])
		}
	}
}

func roomsHistory(t *rapid.T, seen map[string]int) {
	w := newWorld(t)
	w.setPolicy("*", fmt.Sprintf(`{"roles":{},"limits":{"bytes":%d}}`, naiveQuota))
	m := &naiveRooms{rooms: map[string]map[string]naiveNumber{}}
	toggle := func(room string) {
		if m.rooms[room] == nil {
			m.rev, m.rooms[room] = w.must(openFrom("", room)).Rev, map[string]naiveNumber{}
		} else {
			m.rev = w.must(Command{Kind: CommandEnd, Room: room}).Rev
			delete(m.rooms, room)
		}
	}
	for _, room := range naiveRoomNames[1:] {
		toggle(room)
	}
	var sent []Command
	var outcomes []naiveOutcome
	txn := func(t *rapid.T) {
		cmd := m.drawTxn(t)
		cmd.Idem = fmt.Sprint("key", w.seq)
		results, out := w.do(cmd)
		got, want := outcomeOf(results[0], out), m.apply(&cmd)
		if !sameOutcome(got, want) {
			t.Fatalf("got %+v, want %+v", got, want)
		}
		if cmd.Txn.WritesOtherRooms() {
			sent, outcomes = append(sent, cmd), append(outcomes, want)
			seen[string(want.Code)]++
		}
		if len(want.Frames) > 1 {
			seen["several frames"]++
		}
	}
	t.Repeat(map[string]func(*rapid.T){
		"txn": txn, "txn again": txn, "txn once more": txn,
		"open or end": func(t *rapid.T) { toggle(rapid.SampledFrom(naiveRoomNames).Draw(t, "room")) },
		"restart":     func(*rapid.T) { w.restart() },
		"repeat": func(t *rapid.T) {
			if len(sent) == 0 {
				return
			}
			i := rapid.IntRange(0, len(sent)-1).Draw(t, "which")
			results, out := w.do(sent[i])
			got, want := outcomeOf(results[0], out), outcomes[i]
			got.Revs, want.Revs, want.Frames = nil, nil, nil // those of values that are gone are not kept
			seen["repeat"]++
			if !results[0].Repeated || !sameOutcome(got, want) {
				t.Fatalf("the repeat got %+v, want %+v", got, want)
			}
		},
		"": func(t *rapid.T) { m.compare(t, w.s.Publish()) },
	})
}

func sameOutcome(a, b naiveOutcome) bool { return fmt.Sprintf("%+v", a) == fmt.Sprintf("%+v", b) }

func (m *naiveRooms) compare(t *rapid.T, v *View) {
	for _, room := range naiveRoomNames {
		s := v.Session(room)
		if (s == nil) != (m.rooms[room] == nil) {
			t.Fatalf("the room %s has the session %v, and %v in the model", room, s, m.rooms[room])
		}
		got := map[string]naiveNumber{}
		cmp.Or(s, emptyRoom).Entries(DefaultStore, "", "", func(e *Entry) bool {
			got[e.Key] = naiveNumber{must(strconv.Atoi(string(e.Value))), e.Rev}
			return true
		})
		if !maps.Equal(got, m.rooms[room]) {
			t.Fatalf("the room %s has %v, want %v", room, got, m.rooms[room])
		}
	}
	if used, _ := v.PolicyUse("*"); used.Bytes != m.bytes() || v.Rev() != m.rev {
		t.Fatalf("at revision %d the policy counts %d bytes, want %d at %d", v.Rev(), used.Bytes, m.bytes(), m.rev)
	}
}
