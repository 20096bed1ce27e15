package fsm

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"conclave/internal/tier"
)

// setWebhook sets a webhook. By default it is for the end of all sessions.
func (w *world) setWebhook(name string, s WebhookSettings) {
	w.t.Helper()
	s.Rooms, s.URL, s.Key = cmp.Or(s.Rooms, "*"), "https://app.example/hook", "results"
	if s.Events == nil {
		s.Events = []NoticeType{NoticeEnded}
	}
	w.must(Command{Kind: CommandWebhook, Webhook: &WebhookChange{Do: WebhookSet, Name: name, Settings: &s}})
}

func (w *world) report(name string, r Report) {
	w.t.Helper()
	w.must(Command{Kind: CommandWebhook, Webhook: &WebhookChange{Do: WebhookReport, Name: name, Report: &r}})
}

func (w *world) leave(room string, peer Caller) {
	w.t.Helper()
	w.must(Command{Kind: CommandLeave, Room: room, Caller: peer, Target: peer.Peer})
}

// finish opens a room with one entry of so many bytes, and ends it.
func (w *world) finish(room string, bytes int) {
	w.t.Helper()
	put := single(room, Caller{}, putOp("k", `"`+strings.Repeat("x", bytes)+`"`))
	put.Open = &Open{Limits: standardLimits, Idle: 1000}
	w.must(put)
	w.must(Command{Kind: CommandEnd, Room: room})
}

func notices(v *View, name string) (all []*Notice) {
	v.Webhook(name).Waiting(0, func(n *Notice) bool {
		all = append(all, n)
		return true
	})
	return all
}

// told describes what waits: "type room store/key=value …".
func told(v *View, name string) string {
	var lines []string
	for _, n := range notices(v, name) {
		line := strings.TrimPrefix(string(n.Type), "session.") + " " + n.Room
		n.Entries(func(store string, e *Entry) bool {
			line += fmt.Sprintf(" %s/%s=%.8s", store, e.Key, e.Value)
			return true
		})
		lines = append(lines, line)
	}
	return strings.Join(lines, "; ")
}

// outboxBytes adds up the notices of all webhooks.
func outboxBytes(v *View) (sum int) {
	add := func(n *Notice) bool {
		sum += n.bytes()
		return true
	}
	for _, w := range v.Webhooks() {
		w.Waiting(0, add)
		w.Kept(add)
	}
	return sum
}

func TestWebhook_GetsWhatItAsksFor(t *testing.T) {
	w := newWorld(t)
	w.setWebhook("all", WebhookSettings{Events: NoticeTypes[:]})
	w.setWebhook("votes", WebhookSettings{Rooms: "class-*", Stores: []string{"votes"}})
	for _, room := range []string{"class-1", "other"} {
		ada := w.joinedAs(room, "ada", "host")
		w.must(single(room, ada, putOp("a", "1")))
		w.must(single(room, ada, Operation{Kind: OpPut, Store: "votes", Key: "ada", Value: []byte("2")}))
		w.must(single(room, ada, Operation{Kind: OpPut, Key: "hand", Value: []byte("3"), Bind: ada.Peer}))
		w.leave(room, ada)
	}
	w.restart()
	const state = " default/a=1 votes/ada=2"
	for name, want := range map[string]string{
		"votes": "ended class-1 votes/ada=2",
		"all": "started class-1; empty class-1" + state + "; ended class-1" + state +
			"; started other; empty other" + state + "; ended other" + state,
	} {
		if got := told(w.s.Publish(), name); got != want {
			t.Errorf("%s is told\n%s\nwant\n%s", name, got, want)
		}
	}
}

func TestWebhook_ARefusedCommandTellsNothing(t *testing.T) {
	w := newWorld(t)
	w.setWebhook("all", WebhookSettings{Events: NoticeTypes[:]})
	put := single("a", Caller{}, Operation{Kind: OpPut, Key: "k", Value: []byte("1"), If: &If{Exists: true}})
	put.Open = &Open{Limits: standardLimits, Idle: 1000}
	if r := w.one(put); code(r) != CodeConflict || told(w.s.Publish(), "all") != "" {
		t.Errorf("after %v it is told: %s", r.Refusal, told(w.s.Publish(), "all"))
	}
}

func TestWebhook_ALaterWriteOfTheSameEntryDoesNotChangeANotice(t *testing.T) {
	w := newWorld(t)
	w.setWebhook("empty", WebhookSettings{Events: []NoticeType{NoticeEmpty}})
	w.must(Command{Kind: CommandOpen, Room: "board", Open: &Open{Limits: standardLimits, Lasting: true}})
	ada := w.joined("board")
	w.do(
		single("board", ada, putOp("k", "1")),
		Command{Kind: CommandLeave, Room: "board", Caller: ada, Target: ada.Peer},
		single("board", Caller{}, putOp("k", "2")),
	)
	if got := told(w.s.Publish(), "empty"); got != "empty board default/k=1" {
		t.Errorf("it is told: %s", got)
	}
}

func TestWebhook_SaysWhoWasThere(t *testing.T) {
	w := newWorld(t)
	w.setWebhook("h", WebhookSettings{})
	begin := w.wall()
	w.joinedAs("a", "ada", "host")
	for range 2 {
		w.now += 10
		bob := w.joinedAs("a", "bob", "guest")
		w.now += 10
		w.leave("a", bob)
		w.restart()
	}
	w.now += 10
	w.must(Command{Kind: CommandEnd, Room: "a"})
	n := notices(w.s.Publish(), "h")[0]
	users, cut := n.Users()
	peers := n.Peers()
	want := []Visit{{"ada", "", begin, begin + 50}, {"bob", "", begin + 10, begin + 40}}
	if peers != 3 || cut || !slices.Equal(users, want) || n.Reason != "ended" {
		t.Errorf("%d peers, %v, cut %v, reason %s", peers, users, cut, n.Reason)
	}
}

func TestWebhook_TheListOfUsersIsBounded(t *testing.T) {
	for lasting, first := range map[bool]string{false: "u0000", true: "u0002"} {
		w := newWorld(t)
		w.setWebhook("h", WebhookSettings{})
		w.must(Command{Kind: CommandOpen, Room: "a", Open: &Open{Limits: standardLimits, Linger: 1e6, Idle: 1e6, Lasting: lasting}})
		for i := range MaxVisits + 2 {
			w.now++
			w.leave("a", w.joinedAs("a", fmt.Sprintf("u%04d", i), "guest"))
		}
		w.must(Command{Kind: CommandEnd, Room: "a"})
		n := notices(w.s.Publish(), "h")[0]
		users, cut := n.Users()
		peers := n.Peers()
		if peers != MaxVisits+2 || len(users) != MaxVisits || !cut || users[0].User != first {
			t.Errorf("lasting %v: %d peers, %d users from %s on, cut %v", lasting, peers, len(users), users[0].User, cut)
		}
	}
}

func TestWebhook_ADeadReceiverStaysWithinItsLimit_NoRace(t *testing.T) {
	tier.Long(t)
	tier.NoRace(t)
	const sessions = 10_000
	w := newWorldAt(t, ThirdRules) // outbox_shares_test.go has the later rules
	w.setWebhook("small", WebhookSettings{MaxBytes: 1 << 20})
	w.setWebhook("large", WebhookSettings{})
	for i := range sessions {
		w.finish(fmt.Sprint("room-", i), 100)
	}
	v := w.s.Publish()
	small := v.Webhook("small")
	left, bytes := small.Outbox()
	all := notices(v, "small")
	if bytes > 1<<20 || left < 1000 || int(small.Counts.Full) != sessions-left || small.Counts.DroppedAt != w.wall() ||
		all[0].Room != fmt.Sprint("room-", sessions-left) {
		t.Errorf("%d wait with %d bytes from %s on; %+v", left, bytes, all[0].Room, small.Counts)
	}
	if left, _ := v.Webhook("large").Outbox(); left != sessions {
		t.Errorf("the other webhook has %d", left)
	}
	if held, _ := v.Totals(); held.Bytes != outboxBytes(v) {
		t.Errorf("the cluster counts %d bytes, the outboxes have %d", held.Bytes, outboxBytes(v))
	}
}

func TestWebhook_TheDefaultLimitFollowsASmallCluster(t *testing.T) {
	w := newWorld(t)
	w.setWebhook("h", WebhookSettings{})
	w.must(Command{Kind: CommandLimits, Limits: &Totals{Bytes: 16 << 20}})
	if v := w.s.Publish(); v.OutboxLimit(v.Webhook("h")) != 4<<20 {
		t.Errorf("the limit is %d", v.OutboxLimit(v.Webhook("h")))
	}
}

func TestWebhook_AStateThatCannotFitCostsNoOtherItsPlace(t *testing.T) {
	w := newWorld(t)
	w.setWebhook("h", WebhookSettings{MaxBytes: MinOutboxBytes})
	w.finish("small", 1)
	w.finish("large", 65_000)
	v := w.s.Publish()
	if got := told(v, "h"); got != `ended small default/k="x"; ended large` || !notices(v, "h")[1].StateLost ||
		v.Webhook("h").Counts != (Deliveries{TooLarge: 1, DroppedAt: w.wall()}) {
		t.Errorf("%s; %+v", got, v.Webhook("h").Counts)
	}
}

func TestWebhook_AReportCountsOnceAndWhatIsKeptGoesFirst(t *testing.T) {
	w := newWorld(t)
	w.setWebhook("h", WebhookSettings{MaxBytes: MinOutboxBytes})
	for _, room := range []string{"waits", "delivered", "gone", "expired", "kept"} {
		w.finish(room, 10_000)
	}
	n, rev := notices(w.s.Publish(), "h"), w.s.rev
	for range 2 {
		for i, fate := range []Fate{FateWaits, FateDelivered, FateGone, FateExpired, FateKept} {
			w.report("h", Report{Fate: fate, Numbers: []uint64{n[i].Number}})
		}
	}
	want := Deliveries{Delivered: 2, Gone: 1, Expired: 1, DroppedAt: w.wall()}
	if h := w.s.Publish().Webhook("h"); h.Counts != want || h.Notice(n[4].Number) == nil || w.s.rev != rev {
		t.Errorf("%+v, kept %v", h.Counts, h.Notice(n[4].Number))
	}
	w.finish("new", 50_000)
	want.Evicted++
	if h := w.s.Publish().Webhook("h"); h.Counts != want || h.Notice(n[4].Number) != nil || h.Notice(n[0].Number) == nil {
		t.Errorf("%+v; %s", h.Counts, told(w.s.Publish(), "h"))
	}
}

func TestWebhook_ABackupHasNoOutboxAndItsWebhooksWait(t *testing.T) {
	w := newWorld(t)
	w.setWebhook("h", WebhookSettings{})
	w.finish("a", 1)
	for name, want := range map[string]int{"backup": 0, "recovery": 1} {
		var file bytes.Buffer
		if err := w.s.Publish().write(&file, &recordWriter{backup: name == "backup"}); err != nil {
			t.Fatal(err)
		}
		v := must(ReadBackup(&file, Continuation{Cluster: "c2", Wall: w.wall()}))
		if n, _ := v.Webhook("h").Outbox(); n != want || !v.Webhook("h").Paused {
			t.Errorf("%s: %d wait, paused: %v", name, n, v.Webhook("h").Paused)
		}
	}
}

func TestWebhook_ASetCanDependOnItsRevision(t *testing.T) {
	set := func(rooms string, ifRev uint64) Command {
		s := &WebhookSettings{Rooms: rooms, URL: "https://app.example/hook", Key: "k", Events: []NoticeType{NoticeEnded}}
		return Command{Kind: CommandWebhook, Webhook: &WebhookChange{Do: WebhookSet, Name: "h", Settings: s, IfRev: &ifRev}}
	}
	w := newWorld(t)
	conflicts := func(cmd Command) {
		t.Helper()
		if no := w.one(cmd).Refusal; no == nil || no.Code != CodeConflict {
			t.Errorf("for the rooms %s: got %v", cmd.Webhook.Settings.Rooms, no)
		}
	}
	conflicts(set("a", 1))
	first := w.must(set("a", 0)).Rev
	conflicts(set("b", 0))
	w.must(set("c", first))
	conflicts(set("d", first))
	if got := w.s.Publish().Webhook("h").Settings.Rooms; got != "c" {
		t.Errorf("the webhook is for %s", got)
	}
}
