package fsm

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"conclave/internal/tier"
)

// Random policies with every word of an app's rules, and random requests of their users, give what the naive model says:
// the same refusals, the same keys, and the same notices of key.ended.
func TestState_ModelOfAppRules_NoRace(t *testing.T) {
	tier.NoRace(t)
	seen := map[string]int{}
	for i := range 2 {
		t.Run(fmt.Sprint(i), rapid.MakeCheck(func(t *rapid.T) { showHistory(t, seen) }))
	}
	t.Log(seen)
	if t.Failed() || testing.Short() {
		return
	}
	for _, what := range []string{
		"", "no line", "exists", "value", "max_keys", "keys_per_store", "peers", "every", "own",
		"expired", "deleted", "changed", "replaced", "unbound", "session",
	} {
		if seen[what] < 3 {
			t.Errorf("%q has occurred %d times", what, seen[what])
		}
	}
}

// checkedShow is the state machine beside a naiveShow. Writes wait in a queue, so that several share a log entry, in
// which the session is changed in place.
type checkedShow struct {
	*world
	policy  naivePolicy
	show    naiveShow
	peers   []Caller
	notices []string
	seen    map[string]int

	queue []Command
	want  []string // the refusal of each command in the queue
}

func showHistory(t *rapid.T, seen map[string]int) {
	c := &checkedShow{world: newWorld(t), policy: drawNaivePolicy(t), seen: seen}
	c.setPolicy("*", c.policy.text())
	c.setWebhook("h", WebhookSettings{Events: []NoticeType{NoticeKeyEnded}, Watch: []string{"poll", "up/ada/*"}})
	c.open()
	actions := map[string]func(*rapid.T){
		"join": c.join, "leave": c.leave, "time": c.time, "end": c.end,
		"compare": func(*rapid.T) { c.compare() }, "restart": func(*rapid.T) { c.compare(); c.restart() },
	}
	for i := range 12 {
		actions[fmt.Sprint("write ", i)] = c.write
	}
	for range 3 {
		t.Repeat(actions)
	}
	c.compare()
	replayed := NewState()
	for i, l := range c.log {
		replayed.Apply(uint64(i+1), l.term, l.logEntry)
	}
	if replayed.Publish().Hash() != c.hash() {
		t.Fatal("a replay without snapshots gives another state")
	}
}

func (c *checkedShow) open() {
	open := openLasting("r", Caller{}, 0)
	open.Open.Profile, open.Open.Limits.KeysPerStore, open.Open.Limits.Peers = "show", showKeys, showPeers
	c.must(open)
	c.show, c.peers = newNaiveShow(), nil
}

// request begins a revision of the model, and commit ends it.
func (c *checkedShow) request(user string) *naiveRequest {
	return &naiveRequest{policy: c.policy, user: user, now: c.now, before: c.show, after: c.show.clone(), ended: map[string]string{}}
}

func (c *checkedShow) commit(r *naiveRequest) {
	if c.show = r.after; r.notice() != "" {
		c.notices = append(c.notices, r.notice())
	}
}

// drop ends some keys in one revision.
func (c *checkedShow) drop(reason string, ends func(key string, e modelEntry) bool) {
	r := c.request("")
	for key, e := range c.show.entries {
		if ends(key, e) {
			delete(r.after.entries, key)
			r.ended[key] = reason
		}
	}
	c.commit(r)
}

func drawShowUser(t *rapid.T) Caller {
	user := rapid.SampledFrom([]string{"ada", "ada", "host", "bob", "host", ""}).Draw(t, "user")
	return withToken(user, map[bool]string{true: "host", false: "guest"}[user == "host"])
}

func (c *checkedShow) join(t *rapid.T) {
	c.flush()
	join, want := joinCommand("r"), ""
	if join.Caller = drawShowUser(t); len(c.peers) >= c.policy.share(join.Caller.User, showPeers) {
		want = "peers"
	}
	r := c.one(join)
	if c.check(&join, r, want); want == "" {
		c.peers = append(c.peers, Caller{Kind: CallerPeer, Peer: r.Peer, Gen: r.Gen, User: join.Caller.User})
	}
}

func (c *checkedShow) leave(t *rapid.T) {
	i := rapid.IntRange(0, 2*showPeers).Draw(t, "peer")
	if i >= len(c.peers) {
		return
	}
	peer := c.peers[i]
	c.peers = slices.Delete(c.peers, i, i+1)
	c.drop("unbound", func(_ string, e modelEntry) bool { return e.bound == peer.Peer })
	c.queue = append(c.queue, Command{Kind: CommandLeave, Room: "r", Caller: peer, Target: peer.Peer})
	c.want = append(c.want, "")
}

func (c *checkedShow) time(t *rapid.T) {
	c.flush()
	c.now += rapid.SampledFrom([]int64{1, 999, 1000, 2000, 3000}).Draw(t, "ms")
	c.due()
	for _, due := range slices.Sorted(maps.Keys(c.show.entries)) {
		c.drop("expired", func(key string, e modelEntry) bool { return key == due && e.expires != 0 && e.expires <= c.now })
	}
}

func (c *checkedShow) end(t *rapid.T) {
	if rapid.IntRange(0, 5).Draw(t, "end") == 5 {
		c.drop("session", func(string, modelEntry) bool { return true })
		c.queue, c.want = append(c.queue, Command{Kind: CommandEnd, Room: "r"}), append(c.want, "")
		c.flush()
		c.open()
	}
}

func (c *checkedShow) write(t *rapid.T) {
	caller := drawShowUser(t)
	if i := rapid.IntRange(0, showPeers).Draw(t, "peer"); i < len(c.peers) {
		caller = c.peers[i]
	}
	ops := make([]Operation, rapid.SampledFrom([]int{1, 1, 1, 2, 3}).Draw(t, "operations"))
	r, want := c.request(caller.User), ""
	r.several = len(ops) > 1
	for i := range ops {
		if ops[i] = c.operation(t, caller); want == "" {
			want = r.operation(&ops[i])
		}
	}
	if want = cmp.Or(want, r.overMaxKeys(r.after.entries)); want == "" {
		c.commit(r)
	} else if len(ops) > 1 || ops[0].Kind == OpAdd || ops[0].TTL > 0 || ops[0].Bind != "" {
		want = anyRefusal
	}
	cmd := Command{Kind: CommandTxn, Room: "r", Caller: caller, Txn: &Txn{Then: ops, Single: len(ops) == 1}}
	c.queue, c.want = append(c.queue, cmd), append(c.want, want)
	if slices.ContainsFunc(ops, func(op Operation) bool { return op.Kind == OpSend }) {
		c.flush() // the model has to learn the ids
	}
}

// anyRefusal is for requests that may have several faults. refusal_order_test.go says which of them comes first.
const anyRefusal = "any"

func (c *checkedShow) operation(t *rapid.T, caller Caller) Operation {
	keys := []string{"up/ada/1", "up/ada/2", "up/ada/3", "up/bob/1", "up/bob/2", "up/1"}
	kinds := []OpKind{OpPut, OpPut, OpPut, OpSend, OpDelete, OpMerge, OpAdd, OpDeleteMessage, OpDeletePrefix, OpReplace}
	if caller.User == "host" {
		keys = []string{"poll", "q/1", "q/2", "q/3", "poll", "up/ada/1", "x", "y"}
	}
	key := rapid.SampledFrom(keys)
	value := func() []byte { return []byte(rapid.SampledFrom([]string{"1", "1", "2"}).Draw(t, "value")) }
	op := Operation{Kind: rapid.SampledFrom(kinds).Draw(t, "kind"), Store: DefaultStore, Key: key.Draw(t, "key")}
	switch op.Kind {
	case OpPut:
		op.Value, op.TTL = value(), rapid.SampledFrom([]int64{0, 0, 2000}).Draw(t, "ttl")
		op.Bind = rapid.SampledFrom([]string{"", caller.Peer}).Draw(t, "bind")
	case OpAdd:
		op.Value = []byte("1")
	case OpDeletePrefix:
		op.Key = rapid.SampledFrom([]string{"up/ada/", "up/"}).Draw(t, "prefix")
	case OpSend:
		return Operation{Kind: OpSend, Message: &Message{Topic: "chat", Data: value()}}
	case OpDeleteMessage:
		return deleteMessageOp("chat", rapid.SampledFrom(append(slices.Sorted(maps.Keys(c.show.authors)), 1)).Draw(t, "id"))
	case OpMerge, OpReplace:
		op.Key = ""
		for _, key := range slices.Compact(slices.Sorted(slices.Values(rapid.SliceOfN(key, 1, 3).Draw(t, "keys")))) {
			if op.Kind == OpMerge && rapid.IntRange(0, 2).Draw(t, "delete") == 2 {
				op.Delete = append(op.Delete, key)
			} else {
				op.Set = append(op.Set, KeyValue{key, value()})
			}
		}
	}
	return op
}

func (c *checkedShow) flush() {
	if len(c.queue) == 0 {
		return
	}
	results, out := c.do(c.queue...)
	for i, r := range results {
		c.check(&c.queue[i], r, c.want[i])
	}
	last := len(results) - 1 // only this one may have sent messages
	for _, f := range out.Frames {
		for _, e := range f.Frame.Events {
			if e.Type == EventMessage {
				c.show.authors[e.ID] = c.queue[last].Caller.User
			}
		}
	}
	c.queue, c.want = nil, nil
}

func (c *checkedShow) check(cmd *Command, r Result, want string) {
	got := ""
	if no := r.Refusal; no != nil {
		got = cmp.Or(no.Details.Limit, no.Details.Reason, "condition")
		if got = strings.Replace(got, "condition", "no line", 1); no.Details.RetryAfter != 0 {
			got += fmt.Sprint(" ", no.Details.RetryAfter)
		}
		if no.Code != CodeForbidden && no.Code != CodeLimitExceeded {
			c.t.Fatalf("%+v: %v", cmd.Txn, no)
		}
	}
	if got != want && (want != anyRefusal || got == "") {
		c.t.Fatalf("%q under %s: %+v: got %q, want %q", cmd.Caller.User, c.policy.text(), cmd.Txn, got, want)
	}
	c.seen[strings.TrimRight(got, " 0123456789")]++
}

func (c *checkedShow) compare() {
	c.flush()
	v, entries := c.s.Publish(), map[string]modelEntry{}
	v.Session("r").Entries(DefaultStore, "", "", func(e *Entry) bool {
		entries[e.Key] = modelEntry{value: string(e.Value), bound: e.Bound, expires: e.Expires}
		return true
	})
	if !maps.Equal(entries, c.show.entries) || len(c.kept("chat")) != len(c.show.authors) {
		c.t.Fatalf("got %v and %d messages, want %v", entries, len(c.kept("chat")), c.show)
	}
	var got []string
	for _, n := range notices(v, "h") {
		var state []string
		n.Entries(func(_ string, e *Entry) bool {
			state = append(state, e.Key+"="+string(e.Value))
			return true
		})
		got = append(got, fmt.Sprint(n.EndedKeys(), state))
		c.seen[n.EndedKeys()[0].Reason]++
	}
	if !slices.Equal(got, c.notices) {
		c.t.Fatalf("the webhook has\n%q, want\n%q", got, c.notices)
	}
}
