package api

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
	"conclave/client/wire"
	"conclave/internal/admission"
	"conclave/internal/memnet"
)

func (s *testStore) WriteGate() *admission.Gate { return &s.gate }

// flood makes the gate believe that the node has far more open commands than it can finish.
func (s *testStore) flood() {
	s.gate.Deadline = 4 * time.Second
	s.gate.SetOpen(10_000, time.Now().Add(-time.Second))
	s.gate.Admit(time.Now(), "", "other", true)
}

func TestOverload_DelaysWritesButKeepsPeersAndLocks(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newSocketServer(t, Config{})
		c, h := s.join("r", ""), s.overHTTP()
		var pen, ink wire.Grant
		c.must(&ink, "acquire", `"key":"ink"`)
		const txn, put = "/v1/rooms/r/txn", `{"then":[{"do":"put","key":"k","value":1}]}`
		h.do("POST", txn, put, "Idempotency-Key", "first").want(200)
		c.must(&pen, "acquire", `"key":"pen","ttl_ms":60000`)
		const job, asOwner = "/v1/rooms/r/locks/default/job", `{"ttl_ms":60000,"owner":"a"}`
		fence := h.do("POST", job, asOwner).want(200).number("fence")
		rev := s.store.View().Rev()
		s.store.flood()
		if got := h.notRenewed([]wire.Renewal{{Room: "r", Key: "job", Fence: fence, Owner: "a"}}); got != "[]" {
			t.Errorf("not renewed: %s", got)
		}

		for do, fields := range map[string]string{
			"put": `"key":"k","value":1`, "add": `"key":"n","by":1`, "writes": `"writes":[{"do":"delete","key":"k"}]`,
			"txn":     `"then":[{"do":"release","key":"free","fence":1}]`,
			"acquire": `"key":"other"`, "set_self": `"name":"Ada"`, "send": `"topic":"t","data":1`,
		} {
			if e := c.fails(wire.RateLimited, do, fields); e.Details["limit"] != "overload" || waitOf(e) <= 0 {
				t.Errorf("%s: %+v", do, e)
			}
		}
		h.do("POST", job, `{"ttl_ms":60000,"owner":"b"}`).refused("rate_limited")
		h.do("POST", txn, put, "Idempotency-Key", "second").refused("rate_limited")
		h.do("POST", txn, put, "Idempotency-Key", "first").want(200)
		if got := s.store.View().Rev(); got != rev {
			t.Errorf("refused writes have moved the revision from %d to %d", rev, got)
		}

		if body := h.do("POST", job, asOwner).body; strings.Contains(body, "rate_limited") {
			t.Errorf("the holder's repeat got %s", body)
		}
		for _, do := range []string{"validate", "renew", "release"} {
			c.must(nil, do, fmt.Sprintf(`"key":"pen","fence":%d`, pen.Fence))
		}
		c.must(nil, "txn", fmt.Sprintf(`"then":[{"do":"delete","key":"k"},{"do":"release","key":"ink","fence":%d}]`, ink.Fence))
		back := s.dial("r")
		back.id = 10
		back.sendHello("")
		back.id = 0 // an id below the hello's marks a repeat
		if f := back.answerOf(back.send("put", `"key":"k","value":1`)); f.Error != nil && f.Error.Code == wire.RateLimited {
			t.Errorf("a repeat got %s", f.raw)
		}
		c.must(nil, "leave", "")
	})
}

func TestOverload_TheWarningNamesWritesAndEndsWithThem(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newSocketServer(t, Config{})
		c := s.join("r", "")
		s.store.flood()
		for range 60 { // an overload lasts only while refused writes are waiting most of the time
			c.fails(wire.RateLimited, "put", `"key":"k","value":1`)
			time.Sleep(200 * time.Millisecond)
		}
		if got := s.OverloadWarning(); !strings.Contains(got, "clients write more") || strings.Contains(got, "connect") {
			t.Errorf("the warning is %q", got)
		}
		s.store.gate.SetOpen(0, time.Time{})
		c.must(nil, "put", `"key":"k","value":1`)
		time.Sleep(10 * time.Second)
		if got := s.OverloadWarning(); got != "" {
			t.Errorf("the warning is still %q", got)
		}
	})
}

func TestOverload_BothEncodingsOfTheRefusalAgree(t *testing.T) {
	got, want := limit.AppendOverload(nil, time.Second), protocol.Marshal(limit.Overload(time.Second))
	if string(got) != string(want) {
		t.Errorf("got %s, want %s", got, want)
	}
}
