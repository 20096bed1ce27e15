package api

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gorilla/websocket"
	"github.com/prometheus/client_golang/prometheus"

	"conclave/access/token"
	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/client/wire"
	"conclave/internal/memnet"
)

// testClock is the meter's time in a test: it stands still until moved.
type testClock struct{ now atomic.Int64 }

func (c *testClock) read() time.Duration { return time.Duration(c.now.Load()) }

func (c *testClock) advance(d time.Duration) { c.now.Add(int64(d)) }

func (c *testClock) of(cfg Config) Config { cfg.clock = c.read; return cfg }

func waitOf(e *wire.Error) (ms float64) { ms, _ = e.Details["retry_after_ms"].(float64); return ms }

func newTestMeter() (*limit.Meter, *testClock) {
	c := &testClock{}
	return limit.NewMeter(c.read, testCounter()), c
}

func testCounter() *prometheus.CounterVec {
	return prometheus.NewCounterVec(prometheus.CounterOpts{Name: "refused"}, []string{"kind"})
}

// subjects is an Authenticator whose tokens are the names of servers.
type subjects struct{ *keyFile }

func (s subjects) Verify(ctx context.Context, user string) (*token.Identity, error) {
	if user == "" {
		return service.Anybody, nil
	}
	return s.Verifier.Verify(ctx, s.token(token.Claims{User: user, Role: "server", Rooms: []string{"*"}}))
}

// A socket that writes too fast: the burst passes, the rest is refused with the
// wait and leaves nothing in the log, reads go on, and a refused write holds none
// behind it back.
func TestG12_APeerWritesAtTheRateOfItsSession(t *testing.T) {
	memnet.Bubble(t, testG12_APeerWritesAtTheRateOfItsSession)
}

func testG12_APeerWritesAtTheRateOfItsSession(t *testing.T) {
	clock := &testClock{}
	s := newSocketServer(t, clock.of(Config{Profile: "realtimekit"})) // 20/s, burst 40
	c, other := s.join("fast", ""), s.join("fast", "")
	ids := make([]uint64, 60)
	for i := range ids {
		ids[i] = c.send("put", fmt.Sprintf(`"key":"k","value":%d`, i))
	}
	for i, id := range ids {
		f := c.answerOf(id)
		if i < 40 {
			if f.Error != nil {
				t.Fatalf("put %d: %v", i, f.Error)
			}
			continue
		}
		if e := f.Error; e == nil || e.Code != wire.RateLimited || e.Retry != wire.RetrySafe || waitOf(e) != 50 ||
			e.Details["limit"] != "writes_per_s" || e.Details["max"] != 20.0 {
			t.Fatalf("put %d: %s", i, f.raw)
		}
	}
	if e := s.session("fast").Entry(protocol.DefaultStore, "k"); e.Version != 40 || string(e.Value) != "39" {
		t.Errorf("version %d, value %s: something refused was applied", e.Version, e.Value)
	}
	rev := s.store.View().Rev()
	for do, members := range map[string]string{
		"put": `"key":"k","value":1`, "delete": `"key":"k"`, "update": `"key":"k","value":1`, "append": `"key":"l","values":[1]`,
		"remove": `"key":"l","values":[1]`, "add": `"key":"n","by":1`, "patch": `"key":"k","merge":1`, "merge": `"set":{"k":1}`,
		"replace": `"data":{}`, "txn": `"then":[{"do":"put","key":"k","value":1},{"do":"put","key":"l","value":1}]`,
		"acquire": `"key":"pen"`, "set_self": `"name":"Ada"`, "remove_peer": fmt.Sprintf(`"peer":%q`, other.hello.Peer),
		"send": `"topic":"t","data":1`,
	} {
		c.fails(wire.RateLimited, do, members)
	}
	if got := s.store.View().Rev(); got != rev {
		t.Errorf("refused writes have moved the revision from %d to %d", rev, got)
	}
	for do, members := range map[string]string{
		"get": `"key":"k"`, "list": "", "peers": "", "locks": "", "watch": `"watch":[{"keys":["k"]}]`, "ping": "", "validate": `"key":"pen","fence":1`,
	} {
		c.must(nil, do, members)
	}
	other.must(nil, "put", `"key":"o","value":1`) // everybody has a bucket of their own

	clock.advance(50 * time.Millisecond)
	refused, passes := c.send("put", `"key":"k","value":"one"`), c.send("put", `"key":"k","value":"two"`)
	if f := c.answerOf(refused); f.Error != nil {
		t.Errorf("after the wait: %s", f.raw)
	}
	if f := c.answerOf(passes); f.Error == nil {
		t.Errorf("got %s, want one more per wait", f.raw)
	}
	c.must(nil, "get", `"key":"k"`)
	c.fails(wire.BadRequest, "put", `"key":"k"`) // form comes first
	body := s.overHTTP().do("GET", "/metrics", "").want(200).body
	if want := `conclave_rate_limited_total{kind="peer"} 35`; !strings.Contains(body, want) {
		t.Errorf("the metrics have no %s", want)
	}
}

// A peer that has exceeded its rate can still release a lock and cancel a wait.
func TestG12_ReleaseAndCancelAreNotHeldUp(t *testing.T) {
	memnet.Bubble(t, testG12_ReleaseAndCancelAreNotHeldUp)
}

func testG12_ReleaseAndCancelAreNotHeldUp(t *testing.T) {
	clock := &testClock{}
	s := newSocketServer(t, clock.of(Config{Profile: "realtimekit"}))
	c, other := s.join("back", ""), s.join("back", "")
	var grant struct{ Fence uint64 }
	c.must(&grant, "acquire", `"key":"pen"`)
	other.must(nil, "acquire", `"key":"stage"`)
	waiting := c.send("acquire", `"key":"stage","wait_ms":60000`)
	if f := c.answer(waiting); f.Waiting == nil {
		t.Fatalf("got %s", f.raw)
	}
	for range 38 {
		c.must(nil, "put", `"key":"k","value":1`)
	}
	c.fails(wire.RateLimited, "put", `"key":"k","value":1`)
	c.must(nil, "cancel", fmt.Sprintf(`"request":%d`, waiting))
	if f := c.answerOf(waiting); f.Error == nil || f.Error.Code != wire.LockTimeout {
		t.Errorf("got %s", f.raw)
	}
	c.must(nil, "renew", fmt.Sprintf(`"key":"pen","fence":%d`, grant.Fence))
	c.must(nil, "release", fmt.Sprintf(`"key":"pen","fence":%d`, grant.Fence))
	// But it counts, and has a bound of its own.
	if e := c.fails(wire.RateLimited, "put", `"key":"k","value":1`); waitOf(e) != 150 {
		t.Errorf("a wait of %v ms, want 150", waitOf(e))
	}
	for range protocol.Window - 2 {
		c.fails(wire.NotHolder, "release", fmt.Sprintf(`"key":"pen","fence":%d`, grant.Fence))
	}
	c.fails(wire.RateLimited, "release", fmt.Sprintf(`"key":"pen","fence":%d`, grant.Fence))
	c.must(nil, "leave", "")
}

// What a connection repeats was counted before, and may have been applied: "not
// applied" would be a lie that makes a client apply it twice.
func TestG9_RepeatsAreNotRefusedAsTooFast(t *testing.T) {
	memnet.Bubble(t, testG9_RepeatsAreNotRefusedAsTooFast)
}

func testG9_RepeatsAreNotRefusedAsTooFast(t *testing.T) {
	clock := &testClock{}
	s := newSocketServer(t, clock.of(Config{Profile: "realtimekit"}))
	c := s.dial("again")
	c.must(&c.hello, "hello", `"v":1,"client":"handle"`)
	for i := range 40 {
		c.must(nil, "put", fmt.Sprintf(`"key":"k","value":%d`, i))
	}
	c.fails(wire.RateLimited, "put", `"key":"k","value":"x"`)
	c.ws.NetConn().Close()

	d := s.dial("again")
	d.id = 1_000
	d.must(&d.hello, "hello", `"v":1,"client":"handle",`+c.resuming())
	if !d.hello.PeerResumed {
		t.Fatalf("hello %+v", d.hello)
	}
	for id := 2; id < 42; id++ {
		d.write(fmt.Sprintf(`{"id":%d,"do":"put","key":"k","value":%d}`, id, id-2))
		if f := d.answer(uint64(id)); f.Error != nil {
			t.Fatalf("the repeated request %d: %s", id, f.raw)
		}
	}
	if e := s.session("again").Entry(protocol.DefaultStore, "k"); e.Version != 40 {
		t.Errorf("version %d: a repeat was applied again", e.Version)
	}
	d.fails(wire.RateLimited, "put", `"key":"k","value":"x"`) // a new connection has no new bucket
}

// A connection whose hellos are refused must not go on for ever: each one that is
// in order goes through the log.
func TestG12_HellosOfAConnectionAreCounted(t *testing.T) {
	memnet.Bubble(t, testG12_HellosOfAConnectionAreCounted)
}

func testG12_HellosOfAConnectionAreCounted(t *testing.T) {
	clock := &testClock{}
	s := newSocketServer(t, clock.of(Config{}))
	first := s.join("hello", "")
	resume := fmt.Sprintf(`"v":1,"resume":{"session":%q,"peer":%q,"key":"wrong"}`, first.hello.Session, first.hello.Peer)
	c := s.dial("hello")
	for range limit.HelloQuota.Burst {
		c.fails(wire.Forbidden, "hello", resume)
	}
	if e := c.fails(wire.RateLimited, "hello", resume); waitOf(e) != 1_000 || e.Details["limit"] != "hellos_per_s" {
		t.Errorf("got %+v", e)
	}
	clock.advance(time.Second)
	c.must(nil, "hello", `"v":1`)
}

// Over HTTP a peer draws from the bucket that its socket draws from.
func TestG12_APeerOverHTTPIsCounted(t *testing.T) {
	memnet.Bubble(t, testG12_APeerOverHTTPIsCounted)
}

func testG12_APeerOverHTTPIsCounted(t *testing.T) {
	clock := &testClock{}
	s := newTestServer(t, clock.of(Config{Profile: "realtimekit"}))
	joined := s.do("POST", "/v1/rooms/r/peers", `{"ttl_ms":60000}`).want(201)
	as := []string{protocol.HeaderPeer, joined.text("peer"), protocol.HeaderPeerKey, joined.text("resume_key")}
	for range 40 {
		s.do("PUT", keys+"k", "1", as...)
	}
	rev := s.store.View().Rev()
	for _, r := range []struct{ method, path, body string }{
		{"PUT", keys + "k", "1"},
		{"PATCH", keys + "k", `{"add":1}`},
		{"DELETE", keys + "k", ""},
		{"PUT", "/v1/rooms/r/stores/s", `{"a":1}`},
		{"PATCH", "/v1/rooms/r/stores/s", `{"set":{"a":1}}`},
		{"POST", "/v1/rooms/r/txn", `{"then":[]}`},
		{"POST", "/v1/rooms/r/locks/s/k", `{}`},
		{"POST", "/v1/rooms/r/messages", `{"topic":"t","data":1}`},
		{"PATCH", "/v1/rooms/r/peers/" + joined.text("peer"), `{"name":"x"}`},
		{"POST", "/v1/rooms/r/peers", `{"ttl_ms":60000}`},
		{"PUT", "/v1/rooms/r", `{}`},
		{"DELETE", "/v1/rooms/r", ""},
	} {
		got := s.do(r.method, r.path, r.body, as...)
		if d := got.refused("rate_limited"); d["retry_after_ms"] != 50.0 || got.header.Get("Retry-After") != "1" {
			t.Errorf("%s %s: %v, Retry-After %q", r.method, r.path, d, got.header.Get("Retry-After"))
		}
	}
	if got := s.store.View().Rev(); got != rev {
		t.Errorf("refused writes have moved the revision from %d to %d", rev, got)
	}
	s.do("GET", keys+"k", "", as...).want(200)
	s.do("PUT", "/v1/rooms/r/peers/"+joined.text("peer")+"/alive", "", as...).want(200)
	for range 100 {
		s.do("PUT", keys+"k", "1").want(200) // nobody: without tokens every caller has every right
	}
	clock.advance(50 * time.Millisecond)
	s.do("PUT", keys+"k", "1", as...).want(200)
	s.do("DELETE", "/v1/rooms/r/peers/"+joined.text("peer"), "", as...).want(200)
}

// All callers with the same token share its bucket in a room: over HTTP, as observers and as peers. Peers also have a
// bucket of their own.
func TestG12_ATokenWritesAtItsRate(t *testing.T) { memnet.Bubble(t, testG12_ATokenWritesAtItsRate) }

func testG12_ATokenWritesAtItsRate(t *testing.T) {
	clock := &testClock{}
	s := newTestServer(t, clock.of(Config{Auth: subjects{newKeyFile(t)}, TokenWritesPerS: 10, TokenWritesBurst: 30}))
	sockets := s.sockets()
	as := []string{"Authorization", "Bearer ada"}
	for range 10 {
		s.do("PUT", keys+"k", "1", as...)
	}
	peer, observer := sockets.join("r", `"token":"ada"`), sockets.join("r", `"token":"ada","observe":true`)
	for range 10 {
		peer.must(nil, "put", `"key":"k","value":1`)
		observer.must(nil, "put", `"key":"k","value":1`)
	}
	for _, c := range []*wsClient{peer, observer} {
		if e := c.fails(wire.RateLimited, "put", `"key":"k","value":1`); e.Details["limit"] != "token_writes_per_s" || waitOf(e) != 100 {
			t.Errorf("got %+v", e)
		}
	}
	if r := s.do("PUT", keys+"k", "1", as...); r.refused("rate_limited")["max"] != 10.0 || r.header.Get("Retry-After") != "1" {
		t.Errorf("got %s", r.body)
	}
	s.do("PUT", "/v1/rooms/other/stores/default/keys/k?open_ms=60000", "1", as...).want(201) // another room
	s.do("PUT", keys+"k", "1", "Authorization", "Bearer bob").want(200)                      // another token
	clock.advance(100 * time.Millisecond)
	s.do("PUT", keys+"k", "1", as...).want(200)
	if body := s.do("GET", "/metrics", "").want(200).body; !strings.Contains(body, `conclave_rate_limited_total{kind="token"} 3`) {
		t.Error("the metrics do not count what a token was refused")
	}
}

// A flood of writes, far over the rate, is answered to its end and in order, and
// the session has no more than the burst of it.
func TestG12_AFloodIsRefusedAndNotLogged(t *testing.T) {
	memnet.Bubble(t, testG12_AFloodIsRefusedAndNotLogged)
}

func testG12_AFloodIsRefusedAndNotLogged(t *testing.T) {
	clock := &testClock{}
	s := newSocketServer(t, clock.of(Config{}))
	c := s.join("flood", "")
	const writes = 2_000
	go func() {
		for i := range writes {
			if c.ws.WriteMessage(websocket.TextMessage, fmt.Appendf(nil, `{"id":%d,"do":"add","key":"n","by":1}`, i+2)) != nil {
				return
			}
		}
	}()
	applied := 0
	for range writes {
		if f := c.read(); f.Error == nil {
			applied++
		} else if f.Error.Code != wire.RateLimited {
			t.Fatalf("got %s", f.raw)
		}
	}
	if n := string(s.session("flood").Entry(protocol.DefaultStore, "n").Value); applied != 200 || n != "200" {
		t.Errorf("%d were applied, the counter is %s; want the burst of 200", applied, n)
	}
}

// Ephemeral messages have a bucket of their own, with the numbers of the other: a
// cursor in motion does not use up what its peer may write, and has a rate.
func TestG12_EphemeralMessagesHaveABucketOfTheirOwn(t *testing.T) {
	memnet.Bubble(t, testG12_EphemeralMessagesHaveABucketOfTheirOwn)
}

func testG12_EphemeralMessagesHaveABucketOfTheirOwn(t *testing.T) {
	clock := &testClock{}
	s := newTestServer(t, clock.of(Config{Profile: "realtimekit"}))
	c := s.sockets().join("r", "")
	const cursor = `"topic":"cursor","data":1,"ephemeral":true`
	for range 40 {
		c.must(nil, "send", cursor)
	}
	if e := c.fails(wire.RateLimited, "send", cursor); waitOf(e) != 50 || e.Details["limit"] != "writes_per_s" {
		t.Errorf("got %+v", e)
	}
	as := []string{protocol.HeaderPeer, c.hello.Peer, protocol.HeaderPeerKey, c.hello.ResumeKey}
	s.do("POST", "/v1/rooms/r/messages", "{"+cursor+"}", as...).refused("rate_limited")
	for range 40 {
		c.must(nil, "send", `"topic":"chat","data":1`)
	}
	c.fails(wire.RateLimited, "send", `"topic":"chat","data":1`)
	clock.advance(50 * time.Millisecond)
	c.must(nil, "send", cursor)
	c.must(nil, "send", `"topic":"chat","data":1`)
	c.fails(wire.RateLimited, "send", cursor)
}
