package fsm

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"conclave/internal/tier"
)

// guestOf is a caller with a token whose writes count for its user.
func guestOf(user string) Caller {
	c := withToken(user, "guest")
	c.Address = "k1/" + user
	return c
}

// fill has a caller put about so many bytes into a room. It opens the room first if necessary.
func (w *world) fill(room string, by Caller, bytes int) {
	w.t.Helper()
	w.must(Command{Kind: CommandOpen, Room: room, Open: &Open{Limits: standardLimits, Idle: 3_600_000, Linger: 300_000}})
	for i := 0; bytes > 0; i, bytes = i+1, bytes-60_000 {
		w.must(single(room, by, putOp(fmt.Sprint("k", i), `"`+strings.Repeat("x", min(bytes, 60_000))+`"`)))
	}
}

// visit joins a room and leaves it, which makes a session.empty.
func (w *world) visit(room string, by Caller) {
	w.t.Helper()
	join := joinCommand(room)
	join.Caller = by
	r := w.must(join)
	w.leave(room, Caller{Kind: CallerPeer, Peer: r.Peer, Gen: r.Gen, User: by.User, Address: by.Address})
}

// keepAll reports every waiting notice as delivered with a state_url.
func (w *world) keepAll(name string) {
	w.t.Helper()
	r := Report{Fate: FateKept}
	for _, n := range notices(w.s.Publish(), name) {
		r.Numbers = append(r.Numbers, n.Number)
	}
	w.report(name, r)
}

// holding counts the notices, waiting or kept, of the rooms with a prefix.
func holding(v *View, name, prefix string) (count int) {
	add := func(n *Notice) bool {
		if strings.HasPrefix(n.Room, prefix) {
			count++
		}
		return true
	}
	v.Webhook(name).Waiting(0, add)
	v.Webhook(name).Kept(add)
	return count
}

var emptyAndEnded = []NoticeType{NoticeEmpty, NoticeEnded}

func TestOutbox_OneGuestPushesOutNobodyElse_NoRace(t *testing.T) {
	tier.Long(t)
	tier.NoRace(t)
	mallory := guestOf("mallory")
	floods := map[string]func(w *world){
		"its own large room": func(w *world) {
			w.fill("flood", mallory, 1_000_000)
			for range 70 {
				w.visit("flood", mallory)
			}
		},
		"a room that the backend has filled": func(w *world) {
			w.fill("flood", Caller{}, 1_000_000)
			for range 70 {
				w.visit("flood", mallory)
			}
		},
		"many rooms, each smaller than those of others": func(w *world) {
			for i := range 1000 {
				w.fill(fmt.Sprint("flood-", i), mallory, 10_000)
				w.visit(fmt.Sprint("flood-", i), mallory)
			}
		},
	}
	for name, flood := range floods {
		for _, kept := range []bool{false, true} {
			for rules, want := range map[int]int{ThirdRules: 0, NewestRules: 50} {
				t.Run(fmt.Sprintf("%s, kept %v, rules %d", name, kept, rules), func(t *testing.T) {
					w := newWorldAt(t, rules)
					w.setWebhook("h", WebhookSettings{MaxBytes: 8 << 20, Events: emptyAndEnded})
					for i := range 50 {
						w.finish(fmt.Sprint("other-", i), 40_000)
					}
					if kept {
						w.keepAll("h")
					}
					flood(w)
					v := w.s.Publish()
					if got := holding(v, "h", "other-"); got != want || v.Webhook("h").Counts.Full == 0 {
						t.Errorf("%d results of others are left, want %d; %+v", got, want, v.Webhook("h").Counts)
					}
				})
			}
		}
	}
}

func TestOutbox_AVisitorCostsAHostOnlyTheVisitedRoom(t *testing.T) {
	w, host := newWorld(t), guestOf("host")
	w.setWebhook("h", WebhookSettings{MaxBytes: 4 << 20, Events: emptyAndEnded})
	w.fill("earlier", host, 100_000)
	w.visit("earlier", host)
	w.fill("visited", host, 500_000)
	for range 20 {
		w.visit("visited", guestOf("mallory"))
	}
	v := w.s.Publish()
	if all := notices(v, "h"); holding(v, "h", "earlier") != 1 || all[len(all)-1].Rev() != v.Rev() {
		t.Errorf("the other room, or the newest state, is gone: %s", told(v, "h"))
	}
}

func TestOutbox_OneLargeResultDisplacesStatesThatWereDelivered(t *testing.T) {
	w := newWorld(t)
	w.setWebhook("h", WebhookSettings{MaxBytes: 1 << 20})
	for i := range 20 {
		w.finish(fmt.Sprint("small-", i), 45_000)
	}
	w.keepAll("h")
	w.fill("large", Caller{}, 600_000)
	w.must(Command{Kind: CommandEnd, Room: "large"})
	v := w.s.Publish()
	counts, left := v.Webhook("h").Counts, holding(v, "h", "small-")
	if holding(v, "h", "large") != 1 || counts.Full != 0 || int(counts.Evicted) != 20-left || counts.DroppedAt == 0 ||
		holding(v, "h", "small-0") != 0 || holding(v, "h", "small-19") != 1 {
		t.Errorf("%d small ones are left; %+v", left, counts)
	}
}

func TestOutbox_AllTogetherLeaveRoomForWrites(t *testing.T) {
	const most = 16 << 20
	for rules, want := range map[int]Code{ThirdRules: CodeLimitExceeded, NewestRules: ""} {
		w := newWorldAt(t, rules)
		w.must(Command{Kind: CommandLimits, Limits: &Totals{Bytes: most}})
		w.fill("r", Caller{}, 1)
		w.fill("source", Caller{}, 60_000)
		for i := range 20 {
			w.setWebhook(fmt.Sprint("h", i), WebhookSettings{Events: emptyAndEnded})
		}
		w.setWebhook("quiet", WebhookSettings{Rooms: "quiet"})
		w.finish("quiet", 10_000)
		for i := 0; i < 20 && w.s.held.Bytes < most; i++ {
			w.visit("source", Caller{})
		}
		if got := code(w.one(single("r", Caller{}, putOp("new", `"`+strings.Repeat("x", 1000)+`"`)))); got != want {
			t.Errorf("rules %d: a write gets %q, want %q", rules, got, want)
		}
		if v := w.s.Publish(); rules == NewestRules && (outboxBytes(v) > most/4 || holding(v, "quiet", "") != 1) {
			t.Errorf("the outboxes have %d bytes; the quiet one has %q", outboxBytes(v), told(v, "quiet"))
		}
	}
}

func TestOutbox_KeptResultsGiveWayToWrites(t *testing.T) {
	w := newWorld(t)
	w.must(Command{Kind: CommandLimits, Limits: &Totals{Bytes: 1 << 20}})
	w.setWebhook("h", WebhookSettings{MaxBytes: 1 << 20})
	for i := range 4 {
		w.finish(fmt.Sprint("old-", i), 60_000)
	}
	w.keepAll("h")
	w.fill("r", Caller{}, 960_000)
	v := w.s.Publish()
	if held, most := v.Totals(); held.Bytes > most.Bytes || v.Webhook("h").Counts.Evicted != 3 {
		t.Errorf("the cluster holds %d bytes; %+v", held.Bytes, v.Webhook("h").Counts)
	}
}

func TestOutbox_NewRulesBringFullOutboxesDownToTheirShare(t *testing.T) {
	w := newWorldAt(t, ThirdRules)
	w.must(Command{Kind: CommandLimits, Limits: &Totals{Bytes: 4 << 20}})
	w.setWebhook("h", WebhookSettings{MaxBytes: 3 << 20})
	for i := range 50 {
		w.finish(fmt.Sprint("old-", i), 60_000)
	}
	w.rules = FourthRules
	w.fill("r", Caller{}, 1)
	if held, most := w.s.Publish().AllOutboxes(); held > most || held < most*9/10 || most != 1<<20 {
		t.Errorf("the outboxes hold %d of %d bytes", held, most)
	}
}

// The indices of an outbox are not in snapshots. A replica that has read one must drop the same notices as the others.
func TestOutbox_ARestoredReplicaDropsTheSame_NoRace(t *testing.T) {
	tier.Long(t)
	tier.Exhaustive(t)
	tier.NoRace(t)
	rapid.Check(t, func(t *rapid.T) {
		both := [2]*world{newWorld(t), newWorld(t)}
		for _, w := range both {
			w.must(Command{Kind: CommandLimits, Limits: &Totals{Bytes: 1 << 20}})
			w.setWebhook("a", WebhookSettings{MaxBytes: 200_000, Events: emptyAndEnded})
			w.setWebhook("b", WebhookSettings{MaxBytes: 150_000, Events: emptyAndEnded, Rooms: "r1*"})
		}
		for range 40 {
			step, bytes := rapid.IntRange(0, 9).Draw(t, "step"), rapid.IntRange(1, 30_000).Draw(t, "bytes")
			room := rapid.SampledFrom([]string{"r0", "r1", "r11", "r12"}).Draw(t, "room")
			by := rapid.SampledFrom([]Caller{{}, guestOf("ada"), guestOf("bob")}).Draw(t, "by")
			for _, w := range both {
				if step == 0 {
					w.keepAll("a")
				} else {
					w.fill(room, by, bytes)
					w.visit(room, by)
				}
			}
			if step < 3 {
				both[1].restartAfter(0)
				both[0].due()
			}
			for _, w := range both {
				v := w.s.Publish()
				if held, most := v.AllOutboxes(); held != outboxBytes(v) || held > most {
					t.Fatalf("the outboxes count %d of %d bytes, and have %d", held, most, outboxBytes(v))
				}
			}
			if both[0].hash() != both[1].hash() {
				t.Fatalf("the replicas differ:\n%s\n%s", told(both[0].s.Publish(), "a"), told(both[1].s.Publish(), "a"))
			}
		}
	})
}

// No single user or room of the busy tenant holds as much as one result of the quiet one.
func TestOutbox_ATenantPushesOutNoOtherTenant(t *testing.T) {
	for name, writer := range map[string]func(i int) Caller{
		"rooms that its backend has filled": func(int) Caller { return Caller{} },
		"many users":                        func(i int) Caller { return guestOf(fmt.Sprint("user-", i)) },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			for _, rooms := range []string{"quiet-*", "busy-*"} {
				w.setPolicy(rooms, `{"roles":{"guest":{"all":true}}}`)
			}
			w.setWebhook("h", WebhookSettings{MaxBytes: 1 << 20, Events: emptyAndEnded})
			for i := range 10 {
				w.finish(fmt.Sprint("quiet-", i), 20_000)
			}
			for i := range 100 {
				w.fill(fmt.Sprint("busy-", i), writer(i), 15_000)
				w.visit(fmt.Sprint("busy-", i), guestOf("mallory"))
			}
			v := w.s.Publish()
			if got := holding(v, "h", "quiet-"); got != 10 || v.Webhook("h").Counts.Full == 0 {
				t.Errorf("%d of 10 results of the quiet tenant are left; %+v", got, v.Webhook("h").Counts)
			}
		})
	}
}
