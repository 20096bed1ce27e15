package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func sayOp(topic, text string) Operation {
	return Operation{Kind: OpSend, Message: &Message{Topic: topic, Data: []byte(`"` + text + `"`)}}
}

func deleteMessageOp(topic string, id MessageID) Operation {
	return Operation{Kind: OpDeleteMessage, Message: &Message{Topic: topic, ID: id}}
}

func (w *world) kept(topic string) (all []*KeptMessage) {
	w.s.Publish().Session("r").KeptMessages(topic, 0, func(m *KeptMessage) bool {
		all = append(all, m)
		return true
	})
	return all
}

func (w *world) keptTexts(topic string) string {
	var texts []string
	for _, m := range w.kept(topic) {
		texts = append(texts, strings.Trim(string(m.Data), `"`))
	}
	return strings.Join(texts, " ")
}

const chatPolicy = `{"keep":{"chat":3,"room/*":{"messages":100,"bytes":"8KiB"},"room/small":1},"roles":{
	"host":{"all":true},"guest":{"join":true,"send":true,"receive":true,"write":true}}}`

func TestKept_TheOldestGiveWay(t *testing.T) {
	w := newWorld(t)
	w.setPolicy("*", chatPolicy)
	ada := w.joinedAs("r", "ada", "guest")
	for _, text := range []string{"a", "b", "c", "d"} {
		for _, topic := range []string{"chat", "other", "room/1", "room/small"} {
			w.must(single("r", ada, sayOp(topic, text)))
		}
	}
	private := sayOp("chat", "private")
	private.Message.Users = []string{"bob"}
	w.must(single("r", ada, private))
	w.restart()
	for topic, want := range map[string]string{"chat": "b c d", "other": "", "room/1": "a b c d", "room/small": "d"} {
		if got := w.keptTexts(topic); got != want {
			t.Errorf("%s keeps %q, want %q", topic, got, want)
		}
	}
}

func TestKept_ChatNeverFillsARoom(t *testing.T) {
	w := newWorld(t)
	w.setPolicy("*", `{"keep":{"*":10000},"roles":{}}`)
	w.joined("r")
	w.must(single("r", Caller{}, sayOp("quiet", "hello")))
	for range 200 {
		w.must(single("r", Caller{}, sayOp("loud", strings.Repeat("x", 4000))))
	}
	s := w.s.Publish().Session("r")
	if most := standardLimits.SessionBytes / keptShare; s.KeptBytes() > most || s.KeptBytes() < most-5000 {
		t.Errorf("%d bytes are kept, want just below %d", s.KeptBytes(), most)
	}
	if got := w.keptTexts("quiet"); got != "hello" {
		t.Errorf("the quiet topic keeps %q", got)
	}
	for i := range 16 { // all of session_bytes is left for entries
		w.must(single("r", Caller{}, putOp(fmt.Sprint(i), `"`+strings.Repeat("x", 64<<10-8)+`"`)))
	}
	w.must(Command{Kind: CommandEnd, Room: "r"})
	if held, _ := w.s.Publish().Totals(); held != (Totals{}) {
		t.Errorf("after its end the room holds %+v", held)
	}
}

func TestKept_ManySmallTopicsDoNotEmptyAnother(t *testing.T) {
	w := newWorld(t)
	w.setPolicy("*", `{"keep":{"chat":100,"qa/*":20},"roles":{}}`)
	w.joined("r")
	for range 50 {
		w.must(single("r", Caller{}, sayOp("chat", "hello")))
	}
	for i := range 1000 {
		w.must(single("r", Caller{}, sayOp(fmt.Sprint("qa/", i), "x")))
		if i == 500 {
			w.restart()
		}
	}
	if got := len(w.kept("chat")); got != 50 {
		t.Errorf("chat keeps %d of its 50 messages", got)
	}
	if got, most := w.s.Publish().Session("r").KeptBytes(), standardLimits.SessionBytes/keptShare; got > most || got < most-500 {
		t.Errorf("%d bytes are kept, want just below %d", got, most)
	}
}

func TestKept_CountsTowardsTheLimitsOfItsTenant(t *testing.T) {
	w := newWorld(t)
	w.setPolicy("*", `{"keep":{"chat":2,"a":1,"tiny":{"messages":5,"bytes":1024}},"limits":{"bytes":1000},"roles":{}}`)
	w.joined("r")
	for range 5 { // a full topic takes no more than it has
		w.must(single("r", Caller{}, sayOp("chat", "hi")))
	}
	for topic, want := range map[string]string{"a": "bytes", "tiny": "kept_bytes"} {
		r := w.one(single("r", Caller{}, sayOp(topic, strings.Repeat("x", 700))))
		if code(r) != CodeLimitExceeded || r.Refusal.Details.Limit != want || r.Changed {
			t.Errorf("%s: got %+v, want the limit %s", topic, r.Refusal, want)
		}
	}
}

func TestKept_OnlyARoleWithTheRightDeletes(t *testing.T) {
	w := newWorld(t)
	w.setPolicy("*", chatPolicy)
	host, guest := w.joinedAs("r", "ada", "host"), w.joinedAs("r", "bob", "guest")
	w.must(single("r", guest, sayOp("chat", "rude")))
	id := w.kept("chat")[0].ID
	if r := w.one(single("r", guest, deleteMessageOp("chat", id))); code(r) != CodeForbidden {
		t.Errorf("a guest deletes: %+v", r)
	}
	if w.must(single("r", host, deleteMessageOp("other", id))).Ops[0].Existed {
		t.Error("the message was deleted through another topic")
	}
	if !w.must(single("r", host, deleteMessageOp("chat", id))).Ops[0].Existed || w.kept("chat") != nil {
		t.Errorf("the topic still keeps %q", w.keptTexts("chat"))
	}
}

func TestKept_TheOpenerChoosesWhatThePolicyLeavesOpen(t *testing.T) {
	w := newWorld(t)
	w.setPolicy("*", chatPolicy)
	joinWithKeep := func(user, role string, topics ...string) Result {
		join := joinCommand("r")
		join.Caller = withToken(user, role)
		for _, topic := range topics {
			join.Open.Keep = append(join.Open.Keep, Keep{Topics: topic, Messages: 1})
		}
		return w.one(join)
	}
	if r := joinWithKeep("bob", "guest", "notes"); code(r) != CodeForbidden || w.s.Publish().Session("r") != nil {
		t.Fatalf("a guest opens with keep: %+v", r)
	}
	guest := w.joinedAs("r", "bob", "guest") // before the host
	if r := joinWithKeep("ada", "host", "chat", "notes"); r.Refusal != nil {
		t.Fatal(r.Refusal)
	}
	w.restart()
	if same, other := joinWithKeep("eve", "guest", "chat", "notes"), joinWithKeep("eve", "guest", "x"); same.Refusal != nil ||
		code(other) != CodeForbidden || w.s.Publish().Session("r").Counts().Peers != 3 {
		t.Errorf("a guest joins with the same rules: %v; with others: %v", same.Refusal, other.Refusal)
	}
	for _, op := range []Operation{sayOp("chat", "a"), sayOp("chat", "b"), sayOp("notes", "a"), sayOp("notes", "b")} {
		w.must(single("r", guest, op))
	}
	if chat, notes := w.keptTexts("chat"), w.keptTexts("notes"); chat != "a b" || notes != "b" {
		t.Errorf("chat keeps %q, and notes %q", chat, notes)
	}
	joinWithKeep("ada", "host", "x")
	if w.must(single("r", guest, sayOp("notes", "c"))); w.kept("notes") != nil {
		t.Errorf("without a rule, the topic keeps %q, which are not its last messages", w.keptTexts("notes"))
	}
}

// Clients count nothing: the events alone must turn one list into the next. Refused transactions change neither.
func TestKept_EventsDescribeEveryChange(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld(t)
		w.setPolicy("*", chatPolicy)
		join := joinCommand("r")
		join.Open.Limits.SessionBytes = 48 << 10
		w.must(join)
		topics, lists := []string{"chat", "room/1", "room/2", "room/small"}, map[string][]MessageID{}
		for range rapid.IntRange(1, 30).Draw(t, "transactions") {
			txn := &Txn{}
			for range rapid.IntRange(1, 5).Draw(t, "operations") {
				topic := rapid.SampledFrom(topics).Draw(t, "topic")
				op := sayOp(topic, strings.Repeat("x", rapid.SampledFrom([]int{1, 900, 4000, 5000}).Draw(t, "size")))
				if len(lists[topic]) > 0 && rapid.IntRange(0, 5).Draw(t, "delete") == 0 {
					op = deleteMessageOp(topic, rapid.SampledFrom(lists[topic]).Draw(t, "id"))
				}
				txn.Then = append(txn.Then, op)
			}
			_, out := w.do(Command{Kind: CommandTxn, Room: "r", Txn: txn})
			for _, f := range out.Frames {
				for _, e := range f.Frame.Events {
					if e.Type == EventMessage {
						lists[e.Topic] = append(lists[e.Topic], e.ID)
					} else {
						lists[e.Topic] = slices.DeleteFunc(lists[e.Topic], func(id MessageID) bool { return id == e.ID })
					}
				}
			}
			for _, topic := range topics {
				if !slices.EqualFunc(w.kept(topic), lists[topic], func(m *KeptMessage, id MessageID) bool { return m.ID == id }) {
					t.Fatalf("%s: the events give %v, the state has %d messages", topic, lists[topic], len(w.kept(topic)))
				}
			}
		}
		held := w.s.held
		if w.restart(); w.s.held != held {
			t.Fatalf("a snapshot holds %+v, want %+v", w.s.held, held)
		}
	})
}

func TestKept_HeapFollowsCountedBytes(t *testing.T) {
	before := heapBytes()
	w := newWorld(t)
	w.setPolicy("*", `{"keep":{"*":1},"roles":{}}`)
	join := joinCommand("r")
	join.Open.Limits.SessionBytes = 64 << 20
	w.must(join)
	for i := range 5000 { // one topic for each message is the worst case
		w.must(single("r", Caller{User: "ada"}, sayOp(fmt.Sprint("topic/", i), "x")))
		w.log = nil
	}
	if live, counted := int(heapBytes())-int(before), w.s.held.Bytes; live > 2*counted {
		t.Errorf("%d bytes of heap for %d that are counted", live, counted)
	}
	w.must(Command{Kind: CommandEnd, Room: "r"})
}

func TestKept_AMessageInPlaceOfAnothersCountsForItsSender(t *testing.T) {
	for rules, want := range map[int]Code{FourthRules: "", NewestRules: CodeLimitExceeded} {
		w := newWorldAt(t, rules)
		w.setPolicy("*", `{"keep":{"*":1},"roles":{}}`)
		w.joined("r")
		const messages = 10
		text := strings.Repeat("x", 3000)
		w.must(Command{Kind: CommandLimits, Limits: &Totals{Bytes: callerShare * messages / 2 * len(text)}})
		var last Result
		for i := range messages {
			w.must(single("r", Caller{Address: fmt.Sprint("user", i)}, sayOp(fmt.Sprint(i), text)))
			last = w.one(single("r", Caller{Address: "mallory"}, sayOp(fmt.Sprint(i), text)))
		}
		if code(last) != want {
			t.Errorf("rules %d: got %+v, want %q", rules, last.Refusal, want)
		}
		w.must(single("r", Caller{Address: "mallory"}, sayOp("0", text))) // in place of its own
	}
}

func TestKept_OldThreadsGiveWayToANewOne(t *testing.T) {
	for rules, want := range map[int]int{oldMessagesGiveWay - 1: 0, oldMessagesGiveWay: 5} {
		w := newWorldAt(t, rules)
		w.setPolicy("*", `{"keep":{"chat":10,"qa/*":1000},"roles":{}}`)
		w.joined("r")
		say := func(topic, text string) { w.must(single("r", Caller{}, sayOp(topic, text))) }
		say("chat", "the oldest of all")
		for i := range 700 {
			say(fmt.Sprint("qa/", 999-i), "old")
		}
		w.restart()
		for range 5 {
			say("qa/new", strings.Repeat("x", 600))
		}
		if got := len(w.kept("qa/new")); got != want {
			t.Errorf("rules %d: the new thread keeps %d messages, want %d", rules, got, want)
		}
		for range 200 {
			say("qa/loud", strings.Repeat("x", 4000))
		}
		if len(w.kept("qa/new")) != want || len(w.kept("qa/500")) != 1 || len(w.kept("chat")) != 1 {
			t.Errorf("rules %d: a loud topic has flushed others", rules)
		}
	}
}
