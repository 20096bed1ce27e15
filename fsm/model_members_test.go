package fsm

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// clubModel is the naive model of a private room under privatePolicy: after every revision, it looks at every peer.
type clubModel struct {
	*checked
	keys     map[[2]string]clubKey // by store and key
	peers    map[string]*clubPeer
	assigned map[string]string // roles, by user
	seen     map[string]int
}

type clubKey struct {
	expires int64
	bound   string
}

type clubPeer struct {
	Caller
	tokenRole string
	dismissed bool
}

var clubUsers = []string{"ada", "bob", "cy"}

func TestG13_Model_Members(t *testing.T) {
	seen := map[string]int{}
	rapid.Check(t, func(t *rapid.T) {
		m := &clubModel{
			checked: &checked{world: privateRoom(t)}, keys: map[[2]string]clubKey{}, peers: map[string]*clubPeer{},
			assigned: map[string]string{}, seen: seen,
		}
		m.must(Command{Kind: CommandOpen, Room: "b", Open: &Open{Limits: standardLimits, Lasting: true}})
		for range 4 { // or most histories would have nobody to dismiss
			m.add(t)
			m.join(t)
		}
		for range 3 {
			t.Repeat(map[string]func(*rapid.T){
				"add": m.add, "add another": m.add, "remove": m.remove, "join": m.join, "join again": m.join, "write": m.write,
				"reconnect": m.reconnect, "leave": m.leave, "assign": m.assign, "time": m.time, "": m.compare,
			})
		}
		m.finish()
	})
	t.Log(seen)
	for _, way := range []string{"delete", "prefix", "replace", "merge", "another room", "expired", "unbound"} {
		if seen[way] == 0 && !testing.Short() {
			t.Errorf("no peer was dismissed by %q: %v", way, seen)
		}
	}
}

func (m *clubModel) isMember(user, tokenRole string) bool {
	needs := map[string][2]string{"user": {DefaultStore, "member/" + user}, "staff": {"staff", user}}
	for _, role := range []string{tokenRole, m.assigned[user]} {
		if key, private := needs[role]; private {
			if _, ok := m.keys[key]; !ok {
				return false
			}
		}
	}
	return true
}

// unlist deletes keys in one revision.
func (m *clubModel) unlist(way string, gone func([2]string, clubKey) bool) {
	for key, k := range maps.Clone(m.keys) {
		if gone(key, k) {
			delete(m.keys, key)
			m.dismiss(way, key)
		}
	}
}

// dismiss looks at the peers of the user whose key was deleted.
func (m *clubModel) dismiss(way string, key [2]string) {
	for _, p := range m.peers {
		if p.User == strings.TrimPrefix(key[1], "member/") && !p.dismissed && !m.isMember(p.User, p.tokenRole) {
			p.dismissed = true
			m.seen[way]++
		}
	}
}

func (m *clubModel) drawKey(t *rapid.T) [2]string {
	user := rapid.SampledFrom(clubUsers).Draw(t, "user")
	return rapid.SampledFrom([][2]string{{DefaultStore, "member/" + user}, {DefaultStore, "member/" + user}, {"staff", user}}).Draw(t, "key")
}

func (m *clubModel) drawPeer(t *rapid.T) *clubPeer {
	if len(m.peers) == 0 {
		t.Skip("no peer")
	}
	return m.peers[rapid.SampledFrom(slices.Sorted(maps.Keys(m.peers))).Draw(t, "peer")]
}

func (m *clubModel) add(t *rapid.T) {
	key := m.drawKey(t)
	op, added := Operation{Kind: OpPut, Store: key[0], Key: key[1], Value: []byte("1")}, clubKey{}
	switch end := rapid.IntRange(0, 3).Draw(t, "end"); {
	case end == 1:
		op.TTL, added.expires = 200, m.now+200
	case end == 2 && len(m.peers) > 0:
		op.Bind = m.drawPeer(t).Peer
		added.bound = op.Bind
	}
	ops := []Operation{op}
	if rapid.Bool().Draw(t, "delete first") { // that is no removal
		ops = []Operation{{Kind: OpDelete, Store: key[0], Key: key[1]}, op}
	}
	m.must(Command{Kind: CommandTxn, Room: "a", Txn: &Txn{Then: ops}})
	_, existed := m.keys[key]
	m.keys[key] = added
	if existed && len(ops) > 1 {
		m.dismiss("rewrite", key) // only a peer that an assigned role has shut out already
	}
}

func (m *clubModel) remove(t *rapid.T) {
	key := m.drawKey(t)
	op, room := Operation{Kind: OpDelete, Store: key[0], Key: key[1]}, "a"
	gone := func(k [2]string, _ clubKey) bool { return k == key }
	wholeStore := func(k [2]string, _ clubKey) bool { return k[0] == key[0] }
	way := rapid.SampledFrom([]string{"delete", "prefix", "replace", "merge", "another room"}).Draw(t, "way")
	switch way {
	case "prefix":
		op.Kind, op.Key, gone = OpDeletePrefix, "", wholeStore
	case "replace":
		op.Kind, op.Key, gone = OpReplace, "", wholeStore
	case "merge":
		op.Kind, op.Key, op.Delete = OpMerge, "", []string{key[1]}
	case "another room":
		op.Room, room = "a", "b"
	}
	m.must(Command{Kind: CommandTxn, Room: room, Txn: &Txn{Then: []Operation{op}}})
	m.unlist(way, gone)
}

// expect applies a command that is allowed only to a member.
func (m *clubModel) expect(cmd Command, member bool) Result {
	m.t.Helper()
	r := m.one(cmd)
	if member && r.Refusal != nil || !member && !r.Refusal.IsNotAMember() {
		m.t.Fatalf("%+v of a member (%t): %+v", cmd, member, r.Refusal)
	}
	return r
}

func (m *clubModel) join(t *rapid.T) {
	user, role := rapid.SampledFrom(clubUsers).Draw(t, "user"), rapid.SampledFrom([]string{"user", "user", "staff", "visitor"}).Draw(t, "role")
	cmd := joinCommand("a")
	cmd.Caller = withToken(user, role)
	if r := m.expect(cmd, m.isMember(user, role)); r.Refusal == nil {
		m.peers[r.Peer] = &clubPeer{Caller: Caller{Kind: CallerPeer, Peer: r.Peer, User: user}, tokenRole: role}
	}
}

func (m *clubModel) write(t *rapid.T) {
	p, op := m.drawPeer(t), Operation{Kind: OpPut, Store: "posts", Key: "k", Value: []byte("1")}
	member := m.isMember(p.User, p.tokenRole)
	m.expect(single("a", p.Caller, op), member && !p.dismissed)
	m.expect(single("a", withToken(p.User, p.tokenRole), op), member)
}

func (m *clubModel) reconnect(t *rapid.T) {
	p := m.drawPeer(t)
	attach := Command{Kind: CommandAttach, Room: "a", Attach: &Attach{Peer: p.Peer, Key: "secret", Node: "n1", Incarnation: 1}}
	if !p.dismissed {
		m.expect(attach, m.isMember(p.User, p.tokenRole))
		return
	}
	if r := m.one(attach); code(r) != CodeNotFound {
		t.Fatalf("the attach of a dismissed peer: %+v", r)
	}
	by := p.Caller
	by.Gen = m.s.Publish().Session("a").Peer(p.Peer).Gen
	m.must(Command{Kind: CommandDetach, Room: "a", Caller: by, Target: p.Peer}) // it gets no grace period
	m.left(p.Peer)
}

func (m *clubModel) leave(t *rapid.T) {
	p := m.drawPeer(t)
	m.must(Command{Kind: CommandLeave, Room: "a", Caller: p.Caller, Target: p.Peer})
	m.left(p.Peer)
}

func (m *clubModel) left(peer string) {
	delete(m.peers, peer)
	m.unlist("unbound", func(_ [2]string, k clubKey) bool { return k.bound == peer })
}

func (m *clubModel) assign(t *rapid.T) {
	p, role := m.drawPeer(t), rapid.SampledFrom([]string{"host", "host", "staff"}).Draw(t, "role")
	m.must(Command{Kind: CommandSetPeer, Room: "a", Target: p.Peer, SetPeer: &SetPeer{Role: &role}})
	m.assigned[p.User] = role
}

// time fires the timers that are due now. Those that they set wait for the next time.
func (m *clubModel) time(t *rapid.T) {
	m.now += int64(rapid.IntRange(100, 700).Draw(t, "ms"))
	leaving := slices.DeleteFunc(slices.Sorted(maps.Keys(m.peers)), func(id string) bool { return !m.peers[id].dismissed })
	for _, f := range m.due().Frames {
		for _, e := range f.Frame.Events {
			if e.Type == EventPeer && e.Reason != "removed" {
				t.Fatalf("a peer has left with the reason %q", e.Reason)
			}
		}
	}
	for _, id := range leaving {
		m.left(id)
	}
	m.unlist("expired", func(_ [2]string, k clubKey) bool { return k.expires != 0 && k.expires <= m.now })
}

func (m *clubModel) compare(*rapid.T) {
	got, want := map[string]bool{}, map[string]bool{}
	m.s.Publish().Session("a").Peers(func(p *Peer) bool {
		got[p.ID] = p.Deadline != 0
		return true
	})
	for id, p := range m.peers {
		want[id] = p.dismissed
	}
	m.equal("the peers, and whether they are about to leave", got, want)
}
