package fsm

import (
	"fmt"
	"strings"
	"testing"

	"conclave/internal/tier"
)

func (w *world) openWith(limits Limits, lasting bool) {
	w.must(Command{Kind: CommandOpen, Room: "r", Open: &Open{Profile: "standard", Limits: limits, Lasting: lasting, Idle: oneDay}})
}

func mergeOfKeys(store, prefix string, n int) Operation {
	op := Operation{Kind: OpMerge, Store: store}
	for i := range n {
		op.Set = append(op.Set, KeyValue{Key: fmt.Sprintf("%s%05d", prefix, i), Value: []byte("1")})
	}
	return op
}

// wantLimit applies a command, which must exceed the limit, or succeed if that is "".
func (w *world) wantLimit(limit string, cmd Command) {
	w.t.Helper()
	no := w.one(cmd).Refusal
	if (no == nil) != (limit == "") || no != nil && no.Details.Limit != limit {
		w.t.Fatalf("got %+v, want the limit %q", no, limit)
	}
}

func TestBackendLimits_ApplyOnlyToBackendsInPersistentRoomsWithBuiltInLimits(t *testing.T) {
	custom := StandardLimits()
	custom.Peers++
	const open = `"roles":{"guest":{"join":true,"read":true,"write":true}}}`
	for name, c := range map[string]struct {
		rules   int
		limits  Limits
		lasting bool
		policy  string
		role    string
		grows   bool
	}{
		"no token":           {NewestRules, StandardLimits(), true, "{", "", true},
		"server":             {NewestRules, StandardLimits(), true, "{", "server", true},
		"operator":           {NewestRules, StandardLimits(), true, "{", "operator", true},
		"guest":              {NewestRules, StandardLimits(), true, "{", "guest", false},
		"peer":               {NewestRules, StandardLimits(), true, "{", "peer", false},
		"temporary room":     {NewestRules, StandardLimits(), false, "{", "", false},
		"custom limits":      {NewestRules, custom, true, "{", "", false},
		"a policy's profile": {NewestRules, StandardLimits(), true, `{"profile":"standard",`, "", false},
		"rules 7":            {SeventhRules, StandardLimits(), true, "{", "", false},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorldAt(t, c.rules)
			w.setPolicy("*", c.policy+open)
			w.openWith(c.limits, c.lasting)
			var by Caller
			if c.role == "peer" {
				by = w.joined("r")
			} else if c.role != "" {
				by = withToken("u", c.role)
			}
			want := "keys_per_store"
			if c.grows {
				want = ""
			}
			w.wantLimit(want, single("r", by, mergeOfKeys(DefaultStore, "", 1001)))
		})
	}
}

func TestBackendLimits_BoundBytesAndLocks(t *testing.T) {
	w := newWorld(t)
	w.openWith(StandardLimits(), true)
	value := `"` + strings.Repeat("x", 64<<10-5) + `"`
	for i := range BackendBytes / (64 << 10) {
		w.must(single("r", Caller{}, putOp(fmt.Sprintf("%03d", i), value)))
	}
	w.wantLimit("session_bytes", single("r", Caller{}, putOp("k", "1")))
	for i := range BackendLocks {
		w.must(leaseCommand(fmt.Sprint(i), "o", "", 1000, 0))
	}
	w.wantLimit("locks", leaseCommand("k", "o", "", 1000, 0))

	custom := LargeLimits()
	custom.Locks++
	if no := w.one(raiseTo("custom", custom)).Refusal; no == nil || no.Details.Reason != "lower_limit" {
		t.Errorf("a profile that cannot hold the room: got %v", no)
	}
	w.must(raiseTo("large", LargeLimits()))
}

func TestBackendLimits_TheClustersLimitStillBinds(t *testing.T) {
	w := newWorld(t)
	w.must(Command{Kind: CommandLimits, Limits: &Totals{Bytes: 1 << 20}})
	w.openWith(StandardLimits(), true)
	w.must(single("r", Caller{}, mergeOfKeys(DefaultStore, "", 3000)))
	w.wantLimit("lasting_bytes", single("r", Caller{}, putOp("k", "1")))
}

func TestBackendLimits_CountTheKeysOfAllStores(t *testing.T) {
	tier.Long(t)
	w := newWorld(t)
	w.openWith(LargeLimits(), true)
	for i := range 10 {
		w.must(single("r", Caller{}, mergeOfKeys(fmt.Sprint("s", i%2), fmt.Sprint(i), BackendKeys/10)))
	}
	w.restartAfter(0)
	w.wantLimit("session_keys", single("r", Caller{}, putOp("k", "1")))
	w.wantLimit("session_keys", single("r", w.joined("r"), putOp("k", "1")))
	w.must(single("r", Caller{}, mergeOfKeys("s0", "0", 1)))

	w = newWorld(t) // what the profile allows stays possible
	w.openWith(LargeLimits(), true)
	for i := range 8 {
		w.must(single("r", Caller{}, mergeOfKeys(fmt.Sprint("s", i), "", MaxStoreKeys)))
	}
	w.wantLimit("session_keys", single("r", Caller{}, mergeOfKeys("s0", "more", 1)))
}

func TestBackendLimits_OneCommandStaysSmall(t *testing.T) {
	w := newWorld(t)
	w.openWith(StandardLimits(), true)
	for _, prefix := range []string{"a", "b", "c"} {
		w.must(single("r", Caller{}, mergeOfKeys(DefaultStore, prefix, MaxStoreKeys/2+1)))
	}
	under := func(prefix string) Operation {
		return Operation{Kind: OpDeletePrefix, Store: DefaultStore, Key: prefix}
	}
	s := w.s.Publish().Session("r")
	for _, op := range []Operation{under(""), {Kind: OpReplace, Store: DefaultStore}} {
		cmd := single("r", Caller{}, op)
		w.wantLimit("command_keys", cmd)
		if cost := max(w.one(cmd).Cost, s.Cost(cmd.Txn, nil)); cost > 4*entryCost {
			t.Errorf("a refusal costs %d", cost)
		}
	}
	if cost := s.Cost(&Txn{Then: []Operation{under("a0000")}}, nil); cost > 20*entryCost {
		t.Errorf("deleting ten keys is estimated at %d", cost)
	}
	w.wantLimit("command_keys", Command{Kind: CommandTxn, Room: "r", Txn: &Txn{Then: []Operation{under("a"), under("b")}}})
	if got := w.s.Publish().Session("r").Counts(); got != s.Counts() {
		t.Errorf("a refusal has left %+v", got)
	}
	w.must(single("r", Caller{}, under("a")))
	w.must(single("r", Caller{}, under("b")))
}
