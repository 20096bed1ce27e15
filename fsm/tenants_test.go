package fsm

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

const fourRooms = `{"roles":{"guest":{"join":true,"write":true,"open":true}},"limits":{"rooms":4},"reserve":"25%"}`

func openAs(room string, by Caller) Command {
	return Command{Kind: CommandOpen, Room: room, Caller: by, Open: &Open{Limits: standardLimits, Idle: 1000}}
}

func TestTenants_TheLogCountsCommandsThatChangeTheirRooms(t *testing.T) {
	w := worldWithRooms(t, "acme:1", "acme:2", "other")
	w.setPolicy("acme:*", fourRooms)
	guest := withToken("ada", "guest")
	guest.Token.Opens = true
	once := single("acme:1", Caller{}, putOp("once", "1"))
	once.Idem = "key"
	conflict := putOp("once", "2")
	conflict.If = &If{Rev: new(uint64(1))}
	threeRooms := []Operation{putOp("k", "1"), inRoom("acme:2", putOp("k", "1")), inRoom("other", putOp("k", "1"))}
	for _, step := range []struct {
		name string
		cmd  Command
		want []TenantUse
	}{
		{"a backend's write", once, []TenantUse{{Tenant: "acme:*", Writes: 1}}},
		{"its repeat", once, nil},
		{"a conflict", single("acme:1", Caller{}, conflict), nil},
		{"a read", single("acme:1", Caller{}, Operation{Kind: OpGet, Store: "default", Key: "once"}), nil},
		{"a stranger's write", single("acme:1", withToken("eve", "nobody"), putOp("k", "1")), nil},
		{"a guest's write", single("acme:1", guest, putOp("g", "1")), []TenantUse{{Tenant: "acme:*", Writes: 1, GuestWrites: 1}}},
		{"three rooms, undone", txnOf("acme:1", Txn{Then: []Operation{threeRooms[2], conflict}}), nil},
		{"three rooms", txnOf("acme:1", Txn{Then: threeRooms}), []TenantUse{{Tenant: "acme:*", Writes: 1}, {Writes: 1}}},
		{"a third room", openAs("acme:3", Caller{}), []TenantUse{{Tenant: "acme:*", Writes: 1}}},
		{"a guest's fourth room", openAs("acme:4", guest), []TenantUse{{Tenant: "acme:*", Refused: "rooms"}}},
		{"a revocation", Command{Kind: CommandRevoke, Revoke: &Revoke{User: "eve", For: 1000}}, nil},
	} {
		results, out := w.do(step.cmd)
		if diff := cmp.Diff(step.want, out.Batches[0].Tenants); diff != "" {
			t.Errorf("%s, with the refusal %v (-want +got):\n%s", step.name, results[0].Refusal, diff)
		}
	}
}

func TestPolicy_TheRefusalOfALimitNamesTheReserve(t *testing.T) {
	guest := withToken("ada", "guest")
	guest.Token.Opens = true
	for rules, want := range map[int][2]Details{
		FourteenthRules:    {{Reason: "policy", Max: 3}, {Reason: "policy", Max: 3}},
		policyNamesReserve: {{Reason: "reserve", Max: 3}, {Reason: "policy", Max: 4}},
	} {
		w := newWorldAt(t, rules)
		w.setPolicy("*", fourRooms)
		for _, room := range []string{"a", "b", "c"} {
			w.must(openAs(room, guest))
		}
		fourth := w.one(openAs("d", guest)).Refusal
		w.must(openAs("d", withToken("app", "server")))
		for i, no := range []*Refusal{fourth, w.one(openAs("e", guest)).Refusal} {
			if d := no.Details; d.Limit != "rooms" || d.Reason != want[i].Reason || d.Max != want[i].Max {
				t.Errorf("rules %d: got %+v, want %+v", rules, no, want[i])
			}
		}
	}
}

func TestSetPolicy_ARateNeedsItsRules(t *testing.T) {
	text := []byte(`{"roles":{},"limits":{"total_writes_per_s":500}}`)
	set := Command{Kind: CommandPolicy, Policy: &SetPolicy{Rooms: "*", Text: text}}
	no := newWorldAt(t, FourteenthRules).one(set).Refusal
	if no == nil || no.Details.Reason != "rules" || no.Details.Field != "limits.total_writes_per_s" {
		t.Errorf("under rules 14: %+v", no)
	}
	newWorld(t).must(set)
}
