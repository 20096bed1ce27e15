package fsm

import (
	"cmp"
	"fmt"
	"testing"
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
