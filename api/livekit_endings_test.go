package api

import (
	"fmt"
	"testing"
	"time"

	"conclave/client/wire"
	"conclave/internal/memnet"
)

// liveCall is the room r with Ada in it, and a LiveKit server that reports on its call.
type liveCall struct {
	*testServer
	keys    *keyFile
	ada     *wsClient
	seconds int64 // since wallStart
}

func newLiveCall(t *testing.T) *liveCall {
	s, keys := newGuarded(t)
	return &liveCall{testServer: s, keys: keys, ada: s.sockets().join("r", keys.hello("ada", "guest"))}
}

func (c *liveCall) wait(seconds int64) {
	c.seconds += seconds
	c.store.advance(time.Duration(seconds) * time.Second)
	c.keys.later.Add(seconds * int64(time.Second))
}

// body returns a webhook. reason is JSON: the roomEndReason, or Ada's disconnectReason.
func (c *liveCall) body(event, reason string) string {
	about := `"roomEndReason":` + reason
	if event != "room_finished" {
		about = fmt.Sprintf(`"participant":{"identity":"ada","joinedAt":"%d","disconnectReason":%s}`,
			wallStart.Unix(), reason)
	}
	return fmt.Sprintf(`{"event":%q,"room":{"sid":"RM_1","name":"r"},%s,"createdAt":"%d"}`,
		event, about, wallStart.Unix()+c.seconds)
}

func (c *liveCall) send(event, reason string) {
	body := c.body(event, reason)
	c.do("POST", liveKitPath, body, c.keys.fromLiveKit(body)...).want(200)
}

func (c *liveCall) hasSession() bool { return c.store.View().Session("r") != nil }

func TestLiveKit_EndingTheCallForAllEndsOnlyItsOwnSession(t *testing.T) {
	memnet.Bubble(t, testLiveKit_EndingTheCallForAllEndsOnlyItsOwnSession)
}

func testLiveKit_EndingTheCallForAllEndsOnlyItsOwnSession(t *testing.T) {
	events := [][2]string{
		{"participant_left", `"ROOM_DELETED"`},
		{"participant_left", "5"},
		{"participant_connection_aborted", `"ROOM_DELETED"`},
		{"room_finished", `"ROOM_END_API_DELETE"`},
		{"room_finished", "1"},
	}
	for _, first := range events {
		c := newLiveCall(t)
		c.wait(3)
		if c.send(first[0], first[1]); c.hasSession() {
			t.Errorf("%v: the session goes on", first)
		}
		c.sockets().join("r", c.keys.hello("bob", "guest")) // in the same second
		for _, other := range events {
			c.send(other[0], other[1])
		}
		if !c.hasSession() {
			t.Errorf("%v: other events of the same deletion have ended the next session", first)
		}
	}
}

func TestLiveKit_AStoppingServerKeepsTheState(t *testing.T) {
	memnet.Bubble(t, testLiveKit_AStoppingServerKeepsTheState)
}

func testLiveKit_AStoppingServerKeepsTheState(t *testing.T) {
	for _, test := range []struct{ left, finished string }{
		{`"SERVER_SHUTDOWN"`, "null"}, // LiveKit before 1.13.7
		{`"MIGRATION"`, "null"},
		{"", `"ROOM_END_SERVER_SHUTDOWN"`},
		{`"ROOM_CLOSED"`, `"ROOM_END_SUPERSEDED"`},
		{"", "4"},
		{"", `"ROOM_END_OPEN_FAILED"`},
	} {
		c := newLiveCall(t)
		c.ada.ws.Close()
		waitFor(t, "Ada is away", func() bool { return !c.store.View().Session("r").Peer(c.ada.hello.Peer).Attached })
		if c.wait(1); test.left != "" {
			c.send("participant_left", test.left)
		}
		c.send("room_finished", test.finished)
		if c.wait(1); !c.hasSession() || c.store.View().Session("r").Peer(c.ada.hello.Peer) == nil {
			t.Errorf("%v: the session, or Ada's grace period, has ended", test)
		}
		c.wait(10)
		if c.send("room_finished", `"ROOM_END_IDLE_TIMEOUT"`); c.hasSession() {
			t.Errorf("%v: a later, ordinary end of the call is ignored", test)
		}
	}
}

func TestLiveKit_AnAbortedConnectionCanBeARemoval(t *testing.T) {
	memnet.Bubble(t, testLiveKit_AnAbortedConnectionCanBeARemoval)
}

func testLiveKit_AnAbortedConnectionCanBeARemoval(t *testing.T) {
	c := newLiveCall(t)
	c.send("participant_connection_aborted", `"JOIN_FAILURE"`)
	c.do("PUT", keys0, "1", c.keys.as("ada", "guest")...).want(201)
	c.send("participant_connection_aborted", `"PARTICIPANT_REMOVED"`)
	c.do("PUT", keys0, "1", c.keys.as("ada", "guest")...).refused(wire.Forbidden)
}

func TestLiveKit_TheWebhooksOfARevokedKeyAreRefused(t *testing.T) {
	memnet.Bubble(t, testLiveKit_TheWebhooksOfARevokedKeyAreRefused)
}

func testLiveKit_TheWebhooksOfARevokedKeyAreRefused(t *testing.T) {
	c := newLiveCall(t)
	c.do("POST", "/v1/policy/revoke", `{"key":"APIcall"}`, c.keys.operator()...).want(200)
	c.wait(2)
	for _, reason := range []string{`"PARTICIPANT_REMOVED"`, `"ROOM_DELETED"`} {
		body := c.body("participant_left", reason)
		details := c.do("POST", liveKitPath, body, c.keys.fromLiveKit(body)...).refused(wire.Unauthenticated)
		if details["reason"] != "revoked" {
			t.Errorf("got %v", details)
		}
	}
	c.ada.must(nil, "put", `"key":"k","value":1`)
	c.do("POST", "/v1/policy/unrevoke", `{"key":"APIcall"}`, c.keys.operator()...).want(200)
	if c.send("participant_left", `"ROOM_DELETED"`); c.hasSession() {
		t.Error("after unrevoke, the webhook has no effect")
	}
}
