package fsm

import (
	"fmt"
	"testing"
)

func TestReserve_CoversTheClustersTotalsAndALocksQueue(t *testing.T) {
	join := func(by Caller) Command {
		cmd := joinCommand("r")
		cmd.Caller, cmd.Client, cmd.Request = by, by.User, 1
		return cmd
	}
	for limit, test := range map[string]struct {
		totals Totals
		ask    func(Caller) Command
	}{
		"peers": {Totals{Peers: 10}, join},
		"bytes": {Totals{Bytes: 200_000}, join},
		"rooms": {Totals{Rooms: 10}, func(by Caller) Command { return openLasting(by.User, by, 0) }},
		"lock_waiters": {Totals{}, func(by Caller) Command {
			by.Owner = by.User
			return Command{Kind: CommandAcquire, Room: "r", Caller: by, Acquire: &Acquire{
				Store: DefaultStore, Key: "mic", Wait: 60_000, Lock: LockRequest{TTL: 60_000},
			}}
		}},
	} {
		for _, rules := range []int{FifthRules, NewestRules} {
			w := newWorldAt(t, rules)
			w.setPolicy("*", `{"reserve":"20%","roles":{"host":{"all":true},"guest":{"join":true,"lock":true,"open":true}}}`)
			w.must(Command{Kind: CommandLimits, Limits: &test.totals})
			open := openLasting("r", Caller{}, 0)
			open.Open.Limits.LockWaiters, open.Open.Limits.Peers = 10, 10_000
			w.must(open)
			var no *Refusal
			for i := 0; no == nil; i++ {
				no = w.one(test.ask(withToken(fmt.Sprint("guest", i), "guest"))).Refusal
			}
			host, reserves := w.one(test.ask(withToken("the-host-himself", "host"))).Refusal, rules > FifthRules
			if (no.Details.Reason == "reserve") != reserves || (host == nil) != reserves {
				t.Errorf("%s, rules %d: the last guest got %v, and the host %v", limit, rules, no, host)
			}
		}
	}
}
