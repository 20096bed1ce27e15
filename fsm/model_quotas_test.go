package fsm

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"conclave/internal/tier"
)

// This is the naive model of the words of quotaRules. It applies a request to a copy of all entries, and then compares the
// copy with the original.

// naiveSale has the lines of the role guest. A limit of 0 is none.
type naiveSale struct {
	seats   []naiveClaim // claim: seat/*
	tickets int          // create: ticket/$user, with this max_total
	steps   [2]int       // write: n, with this min and max as its step
	most    int          // the max of its value
}

type naiveClaim struct {
	maxKeys, maxTotal, seconds int
	exists                     bool // map/*, which has 1, 2 and 3
}

type saleEntry struct {
	value       int
	peer, owner string // to which it is bound
	expires     int64
}

func drawNaiveSale(t *rapid.T) (p naiveSale) {
	oneOf := func(label string, values ...int) int { return rapid.SampledFrom(values).Draw(t, label) }
	for range oneOf("claim lines", 1, 1, 2) {
		p.seats = append(p.seats, naiveClaim{
			oneOf("max_keys", 1, 2, 0), oneOf("max_total", 0, 2, 3), oneOf("max_ttl", 2, 5, 0), oneOf("exists", 1, 0) == 1,
		})
	}
	p.tickets, p.most = oneOf("tickets", 1, 2), oneOf("max", 3, 100)
	p.steps = [2]int{oneOf("least step", 1, -1), oneOf("greatest step", 1, 2)}
	return p
}

func (p naiveSale) text() string {
	var claims []map[string]any
	for _, l := range p.seats {
		line := map[string]any{
			"key": "seat/*", "max_keys": l.maxKeys, "max_total": l.maxTotal, "max_ttl": fmt.Sprint(l.seconds, "s"),
			"exists": map[bool]any{true: "map/*", false: 0}[l.exists],
		}
		maps.DeleteFunc(line, func(_ string, v any) bool { return v == 0 || v == "0s" })
		claims = append(claims, line)
	}
	return fmt.Sprintf(`{"roles":{"guest":{"join":true,"read":true,"claim":%s,"create":{"key":"ticket/$user","max_total":%d},
		"write":{"key":"n","step":{"min":%d,"max":%d},"value":{"min":0,"max":%d}}}}}`,
		must(json.Marshal(claims)), p.tickets, p.steps[0], p.steps[1], p.most)
}

// saleRequest is a request of one user.
type saleRequest struct {
	policy        naiveSale
	user          string
	now           int64
	before, after map[string]saleEntry
	taken         []takenSeat
	stepped       bool
	lost          map[string]lostSeat // by user and key
	made          map[string]bool     // the keys that this request has created
}

type lostSeat struct{ expires, at int64 }

// takenSeat has the lines of which one must allow the number of seats in the end.
type takenSeat struct {
	key   string
	lines []naiveClaim
}

func (r *saleRequest) operation(op *Operation) (refusal string) {
	old, exists := r.after[op.Key]
	given, _ := strconv.Atoi(string(op.Value))
	switch {
	case op.Key == "n" && op.Kind != OpDelete:
		if op.Kind == OpAdd {
			given += old.value
		}
		if given < 0 || given > r.policy.most {
			return "value"
		}
		r.after["n"], r.stepped = saleEntry{value: given}, true
	case op.Key == "ticket/"+r.user && op.Kind == OpPut && !exists:
		r.after[op.Key] = saleEntry{value: given}
	case !strings.HasPrefix(op.Key, "seat/"):
		return "no line"
	case op.Kind == OpPut:
		return r.claim(op)
	case exists && old.owner != r.user:
		return "no line"
	default:
		if old.expires != 0 && !r.made[op.Key] {
			r.lost[r.user+op.Key] = lostSeat{old.expires, r.now}
		}
		delete(r.after, op.Key)
	}
	return ""
}

func (r *saleRequest) claim(op *Operation) (refusal string) {
	lines := slices.DeleteFunc(slices.Clone(r.policy.seats), func(l naiveClaim) bool { return l.exists && op.Key == "seat/9" })
	if len(lines) == 0 {
		return "exists"
	}
	if old, exists := r.after[op.Key]; exists && old.owner != r.user {
		return "no line"
	}
	const never = 1 << 60
	had, asked := r.before[op.Key], int64(never)
	if op.TTL > 0 {
		asked = r.now + op.TTL
	}
	deadline := had.expires
	if lost, ok := r.lost[r.user+op.Key]; ok && had.owner != r.user && r.now < lost.at+5000 {
		deadline = lost.expires
		if deadline <= r.now && !slices.ContainsFunc(lines, func(l naiveClaim) bool { return l.seconds == 0 }) {
			return "max_ttl"
		}
	}
	if _, exists := r.after[op.Key]; !exists {
		r.made[op.Key] = true
	}
	latest := func(l naiveClaim) int64 {
		if l.seconds == 0 {
			return never
		}
		return min(r.now+int64(l.seconds)*1000, cmp.Or(deadline, never))
	}
	ends := min(asked, latest(slices.MaxFunc(lines, func(a, b naiveClaim) int { return cmp.Compare(latest(a), latest(b)) })))
	r.after[op.Key] = saleEntry{1, op.Bind, r.user, ends % never}
	if had.owner != r.user || ends > cmp.Or(had.expires, never) {
		r.taken = append(r.taken, takenSeat{op.Key, slices.DeleteFunc(lines, func(l naiveClaim) bool { return latest(l) < ends })})
	}
	return ""
}

// result judges the entries after the last operation.
func (r *saleRequest) result() (refusal string) {
	count := func(prefix, owner string) (n int) {
		for key, e := range r.after {
			if strings.HasPrefix(key, prefix) && (owner == "" || e.owner == owner) {
				n++
			}
		}
		return n
	}
	for _, seat := range r.taken {
		if _, stays := r.after[seat.key]; stays && !slices.ContainsFunc(seat.lines, func(l naiveClaim) bool {
			return count("seat/", r.user) <= cmp.Or(l.maxKeys, 99) && count("seat/", "") <= cmp.Or(l.maxTotal, 99)
		}) {
			return "max_"
		}
	}
	if count("ticket/", "") > r.policy.tickets {
		return "max_total"
	}
	_, existed := r.before["n"]
	step := r.after["n"].value - r.before["n"].value
	if (step != 0 || r.stepped && existed) && (step < r.policy.steps[0] || step > r.policy.steps[1]) {
		return "step"
	}
	return ""
}

func drawSaleOperation(t *rapid.T, caller Caller) Operation {
	number := func(values ...int) []byte { return fmt.Append(nil, rapid.SampledFrom(values).Draw(t, "number")) }
	seat := rapid.SampledFrom([]string{"seat/1", "seat/2", "seat/3", "seat/9"}).Draw(t, "seat")
	ttl := rapid.SampledFrom([]int64{0, 0, 1000, 4000, 60_000}).Draw(t, "ttl")
	take := Operation{Kind: OpPut, Key: seat, Value: []byte("1"), Bind: caller.Peer, TTL: ttl}
	op := rapid.SampledFrom([]Operation{
		take, take, take,
		{Kind: OpDelete, Key: seat},
		{Kind: OpAdd, Key: "n", Value: number(1, 1, -1, 2)},
		{Kind: OpAdd, Key: "n", Value: number(1, -1)},
		{Kind: OpPut, Key: "n", Value: number(0, 1, 2, 50)},
		{Kind: OpDelete, Key: "n"},
		{Kind: OpPut, Key: "ticket/" + caller.User, Value: []byte("1")},
	}).Draw(t, "operation")
	op.Store = DefaultStore
	return op
}

func TestState_ModelOfQuotaRules_NoRace(t *testing.T) {
	tier.NoRace(t)
	seen := map[string]int{}
	rapid.Check(t, func(t *rapid.T) {
		w, policy, entries := newWorld(t), drawNaiveSale(t), map[string]saleEntry{}
		lost := map[string]lostSeat{}
		w.setPolicy("*", policy.text())
		w.must(openLasting("r", Caller{}, 0))
		var peers []Caller
		for _, user := range []string{"ada", "ada", "bob", "cy"} {
			peers = append(peers, w.joinedAs("r", user, "guest"))
			peers[len(peers)-1].User = user
		}
		w.do(single("r", Caller{}, putOp("map/1", "1")), single("r", Caller{}, putOp("map/2", "1")),
			single("r", Caller{}, putOp("map/3", "1")))
		write := func(t *rapid.T) {
			caller := rapid.SampledFrom(peers).Draw(t, "peer")
			r := &saleRequest{policy: policy, user: caller.User, now: w.now, before: entries, after: maps.Clone(entries)}
			r.lost, r.made = maps.Clone(lost), map[string]bool{}
			ops, want := make([]Operation, rapid.SampledFrom([]int{1, 1, 2, 3}).Draw(t, "operations")), ""
			for i := range ops {
				ops[i] = drawSaleOperation(t, caller)
				want = cmp.Or(want, r.operation(&ops[i]))
			}
			want = cmp.Or(want, r.result())
			got := ""
			cmd := Command{Kind: CommandTxn, Room: "r", Caller: caller, Txn: &Txn{Then: ops, Single: len(ops) == 1}}
			if no := w.one(cmd).Refusal; no != nil {
				got = cmp.Or(no.Details.Limit, no.Details.Reason, "no line")
			}
			if (got == "") != (want == "") || len(ops) == 1 && !strings.HasPrefix(got, want) {
				t.Fatalf("%s under %s: %+v: got %q, want %q", caller.User, policy.text(), ops, got, want)
			}
			if seen[got]++; want == "" {
				entries, lost = r.after, r.lost
			}
		}
		t.Repeat(map[string]func(*rapid.T){
			"write 1": write, "write 2": write, "write 3": write, "write 4": write,
			"restart": func(*rapid.T) { w.restart() },
			"time": func(t *rapid.T) {
				w.now += rapid.SampledFrom([]int64{1, 999, 1000, 3000}).Draw(t, "ms")
				w.due()
				for key, e := range entries {
					if e.expires != 0 && e.expires <= w.now {
						lost[e.owner+key] = lostSeat{e.expires, w.now}
						delete(entries, key)
					}
				}
			},
			"": func(t *rapid.T) {
				got, s := map[string]saleEntry{}, w.s.Publish().Session("r")
				s.Entries(DefaultStore, "", "map/3", func(e *Entry) bool {
					seen := saleEntry{value: must(strconv.Atoi(string(e.Value))), peer: e.Bound, expires: e.Expires}
					if e.Bound != "" {
						seen.owner = s.Peer(e.Bound).User
					}
					if e.Expires != 0 && e.ExpiresAt-e.At != e.Expires-(e.At-w.wall()+w.now) {
						t.Fatalf("%+v does not tell the time that was left", e)
					}
					got[e.Key] = seen
					return true
				})
				if !maps.Equal(got, entries) {
					t.Fatalf("under %s: got %v, want %v", policy.text(), got, entries)
				}
			},
		})
	})
	t.Log(seen)
	for _, what := range []string{"", "no line", "exists", "value", "step", "max_keys", "max_total", "max_ttl"} {
		if !t.Failed() && !testing.Short() && seen[what] < 3 {
			t.Errorf("%q has occurred %d times", what, seen[what])
		}
	}
}
