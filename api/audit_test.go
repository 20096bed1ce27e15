package api

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"conclave/client/wire"
	"conclave/internal/memnet"
)

// What somebody does to others has one line in the log, with who has asked for it. What is refused, and what is only
// the caller's own, has none.
func TestG13_TheAuditLog(t *testing.T) { memnet.Bubble(t, testG13_TheAuditLog) }

func testG13_TheAuditLog(t *testing.T) {
	log := &lockedBuffer{}
	keys := newKeyFile(t)
	cfg := unhurried()
	cfg.Auth, cfg.Logger = keys.Verifier, slog.New(slog.NewTextHandler(log, nil))
	s := newTestServer(t, cfg)
	wants := 0
	want := func(r reply, line string) {
		t.Helper()
		r.want(200)
		wants++
		id := r.header.Get("X-Request-ID")
		if text := log.String(); id == "" || !strings.Contains(text, "request="+id) || !strings.Contains(text, line) {
			t.Errorf("the request %q has no line with %s:\n%s", id, line, text)
		}
	}
	host := keys.as("eve", "host")
	want(s.do("PUT", "/v1/policy?rooms=x*", `{"roles":{"host":{"all":true}}}`, keys.operator()...), `action=set_policy`)
	want(s.do("DELETE", "/v1/policy?rooms=x*", "", keys.operator()...), `action=delete_policy`)
	want(s.do("POST", "/v1/policy/revoke", `{"user":"mallory"}`, keys.operator()...), `of_user=mallory`)
	want(s.do("PUT", "/v1/cluster/limits", `{"rooms":10}`, keys.operator()...), `action=set_limits`)
	want(s.do("POST", "/v1/cluster/members/n2/demote", "", keys.operator()...), `member=n2`)
	ada := s.sockets().join("r", keys.hello("ada", "guest"))
	fence := s.do("POST", "/v1/rooms/r/locks/default/pen", `{"ttl_ms":60000}`, keys.as("ada", "guest")...).want(200).number("fence")
	s.do("DELETE", "/v1/rooms/r/locks/default/pen?break", "", keys.as("bob", "guest")...).refused("forbidden")
	want(s.do("DELETE", "/v1/rooms/r/locks/default/pen?break", "", append(host, "X-Request-ID", "from-a-proxy")...), `request=from-a-proxy`)
	s.do("PUT", keys0, fmt.Sprint(fence), keys.as("ada", "guest")...).want(201)
	want(s.do("PATCH", "/v1/rooms/r/peers/"+ada.hello.Peer, `{"role":"viewer"}`, host...), `given=viewer`)
	moderator := s.sockets().join("r", keys.hello("eve", "host"))
	bob := s.sockets().join("r", keys.hello("bob", "guest"))
	moderator.must(nil, "remove_peer", fmt.Sprintf(`"peer":%q`, bob.hello.Peer))
	wants++
	waitFor(t, "the line of the socket's request", func() bool { return strings.Contains(log.String(), "target="+bob.hello.Peer) })
	want(s.do("DELETE", "/v1/rooms/r/barred/bob", "", host...), `action=admit_user`)
	want(s.do("DELETE", "/v1/rooms/r", "", host...), `action=end_session`)
	if n := strings.Count(log.String(), "msg=audit"); n != wants {
		t.Errorf("%d lines, want %d:\n%s", n, wants, log.String())
	}
	if n := strings.Count(log.String(), "address=127.0.0.1"); n != wants {
		t.Errorf("%d of %d lines have the address:\n%s", n, wants, log.String())
	}
	if text := log.String(); !strings.Contains(text, "user=eve") || !strings.Contains(text, "key_id=ops") {
		t.Errorf("it does not say who:\n%s", text)
	}
}

// A write that the policy can never allow is refused before the log. But a right that is on its way there counts.
func TestG13_ADeniedWriteIsNotLogged(t *testing.T) {
	memnet.Bubble(t, testG13_ADeniedWriteIsNotLogged)
}

func testG13_ADeniedWriteIsNotLogged(t *testing.T) {
	s, keys := newGuarded(t)
	s.setPolicy(keys, `{"roles":{"host":{"all":true},"guest":{"join":true,"create":{"key":"a","while":{"open":true}}}}}`)
	c := s.sockets().join("r", keys.hello("ada", "guest"))
	c.must(nil, "ping", "")
	c.must(nil, "peers", "") // after it, the log has noted that the peer was greeted
	before := s.store.View().Index()
	for range 5 {
		c.fails(wire.Forbidden, "put", `"key":"k","value":1`)
		c.fails(wire.Forbidden, "send", `"topic":"t","data":1`)
		c.fails(wire.Forbidden, "acquire", `"key":"k"`)
		s.do("PUT", keys0, "1", keys.as("ada", "guest")...).refused("forbidden")
		s.do("DELETE", "/v1/rooms/r", "", keys.as("ada", "guest")...).refused("forbidden")
	}
	if after := s.store.View().Index(); after != before {
		t.Errorf("the log has %d more entries", after-before)
	}
	c.fails(wire.Forbidden, "put", `"key":"a","value":1`) // this depends on the state
	if after := s.store.View().Index(); after == before {
		t.Error("the node has decided what depends on the state")
	}
	shown, put := c.send("auth", keys.hello("ada", "host")), c.send("put", `"key":"k","value":1`)
	if f := c.answerOf(put); f.Error != nil {
		t.Errorf("a write after auth: %s", f.raw)
	}
	if f := c.answerOf(shown); f.Error != nil {
		t.Errorf("auth: %s", f.raw)
	}
}
