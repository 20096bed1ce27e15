package fsm

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"conclave/internal/tier"
)

var keyEnded = []NoticeType{NoticeKeyEnded}

// exam fills a room with answers, and starts a timer for each student.
func (w *world) exam(students, answers int, by func(student int) Caller) {
	open := openLasting("r", Caller{}, 0)
	open.Open.Limits.KeysPerStore, open.Open.Limits.SessionBytes = MaxStoreKeys, 8<<20
	w.must(open)
	for i := range students {
		merge := Operation{Kind: OpMerge}
		for j := range answers {
			merge.Set = append(merge.Set, KeyValue{fmt.Sprintf("answer/%d/%03d", i, j), []byte(`"` + strings.Repeat("x", 100) + `"`)})
		}
		timer := putOp(fmt.Sprint("timer/", i), "1")
		timer.TTL = 1000 + int64(i%3)
		w.must(single("r", by(i), merge))
		w.must(single("r", by(i), timer))
	}
}

func TestKeyEnded_ManyTimersShareOneState_NoRace(t *testing.T) {
	tier.Long(t)
	tier.NoRace(t)
	const students, answers = 300, 10
	for name, by := range map[string]func(int) Caller{
		"set by the backend":  func(int) Caller { return Caller{} },
		"set by each student": func(i int) Caller { return guestOf(fmt.Sprint("u", i)) },
	} {
		t.Run(name, func(t *testing.T) {
			before := heapBytes()
			w := newWorld(t)
			w.setWebhook("h", WebhookSettings{Events: keyEnded, Watch: []string{"timer/*"}})
			w.exam(students, answers, by)
			w.now += 1000
			for i := range 3 {
				w.due()
				w.must(single("r", by(0), putOp(fmt.Sprint("late/", i), "1")))
				w.now++
			}
			check := func(when string) {
				t.Helper()
				w.log = nil
				v := w.s.Publish()
				all := notices(v, "h")
				if len(all) != students || v.Webhook("h").Counts != (Deliveries{}) {
					t.Fatalf("%s: %d events of %d; %+v", when, len(all), students, v.Webhook("h").Counts)
				}
				for i, n := range all {
					keys, want := 0, students*(answers+1)-i+i/(students/3)
					if n.Entries(func(string, *Entry) bool { keys++; return true }); keys != want {
						t.Fatalf("%s: event %d has %d keys, want %d", when, i, keys, want)
					}
				}
				live, counted := int(heapBytes())-int(before), w.s.held.Bytes
				if t.Logf("%s: %d bytes live, %d counted", when, live, counted); live > counted*3/2 {
					t.Errorf("%s: %d bytes of heap for %d that are counted", when, live, counted)
				}
				runtime.KeepAlive(w)
			}
			check("at first")
			held := w.s.held
			if w.restart(); w.s.held != held {
				t.Errorf("the state counts %+v after a restart, and %+v before", w.s.held, held)
			}
			check("after a restart")
			w.deliverAll()
			if w.s.outboxes.bytes != 0 {
				t.Errorf("an empty outbox counts %d bytes", w.s.outboxes.bytes)
			}
		})
	}
}

// Writes that cancel each other leave equal states, but not the same trees.
func TestKeyEnded_CopiesOfTreesAreCounted(t *testing.T) {
	before := heapBytes()
	w := newWorld(t)
	w.setWebhook("h", WebhookSettings{Events: keyEnded, Watch: []string{"poll"}})
	w.exam(100, 50, func(int) Caller { return Caller{} })
	for round := range 200 {
		var cmds []Command
		for i := range 20 {
			key := fmt.Sprintf("answer/%d/x", i*5)
			cmds = append(cmds, single("r", Caller{}, putOp(key, "1")), single("r", Caller{}, Operation{Kind: OpDelete, Key: key}))
		}
		w.do(append(cmds, single("r", Caller{}, putOp("poll", fmt.Sprint(round))))...)
	}
	w.log = nil
	if live, counted := int(heapBytes())-int(before), w.s.held.Bytes; live > counted*3/2 {
		t.Errorf("%d bytes of heap for %d that are counted", live, counted)
	}
	runtime.KeepAlive(w)
}

func TestKeyEnded_AGuestPushesOutOnlyItsOwn_NoRace(t *testing.T) {
	tier.Long(t)
	tier.NoRace(t)
	mallory := guestOf("mallory")
	for name, host := range map[string]Caller{"a host": guestOf("host"), "the backend": {}} {
		for _, state := range []int{10_000, 400_000, 800_000} {
			for _, key := range []string{"poll", "hand"} {
				t.Run(fmt.Sprint(name, " ", state, " ", key), func(t *testing.T) {
					w := newWorld(t)
					w.setWebhook("h", WebhookSettings{MaxBytes: 1 << 20, Events: keyEnded, Watch: []string{"poll", "hand"}})
					w.fill("r", host, state)
					w.must(single("r", host, putOp("poll", `"first"`)))
					w.must(single("r", host, putOp("poll", `"second"`)))
					w.must(single("r", mallory, putOp("hand", "0")))
					w.must(single("r", mallory, Operation{Kind: OpMerge, Delete: []string{"hand", "poll"}}))
					for i := range 1000 {
						w.must(single("r", mallory, putOp(key, fmt.Sprint(i))))
					}
					v := w.s.Publish()
					if got := told(v, "h"); !strings.Contains(got, `poll="first"`) || !strings.Contains(got, `poll="second"`) ||
						v.Webhook("h").Counts.Full == 0 {
						t.Errorf("a result of the host is gone, or the outbox was never full: %+v", v.Webhook("h").Counts)
					}
				})
			}
		}
	}
}

// A replica that has read a snapshot has the same states, counts the same bytes, and drops the same notices.
func TestKeyEnded_ARestoredReplicaHasTheSameSeries_NoRace(t *testing.T) {
	tier.Long(t)
	tier.NoRace(t)
	rapid.Check(t, func(t *rapid.T) {
		both := [2]*world{newWorld(t), newWorld(t)}
		set := WebhookSettings{MaxBytes: MinOutboxBytes, Events: []NoticeType{NoticeKeyEnded, NoticeEmpty}, Watch: []string{"w*"}}
		for _, w := range both {
			w.setWebhook("h", set)
			w.fill("r", Caller{}, 15_000)
		}
		for i := range 25 {
			step, by := rapid.IntRange(0, 11).Draw(t, "step"), guestOf(rapid.SampledFrom([]string{"ada", "bob"}).Draw(t, "by"))
			op := putOp(rapid.SampledFrom([]string{"w1", "w1", "w2", "a", "z"}).Draw(t, "key"), fmt.Sprint(i))
			op.Store = rapid.SampledFrom([]string{DefaultStore, DefaultStore, "other"}).Draw(t, "store")
			report := Report{Fate: rapid.SampledFrom([]Fate{FateKept, FateDelivered}).Draw(t, "fate")}
			if all := notices(both[0].s.Publish(), "h"); all != nil {
				report.Numbers = []uint64{rapid.SampledFrom(all).Draw(t, "notice").Number}
			}
			set.Stores = rapid.SampledFrom([][]string{nil, {"other"}}).Draw(t, "stores")
			for _, w := range both {
				switch step {
				case 0:
					w.report("h", report)
				case 1:
					w.visit("r", by)
				case 2:
					w.setWebhook("h", set)
				case 3:
					w.must(single("r", by, Operation{Kind: OpDelete, Store: op.Store, Key: op.Key}))
				default:
					w.must(single("r", by, op))
				}
			}
			if rapid.IntRange(0, 3).Draw(t, "restart") == 0 {
				both[1].restart()
			}
			a, b := both[0].s.Publish(), both[1].s.Publish()
			if told(a, "h") != told(b, "h") || a.s.held != b.s.held || a.s.outboxes.bytes > set.MaxBytes || a.Hash() != b.Hash() {
				t.Fatalf("the replicas count %v and %v:\n%s\n%s", a.s.held, b.s.held, told(a, "h"), told(b, "h"))
			}
			for j, n := range notices(a, "h") {
				if got, want := fmt.Sprint(notices(b, "h")[j].Users()), fmt.Sprint(n.Users()); got != want {
					t.Fatalf("the restored replica has the users %s, want %s", got, want)
				}
			}
		}
	})
}

// The sessions of a room share nothing, so a guest that fills later ones holds all of their states.
func TestKeyEnded_AGuestsSessionsPushOutNoEarlierResult(t *testing.T) {
	w, host, mallory := newWorld(t), guestOf("host"), guestOf("mallory")
	w.setWebhook("h", WebhookSettings{MaxBytes: 1 << 20, Events: keyEnded, Watch: []string{"poll", "hand"}})
	w.fill("r", host, 1)
	for _, poll := range []string{`"first"`, `"second"`, `"third"`} {
		w.must(single("r", host, putOp("poll", poll)))
		w.fill("r", host, 50_000)
	}
	for range 10 {
		w.must(Command{Kind: CommandEnd, Room: "r"})
		w.fill("r", mallory, 300_000)
		w.must(single("r", mallory, putOp("hand", "1")))
		w.must(single("r", mallory, putOp("hand", "2")))
	}
	v := w.s.Publish()
	if got := told(v, "h"); strings.Count(got, "poll=") != 3 || v.Webhook("h").Counts.Full == 0 {
		t.Errorf("%d of the host's 3 results are left; %+v", strings.Count(got, "poll="), v.Webhook("h").Counts)
	}
}
