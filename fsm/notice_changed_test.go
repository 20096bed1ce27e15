package fsm

import (
	"fmt"
	"strings"
	"testing"
)

// after lets time pass, and returns what then waits for the webhook h.
func (w *world) after(ms int64) string {
	w.now += ms
	w.due()
	return told(w.s.Publish(), "h")
}

func (w *world) deliverAll() {
	for _, n := range notices(w.s.Publish(), "h") {
		w.report("h", Report{Fate: FateDelivered, Numbers: []uint64{n.Number}})
	}
}

func TestChanged_AtMostOnceAMinuteAndAfterTheLastChange(t *testing.T) {
	w := newWorld(t)
	w.setWebhook("h", WebhookSettings{Events: []NoticeType{NoticeChanged}})
	w.must(openLasting("r", Caller{}, 0))
	put := func(value string) { w.must(single("r", Caller{}, putOp("k", value))) }
	want := func(ms int64, want string) {
		t.Helper()
		if got := w.after(ms); got != want {
			t.Fatalf("at %d ms waits %q, want %q", w.now, got, want)
		}
	}
	want(changedEvery, "")
	_, out := w.do(single("r", Caller{}, putOp("k", "1")))
	if d := out.Deadlines; len(d) == 0 || d[0].Timer.Kind != ControlTellChanged {
		t.Fatalf("the leader is not told of the timer: %+v", d)
	}
	put("2")
	want(changedAfter, "changed r default/k=2")
	put("3")
	want(0, "changed r default/k=2") // a later write does not change a notice
	w.deliverAll()
	w.restart()
	want(changedEvery-1, "")
	want(1, "changed r default/k=3")
	put("4")
	w.restart()
	want(changedEvery, "changed r default/k=4") // in place of the one that still waited
	if n := w.s.Publish().Webhook("h").Counts; n.DroppedAt != 0 {
		t.Errorf("a replaced notice counts as dropped: %+v", n)
	}
	w.deliverAll()
	w.must(single("r", Caller{}, sayOp("chat", "no entry changes")))
	want(10*changedEvery, "")
	w.must(single("r", Caller{}, Operation{Kind: OpDelete, Key: "k"}))
	want(changedAfter, "changed r")
}

func TestChanged_OnlyForItsRoomsAndStores(t *testing.T) {
	w := newWorld(t)
	w.setWebhook("h", WebhookSettings{Rooms: "r", Stores: []string{"votes"}, Events: []NoticeType{NoticeChanged}})
	vote := Operation{Kind: OpPut, Store: "votes", Key: "ada", Value: []byte("1")}
	w.must(openLasting("r", Caller{}, 0))
	w.must(openLasting("other", Caller{}, 0))
	w.must(single("r", Caller{}, putOp("k", "1")))
	w.must(single("other", Caller{}, vote))
	if got := w.after(changedEvery); got != "" {
		t.Fatalf("it is told %q", got)
	}
	w.must(Command{Kind: CommandTxn, Room: "r", Txn: &Txn{Then: []Operation{putOp("k", "2"), vote}}})
	if got := w.after(changedEvery); got != "changed r votes/ada=1" {
		t.Errorf("it is told %q", got)
	}
}

func TestChanged_TheEndOfASessionLosesNoChange(t *testing.T) {
	w := newWorld(t)
	w.setWebhook("h", WebhookSettings{Events: []NoticeType{NoticeChanged}})
	w.setWebhook("both", WebhookSettings{Events: []NoticeType{NoticeChanged, NoticeEnded}})
	w.finish("r", 1)
	v := w.s.Publish()
	if h, both := told(v, "h"), told(v, "both"); h != `changed r default/k="x"` || both != `ended r default/k="x"` {
		t.Errorf("they are told %q and %q", h, both)
	}
}

func TestChanged_AFullOutboxDropsItFirst(t *testing.T) {
	w := newWorld(t)
	w.setWebhook("h", WebhookSettings{Events: []NoticeType{NoticeChanged, NoticeEnded}, MaxBytes: MinOutboxBytes})
	w.finish("first", 20<<10)
	w.must(openLasting("r", Caller{}, 0))
	w.must(single("r", Caller{}, putOp("k", `"`+strings.Repeat("x", 10<<10)+`"`)))
	w.after(changedAfter)
	w.restart()
	w.finish("second", 20<<10)
	w.finish("third", 15<<10)
	var got []string
	for _, n := range notices(w.s.Publish(), "h") {
		got = append(got, n.Room)
	}
	if hook := w.s.Publish().Webhook("h"); fmt.Sprint(got) != "[first second third]" || hook.Counts.Full != 1 {
		t.Errorf("%v wait, and %d were dropped", got, hook.Counts.Full)
	}
}
