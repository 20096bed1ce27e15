package fsm

import (
	"fmt"
	"maps"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"pgregory.net/rapid"

	"conclave/access"
	"conclave/internal/tier"
	"conclave/lock"
)

// TestState_Replicas_NoRace runs arbitrary commands and controls on two replicas, one of
// which goes through a snapshot now and then. They must give the same outcomes,
// not only the same state: whatever a snapshot leaves out shows here. And the
// state must agree with itself.
//
// Once more with a short memory of requests, so that clients have forgotten answers.
func TestState_Replicas_NoRace(t *testing.T) {
	tier.NoRace(t)
	t.Run("as in production", func(t *testing.T) { rapid.Check(t, func(t *rapid.T) { replicasAgree(t, false) }) })
	t.Run("with a short memory", func(t *testing.T) {
		defer func(before int) { rememberedResults = before }(rememberedResults)
		rememberedResults = 2
		rapid.Check(t, func(t *rapid.T) { replicasAgree(t, true) })
	})
}

const claimsPolicy = `{"roles":{"host":{"all":true},"guest":{"join":true,"open":true,"read":["a","c"],
	"claim":["a",{"key":"b","value":1}],"write":[{"key":"c","value":{"max_bytes":3}},{"key":"d","value":[1,2]}]}}}`

func replicasAgree(t *rapid.T, oneClient bool) {
	w := newWorld(t)
	other := newWorld(t)
	g := &generator{t: t, w: w, alone: oneClient}
	if g.seats = g.n("seats", 2) == 0; g.seats { // chance alone seldom brings a policy and its guests together
		w.setPolicy("*", claimsPolicy)
		other.setPolicy("*", claimsPolicy)
		for _, user := range []string{"u", "u", "v"} {
			g.peers = append(g.peers, w.joinedAs("a", user, "guest"))
			other.joinedAs("a", user, "guest")
		}
		g.batch = w.seq
	}
	if g.n("a webhook", 1) == 0 {
		w.setWebhook("all", WebhookSettings{Events: NoticeTypes[:]})
		other.setWebhook("all", WebhookSettings{Events: NoticeTypes[:]})
		g.batch = w.seq
	}
	for range rapid.IntRange(1, 40).Draw(t, "entries") {
		p := g.logEntry()
		published, hash := w.s.Publish(), w.hash()
		if rapid.IntRange(0, 4).Draw(t, "restart") == 0 {
			other.restart()
		}
		if rapid.IntRange(0, 9).Draw(t, "new term") == 0 {
			w.term++
			other.term++
		}
		other.now = w.now
		copied := *p
		want, got := w.propose(p), other.propose(&copied)
		opts := cmp.Options{
			cmpopts.IgnoreUnexported(Event{}, Frame{}), cmp.AllowUnexported(RoomFrame{}), cmpopts.EquateEmpty(),
			cmp.Comparer(func(a, b *Session) bool { return a == b || a != nil && b != nil && a.ID == b.ID }),
			cmp.Comparer(func(a, b *access.Policy) bool { return string(a.JSON()) == string(b.JSON()) }),
		}
		if d := cmp.Diff(want, got, opts); d != "" {
			t.Fatalf("the replicas' outcomes differ (-first +second):\n%s", d)
		}
		if w.hash() != other.hash() {
			t.Fatal("the replicas' states differ")
		}
		if published.Hash() != hash {
			t.Fatal("a published view was changed")
		}
		for _, b := range want.Batches {
			for _, r := range b.Results {
				if r.Refusal != nil && r.Refusal.Code == CodeInternal {
					t.Fatalf("a command panicked: %+v", p)
				}
			}
		}
		g.learn(want)
		held, callers := Totals{}, map[string]Totals{}
		w.s.Publish().Rooms("", "", func(s *Session) bool {
			consistent(t, s)
			for _, x := range charges(s) {
				held = held.plus(1, x.Totals)
				callers[x.address] = callers[x.address].plus(1, x.Totals)
			}
			return true
		})
		for _, holders := range []*tree[*Session]{&w.s.rooms, &w.s.memories} {
			for _, s := range itemsOf(holders) {
				for _, x := range responseCharges(s) {
					held = held.plus(1, x.Totals)
					callers[x.address] = callers[x.address].plus(1, x.Totals)
				}
			}
		}
		delete(callers, "")
		held.Bytes += outboxBytes(w.s.Publish())
		fresh := *w.s
		fresh.countPolicies()
		for _, s := range []*State{w.s, other.s} {
			lastingIsCounted(t, s)
			checkSurplus(t, s)
			for _, rooms := range []string{"*", "a", "a*"} {
				want, _ := fresh.under.get(rooms)
				if one, _ := s.under.get(rooms); one != want {
					t.Fatalf("under the policy %s sessions hold %+v, counted are %+v", rooms, want, one)
				}
			}
			counted := map[string]Totals{}
			s.callers.scan("", "", func(address string, t Totals) bool {
				counted[address] = t
				return true
			})
			if s.held != held || !maps.Equal(counted, callers) {
				t.Fatalf("the sessions hold %+v, for addresses %+v, counted are %+v, %+v", held, callers, s.held, counted)
			}
		}
	}
}

// lastingIsCounted checks the sums of lasting sessions against what is in them.
func lastingIsCounted(t *rapid.T, s *State) {
	held, counted := map[string]Totals{}, map[string]Totals{}
	s.Publish().Rooms("", "", func(ses *Session) bool {
		if ses.Lasting {
			add := func(n int, x charge) {
				held[x.address] = held[x.address].plus(n, x.Totals)
				held[allLasting] = held[allLasting].plus(n, x.Totals)
			}
			for _, x := range charges(ses) {
				add(1, x)
			}
			if s.has(visitorsAreNotLasting) {
				ses.visitorCharges(func(x charge) { add(-1, x) })
			}
		}
		return true
	})
	maps.DeleteFunc(held, func(address string, sum Totals) bool { return address == "" || sum == Totals{} })
	s.lasting.scan("", "", func(address string, sum Totals) bool {
		counted[address] = sum
		return true
	})
	if !maps.Equal(counted, held) {
		t.Fatalf("lasting sessions hold %+v, counted are %+v", held, counted)
	}
}

// charges is what each part of a session counts in the totals.
func charges(s *Session) []charge {
	list := []charge{{s.Opener, Totals{Rooms: 1}}, usersCharge(s.users.len())}
	for _, v := range s.attendance.visits() {
		list = append(list, charge{Totals: Totals{Bytes: v.bytes()}})
	}
	s.Peers(func(p *Peer) bool {
		list = append(list, p.charge())
		return true
	})
	for _, st := range s.Stores() {
		s.Entries(st.Store, "", "", func(e *Entry) bool {
			list = append(list, e.charge())
			return true
		})
	}
	s.Locks(func(_, _ string, l *lock.Lock) bool {
		for h := range l.Holders() {
			list = append(list, charge{h.Address, Totals{Bytes: lockPlaceBytes}})
		}
		for w := range l.Queue() {
			list = append(list, charge{w.Address, Totals{Bytes: lockPlaceBytes}})
		}
		return true
	})
	s.remembered.clients.scan("", "", func(_ string, m *client) bool {
		list = append(list, m.charge())
		return true
	})
	return list
}

// responseCharges is what the idempotency keys of a session or a memory count, and the memory itself.
func responseCharges(s *Session) (list []charge) {
	if s.isMemory() && s.Room != sharedMemoryRoom {
		address, _ := splitPlace(s.Opener)
		list = append(list, charge{address, Totals{Bytes: memoryHead + len(s.Room)}})
	}
	s.remembered.idems.scan("", "", func(key string, m *idem) bool {
		address, _ := splitPlace(m.payer)
		list = append(list, charge{address, Totals{Bytes: m.size(key)}})
		return true
	})
	return list
}

// generator draws log entries. It knows what a client would: ids and fences that
// it was told of, old ones too.
type generator struct {
	t      *rapid.T
	w      *world
	peers  []Caller
	fences []uint64
	batch  uint64
	sent   []Command // some are sent again, as by a client that has lost the answer
	alone  bool      // all commands are those of one client in one room
	seats  bool      // many commands are claims
}

func (g *generator) learn(out *Outcome) {
	for _, b := range out.Batches {
		for _, r := range b.Results {
			if r.Peer != "" {
				g.peers = append(g.peers, Caller{Kind: CallerPeer, Peer: r.Peer, Gen: r.Gen, User: "u"})
			}
			if r.Fence != 0 {
				g.fences = append(g.fences, r.Fence)
			}
		}
	}
	for _, grant := range out.WaitEnds {
		g.fences = append(g.fences, grant.Fence)
	}
}

func (g *generator) n(label string, most int) int { return rapid.IntRange(0, most).Draw(g.t, label) }

func pick[T any](g *generator, label string, from []T) T {
	return rapid.SampledFrom(from).Draw(g.t, label)
}

func (g *generator) logEntry() *LogEntry {
	p := new(LogEntry)
	g.w.now += int64(pick(g, "ms", []int{0, 1, 700, 4000, 40_000, 700_000, userRecordFor}))
	g.w.s.Publish().Deadlines(func(d Deadline) {
		if d.At <= g.w.now+1000 && g.n("fire", 2) > 0 {
			d.Timer.Term = g.w.term
			p.Controls = append(p.Controls, d.Timer)
		}
	})
	if g.n("node gone", 9) == 0 {
		g.w.s.Publish().NodeUse(func(string, uint64) bool { return true }, func(ctl Control) {
			ctl.Term = g.w.term
			p.Controls = append(p.Controls, ctl)
		})
	}
	b := Batch{Node: "n1", Incarnation: 1, Seq: g.batch + 1}
	switch g.n("batch", 9) {
	case 0:
		b.Seq += uint64(g.n("seq", 2)) - 1 // a repeat or a gap
	default:
		g.batch++
	}
	if b.Seq > 0 {
		for range g.n("commands", 6) {
			if len(g.sent) == 0 || g.n("again", 3) > 0 {
				g.sent = append(g.sent, g.command())
				b.Commands = append(b.Commands, g.sent[len(g.sent)-1])
				continue
			}
			b.Commands = append(b.Commands, g.sent[max(0, len(g.sent)-1-g.n("which", 7))])
		}
		p.Batches = []Batch{b}
	}
	return p
}

func (g *generator) command() Command {
	if g.seats && g.n("claim", 2) == 0 {
		return g.claim()
	}
	cmd := Command{
		Kind: CommandKind(g.n("kind", int(CommandBar))), Room: pick(g, "room", []string{"a", "b"}), Caller: g.caller(),
	}
	identity := g.n("identity", 3)
	switch {
	case g.alone:
		cmd.Room, cmd.Client, cmd.Request = "a", "c1", uint64(g.n("request", 12)+1)
	case identity == 0:
		cmd.Client, cmd.Request = pick(g, "client", []string{"c1", "c2"}), uint64(g.n("request", 12)+1)
	case identity == 1:
		cmd.Idem, cmd.Hash = pick(g, "idem", []string{"k1", "k2", "k3"}), []byte{byte(g.n("hash", 1))}
	}
	if cmd.Client == "" && g.n("fenced", 7) == 0 {
		cmd.Fences = []Fence{{Store: DefaultStore, Key: pick(g, "key", []string{"a", "b"}), Fence: g.fence()}}
	}
	if g.n("opens", 2) == 0 {
		limits := standardLimits
		limits.Peers, limits.Locks, limits.LockWaiters, limits.KeysPerStore, limits.SessionBytes = 4, 2, 2, 3, 70
		cmd.Open = &Open{
			Limits: limits, Grace: int64(pick(g, "grace", []int{0, 5000})), Linger: int64(pick(g, "linger", []int{0, 3000})), Idle: 9000,
		}
		if o := cmd.Open; g.n("lasting", 2) == 0 {
			o.Lasting, o.Linger, o.Idle = true, 0, int64(pick(g, "silence", []int{0, 9000, 2 * userRecordFor}))
			o.AlsoLive = (cmd.Kind == CommandOpen || cmd.Kind == CommandJoin) && g.n("also live", 2) > 0
			o.Chosen, o.NewIdle = o.AlsoLive, o.AlsoLive && g.n("new silence", 1) == 0
		}
	}
	switch cmd.Kind {
	case CommandOpen:
		if g.n("seeds", 1) == 0 {
			cmd.Txn = &Txn{Then: []Operation{putOp("a", "1"), {Kind: OpPut, Store: "plan", Key: "b", Value: []byte("2")}}}
		}
	case CommandJoin:
		cmd.Join = &Join{Key: fmt.Sprint("key", g.n("key", 3)), Peer: pick(g, "fixed", []string{"", "", "host"})}
		if g.seats { // there are two users, and a fixed id belongs to one
			cmd.Join.Peer = ""
		}
		if g.n("socket", 3) == 0 {
			cmd.Join.TTL = 6000
		} else {
			cmd.Join.Node, cmd.Join.Incarnation = "n1", 1
		}
	case CommandAttach:
		cmd.Attach = &Attach{Peer: g.peer(), Key: fmt.Sprint("key", g.n("key", 3)), Node: "n1", Incarnation: 1}
	case CommandDetach, CommandLeave:
		cmd.Target, cmd.Bar = g.peer(), g.n("bar", 2) == 0
		if cmd.Caller.Peer != "" && g.n("itself", 2) > 0 {
			cmd.Target = cmd.Caller.Peer
		}
	case CommandSetPeer:
		name := fmt.Sprint("name", g.n("name", 3))
		cmd.Target, cmd.SetPeer = g.peer(), &SetPeer{Name: &name}
		if g.n("role", 1) == 0 {
			cmd.SetPeer.Role = new(pick(g, "role", []string{"guest", "host", "server"}))
		}
	case CommandTxn:
		cmd.Txn = &Txn{}
		for range g.n("operations", 3) + 1 {
			cmd.Txn.Then = append(cmd.Txn.Then, g.operation())
		}
		cmd.Txn.Single = len(cmd.Txn.Then) == 1
		if !cmd.Txn.Single && g.n("if", 2) == 0 {
			cmd.Txn.If = []Condition{{Store: DefaultStore, Key: "a", If: If{Exists: true}, Fence: g.fence()}}
			cmd.Txn.Else = []Operation{g.operation()}
		}
		if !g.alone && !cmd.Txn.Single && g.n("other rooms", 1) == 0 {
			g.spread(&cmd)
		}
	case CommandAcquire:
		cmd.Acquire = &Acquire{
			Store: DefaultStore, Key: pick(g, "key", []string{"a", "b", "c"}), Lock: g.lock(), Wait: int64(pick(g, "wait", []int{0, 2000, 60_000})),
		}
		if cmd.Caller.Kind != CallerPeer {
			cmd.Acquire.Lock.Passive = cmd.Open == nil && g.n("passive", 1) == 0
			cmd.Acquire.Node, cmd.Acquire.Incarnation, cmd.Acquire.Name = "n1", uint64(g.n("incarnation", 1)+1), fmt.Sprint(g.n("waiter", 5))
		}
	case CommandPolicy:
		cmd.Room, cmd.Policy = "", &SetPolicy{Rooms: pick(g, "rooms", []string{"*", "a", "a*"})}
		if g.n("no policy", 3) > 0 {
			cmd.Policy.Text = []byte(pick(g, "policy", []string{
				`{"roles":{"guest":{"join":true,"read":true,"write":["a","b"],"lock":true}}}`,
				`{"roles":{"guest":{"observe":true},"host":{"all":true}},"limits":{"bytes":40,"peers":3}}`, `{"roles":{}}`, `{`,
				`{"roles":{"guest":{"join":true,"change":{"key":"*","while":{"a":"$user"}},"lock":{"key":"*","while":{"b":1}}}}}`,
				claimsPolicy,
			}))
		}
	case CommandRevoke:
		cmd.Room, cmd.Revoke = "", &Revoke{User: "u", For: int64(pick(g, "for", []int{1, 9000}))}
		if g.n("key", 1) == 0 {
			cmd.Revoke.User, cmd.Revoke.Key = "", "k1"
		}
	case CommandWebhook:
		cmd.Room, cmd.Caller, cmd.Webhook = "", Caller{}, g.webhookChange()
	case CommandCall:
		cmd.Caller, cmd.Call = Caller{Kind: CallerSystem}, &CallEvent{
			Kind: CallEventKind(g.n("event", 4) + 1), At: g.w.wall() - int64(pick(g, "late", []int{0, 5000})),
			User: pick(g, "user", []string{"u", "v"}), Connection: int64(g.n("connection", 2) + 1),
		}
	case CommandAuth:
		cmd.Caller.Token = g.token()
	case CommandBar, CommandUnbar:
		cmd.Target = "u"
	case CommandLimits:
		cmd.Room = ""
		cmd.Limits = &Totals{Rooms: g.n("rooms", 3) - 1, Bytes: pick(g, "bytes", []int{-1, 0, 3000, 50_000}), Peers: g.n("peers", 5) - 1}
	case CommandCancel:
		cmd.Cancel = &Cancel{Request: uint64(g.n("request", 12) + 1)}
		if g.n("by name", 1) == 0 {
			cmd.Cancel = &Cancel{Store: DefaultStore, Key: "a", Name: fmt.Sprint(g.n("waiter", 5))}
		}
	}
	return cmd
}

// spread makes a transaction one of a backend, and moves some of its conditions and operations to other rooms.
func (g *generator) spread(cmd *Command) {
	rooms := []string{"", map[string]string{"a": "b", "b": "a"}[cmd.Room]}
	cmd.Client, cmd.Request = "", 0
	if g.n("lifetime", 1) == 0 {
		cmd.Txn.Rooms = []TxnRoom{{Room: rooms[1], Open: cmd.Open}}
	}
	cmd.Caller = Caller{User: "u", Owner: "o1", Address: pick(g, "address", []string{"", "1.1.1.1"})}
	for i := range cmd.Txn.If {
		cmd.Txn.If[i].Room = pick(g, "in", rooms)
	}
	for _, ops := range [][]Operation{cmd.Txn.Then, cmd.Txn.Else} {
		for i := range ops {
			ops[i].Room = pick(g, "in", rooms)
		}
	}
}

// claim draws a command by which a peer takes a key, or gives it back.
func (g *generator) claim() Command {
	by := pick(g, "peer", g.peers)
	op := Operation{Kind: OpDelete, Key: pick(g, "key", []string{"a", "b"})}
	if g.n("gives back", 2) < 2 {
		op.Kind, op.Value, op.Bind = OpPut, []byte(pick(g, "value", []string{"1", "2"})), by.Peer
		op.If, op.TTL = pick(g, "if", []*If{nil, {Absent: true}}), int64(pick(g, "ttl", []int{0, 3000}))
	}
	return single("a", by, op)
}

func (g *generator) caller() Caller {
	if g.n("caller", 3) == 0 || len(g.peers) == 0 {
		return Caller{
			User: "u", Owner: pick(g, "owner", []string{"", "o1", "o2"}),
			Address: pick(g, "address", []string{"", "1.1.1.1", "2.2.2.2"}), Token: g.token(),
		}
	}
	c := g.peers[len(g.peers)-1-g.n("peer", len(g.peers)-1)]
	if g.n("socket", 1) == 0 {
		c.Gen = 0
	}
	return c
}

// token draws a token, or none, as of a node that wants none.
func (g *generator) token() *Token {
	role := pick(g, "role", []string{"", "guest", "host", "server", "operator"})
	if role == "" {
		return nil
	}
	return &Token{Role: role, Vars: map[string]string{"x": "a"}, Key: "k1", Issued: int64(pick(g, "issued", []int{0, 1 << 40}))}
}

func (g *generator) peer() string {
	if len(g.peers) == 0 {
		return "nobody"
	}
	return pick(g, "peer", g.peers).Peer
}

func (g *generator) fence() uint64 {
	if len(g.fences) == 0 || g.n("no fence", 1) == 0 {
		return 0
	}
	return pick(g, "fence", g.fences)
}

func (g *generator) lock() LockRequest {
	return LockRequest{
		TTL: int64(pick(g, "lease", []int{0, 3000})), OnDetach: g.n("on detach", 3) == 0,
		Shared: g.n("shared", 3) == 0, Permits: g.n("permits", 2),
	}
}

func (g *generator) operation() Operation {
	op := Operation{
		Kind: OpKind(g.n("operation", int(OpSend)-1) + 1), Store: DefaultStore, Key: pick(g, "key", []string{"a", "b", "c", "d"}), Fence: g.fence(),
	}
	switch op.Kind {
	case OpPut:
		op.Value = []byte(pick(g, "value", []string{"1", "1.0", `"a longer value"`}))
		op.TTL = int64(pick(g, "ttl", []int{0, 0, 3000}))
		if g.n("bind", 2) == 0 {
			op.Bind = g.peer()
		}
		if g.n("if", 2) == 0 {
			op.If = &If{Value: []byte("1")}
		}
	case OpAcquire:
		l := g.lock()
		op.Lock = &l
	case OpRelease:
		op.Break = g.n("break", 3) == 0
	case OpUpdate, OpAppend, OpRemove, OpAdd, OpPatch:
		// Of good form or not, for the kind or for another: all alike on both replicas.
		op.Value = []byte(pick(g, "given", []string{
			`1`, `[1,"x"]`, `[]`, `{"x":1.0}`, `{"x":null,"y":{}}`, `[{"op":"add","path":"/x","value":2}]`, `[{"op":"copy","from":"","path":"/y"}]`,
			`[{"op":"test","path":"","value":1}]`, `{"x":1,"x":2}`, `[1`, `"`, ` `, "ÿ", `1e999999`,
		}))
		op.TTL, op.Unique, op.Steps = int64(pick(g, "ttl", []int{0, 0, 3000})), g.n("unique", 1) == 0, g.n("steps", 1) == 0
		if g.n("bind", 3) == 0 {
			op.Bind = g.peer()
		}
	case OpMerge, OpReplace, OpDeletePrefix:
		g.several(&op)
	case OpSend:
		op.Message = &Message{Topic: "chat", Data: []byte(`"hi"`), Roles: pick(g, "roles", [][]string{nil, {"host"}}), Echo: g.n("echo", 1) == 0}
	}
	return op
}

func (g *generator) several(op *Operation) {
	op.Store = pick(g, "store", []string{DefaultStore, "plan"})
	for _, key := range []string{"a", "b", "c", "d", "s"} {
		switch g.n("what", 3) {
		case 0:
			op.Set = append(op.Set, KeyValue{key, []byte(pick(g, "value", []string{"1", "1.0", "ÿ"}))})
		case 1:
			if op.Kind == OpMerge {
				op.Delete = append(op.Delete, key)
			}
		}
		if f := g.fence(); f != 0 && g.n("name it", 2) == 0 {
			op.Fences = append(op.Fences, KeyFence{key, f})
		}
	}
	if op.Kind == OpDeletePrefix {
		op.Key, op.Set = pick(g, "prefix", []string{"", "a"}), nil
	}
}

// consistent checks what must be true of any session: its sums and indices are
// those of its contents, its limits hold, and nothing refers to who is gone.
func consistent(t *rapid.T, s *Session) {
	keys, bytes, timed, bound, ties := 0, 0, 0, 0, map[string]bool{}
	boundTo, places := map[string]int{}, map[string]int{}
	for _, info := range s.Stores() {
		n, b := 0, 0
		s.Entries(info.Store, "", "", func(e *Entry) bool {
			n, b = n+1, b+len(e.Key)+len(e.Value)
			if e.Expires != 0 {
				timed++
			}
			if e.Bound != "" {
				bound++
				boundTo[e.Bound]++
				if s.Peer(e.Bound) == nil {
					t.Fatalf("entry %s is bound to %s, who is gone", e.Key, e.Bound)
				}
			}
			return true
		})
		if info.Keys != n || info.Bytes != b || n > s.Limits.KeysPerStore {
			t.Fatalf("%+v, counted %d keys, %d bytes", info, n, b)
		}
		keys, bytes = keys+n, bytes+b
	}
	lockBytes := 0
	s.Locks(func(store, key string, l *lock.Lock) bool {
		data := 0
		for h := range l.Holders() {
			data += len(h.Data)
		}
		if data != l.DataBytes() {
			t.Fatalf("the holders of lock %s have %d bytes of data, counted are %d", key, data, l.DataBytes())
		}
		lockBytes += LockBytes(l)
		if !l.Held() || l.Waiting() > s.Limits.LockWaiters {
			t.Fatalf("lock %s: %+v", key, l)
		}
		if !l.Shared && l.Holding() > max(1, l.Permits) {
			t.Fatalf("lock %s has %d holders", key, l.Holding())
		}
		note := func(o lock.Owner) {
			if o.Peer != "" {
				ties[place(o.Peer, place(store, key))] = true
				places[o.Peer]++
				if s.Peer(o.Peer) == nil {
					t.Fatalf("lock %s is tied to %s, who is gone", key, o.Peer)
				}
			}
		}
		for h := range l.Holders() {
			note(h.Owner)
		}
		for w := range l.Queue() {
			note(w.Owner)
		}
		return true
	})
	if s.lockBytes != lockBytes {
		t.Fatalf("the locks take %d bytes, counted are %d", lockBytes, s.lockBytes)
	}
	c := s.Counts()
	if c.Keys != keys || c.Bytes != bytes || s.timed.len() != timed || s.bound.len() != bound || s.peerLocks.len() != len(ties) {
		t.Fatalf("%+v: %d keys, %d bytes; indices %d/%d timed, %d/%d bound, %d/%d ties", c, keys, bytes,
			s.timed.len(), timed, s.bound.len(), bound, s.peerLocks.len(), len(ties))
	}
	users := map[string]int{}
	s.Peers(func(p *Peer) bool {
		if p.User != "" {
			users[p.User]++
		}
		return true
	})
	for _, count := range [...]struct {
		got  *tree[int]
		want map[string]int
	}{{&s.userPeers, users}, {&s.boundTo, boundTo}, {&s.peerPlaces, places}} {
		got := map[string]int{}
		count.got.scan("", "", func(peer string, n int) bool { got[peer] = n; return true })
		if !maps.Equal(got, count.want) {
			t.Fatalf("peers count %v, have %v", got, count.want)
		}
	}
	if c.Peers > s.Limits.Peers || c.Locks > s.Limits.Locks || c.Bytes > s.Limits.SessionBytes {
		t.Fatalf("over the limits: %+v", c)
	}
	remembered := 0
	s.remembered.clients.scan("", "", func(key string, m *client) bool {
		size := 0
		for i := range m.answers {
			size += m.answers[i].size()
		}
		if size != m.bytes {
			t.Fatalf("client %q counts %d bytes, has %d", key, m.bytes, size)
		}
		remembered += size
		return true
	})
	keys, indexed, shares := 0, 0, map[string]int{}
	s.remembered.idems.scan("", "", func(key string, m *idem) bool {
		keys += m.size(key)
		shares[sharesOf(m.payer)[0]] += m.size(key)
		shares[m.payer] += m.size(key)
		if s.remembered.expiring.has(timedKey(m.expires, key)) {
			indexed++
		} else if m.expires < s.remembered.indexedUntil {
			t.Fatalf("%q is not indexed", key)
		}
		return true
	})
	s.remembered.shares.scan("", "", func(name string, bytes int) bool {
		if bytes != shares[name] {
			t.Fatalf("%q has a share of %d bytes, counted %d", name, shares[name], bytes)
		}
		return true
	})
	if keys != s.remembered.idemBytes || len(shares) != s.remembered.shares.len() {
		t.Fatalf("%d bytes of keys in %d shares, counted %d in %d", keys, len(shares), s.remembered.idemBytes, s.remembered.shares.len())
	}
	if remembered != s.remembered.bytes || s.remembered.expiring.len() != indexed {
		t.Fatalf("memory counts %d bytes, has %d; %d keys in order, want %d", s.remembered.bytes, remembered, s.remembered.expiring.len(), indexed)
	}
	if c.Peers == 0 && s.joined && s.emptySince == 0 {
		t.Fatal("an empty session that nothing ends")
	}
}

func (g *generator) webhookChange() *WebhookChange {
	x := &WebhookChange{Do: WebhookAction(g.n("action", 5) + 1), Name: pick(g, "webhook", []string{"all", "some"})}
	switch w := g.w.s.Publish().Webhook(x.Name); {
	case x.Do == WebhookSet:
		x.Settings = &WebhookSettings{
			Rooms: pick(g, "rooms", []string{"*", "a"}), URL: "u", Key: "k", Events: NoticeTypes[g.n("events", 2):],
			Stores: pick(g, "stores", [][]string{nil, {"plan"}}),
		}
	case x.Do == WebhookReport && w != nil:
		r := &Report{Fate: Fate(g.n("fate", int(FateExpired))), Last: &Attempt{At: 1, Status: 200}}
		add := func(n *Notice) bool {
			if g.n("told", 1) == 0 {
				r.Numbers = append(r.Numbers, n.Number)
			}
			return true
		}
		w.Waiting(0, add)
		w.Kept(add)
		x.Report = r
	}
	return x
}
