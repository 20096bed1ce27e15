package fsm

// tester is what the harness needs of a test; rapid's has it too.
type tester interface {
	Helper()
	Fatal(args ...any)
	Fatalf(format string, args ...any)
}

// standardLimits are those of the standard profile.
var standardLimits = Limits{
	ValueBytes: 64 << 10, KeysPerStore: 1000, Stores: 32, SessionBytes: 1 << 20, Peers: 2500, PeerDataBytes: 4 << 10,
	MessageBytes: 4 << 10, Locks: 1000, LockWaiters: 1000, WritesPerS: 100, WritesBurst: 200,
}

// world is a State with a leader around it: it writes log entries with the time, numbers the
// batches of a node n1, and keeps every log entry for a replay.
type world struct {
	t           tester
	s           *State
	index, term uint64
	now         int64
	seq         uint64
	rules       int // of the next entries
	log         []logged

	outage int64 // by which the wall clock is ahead of cluster time, in ms
}

type logged struct {
	term     uint64
	logEntry *LogEntry
}

func newWorld(t tester) *world { return newWorldAt(t, NewestRules) }

// newWorldAt returns a world with the rules of an earlier release. Setting its rules raises them with the next entry.
func newWorldAt(t tester, rules int) *world {
	w := &world{t: t, s: NewState(), term: 1, now: 1000, rules: rules}
	w.s.rules = rules
	w.propose(&LogEntry{Batches: []Batch{{Node: "n1", Incarnation: 1, Register: &Register{Version: "test"}}}})
	return w
}

// propose applies one entry, after a trip through the codec.
func (w *world) propose(p *LogEntry) *Outcome {
	w.t.Helper()
	p.V, p.Time, p.Wall = Format(w.rules), w.now, w.wall()
	data, err := EncodeLogEntry(p)
	if err != nil {
		w.t.Fatal(err)
	}
	if p, err = DecodeLogEntry(data); err != nil {
		w.t.Fatal(err)
	}
	w.log = append(w.log, logged{w.term, p})
	w.index++
	last := w.s.rev
	out := w.s.Apply(w.index, w.term, p)
	for _, f := range out.Frames { // a reader of many rooms resumes at a revision, so no two frames may share one
		if f.Frame.Rev <= last {
			w.t.Fatalf("the frame of %q has the revision %d, after %d", f.Room, f.Frame.Rev, last)
		}
		last = f.Frame.Rev
	}
	return out
}

func (w *world) wall() int64 { return 1_700_000_000_000 + w.now + w.outage }

// do applies commands as one batch.
func (w *world) do(cmds ...Command) ([]Result, *Outcome) {
	w.t.Helper()
	w.seq++
	out := w.propose(&LogEntry{Batches: []Batch{{Node: "n1", Incarnation: 1, Seq: w.seq, Commands: cmds}}})
	if got := out.Batches[0].Status; got != BatchApplied {
		w.t.Fatalf("batch %d: status %d", w.seq, got)
	}
	for _, r := range out.Batches[0].Results {
		if r.Refusal != nil && r.Refusal.Code == CodeInternal {
			w.t.Fatalf("a command panicked: %+v", cmds)
		}
	}
	return out.Batches[0].Results, out
}

// one applies a single command.
func (w *world) one(cmd Command) Result {
	w.t.Helper()
	results, _ := w.do(cmd)
	return results[0]
}

// must applies a single command that is not refused.
func (w *world) must(cmd Command) Result {
	w.t.Helper()
	r := w.one(cmd)
	if r.Refusal != nil {
		w.t.Fatalf("refused: %v %+v", r.Refusal, r.Refusal.Details)
	}
	return r
}

// due proposes, as a leader would, every timer whose moment has come.
func (w *world) due() *Outcome {
	w.t.Helper()
	var timers []Control
	w.s.Publish().Deadlines(func(d Deadline) {
		if d.At <= w.now {
			d.Timer.Term = w.term
			timers = append(timers, d.Timer)
		}
	})
	return w.propose(&LogEntry{Controls: timers})
}

// joined adds a peer with a socket on n1 and returns it as a caller.
func (w *world) joined(room string) Caller {
	w.t.Helper()
	r := w.must(joinCommand(room))
	return Caller{Kind: CallerPeer, Peer: r.Peer, Gen: r.Gen}
}

func joinCommand(room string) Command {
	return Command{
		Kind: CommandJoin, Room: room, Open: &Open{Profile: "standard", Limits: standardLimits, Grace: 15_000},
		Join: &Join{Key: "secret", Node: "n1", Incarnation: 1},
	}
}

// setPolicy sets the policy of some rooms.
func (w *world) setPolicy(rooms, text string) {
	w.t.Helper()
	w.must(Command{Kind: CommandPolicy, Policy: &SetPolicy{Rooms: rooms, Text: []byte(text)}})
}

// withToken is a caller without a peer, whose token has this role.
func withToken(user, role string) Caller {
	return Caller{User: user, Token: &Token{Role: role, Key: "k1"}}
}

// joinedAs adds a peer with a token and returns it as a caller.
func (w *world) joinedAs(room, user, role string) Caller {
	w.t.Helper()
	join := joinCommand(room)
	join.Caller = withToken(user, role)
	r := w.must(join)
	return Caller{Kind: CallerPeer, Peer: r.Peer, Gen: r.Gen, User: user}
}

// single is a write of one operation.
func single(room string, caller Caller, op Operation) Command {
	if op.Store == "" {
		op.Store = DefaultStore
	}
	return Command{Kind: CommandTxn, Room: room, Caller: caller, Txn: &Txn{Single: true, Then: []Operation{op}}}
}

func putOp(key, value string) Operation {
	return Operation{Kind: OpPut, Store: DefaultStore, Key: key, Value: []byte(value)}
}

// hash is the hash of the state now.
func (w *world) hash() [32]byte { return w.s.Publish().Hash() }

func code(r Result) Code {
	if r.Refusal == nil {
		return ""
	}
	return r.Refusal.Code
}
