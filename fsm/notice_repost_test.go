package fsm

import (
	"fmt"
	"strings"
	"testing"
)

func (w *world) writeLasting(room string, bytes int) {
	w.must(openLasting(room, Caller{}, 0))
	w.must(single(room, Caller{}, putOp("k", `"`+strings.Repeat("x", bytes)+`"`)))
}

func (w *world) waitingRooms(webhook string) (rooms []string) {
	w.s.Publish().Webhook(webhook).Waiting(0, func(n *Notice) bool {
		rooms = append(rooms, n.Room)
		return true
	})
	return rooms
}

func TestOutbox_MayTakeAQuarterOfTheCluster(t *testing.T) {
	for rules, want := range map[int]int{NinthRules: 8 << 20, NewestRules: 32 << 20} {
		w := newWorldAt(t, rules)
		w.must(Command{Kind: CommandLimits, Limits: &Totals{Bytes: 128 << 20}})
		w.setWebhook("h", WebhookSettings{})
		if v := w.s.Publish(); v.OutboxLimit(v.Webhook("h")) != want {
			t.Errorf("rules %d: the outbox may have %d bytes, want %d", rules, v.OutboxLimit(v.Webhook("h")), want)
		}
	}
}

func TestRepost_EveryChangeArrivesWithoutAnotherWrite(t *testing.T) {
	for rules, want := range map[int]int{NinthRules: 5, NewestRules: 30} {
		w := newWorldAt(t, rules)
		w.setWebhook("h", WebhookSettings{Events: []NoticeType{NoticeChanged}, MaxBytes: MinOutboxBytes})
		for i := range 30 {
			w.writeLasting(fmt.Sprint("r", i), 10<<10)
		}
		arrived := 0
		for range 60 {
			w.after(changedEvery)
			arrived += len(w.waitingRooms("h"))
			w.deliverAll()
			w.restart()
		}
		if dropped := w.s.Publish().Webhook("h").Counts.Full; arrived != want || dropped != 25 {
			t.Errorf("rules %d: %d arrived, want %d; %d were dropped, want 25", rules, arrived, want, dropped)
		}
	}
}

// Rooms that were dropped together must not try again together: only one outbox of them would fit each time.
func TestRepost_RoomsTryAtDifferentTimes(t *testing.T) {
	const rooms = 100 // twenty times what the outbox holds
	w := newWorld(t)
	w.setWebhook("h", WebhookSettings{Events: []NoticeType{NoticeChanged}, MaxBytes: MinOutboxBytes})
	for i := range rooms {
		w.writeLasting(fmt.Sprint("r", i), 10<<10)
	}
	arrived := 0
	for start := w.now; w.now < start+10*60_000; {
		w.after(2_000)
		arrived += len(w.waitingRooms("h"))
		w.deliverAll()
	}
	if arrived != rooms {
		t.Errorf("%d of %d changes have arrived after ten minutes", arrived, rooms)
	}
}

// pushedOut returns a world in which final states fill the outbox of h, and have pushed out the change of the room r.
func pushedOut(t *testing.T) *world {
	w := newWorld(t)
	w.setWebhook("h", WebhookSettings{Events: []NoticeType{NoticeChanged, NoticeEnded}, MaxBytes: MinOutboxBytes})
	w.writeLasting("r", 30<<10)
	w.after(changedAfter)
	w.writeLasting("call", 50<<10)
	_, out := w.do(Command{Kind: CommandEnd, Room: "call"})
	if d := out.Deadlines; len(d) != 1 || d[0].Timer.Room != "r" || d[0].At != w.now+changedEvery {
		t.Fatalf("the leader is not told of the repost: %+v", d)
	}
	return w
}

func TestRepost_BacksOffAndEvictsNothingThatWaits(t *testing.T) {
	w := pushedOut(t)
	var minutes []int64
	for range 6 {
		u := w.s.Publish().Session("r").untold
		wait := u.due() - w.now
		if wait < changedEvery || wait > u.Backoff {
			t.Errorf("a pause of %d ms with a backoff of %d ms", wait, u.Backoff)
		}
		minutes = append(minutes, u.Backoff/60_000)
		w.after(wait)
	}
	if got := fmt.Sprint(minutes, w.waitingRooms("h")); got != "[1 2 4 8 10 10] [call]" {
		t.Fatalf("the longest pauses, and what waits: %s", got)
	}
	w.report("h", Report{Fate: FateKept, Numbers: []uint64{notices(w.s.Publish(), "h")[0].Number}})
	w.after(maxRepostBackoff)
	if got, counts := w.waitingRooms("h"), w.s.Publish().Webhook("h").Counts; fmt.Sprint(got) != "[r]" ||
		counts.Evicted != 1 || counts.Full != 1 {
		t.Errorf("in place of a delivered state waits %v, with the counts %+v", got, counts)
	}
}

func TestRepost_DoesNotDelayAnotherWebhook(t *testing.T) {
	w := pushedOut(t)
	w.setWebhook("healthy", WebhookSettings{Events: []NoticeType{NoticeChanged}})
	for range 5 { // the write comes right after an attempt that has failed
		w.after(w.s.Publish().Session("r").untold.due() - w.now)
	}
	w.must(single("r", Caller{}, putOp("more", "1")))
	w.after(changedAfter)
	if got := w.waitingRooms("healthy"); len(got) != 1 {
		t.Errorf("the healthy webhook has %v", got)
	}
}

func TestRepost_TheEndOfASessionSendsWhatWasDropped(t *testing.T) {
	w := newWorld(t)
	w.setWebhook("h", WebhookSettings{Events: []NoticeType{NoticeChanged}, MaxBytes: MinOutboxBytes})
	for _, room := range []string{"first", "second"} {
		w.writeLasting(room, 40<<10)
		w.after(changedAfter)
	}
	w.deliverAll()
	w.must(Command{Kind: CommandEnd, Room: "first"})
	if got := fmt.Sprint(w.waitingRooms("h")); got != "[first]" {
		t.Errorf("%s waits", got)
	}
}
