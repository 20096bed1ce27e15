package fsm

import (
	"cmp"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"conclave/access"
)

func TestAppRules_AreEnforced(t *testing.T) {
	w := newWorld(t)
	w.setPolicy("*", `{"profile":"standard","reserve":"50%","keep":{"chat":9},"roles":{"host":{"all":true},"guest":{
		"join":true,"write":[{"key":"up/$user/*","max_keys":1,"exists":"q/*"},"free/*"],
		"send":{"topic":"chat","every":"5s","value":{"max_length":2}},"delete_message":{"topic":"chat","own":true}}}}`)
	want := func(cmd Command, want string) Result {
		t.Helper()
		r, got := w.one(cmd), ""
		if r.Refusal != nil {
			got = cmp.Or(r.Refusal.Details.Reason, r.Refusal.Details.Limit, r.Refusal.Message)
		}
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		return r
	}
	join := joinCommand("r")
	join.Open.Profile = "large"
	want(join, "profile")
	join.Open.Profile, join.Open.Limits.KeysPerStore = "standard", 6
	want(join, "")
	host, ada, bob := withToken("eve", "host"), withToken("ada", "guest"), withToken("bob", "guest")
	want(single("r", host, putOp("q/1", "1")), "")
	want(single("r", host, putOp("q/2", "1")), "")
	want(single("r", ada, putOp("up/ada/3", "1")), "exists")
	both := []KeyValue{{"up/ada/1", []byte("1")}, {"up/ada/2", []byte("1")}}
	want(single("r", ada, Operation{Kind: OpMerge, Set: both}), "max_keys")
	want(single("r", ada, putOp("up/ada/1", "1")), "")
	want(single("r", ada, Operation{Kind: OpAdd, Key: "up/ada/2", Value: []byte("1")}), "max_keys")
	want(single("r", ada, Operation{Kind: OpMerge, Set: both[1:], Delete: []string{"up/ada/1"}}), "")
	want(single("r", ada, putOp("free/1", "1")), "reserve")
	want(single("r", host, putOp("q/3", "1")), "")

	want(single("r", ada, sayOp("chat", "long")), "value")
	id := MessageID(want(single("r", ada, sayOp("chat", "hi")), "").Rev * MaxOperations)
	w.restart()
	w.now += 4000
	if no := want(single("r", ada, sayOp("chat", "hi")), "every").Refusal; no == nil || no.Details.RetryAfter != 1000 {
		t.Errorf("got %+v, want a wait of 1000 ms", no)
	}
	w.now += 1000
	want(single("r", ada, sayOp("chat", "hi")), "")
	v := w.s.Publish()
	if _, no := v.Ephemeral(v.Session("r"), sayOp("chat", "hi").Message, bob); no == nil {
		t.Error("an ephemeral message bypasses slow mode")
	}
	want(single("r", bob, deleteMessageOp("chat", id)), "own")
	want(single("r", ada, deleteMessageOp("chat", id)), "")
}

func TestKeyEnded_HasTheStateBefore(t *testing.T) {
	w := newWorld(t)
	w.setWebhook("h", WebhookSettings{Events: []NoticeType{NoticeKeyEnded}, Watch: []string{"poll"}})
	w.must(openLasting("r", Caller{}, 0))
	put := func(key, value string) Command { return single("r", Caller{}, putOp(key, value)) }
	timed := put("poll", "2")
	timed.Txn.Then[0].TTL = 1000
	w.do(put("poll", "1"), put("vote", "1"), timed, put("vote", "2")) // one log entry, so changes are made in place
	w.after(1000)
	w.do(put("poll", "3"), Command{Kind: CommandEnd, Room: "r"})
	w.restart()
	const want = "key.ended r default/poll=1 default/vote=1; key.ended r default/poll=2 default/vote=2; " +
		"key.ended r default/poll=3 default/vote=2"
	var ended []EndedKey
	for _, n := range notices(w.s.Publish(), "h") {
		ended = append(ended, n.EndedKeys()...)
	}
	const reasons = "[{default poll changed} {default poll expired} {default poll session}]"
	if got := told(w.s.Publish(), "h"); got != want || fmt.Sprint(ended) != reasons {
		t.Errorf("got %q and %v", got, ended)
	}
}

// Until rules 5 begin, some node may be 0.4.0, which cannot read these.
func TestAppRules_WaitForTheUpgrade(t *testing.T) {
	policy := func(text string) Command {
		return Command{Kind: CommandPolicy, Policy: &SetPolicy{Rooms: "*", Text: []byte(text)}}
	}
	guest := func(lines string) Command { return policy(`{"roles":{"guest":{` + lines + `}}}`) }
	hook := &WebhookSettings{Rooms: "*", URL: "https://app.example", Key: "k", Events: []NoticeType{NoticeKeyEnded}}
	hook.Watch = []string{"poll"}
	for word, cmd := range map[string]Command{
		"profile":   policy(`{"profile":"large","roles":{}}`),
		"reserve":   policy(`{"reserve":"10%","roles":{}}`),
		"exists":    guest(`"change":{"key":"a/*","exists":"b/*"}`),
		"max_keys":  guest(`"create":{"key":"a/*","max_keys":1}`),
		"value":     guest(`"send":{"topic":"chat","value":1}`),
		"every":     guest(`"send":{"topic":"chat","every":"1s"}`),
		"own":       guest(`"delete_message":{"own":true}`),
		"by":        guest(`"tally":{"key":"a/*","by":"item"}`),
		"min_users": guest(`"tally":{"key":"a/*","min_users":2}`),
		"watch":     {Kind: CommandWebhook, Webhook: &WebhookChange{Do: WebhookSet, Name: "h", Settings: hook}},
	} {
		w := newWorldAt(t, FourthRules)
		if r := w.one(cmd); code(r) != CodeBadRequest {
			t.Errorf("%s is applied under rules 4: %v", word, r.Refusal)
		}
		w.rules = NewestRules
		w.must(cmd)
	}
}

func TestReserve_LeavesAPartOfEachLimitToHostsAndBackends(t *testing.T) {
	takeLock := func(i int) Operation {
		return Operation{Kind: OpAcquire, Key: fmt.Sprint("k", i), Lock: &LockRequest{TTL: 60_000}}
	}
	for limit, c := range map[string]struct {
		set func(*Limits)
		op  func(i int) Operation
	}{
		"keys_per_store": {func(l *Limits) { l.KeysPerStore = 10 }, func(i int) Operation { return putOp(fmt.Sprint(i), "1") }},
		"session_bytes":  {func(l *Limits) { l.SessionBytes = 40 }, func(i int) Operation { return putOp(fmt.Sprint(10+i), "11") }},
		"locks":          {func(l *Limits) { l.Locks = 10 }, takeLock},
		"stores": {func(l *Limits) { l.Stores = 10 }, func(i int) Operation {
			return Operation{Kind: OpPut, Store: fmt.Sprint("s", i), Key: "k", Value: []byte("1")}
		}},
	} {
		w := newWorld(t)
		w.setPolicy("*", `{"reserve":"20%","roles":{"host":{"all":true},"guest":{"write":true,"lock":true}}}`)
		open := openLasting("r", Caller{}, 0)
		c.set(&open.Open.Limits)
		w.must(open)
		do := func(role string, i int) Result {
			caller := withToken(role, role)
			caller.Owner = role
			return w.one(single("r", caller, c.op(i)))
		}
		taken := 0
		for ; taken < 20 && do("guest", taken).Refusal == nil; taken++ {
		}
		if d := do("guest", taken).Refusal.Details; taken != 8 || d.Limit != limit || d.Reason != "reserve" {
			t.Errorf("%s: a guest has taken %d of 10, and then got %+v", limit, taken, d)
		}
		if no := cmp.Or(do("host", 8).Refusal, do("server", 9).Refusal); no != nil || do("host", 10).Refusal == nil {
			t.Errorf("%s: the host and the backend do not have exactly the rest: %v", limit, no)
		}
	}
}

func TestMaxKeys_LeavesChangesDeletesAndClaimsAlone(t *testing.T) {
	w := newWorld(t)
	const policy = `{"roles":{"guest":{"join":true,"claim":"a/seat/*","write":{"key":"a/*","max_keys":%d}}}}`
	w.setPolicy("*", fmt.Sprintf(policy, 3))
	ada := w.joinedAs("r", "ada", "guest")
	for _, key := range []string{"a/1", "a/2", "a/3"} {
		w.must(single("r", ada, putOp(key, "1")))
	}
	w.setPolicy("*", fmt.Sprintf(policy, 1))
	w.must(single("r", ada, putOp("a/1", "2")))
	w.must(single("r", ada, Operation{Kind: OpDelete, Key: "a/2"}))
	seat := putOp("a/seat/1", "1")
	if r := w.one(single("r", ada, seat)); code(r) != CodeLimitExceeded {
		t.Errorf("a key above the lowered limit: %v", r.Refusal)
	}
	seat.Bind = ada.Peer
	w.must(single("r", ada, seat))
}

func TestMaxKeys_JudgesTheResultOfATransaction(t *testing.T) {
	w := newWorld(t)
	w.setPolicy("*", `{"roles":{"guest":{"join":true,"read":"a/*","write":[{"key":"a/*","max_keys":2},{"key":"b/*","max_keys":1}]}}}`)
	ada := w.joinedAs("r", "ada", "guest")
	txn := func(ops ...Operation) *Refusal {
		for i := range ops {
			ops[i].Store = DefaultStore
		}
		return w.one(Command{Kind: CommandTxn, Room: "r", Caller: ada, Txn: &Txn{Then: ops, Single: len(ops) == 1}}).Refusal
	}
	put, del := func(key string) Operation { return putOp(key, "1") }, func(key string) Operation { return Operation{Kind: OpDelete, Key: key} }
	if no := cmp.Or(txn(put("a/1"), put("a/2"), put("b/1")), txn(put("a/3"), del("a/1")), txn(put("a/4"), del("a/4"))); no != nil {
		t.Fatalf("transactions that end within the limit: %v", no)
	}
	for _, c := range []struct {
		ops  []Operation
		want string
	}{
		{[]Operation{put("a/5")}, "a/5 3 of 2"},
		{[]Operation{del("a/2"), put("a/5"), put("a/6"), put("a/7")}, "a/5 4 of 2 at 1"},
		{[]Operation{put("b/2"), put("b/3")}, "b/2 2 of 1 at 0"}, // the caller may not count these keys
	} {
		no := txn(c.ops...)
		if no == nil || no.Details.Limit != "max_keys" {
			t.Fatalf("got %v, want %s", no, c.want)
		}
		got := fmt.Sprintf("%s %d of %d", no.Details.Key, no.Details.Actual, no.Details.Max)
		if no.Details.Index != nil {
			got += fmt.Sprint(" at ", *no.Details.Index)
		}
		if got != c.want {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
	if keys := w.s.Publish().Session("r").Counts().Keys; keys != 3 {
		t.Errorf("the refused transactions leave %d keys", keys)
	}
}

// Nobody could delete a message that is not kept.
func TestSend_ARuleWithLimitsAllowsOnlyKeptMessagesOnATopicThatKeeps(t *testing.T) {
	w := newWorld(t)
	w.setPolicy("*", `{"keep":{"chat":9,"~*":9},"roles":{"host":{"all":true},"plain":{"send":true},
		"guest":{"send":{"value":{"max_length":5}}},"slow":{"send":{"topic":"chat","every":"5s"}}}}`)
	w.must(openLasting("r", Caller{}, 0))
	reason := func(no *Refusal) string {
		if no == nil {
			return "allowed"
		}
		return no.Details.Reason
	}
	for who, want := range map[[2]string]string{
		{"guest", "chat"}: "to ephemeral", {"slow", "chat"}: "to ephemeral",
		{"guest", "whisper"}: "allowed allowed", {"guest", "~presence"}: "allowed allowed",
		{"plain", "chat"}: "allowed allowed", {"host", "chat"}: "allowed allowed",
	} {
		by, op, v := withToken("ada", who[0]), sayOp(who[1], "hi"), w.s.Publish()
		_, ephemeral := v.Ephemeral(v.Session("r"), op.Message, by)
		op.Message.Roles = []string{"guest"}
		if got := reason(w.one(single("r", by, op)).Refusal) + " " + reason(ephemeral); got != want {
			t.Errorf("%v: got %q, want %q", who, got, want)
		}
	}
}

func TestSlowMode_HeapFollowsCountedBytes(t *testing.T) {
	for name, shape := range map[string]struct{ users, topics int }{"many users": {5000, 1}, "many topics": {100, 50}} {
		var lines []string
		for i := range shape.topics {
			lines = append(lines, fmt.Sprintf(`{"topic":"t%d","every":"3600s"}`, i))
		}
		w := newWorld(t)
		w.setPolicy("*", `{"roles":{"guest":{"send":[`+strings.Join(lines, ",")+`]}}}`)
		w.must(openLasting("r", Caller{}, 0))
		before, empty := heapBytes(), w.s.held.Bytes
		for i := range shape.users * shape.topics {
			w.must(single("r", guestOf(fmt.Sprintf("%036d", i/shape.topics)), sayOp(fmt.Sprint("t", i%shape.topics), "hi")))
		}
		w.log = nil
		live, counted := int(heapBytes())-int(before), w.s.held.Bytes-empty
		if t.Logf("%s: %d bytes live, %d counted", name, live, counted); live > counted*8/5 {
			t.Errorf("%s: %d bytes of heap for %d that are counted", name, live, counted)
		}
		runtime.KeepAlive(w)
	}
}

func TestSlowMode_KeepsNoRecordThatIsOver(t *testing.T) {
	w := newWorld(t)
	w.setPolicy("*", `{"roles":{"guest":{"send":{"topic":"chat","every":"5s"}}}}`)
	w.must(openLasting("r", Caller{}, 0))
	empty := w.s.held.Bytes
	say := func(user int) { w.must(single("r", withToken(fmt.Sprint("u", user), "guest"), sayOp("chat", "hi"))) }
	records := func() int { return w.s.Publish().Session("r").lastSends.byName.len() }
	for user := range 10 {
		say(user)
	}
	if got := w.s.held.Bytes - empty; got < 10*lastSendHead {
		t.Errorf("ten records count %d bytes", got)
	}
	w.restart()
	w.now += 5000
	if say(10); records() != 9 {
		t.Errorf("a message leaves %d records, want two fewer and its own", records())
	}
	w.now += rememberFor
	if w.due(); records() != 0 || w.s.held.Bytes != empty {
		t.Errorf("%d records and %d bytes are left", records(), w.s.held.Bytes-empty)
	}
}

func TestTry_NamesTheMemberThatRefuses(t *testing.T) {
	w := newWorld(t)
	w.setPolicy("*", `{"keep":{"chat":9},"roles":{"guest":{"join":true,"delete_message":{"own":true},
		"write":{"key":"up/$user/*","max_keys":1,"exists":"q/*","value":1},"send":{"topic":"chat","every":"5s"}}}}`)
	ada := w.joinedAs("r", "ada", "guest")
	w.do(single("r", Caller{}, putOp("q/1", "1")), single("r", Caller{}, putOp("q/2", "1")),
		single("r", ada, putOp("up/ada/1", "1")), single("r", ada, sayOp("chat", "hi")))
	v := w.s.Publish()
	for _, c := range []struct {
		do                  access.Action
		name, value, member string
	}{
		{access.Create, "up/ada/3", "1", "exists"},
		{access.Create, "up/ada/2", "2", "value"},
		{access.Create, "up/ada/2", "1", "max_keys"},
		{access.Send, "chat", "1", "every"},
		{access.DeleteMessage, "chat", "", "own"},
	} {
		trial := v.Try("r", &ada, c.do, DefaultStore, c.name, []byte(c.value))
		why := v.WhyRefused("r", &ada, c.do.String(), c.member, DefaultStore, c.name)
		if trial.Allowed != (c.member == "own") || !strings.Contains(trial.Reason, c.member) ||
			!strings.Contains(why, c.member) || !strings.HasPrefix(why, "roles.guest.") {
			t.Errorf("%s: got %+v and %q", c.member, trial, why)
		}
	}
}

// BenchmarkState_WatchedRoom is a guest's write in a log entry of 64, in a room with 1,000 keys.
func BenchmarkState_WatchedRoom(b *testing.B) {
	for _, c := range []struct {
		name, key string
		watched   bool
		kind      OpKind
	}{
		{"put/no webhook", "vote/%d", false, OpPut},
		{"put/another key is watched", "vote/%d", true, OpPut},
		{"merge/no webhook", "vote/%d", false, OpMerge},
		{"merge/another key is watched", "vote/%d", true, OpMerge},
		{"put/this key is watched", "poll/%d", true, OpPut},
	} {
		b.Run(c.name, func(b *testing.B) {
			w := newWorld(b)
			if c.watched {
				w.setWebhook("h", WebhookSettings{Events: []NoticeType{NoticeKeyEnded}, Watch: []string{"poll/*"}, MaxBytes: 16 << 20})
			}
			guest, cmds := w.joinedAs("r", "ada", "guest"), make([]Command, 1024)
			for i := range cmds {
				op := putOp(fmt.Sprintf(c.key, i%1000), "true")
				if c.kind == OpMerge {
					op = Operation{Kind: OpMerge, Set: []KeyValue{{op.Key, op.Value}}}
				}
				cmds[i] = single("r", guest, op)
			}
			w.do(cmds...)
			b.ReportAllocs()
			b.ResetTimer()
			for i := 0; i < b.N; i += 64 {
				w.seq++
				if no := applyBatch(w.s, w.seq, cmds[i%1024:][:64]).Batches[0].Results[63].Refusal; no != nil {
					b.Fatal(no)
				}
				w.s.Publish()
			}
		})
	}
}
