package fsm

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"pgregory.net/rapid"

	"conclave/access"
)

// drawPolicy draws a policy in which guests may do some things with some keys. The key s is never among those that they
// may read.
func drawPolicy(g *generator) string {
	var lines []string
	for _, action := range []string{"read", "create", "change", "delete", "lock", "break"} {
		var keys []string
		for _, key := range []string{`"a"`, `"b"`, `"$user"`, `{"key":"c","while":{"b":1}}`, `{"key":"d","while":{"a":null}}`, `"s"`} {
			if g.n(action, 2) == 0 && (action != "read" || !strings.ContainsAny(key, "s{")) {
				keys = append(keys, key)
			}
		}
		if action != "read" && g.n("all", 4) == 0 {
			keys = append(keys, `{"store":"*"}`)
		}
		if len(keys) > 0 {
			lines = append(lines, fmt.Sprintf("%q:[%s]", action, strings.Join(keys, ",")))
		}
	}
	if g.n("sends", 1) == 0 {
		lines = append(lines, `"send":"chat"`)
	}
	return `{"roles":{"host":{"all":true},"guest":{"join":true,` + strings.Join(append(lines, `"receive":true`), ",") + `}}}`
}

// request draws a command of a guest: any operations, alone or together, or an acquire.
func (g *generator) request(by Caller) Command {
	rename := func(op *Operation) {
		if op.Kind != OpDeletePrefix && g.n("secret", 3) == 0 {
			op.Key = "s"
		}
		if op.If != nil && g.n("of the value", 1) == 0 {
			op.If = &If{Exists: true}
		}
		op.Fence, op.Fences, op.Bind = 0, nil, ""
		if op.Lock != nil {
			op.Lock.TTL = 3000
		}
	}
	cmd := Command{Kind: CommandTxn, Room: "r", Caller: by, Txn: &Txn{}}
	if g.n("acquire", 9) == 0 {
		return Command{Kind: CommandAcquire, Room: "r", Caller: by, Acquire: &Acquire{
			Store: DefaultStore, Key: pick(g, "key", []string{"a", "s"}), Lock: LockRequest{TTL: 3000},
		}}
	}
	for range g.n("operations", 2) + 1 {
		op := g.operation()
		rename(&op)
		cmd.Txn.Then = append(cmd.Txn.Then, op)
	}
	if cmd.Txn.Single = len(cmd.Txn.Then) == 1; !cmd.Txn.Single && g.n("if", 2) == 0 {
		cmd.Txn.If = []Condition{{Store: DefaultStore, Key: pick(g, "of", []string{"a", "s"}), If: If{Exists: true}}}
	}
	return cmd
}

// guest is a peer, or a caller without one.
func (g *generator) guest() Caller {
	if g.n("peer", 1) == 0 {
		return g.w.joinedAs("r", "d", "guest")
	}
	c := withToken("d", "guest")
	c.Owner = "o"
	return c
}

// TestRights_EveryChangeIsAllowed runs arbitrary requests of guests. Whatever they change is in the events, so these
// are the judge: each change must be allowed by the policy, with the conditions as they were before the request. Nobody
// has to list the operations for that.
func TestRights_EveryChangeIsAllowed(t *testing.T) {
	allowed, refused := 0, 0
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld(t)
		g := &generator{t: t, w: w}
		policy, err := access.Parse([]byte(drawPolicy(g)))
		if err != nil {
			t.Fatal(err)
		}
		w.setPolicy("*", string(policy.JSON()))
		host := w.joinedAs("r", "host", "host")
		by := g.guest()
		for range 20 {
			if key := pick(g, "key", []string{"a", "b", "c", "d", "s"}); g.n("host", 2) == 0 {
				w.one(single("r", host, putOp(key, pick(g, "value", []string{"1", "null", "[1]"}))))
			}
			before := w.s.Publish()
			cmd := g.request(by)
			results, out := w.do(cmd)
			if r := results[0]; r.Refusal == nil {
				allowed++
			} else if refused++; r.Refusal.Code == CodeForbidden && len(out.Frames) > 0 {
				t.Fatalf("%+v is forbidden, and changed something", cmd)
			}
			exists := map[string]bool{} // as the events change it
			for _, f := range out.Frames {
				for _, e := range f.Frame.Events {
					for _, do := range needed(before, exists, e) {
						who := access.Who{User: "d", Peer: by.Peer, Role: "guest"}
						if name := e.Key + e.Topic; !policy.May(who, do, e.Store, name, before.s.asOf(before.Session("r"))) {
							t.Fatalf("%+v: %s %s/%s is not allowed by %s", cmd, do, e.Store, name, policy.JSON())
						}
					}
				}
			}
		}
	})
	if all := allowed + refused; allowed < all/20 || refused < all/20 {
		t.Errorf("%d requests were applied, %d refused: too few to say anything", allowed, refused)
	}
}

// needed returns the rights that the change needs of which an event tells.
func needed(before *View, exists map[string]bool, e *Event) []access.Action {
	at := place(e.Store, e.Key)
	old := before.Session("r").Entry(e.Store, e.Key)
	there, known := exists[at]
	if !known {
		there = old != nil
	}
	switch e.Type {
	case EventPut:
		exists[at] = true
		do := access.Create
		if there {
			do = access.Change
		}
		if e.Entry.Expires != 0 && (old == nil || old.Expires != e.Entry.Expires) {
			return []access.Action{do, access.Delete}
		}
		return []access.Action{do}
	case EventDelete:
		exists[at] = false
		return []access.Action{access.Delete}
	case EventLock:
		switch e.State {
		case "acquired":
			return []access.Action{access.Lock}
		case "broken":
			return []access.Action{access.Break}
		}
	case EventMessage:
		return []access.Action{access.Send}
	}
	return nil
}

// TestRights_NobodyLearnsWhatHeMayNotRead compares two rooms that differ in one thing only, which guests may not read:
// the value of s, or, if guests have no right on s at all, whether it exists, and whether somebody has locked it. All
// answers to guests must be the same, whatever they ask, so they can learn nothing.
func TestRights_NobodyLearnsWhatHeMayNotRead(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		one, other := newWorld(t), newWorld(t)
		g := &generator{t: t, w: one}
		policy := drawPolicy(g)
		values := pick(g, "secrets", [][2]string{{"1", "2"}, {`"x"`, `"y"`}, {"[1]", "[2]"}, {`{"x":1}`, `{"x":2}`}, {`"1"`, ""}})
		if values[1] == "" {
			policy = strings.NewReplacer(`,"s"`, "", `["s"]`, `["t"]`, `"s",`, "", `,{"store":"*"}`, "", `{"store":"*"}`, `"t"`).Replace(policy)
		}
		var by Caller
		peer := g.n("peer", 1) == 0
		for i, w := range []*world{one, other} {
			w.setPolicy("*", policy)
			host := w.joinedAs("r", "host", "host")
			op := putOp("s", values[i])
			if values[i] == "" {
				op = Operation{Kind: OpSend, Message: &Message{Topic: "t", Data: []byte("1")}} // so that revisions are the same
			}
			w.must(single("r", host, op))
			if values[1] == "" {
				lock := acquireCommand("r", host, 0, 0)
				lock.Acquire.Key = []string{"s", "t"}[i]
				w.must(lock)
			}
			if by = withToken("d", "guest"); peer {
				by = w.joinedAs("r", "d", "guest")
			} else {
				by.Owner = "o"
			}
		}
		for i := range 15 {
			cmd := g.request(by)
			if g.n("repeats", 2) == 0 {
				cmd.Client, cmd.Request, cmd.Hash = "c", uint64(i+1), []byte{byte(i)}
			}
			for range g.n("copies", 1) + 1 {
				want, got := one.one(cmd), other.one(cmd)
				if d := cmp.Diff(want, got, cmpopts.EquateEmpty(), cmpopts.IgnoreFields(Result{}, "Cost")); d != "" {
					t.Fatalf("%+v tells a secret under %s:\n%s", cmd, policy, d)
				}
			}
		}
	})
}

// Each of these leaked round the rules in some system, or would in ours.
func TestRights_WhatWouldLeak(t *testing.T) {
	const policy = `{"roles":{"host":{"all":true},"guest":{"join":true,"read":"open","write":["open","box","box/*"],"lock":"box"}}}`
	setup := func(t *testing.T) (*world, Caller, Caller) {
		w := newWorld(t)
		w.setPolicy("*", policy)
		host, guest := w.joinedAs("r", "ann", "host"), w.joinedAs("r", "ben", "guest")
		for key, value := range map[string]string{"open": `[1]`, "box": `["secret"]`, "box/x": "1", "vote/ann": `"secret"`} {
			w.must(single("r", host, putOp(key, value)))
		}
		return w, host, guest
	}
	txn := func(by Caller, then ...Operation) Command {
		return Command{Kind: CommandTxn, Room: "r", Caller: by, Txn: &Txn{Then: then}}
	}
	get := func(key string) Operation { return Operation{Kind: OpGet, Store: DefaultStore, Key: key} }
	version := uint64(7)
	for name, ask := range map[string]func(by Caller) Command{
		"the value in a conflict": func(by Caller) Command {
			op := putOp("box", "1")
			op.If = &If{Version: &version}
			return single("r", by, op)
		},
		"the value that an update answers": func(by Caller) Command {
			return single("r", by, Operation{Kind: OpUpdate, Key: "box", Value: []byte(`[2]`)})
		},
		"the value that an append answers": func(by Caller) Command {
			return single("r", by, Operation{Kind: OpAppend, Key: "box", Value: []byte(`[2]`)})
		},
		"a comparison with the value": func(by Caller) Command {
			op := putOp("box", "1")
			op.If = &If{Value: []byte(`["secret"]`)}
			return single("r", by, op)
		},
		"a test in a patch": func(by Caller) Command {
			return single("r", by, Operation{Kind: OpPatch, Steps: true, Key: "box", Value: []byte(`[{"op":"test","path":"/0","value":"secret"}]`)})
		},
		"a get in a transaction": func(by Caller) Command { return txn(by, get("open"), get("vote/ann")) },
		"a condition of a transaction": func(by Caller) Command {
			cmd := txn(by, putOp("open", "1"), putOp("open", "2"))
			cmd.Txn.If = []Condition{{Store: DefaultStore, Key: "vote/ann", If: If{Value: []byte(`"secret"`)}}}
			return cmd
		},
		"a replace that leaves equal values alone": func(by Caller) Command {
			return single("r", by, Operation{Kind: OpReplace, Set: []KeyValue{{"vote/ann", []byte(`"secret"`)}}})
		},
		"a delete of a prefix, which finds names by trial": func(by Caller) Command {
			return single("r", by, Operation{Kind: OpDeletePrefix, Key: "vote/a"})
		},
		"a merge that deletes a key": func(by Caller) Command {
			return single("r", by, Operation{Kind: OpMerge, Delete: []string{"vote/bob"}})
		},
		"the owner of a lock": func(by Caller) Command { return acquireCommand("r", by, 0, 0) },
	} {
		t.Run(name, func(t *testing.T) {
			w, host, guest := setup(t)
			lock := acquireCommand("r", host, 0, 0)
			lock.Acquire.Key = "box"
			cmd := ask(guest)
			if cmd.Kind == CommandAcquire {
				w.must(lock)
				cmd.Acquire.Key = "box"
			}
			cmd.Client, cmd.Request, cmd.Hash = "c", 1, []byte("1")
			for range 2 { // also from memory
				r := w.one(cmd)
				text := must(encMode.Marshal(&r))
				for _, secret := range []string{"secret", "vote/ann", host.Peer + "\x00"} {
					if bytes.Contains(text, []byte(secret)) && !bytes.Contains(must(encMode.Marshal(&cmd)), []byte(secret)) {
						t.Errorf("%q is in %+v %+v", secret, r, r.Refusal)
					}
				}
				if r.Refusal != nil && r.Refusal.Details.Owner != "" {
					t.Errorf("the lock is %s's", r.Refusal.Details.Owner)
				}
			}
			// The host gets the same request answered in full, or applied.
			full := ask(host)
			if r := w.one(full); r.Refusal != nil && r.Refusal.Code == CodeForbidden {
				t.Errorf("the host is refused too: %v", r.Refusal)
			}
		})
	}
	t.Run("what was read before the right went", func(t *testing.T) {
		w, _, guest := setup(t)
		cmd := txn(guest, get("open"), get("open"))
		cmd.Client, cmd.Request, cmd.Hash = "c", 1, []byte("1")
		if r := w.must(cmd); r.Ops[0].Entry == nil {
			t.Fatalf("%+v", r)
		}
		w.setPolicy("*", strings.Replace(policy, `"read":"open"`, `"read":"poll"`, 1))
		if r := w.must(cmd); r.Ops[0].Entry != nil {
			t.Errorf("a repeat still reads %s", r.Ops[0].Entry.Value)
		}
	})
	t.Run("which peers are there", func(t *testing.T) {
		w, host, guest := setup(t)
		for name, ask := range map[string]func(by Caller, peer string) Command{
			"remove": func(by Caller, peer string) Command {
				return Command{Kind: CommandLeave, Room: "r", Caller: by, Target: peer}
			},
			"bind": func(by Caller, peer string) Command {
				op := putOp("open", "1")
				op.Bind = peer
				return single("r", by, op)
			},
		} {
			for _, peer := range []string{host.Peer, "pzzz"} {
				if r := w.one(ask(guest, peer)); code(r) != CodeForbidden {
					t.Errorf("%s %s: %+v", name, peer, r.Refusal)
				}
			}
			if r := w.one(ask(host, "pzzz")); code(r) != CodeNotFound {
				t.Errorf("%s by the host: %+v", name, r.Refusal)
			}
		}
		op := putOp("open", "1")
		op.Bind = guest.Peer
		w.must(single("r", guest, op))
	})
	t.Run("a write that goes by itself needs the right to delete", func(t *testing.T) {
		w, _, _ := setup(t)
		w.setPolicy("*", `{"roles":{"guest":{"join":true,"create":"vote/$user","change":"vote/$user"}}}`)
		guest := w.joinedAs("r", "eve", "guest")
		for name, change := range map[string]func(*Operation){
			"ttl": func(op *Operation) { op.TTL = 1000 }, "bind": func(op *Operation) { op.Bind = guest.Peer },
		} {
			op := putOp("vote/eve", "1")
			change(&op)
			if r := w.one(single("r", guest, op)); code(r) != CodeForbidden || r.Refusal.Details.Action != "delete" {
				t.Errorf("%s: %+v", name, r.Refusal)
			}
		}
		w.must(single("r", guest, putOp("vote/eve", "1")))
	})
}

// Conditions are judged by the state before the request: a transaction cannot make them true for itself.
func TestRights_ATransactionCannotHelpItself(t *testing.T) {
	w := newWorld(t)
	w.setPolicy("*", `{"roles":{"host":{"all":true},"student":{"join":true,"read":true,"write":"pen","change":{"key":"board","while":{"pen":"$user"}}}}}`)
	host, ben := w.joinedAs("r", "ann", "host"), w.joinedAs("r", "ben", "student")
	w.must(single("r", host, putOp("board", "1")))
	steal := Command{Kind: CommandTxn, Room: "r", Caller: ben, Txn: &Txn{Then: []Operation{putOp("pen", `"ben"`), putOp("board", "2")}}}
	if r := w.one(steal); code(r) != CodeForbidden || *r.Refusal.Details.Index != 1 || r.Refusal.Details.Key != "board" {
		t.Fatalf("%+v", r.Refusal)
	}
	if e := w.s.Publish().Session("r").Entry(DefaultStore, "pen"); e != nil {
		t.Errorf("the pen is %s", e.Value)
	}
	w.must(single("r", ben, putOp("pen", `"ben"`)))
	w.must(steal)
}

// A lock that is waited for is judged again when the turn comes.
func TestRights_AWaiterIsJudgedWhenItsTurnComes(t *testing.T) {
	w := newWorld(t)
	w.setPolicy("*", `{"roles":{"host":{"all":true},"guest":{"join":true,"lock":{"key":"k","while":{"muted/$user":null}}}}}`)
	host, ben := w.joinedAs("r", "ann", "host"), w.joinedAs("r", "ben", "guest")
	http := withToken("eve", "guest")
	http.Owner = "o"
	fence := w.must(acquireCommand("r", host, 0, 0)).Fence
	for _, by := range []Caller{ben, http, w.joinedAs("r", "dan", "guest")} {
		if r := w.must(acquireCommand("r", by, 5000, 60_000)); r.Waiting == 0 {
			t.Fatalf("%+v", r)
		}
	}
	w.restart()
	w.must(single("r", host, putOp("muted/ben", "true")))
	w.must(single("r", host, putOp("muted/eve", "1")))
	_, out := w.do(single("r", host, Operation{Kind: OpRelease, Key: "k", Fence: fence}))
	var got []Code
	for _, g := range out.WaitEnds {
		got = append(got, code(Result{Refusal: g.Refusal}))
	}
	if want := []Code{CodeForbidden, CodeForbidden, ""}; !slices.Equal(got, want) {
		t.Errorf("the waits ended with %q, want %q", got, want)
	}
}

func TestRights_OfPeers(t *testing.T) {
	w := newWorld(t)
	w.setPolicy("*", `{"roles":{"host":{"all":true},"guest":{"join":true,"write":true},"co":{"join":true,"set_role":"guest"},"out":{"read":true}}}`)
	host, ben, co := w.joinedAs("r", "ann", "host"), w.joinedAs("r", "ben", "guest"), w.joinedAs("r", "dan", "co")
	second := w.joinedAs("r", "ben", "guest")
	set := func(by Caller, peer string, s SetPeer) Command {
		return Command{Kind: CommandSetPeer, Room: "r", Caller: by, Target: peer, SetPeer: &s}
	}
	try := func(what string, cmd Command, want Code) Result {
		t.Helper()
		r := w.one(cmd)
		if code(r) != want {
			t.Errorf("%s: %v, want %q", what, r.Refusal, want)
		}
		return r
	}
	for _, role := range []string{"host", "server", "operator"} {
		try("a co-host makes a "+role, set(co, ben.Peer, SetPeer{Role: &role}), CodeForbidden)
	}
	server := "server"
	try("a host makes a server", set(host, ben.Peer, SetPeer{Role: &server}), CodeForbidden)
	try("a guest makes himself host", set(ben, ben.Peer, SetPeer{Role: new("host")}), CodeForbidden)
	try("a role that the policy does not have", set(host, ben.Peer, SetPeer{Role: new("hots")}), CodeBadRequest)
	try("a guest renames another", set(ben, host.Peer, SetPeer{Name: new("x")}), CodeForbidden)
	try("a guest changes his ref", set(ben, ben.Peer, SetPeer{Ref: new("x")}), CodeForbidden)
	try("a guest renames himself", set(ben, ben.Peer, SetPeer{Name: new("x")}), "")
	try("a guest ends the session", Command{Kind: CommandEnd, Room: "r", Caller: ben}, CodeForbidden)
	try("a guest removes another", Command{Kind: CommandLeave, Room: "r", Caller: ben, Target: host.Peer}, CodeForbidden)

	// A peer that a guest makes is a guest, too, and not somebody without a token, who could do everything.
	join := joinCommand("r")
	join.Caller = ben
	another := Caller{Kind: CallerPeer, Peer: try("a guest joins once more", join, "").Peer}
	if p := w.s.Publish().Session("r").Peer(another.Peer); p.User != "ben" || p.Role != "guest" || p.Token == nil {
		t.Errorf("the guest has made %+v", p)
	}
	try("that peer ends the session", Command{Kind: CommandEnd, Room: "r", Caller: another}, CodeForbidden)

	// A role that was given counts for all peers of the user, and for tokens that come later.
	try("a host gives a role", set(host, ben.Peer, SetPeer{Role: new("co")}), "")
	third := w.joinedAs("r", "ben", "guest")
	http := withToken("ben", "guest")
	for name, by := range map[string]Caller{"the peer": ben, "another tab": second, "a new tab": third, "without a peer": http} {
		try("written by "+name+" after the guest became a co-host", single("r", by, putOp("k", "1")), CodeForbidden)
	}
	auth := Command{Kind: CommandAuth, Room: "r", Caller: ben}
	auth.Caller.Token = &Token{Role: "host"}
	try("a fresh token", auth, "")
	if p := w.s.Publish().Session("r").Peer(ben.Peer); p.Role != "co" {
		t.Errorf("the given role is gone after auth: %s", p.Role)
	}
	auth.Caller.User = "eve"
	try("somebody else's token", auth, CodeForbidden)

	// Who may not be a peer any more may do nothing, but leave.
	try("a host gives a role without join", set(host, co.Peer, SetPeer{Role: new("out")}), "")
	if r := try("a peer that may not be one", set(co, ben.Peer, SetPeer{Role: new("guest")}), CodeForbidden); r.Refusal.Details.Action != "join" {
		t.Errorf("%+v", r.Refusal.Details)
	}
	try("it leaves", Command{Kind: CommandLeave, Room: "r", Caller: co, Target: co.Peer}, "")
}

func TestRights_OnlyABackendBansByName(t *testing.T) {
	w := newWorld(t)
	host := w.joinedAs("r", "ann", "host")
	bar := Command{Kind: CommandBar, Room: "r", Caller: host, Target: "ben"}
	if r := w.one(bar); code(r) != CodeForbidden {
		t.Errorf("a host: %v", r.Refusal)
	}
	bar.Caller = withToken("app", "server")
	w.must(bar)
	join := joinCommand("r")
	join.Caller = withToken("ben", "guest")
	if r := w.one(join); code(r) != CodeForbidden || r.Refusal.Details.Reason != "barred" {
		t.Errorf("the banned user joins: %v", r.Refusal)
	}
	bar.Target = "ann"
	w.must(bar)
	w.due()
	if s := w.s.Publish().Session("r"); s != nil && s.Peer(host.Peer) != nil {
		t.Error("the peer of a banned user is still there")
	}

	old := newWorldAt(t, absentUsersAreBanned-1)
	old.joined("r")
	if r := old.one(bar); code(r) != CodeBadRequest {
		t.Errorf("under earlier rules: %v", r.Refusal)
	}
}

func TestRights_ABarredUserStaysOut(t *testing.T) {
	w := newWorld(t)
	host, ben := w.joinedAs("r", "ann", "host"), w.joinedAs("r", "ben", "guest")
	tab := w.joinedAs("r", "ben", "guest")
	w.must(single("r", ben, putOp("k", "1")))
	remove := Command{Kind: CommandLeave, Room: "r", Caller: host, Target: ben.Peer, Bar: true}
	w.must(remove)
	join := joinCommand("r")
	join.Caller = withToken("ben", "guest")
	attach := Command{Kind: CommandAttach, Room: "r", Attach: &Attach{Peer: tab.Peer, Key: "secret", Node: "n1", Incarnation: 1}}
	barred := func(what string, cmd Command) {
		t.Helper()
		if r := w.one(cmd); code(r) != CodeForbidden || r.Refusal.Details.Reason != "barred" {
			t.Errorf("%s: %+v", what, r.Refusal)
		}
	}
	barred("a new join", join)
	barred("a write of another tab", single("r", tab, putOp("k", "2")))
	barred("a resume of another tab", attach)
	barred("a write without a peer", single("r", withToken("ben", "guest"), putOp("k", "2")))
	w.restart()
	w.due()
	if p := w.s.Publish().Session("r").Peer(tab.Peer); p != nil {
		t.Errorf("the other tab is still there: %+v", p)
	}
	barred("a new join, later", join)
	if r := w.one(Command{Kind: CommandUnbar, Room: "r", Caller: withToken("dan", "guest"), Target: "ben"}); code(r) != CodeForbidden {
		t.Errorf("a guest lifts it: %v", r.Refusal)
	}
	unbar := Command{Kind: CommandUnbar, Room: "r", Caller: host, Target: "ben"}
	w.must(unbar)
	w.must(join)
	if r := w.one(unbar); code(r) != CodeNotFound {
		t.Errorf("lifted twice: %v", r.Refusal)
	}
	remove.Target = w.must(join).Peer
	w.must(remove)
	w.must(Command{Kind: CommandEnd, Room: "r", Caller: host})
	w.must(join) // the next session
	anonymous := w.joined("r")
	remove.Caller, remove.Target = Caller{}, anonymous.Peer
	w.must(remove)
	w.joined("r")
}

func TestRights_RevokedTokens(t *testing.T) {
	for _, by := range []Revoke{{User: "ben", For: 5000}, {Key: "k1", For: 5000}} {
		w := newWorld(t)
		ben := w.joinedAs("r", "ben", "guest")
		w.must(Command{Kind: CommandRevoke, Revoke: &by})
		join := joinCommand("r")
		join.Caller = withToken("ben", "guest")
		attach := Command{Kind: CommandAttach, Room: "r", Attach: &Attach{Peer: ben.Peer, Key: "secret", Node: "n1", Incarnation: 1}}
		for name, cmd := range map[string]Command{"a join": join, "a resume": attach, "a write": single("r", ben, putOp("k", "1"))} {
			if r := w.one(cmd); code(r) != CodeUnauthenticated || r.Refusal.Details.Reason != "revoked" {
				t.Errorf("%s: %+v", name, r.Refusal)
			}
		}
		join.Caller.Token = &Token{Role: "guest", Key: "k1", Issued: (1_700_000_000_000+w.now)/1000 + 1}
		w.must(join)
		w.now += 5000
		w.must(single("r", ben, putOp("k", "1")))
	}
}

func TestPolicy_IsSetWithItsRevision(t *testing.T) {
	w := newWorld(t)
	set := func(rooms, text string, rev *uint64) Result {
		return w.one(Command{Kind: CommandPolicy, Policy: &SetPolicy{Rooms: rooms, Text: []byte(text), IfRev: rev}})
	}
	const any, none = `{"roles":{"guest":{"join":true,"write":true}}}`, `{"roles":{"guest":{"join":true}}}`
	zero := uint64(0)
	first := set("*", any, &zero)
	if r := set("*", none, &zero); code(r) != CodeConflict || r.Refusal.Details.Rev != first.Rev {
		t.Errorf("after revision %d: %+v", first.Rev, r.Refusal)
	}
	ben := w.joinedAs("acme:1", "ben", "guest")
	w.must(single("acme:1", ben, putOp("k", "1")))
	set("acme:*", none, &zero)
	if r := w.one(single("acme:1", ben, putOp("k", "1"))); code(r) != CodeForbidden {
		t.Errorf("the longer pattern does not decide: %v", r.Refusal)
	}
	w.restart()
	if got := w.s.Publish().PolicyFor("acme:1").Rooms; got != "acme:*" {
		t.Errorf("after a restart %q decides", got)
	}
	if r := set("*", `{"roles":{"guest":{"raed":true}}}`, nil); code(r) != CodeBadRequest || r.Refusal.Details.Field != "roles.guest.raed" {
		t.Errorf("%+v", r.Refusal)
	}
	w.must(Command{Kind: CommandPolicy, Policy: &SetPolicy{Rooms: "acme:*"}})
	w.must(single("acme:1", ben, putOp("k", "1")))
	if r := w.one(Command{Kind: CommandPolicy, Caller: withToken("ann", "server"), Policy: &SetPolicy{Rooms: "*"}}); code(r) != CodeForbidden {
		t.Errorf("a server deletes a policy: %v", r.Refusal)
	}
}

func TestPolicy_LimitsAllItsRoomsTogether(t *testing.T) {
	w := newWorld(t)
	w.must(Command{Kind: CommandOpen, Room: "acme:0", Open: &Open{Limits: standardLimits, Idle: 1000}})
	w.setPolicy("acme:*", `{"roles":{"guest":{"join":true,"write":true,"open":true}},"limits":{"rooms":2,"bytes":20,"peers":3}}`)
	limited := func(what string, cmd Command, limit string) {
		t.Helper()
		if r := w.one(cmd); code(r) != CodeLimitExceeded || r.Refusal.Details.Limit != limit || r.Refusal.Details.Reason != "policy" {
			t.Errorf("%s: %+v", what, r.Refusal)
		}
	}
	ben := w.joinedAs("acme:1", "ben", "guest")
	limited("a third room", joinCommand("acme:2"), "rooms")
	w.joined("acme:0")
	w.joined("acme:0")
	limited("a fourth peer", joinCommand("acme:0"), "peers")
	w.must(single("acme:1", ben, putOp("k", `"0123456789"`)))
	limited("more bytes in another room", single("acme:0", Caller{}, putOp("k", `"0123456789"`)), "bytes")
	w.must(single("acme:1", ben, putOp("k", `"0"`)))
	w.must(single("acme:0", Caller{}, putOp("k", `"0123456789"`)))
	w.joined("other")
}
