package api

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"regexp"
	"strings"
	"testing"
	"time"

	"conclave/api/internal/protocol"
	"conclave/client/wire"
	"conclave/fsm"
	"conclave/internal/memnet"
	"conclave/lock"
)

const locks = "/v1/rooms/r/locks/default/"

// queued reports how many wait for a lock.
func (s *testServer) queued(key string) int {
	if sess := s.store.View().Session("r"); sess != nil {
		return sess.Lock("default", key).Waiting()
	}
	return 0
}

func (s *testServer) holder(key string) lock.Owner {
	if sess := s.store.View().Session("r"); sess != nil {
		if l := sess.Lock("default", key); l != nil && l.Holding() > 0 {
			return l.Oldest().Owner
		}
	}
	return lock.Owner{}
}

// shown is an owner over HTTP as everybody sees it.
func (s *testServer) shown(owner string) string {
	return s.store.View().Session("r").ShowOwner(lock.Owner{Name: owner})
}

// later runs a request and delivers its answer.
func (s *testServer) later(ctx context.Context, method, path, body string, headers ...string) <-chan reply {
	got := make(chan reply, 1)
	req, err := http.NewRequestWithContext(ctx, method, s.http.URL+path, strings.NewReader(body))
	if err != nil {
		s.t.Fatal(err)
	}
	for i := 0; i < len(headers); i += 2 {
		req.Header.Add(headers[i], headers[i+1])
	}
	go func() {
		defer close(got)
		if ctx.Done() == nil {
			got <- s.send(req)
		} else if res, err := s.http.Client().Do(req); err == nil {
			res.Body.Close()
		}
	}()
	return got
}

func TestG4_fencingOverHTTP(t *testing.T) { memnet.Bubble(t, testG4_fencingOverHTTP) }

func testG4_fencingOverHTTP(t *testing.T) {
	s := newTestServer(t, Config{})
	s.open("r")
	held := s.do("POST", locks+"stage", `{"owner":"ada","ttl_ms":5000,"data":{"why":"<talk>"}}`).want(200)
	fence := held.number("fence")
	if want := fmt.Sprintf(`{"fence":%d,"owner":"ada","holder":%q,"ttl_ms":5000,"expires_in_ms":5000}`, fence, s.shown("ada")); held.body != want {
		t.Errorf("got %s, want %s", held.body, want)
	}
	d := s.do("PUT", keys+"stage", "1").refused("locked")
	if d["owner"] != s.shown("ada") || d["fence"] != float64(fence) || d["key"] != "stage" {
		t.Errorf("got %v", d)
	}
	guarded := func(fence uint64, owner string) string {
		return fmt.Sprintf("%sstage?fence=%d&owner=%s", keys, fence, owner)
	}
	if d := s.do("PUT", guarded(fence+1, "ada"), "1").refused("stale_fence"); d["fence"] != float64(fence) {
		t.Errorf("got %v", d)
	}
	s.do("PUT", guarded(fence, "bob"), "1").refused("stale_fence")
	s.do("PUT", guarded(fence, ""), "1").refused("bad_request") // an empty name
	s.do("PUT", guarded(fence, "ada"), "1").want(201)
	s.do("DELETE", guarded(fence, "bob"), "").refused("stale_fence")
	// A peer whose id is the owner's name is another owner.
	peer := s.do("POST", "/v1/rooms/r/peers", `{"ttl_ms":100000}`).want(201)
	as := []string{"Conclave-Peer", peer.text("peer"), "Conclave-Peer-Key", peer.text("resume_key")}
	s.do("POST", locks+"mine", fmt.Sprintf(`{"owner":%q,"ttl_ms":5000}`, peer.text("peer"))).want(200)
	s.do("POST", locks+"mine", `{"ttl_ms":5000}`, as...).refused("locked")

	s.do("DELETE", fmt.Sprintf("%sstage?fence=%d&owner=bob", locks, fence), "").refused("not_holder")
	s.do("DELETE", fmt.Sprintf("%sstage?fence=%d&owner=ada", locks, fence), "").want(200)
	s.do("DELETE", fmt.Sprintf("%sstage?fence=%d&owner=ada", locks, fence), "").refused("not_holder")
	s.do("PUT", guarded(fence, "ada"), "2").refused("stale_fence")
	if next := s.do("POST", locks+"stage", `{"owner":"ada","ttl_ms":5000}`).want(200).number("fence"); next <= fence {
		t.Errorf("the next fence is %d after %d", next, fence)
	}
}

// TestRegression_ALockDoesNotTellItsOwnersName: whoever read a lock over HTTP could write under it. And an owner with
// the name of a peer was shown as that peer.
func TestRegression_ALockDoesNotTellItsOwnersName(t *testing.T) {
	memnet.Bubble(t, testRegression_ALockDoesNotTellItsOwnersName)
}

func testRegression_ALockDoesNotTellItsOwnersName(t *testing.T) {
	s := newTestServer(t, Config{})
	s.open("r")
	peer := s.do("POST", "/v1/rooms/r/peers", `{"ttl_ms":100000}`).want(201).text("peer")
	held := s.do("POST", locks+"k", fmt.Sprintf(`{"owner":%q,"ttl_ms":5000}`, peer)).want(200)
	holder := held.text("holder")
	if !regexp.MustCompile(`^h:[\w-]{12}$`).MatchString(holder) {
		t.Errorf("the holder is %q", holder)
	}
	s.later(t.Context(), "POST", locks+"k", `{"owner":"secret","ttl_ms":5000,"wait_ms":60000}`)
	waitFor(t, "the place in line", func() bool { return s.queued("k") == 1 })
	list := s.do("GET", "/v1/rooms/r/locks", "").want(200).body
	if strings.Contains(list, `"`+peer+`"`) || strings.Contains(list, "secret") || !strings.Contains(list, holder) {
		t.Errorf("the list %s", list)
	}
	if d := s.do("PUT", keys+"k", "1").refused("locked"); d["owner"] != holder {
		t.Errorf("the refusal names %v", d["owner"])
	}
	s.do("DELETE", fmt.Sprintf("%sk?fence=%d&owner=%s", locks, held.number("fence"), peer), "").want(200)
	ring, events := s.store.Ring("r"), ""
	frames, _, _ := ring.After(ring.Floor(), s.store.View().Rev(), 1<<20)
	for _, f := range frames {
		if f.Events[0].Type == fsm.EventLock {
			events += string(f.Encoded(protocol.EncodeFrame))
		}
	}
	if strings.Contains(events, `"`+peer+`"`) || strings.Contains(events, "secret") || !strings.Contains(events, holder) {
		t.Errorf("the events %s", events)
	}
	s.do("DELETE", "/v1/rooms/r", "").want(200)
	s.open("r")
	if again := s.do("POST", locks+"k", fmt.Sprintf(`{"owner":%q,"ttl_ms":5000}`, peer)).want(200).text("holder"); again == holder {
		t.Error("the next session shows the same holder")
	}
}

func TestLocks_show(t *testing.T) { memnet.Bubble(t, testLocks_show) }

func testLocks_show(t *testing.T) {
	s := newTestServer(t, Config{})
	s.open("r")
	s.do("GET", locks+"stage", "").refused("not_found")
	fence := s.do("POST", locks+"stage", `{"owner":"ada","ttl_ms":5000,"data":{"why":"<talk>"}}`).want(200).number("fence")
	s.store.advance(time.Second)
	want := fmt.Sprintf(`{"store":"default","key":"stage","mode":"exclusive","permits":1,"holders":[{"owner":%q,"fence":%d,`+
		`"since":"2026-07-01T12:00:00.000Z","expires_in_ms":4000,"data":{"why":"<talk>"}}],"queue":[]}`, s.shown("ada"), fence)
	if got := s.do("GET", locks+"stage", "").want(200); got.body != want {
		t.Errorf("got %s, want %s", got.body, want)
	}
	if got := s.do("GET", "/v1/rooms/r/locks", "").want(200); got.body != `{"locks":[`+want+`]}` {
		t.Errorf("got %s", got.body)
	}
	for query, valid := range map[string]bool{
		fmt.Sprintf("fence=%d", fence): true, fmt.Sprintf("fence=%d", fence+1): false,
		fmt.Sprintf("fence=%d&owner=%s", fence, s.shown("ada")): true, fmt.Sprintf("fence=%d&owner=ada", fence): true, fmt.Sprintf("fence=%d&owner=bob", fence): false,
	} {
		if got := s.do("GET", locks+"stage?"+query, "").want(200); got.body != fmt.Sprintf(`{"valid":%v}`, valid) {
			t.Errorf("%s: got %s", query, got.body)
		}
	}
	if got := s.do("GET", locks+"nobody?fence=1", "").want(200); got.body != `{"valid":false}` {
		t.Errorf("got %s", got.body)
	}
}

func TestG5_renewalOverHTTP(t *testing.T) { memnet.Bubble(t, testG5_renewalOverHTTP) }

func testG5_renewalOverHTTP(t *testing.T) {
	s := newTestServer(t, Config{})
	s.open("r")
	fence := s.do("POST", locks+"stage", `{"owner":"ada","ttl_ms":5000}`).want(200).number("fence")
	renewal := fmt.Sprintf(`{"fence":%d,"owner":"ada"}`, fence)
	for range 3 {
		s.store.advance(4 * time.Second)
		if left := s.do("PUT", locks+"stage", renewal).want(200).number("expires_in_ms"); left != 5000 {
			t.Errorf("got %d ms", left)
		}
	}
	s.do("PUT", locks+"stage", fmt.Sprintf(`{"fence":%d,"owner":"bob"}`, fence)).refused("not_holder")
	s.do("PUT", locks+"stage", fmt.Sprintf(`{"fence":%d,"owner":"ada"}`, fence+1)).refused("not_holder")
	s.store.advance(5001 * time.Millisecond)
	s.do("PUT", locks+"stage", renewal).refused("not_holder")
	for _, body := range []string{`{"owner":"ada"}`, `{"fence":3}`, `{"fence":"3","owner":"ada"}`, `{"fence":3,"owner":"ada","ttl_ms":1000}`, `[]`} {
		s.do("PUT", locks+"stage", body).refused("bad_request")
	}
	s.do("PUT", "/v1/rooms/other/locks/default/stage", renewal).refused("no_session")
	s.do("PUT", locks+"stage", renewal, "Conclave-Session", "sold").refused("session_ended")
}

func TestG6_waitersInOrder(t *testing.T) { memnet.Bubble(t, testG6_waitersInOrder) }

func testG6_waitersInOrder(t *testing.T) {
	s := newTestServer(t, Config{})
	s.open("r")
	ctx := context.Background()
	fence := s.do("POST", locks+"stage", `{"owner":"w0","ttl_ms":5000}`).want(200).number("fence")
	var waits []<-chan reply
	for i := 1; i <= 4; i++ {
		waits = append(waits, s.later(ctx, "POST", locks+"stage", fmt.Sprintf(`{"owner":"w%d","ttl_ms":5000,"wait_ms":60000}`, i)))
		waitFor(t, "the place in line", func() bool { return s.queued("stage") == i })
	}
	if s.do("POST", locks+"stage", `{"owner":"w9","ttl_ms":5000}`).refused("locked")["owner"] != s.shown("w0") {
		t.Error("locked names another owner")
	}
	for i, wait := range waits {
		s.do("DELETE", fmt.Sprintf("%sstage?fence=%d&owner=w%d", locks, fence, i), "").want(200)
		got := (<-wait).want(200)
		if got.text("owner") != fmt.Sprintf("w%d", i+1) || got.number("fence") <= fence {
			t.Errorf("got %s after fence %d", got.body, fence)
		}
		fence = got.number("fence")
		if left := got.number("expires_in_ms"); left != 5000 {
			t.Errorf("%d ms are left", left)
		}
		if n := s.queued("stage"); n != len(waits)-1-i {
			t.Errorf("%d wait after grant %d", n, i)
		}
	}
}

func TestLocks_waitsEnd(t *testing.T) { memnet.Bubble(t, testLocks_waitsEnd) }

func testLocks_waitsEnd(t *testing.T) {
	s := newTestServer(t, Config{})
	session := s.open("r").text("session")
	background := context.Background()
	first := s.do("POST", locks+"stage", `{"ttl_ms":60000}`).want(200)
	if len(first.text("owner")) < 20 {
		t.Errorf("the owner %q can be guessed", first.text("owner"))
	}
	memnet.Step(t, "by wait_ms", func(t *testing.T) {
		wait := s.later(background, "POST", locks+"stage", `{"ttl_ms":5000,"wait_ms":1000}`)
		waitFor(t, "the place in line", func() bool { return s.queued("stage") == 1 })
		s.store.advance(1001 * time.Millisecond)
		r := <-wait
		r.t = t
		r.refused("lock_timeout")
	})
	memnet.Step(t, "with its request", func(t *testing.T) {
		ctx, cancel := context.WithCancel(background)
		wait := s.later(ctx, "POST", locks+"stage", `{"ttl_ms":5000,"wait_ms":60000}`)
		waitFor(t, "the place in line", func() bool { return s.queued("stage") == 1 })
		cancel()
		<-wait
		waitFor(t, "the end of the wait", func() bool { return s.queued("stage") == 0 })
	})
	memnet.Step(t, "by expiry of the holder", func(t *testing.T) {
		wait := s.later(background, "POST", locks+"stage", `{"owner":"next","ttl_ms":5000,"wait_ms":120000}`)
		waitFor(t, "the place in line", func() bool { return s.queued("stage") == 1 })
		s.store.advance(61 * time.Second)
		r := (<-wait).want(200)
		if r.number("fence") <= first.number("fence") {
			t.Errorf("got %s", r.body)
		}
	})
	memnet.Step(t, "with the session", func(t *testing.T) {
		s.do("POST", locks+"other", `{"owner":"a","ttl_ms":60000}`).want(200)
		wait := s.later(background, "POST", locks+"other", `{"ttl_ms":5000,"wait_ms":60000}`)
		waitFor(t, "the place in line", func() bool { return s.queued("other") == 1 })
		s.do("DELETE", "/v1/rooms/r", "", "Conclave-Session", session).want(200)
		r := <-wait
		r.t = t
		r.refused("session_ended")
	})
	waitFor(t, "an empty table", func() bool { return s.svc.Grants.Size() == 0 })
}

// TestRegression_ARepeatedAcquireOutlivesTheFirst: the end of the first connection ended the wait of the second one,
// or the second one was told that the wait had ended.
func TestRegression_ARepeatedAcquireOutlivesTheFirst(t *testing.T) {
	for name, late := range map[string]bool{"repeated before the end of the first": false, "repeated after it": true} {
		memnet.Run(t, name, func(t *testing.T) {
			s := newTestServer(t, Config{})
			s.open("r")
			fence := s.do("POST", locks+"stage", `{"owner":"a","ttl_ms":60000}`).want(200).number("fence")
			ask := func(ctx context.Context) <-chan reply {
				return s.later(ctx, "POST", locks+"stage", `{"ttl_ms":5000,"wait_ms":60000}`, "Idempotency-Key", "k")
			}
			ctx, cancel := context.WithCancel(context.Background())
			defer cancel()
			first := ask(ctx)
			waitFor(t, "the place in line", func() bool { return s.queued("stage") == 1 })
			end := func(left int) {
				cancel()
				<-first
				waitFor(t, "the end of the first request", func() bool { return s.svc.Grants.Size() == left })
			}
			requests := 2
			if late {
				requests = 1
				end(0)
				waitFor(t, "the end of its wait", func() bool { return s.queued("stage") == 0 })
			}
			second := ask(context.Background())
			waitFor(t, "the second request", func() bool { return s.queued("stage") == 1 && s.svc.Grants.Size() == requests })
			if !late {
				end(1)
			}
			s.do("DELETE", fmt.Sprintf("%sstage?fence=%d&owner=a", locks, fence), "").want(200)
			(<-second).want(200)
		})
	}
}

// TestRegression_WaitsHaveLimits: one address could hold all connections of a node with requests that wait.
func TestRegression_WaitsHaveLimits(t *testing.T) {
	memnet.Bubble(t, testRegression_WaitsHaveLimits)
}

func testRegression_WaitsHaveLimits(t *testing.T) {
	s := newTestServer(t, Config{MaxSockets: 8})
	s.open("r")
	s.do("POST", locks+"stage", `{"owner":"a","ttl_ms":60000}`).want(200)
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	const wait = `{"ttl_ms":5000,"wait_ms":60000}`
	for i := range 2 {
		s.later(ctx, "POST", locks+"stage", wait)
		waitFor(t, "the place in line", func() bool { return s.queued("stage") == i+1 })
	}
	if d := s.do("POST", locks+"stage", wait).refused("limit_exceeded"); d["limit"] != "waiting_acquires" || d["max"] != 2.0 {
		t.Errorf("got %v", d)
	}
	s.do("POST", locks+"other", `{"ttl_ms":5000}`).want(200) // it does not wait
	for i := range byte(6) {
		if err := s.hub.BeginWait(netip.AddrFrom4([4]byte{192, 0, 2, i / 2})); err != nil {
			t.Fatal(err)
		}
		defer s.hub.EndWait(netip.AddrFrom4([4]byte{192, 0, 2, i / 2}))
	}
	if err := s.hub.BeginWait(netip.AddrFrom4([4]byte{192, 0, 2, 9})); protocol.WireError(err).Code != wire.Unavailable {
		t.Errorf("a full node: %v", err)
	}
	cancel()
	waitFor(t, "the end of the waits", func() bool { return s.queued("stage") == 0 })
	if got := s.later(context.Background(), "POST", locks+"stage", `{"ttl_ms":5000,"wait_ms":1000}`); got != nil {
		waitFor(t, "a new place in line", func() bool { return s.queued("stage") == 1 })
		s.store.advance(2 * time.Second)
		(<-got).refused("lock_timeout")
	}
}

func TestLocks_drainingEndsWaits(t *testing.T) { memnet.Bubble(t, testLocks_drainingEndsWaits) }

func testLocks_drainingEndsWaits(t *testing.T) {
	s := newTestServer(t, Config{})
	s.open("r")
	s.do("POST", locks+"stage", `{"owner":"a","ttl_ms":60000}`).want(200)
	wait := s.later(context.Background(), "POST", locks+"stage", `{"owner":"b","ttl_ms":5000,"wait_ms":60000}`)
	waitFor(t, "the place in line", func() bool { return s.queued("stage") == 1 })
	if err := s.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	(<-wait).refused("unavailable")
	if n := s.queued("stage"); n != 0 {
		t.Errorf("%d still wait", n)
	}
}

// A repeat of an acquire owns what the first one did, made-up owner included.
func TestG9_repeatedAcquire(t *testing.T) { memnet.Bubble(t, testG9_repeatedAcquire) }

func testG9_repeatedAcquire(t *testing.T) {
	s := newTestServer(t, Config{})
	s.open("r")
	body := `{"ttl_ms":5000,"wait_ms":0}`
	first := s.do("POST", locks+"stage", body, "Idempotency-Key", "a1").want(200)
	s.store.advance(time.Second)
	again := s.do("POST", locks+"stage", body, "Idempotency-Key", "a1").want(200)
	if again.number("fence") != first.number("fence") || again.text("owner") != first.text("owner") {
		t.Errorf("got %s, first %s", again.body, first.body)
	}
	if left := again.number("expires_in_ms"); left != 5000 { // like every acquire of what one has
		t.Errorf("%d ms are left", left)
	}
	s.do("POST", locks+"stage", body, "Idempotency-Key", "a2").refused("locked")
	s.do("DELETE", fmt.Sprintf("%sstage?fence=%d&owner=%s", locks, first.number("fence"), first.text("owner")), "").want(200)
}

func TestLocks_badInput(t *testing.T) { memnet.Bubble(t, testLocks_badInput) }

func testLocks_badInput(t *testing.T) {
	s := newTestServer(t, Config{})
	s.open("r")
	before := s.do("GET", "/v1", "").header.Get("Conclave-Rev")
	for body, field := range map[string]string{
		``: "ttl_ms", `{}`: "ttl_ms", `[]`: "body", `{"ttl_ms":999}`: "ttl_ms", `{"ttl_ms":1e3}`: "ttl_ms",
		`{"ttl_ms":1000,"wait":5}`: "wait", `{"ttl_ms":1000,"wait_ms":-1}`: "wait_ms", `{"ttl_ms":1000,"owner":""}`: "owner",
		`{"ttl_ms":1000,"owner":7}`: "owner", `{"ttl_ms":1000,"mode":"mine"}`: "mode", `{"ttl_ms":1000,"mode":7}`: "mode",
		`{"ttl_ms":1000,"permits":0}`: "permits", `{"ttl_ms":1000,"permits":100001}`: "permits",
		`{"ttl_ms":1000,"permits":2,"mode":"shared"}`: "permits", `{"ttl_ms":1000,"permits":"2"}`: "permits",
		`{"ttl_ms":1000,"delay_ms":-1}`: "delay_ms", `{"ttl_ms":1000,"delay_ms":3600001}`: "delay_ms",
		`{"ttl_ms":86400001}`: "ttl_ms", `{"ttl_ms":1000,"wait_ms":86400001}`: "wait_ms", `{"ttl_ms":1000,"release_on_detach":true}`: "release_on_detach",
	} {
		if d := s.do("POST", locks+"k", body).refused("bad_request"); d["field"] != field {
			t.Errorf("%s: got %v, want %s", body, d, field)
		}
	}
	s.do("DELETE", locks+"k?owner=a", "").refused("bad_request")
	s.do("DELETE", locks+"k?fence=1&owner=a&open_ms=5", "").refused("bad_request")
	if after := s.do("GET", "/v1", "").header.Get("Conclave-Rev"); after != before {
		t.Errorf("the revision went from %s to %s", before, after)
	}
	s.do("DELETE", locks+"k?fence=1&owner=a", "").refused("not_holder")
}

func TestLocks_breaking(t *testing.T) { memnet.Bubble(t, testLocks_breaking) }

func testLocks_breaking(t *testing.T) {
	s := newTestServer(t, Config{})
	s.open("r")
	s.do("POST", locks+"k", `{"owner":"a","ttl_ms":60000}`).want(200)
	s.do("DELETE", locks+"k?break=true", "").want(200)
	s.do("GET", locks+"k", "").refused("not_found")
}

func TestTxn(t *testing.T) { memnet.Bubble(t, testTxn) }

func testTxn(t *testing.T) {
	s := newTestServer(t, Config{})
	s.open("r")
	host := s.do("PUT", keys+"host", `"ada"`).want(201).number("rev")
	body := fmt.Sprintf(`{"if":[{"key":"host","rev":%d},{"key":"poll","absent":true}],
		"then":[{"do":"put","key":"poll","value":{"q":"<"}},{"do":"acquire","key":"stage","ttl_ms":5000},{"do":"put","key":"stage","value":1},{"do":"delete","key":"nothing"},{"do":"get","key":"poll"}],
		"else":[{"do":"get","key":"host"},{"do":"get","key":"nobody"}]}`, host)
	r := s.do("POST", "/v1/rooms/r/txn?owner=ada", body).want(200)
	rev := r.number("rev")
	entry := fmt.Sprintf(`{"key":"poll","value":{"q":"<"},"version":1,"rev":%d,"created_rev":%[1]d,"by":{"kind":"server"},"at":"2026-07-01T12:00:00.000Z"}`, rev)
	want := fmt.Sprintf(`{"applied":true,"rev":%d,"results":[{"version":1},{"fence":%[1]d},{"version":1},{"existed":false},{"entry":%s}]}`, rev, entry)
	if r.body != want {
		t.Errorf("got %s, want %s", r.body, want)
	}
	r = s.do("POST", "/v1/rooms/r/txn?owner=ada", body).want(200)
	if !strings.HasPrefix(r.body, fmt.Sprintf(`{"applied":false,"rev":%d,"results":[{"entry":{"key":"host"`, rev)) || !strings.HasSuffix(r.body, `,{"entry":null}]}`) {
		t.Errorf("got %s", r.body)
	}
	if d := s.do("POST", "/v1/rooms/r/txn", `{"then":[{"do":"put","key":"a","value":1},{"do":"put","key":"stage","value":2}]}`).refused("locked"); d["index"] != 1.0 {
		t.Errorf("got %v", d)
	}
	s.do("GET", keys+"a", "").refused("not_found")
	if d := s.do("POST", "/v1/rooms/r/txn", `{"then":[{"do":"acquire","key":"x","ttl_ms":5000}]}`).refused("bad_request"); d["field"] != "owner" {
		t.Errorf("got %v", d)
	}
	s.do("POST", "/v1/rooms/r/txn", `{"then":[{"do":"put","key":"a"}]}`).refused("bad_request")
	s.do("POST", "/v1/rooms/none/txn", `{"then":[]}`).refused("no_session")
}
