package api

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/gorilla/websocket"

	"conclave/access/token"
	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/client/wire"
	"conclave/fsm"
	"conclave/internal/memnet"
	"conclave/internal/tier"
)

// namedWeb joins a room as a page does that calls every one of its clients "web", with this id for its hello.
func (s *socketServer) namedWeb(room string, id uint64) (*wsClient, wsFrame) {
	c := s.dial(room)
	c.id = id - 1
	f := c.do("hello", `"v":1,"client":"web"`)
	if f.Error == nil {
		c.decode(f.OK, &c.hello)
	}
	return c, f
}

// Two browser tabs that have the same client name use the same ids for different requests. No request gets the
// answer of another: that ended the process, and gave the second tab the peer of the first.
func TestRegression_TwoTabsWithOneClientName(t *testing.T) {
	memnet.Bubble(t, testRegression_TwoTabsWithOneClientName)
}

func testRegression_TwoTabsWithOneClientName(t *testing.T) {
	s := newSocketServer(t, unhurried())
	first, _ := s.namedWeb("r", 1)
	first.must(nil, "set_self", `"name":"Ada"`)

	_, f := s.namedWeb("r", 1)
	wantOtherRequest(t, f)
	if strings.Contains(f.raw, first.hello.Peer) || strings.Contains(f.raw, first.hello.ResumeKey) {
		t.Errorf("the refusal tells of the first tab's peer: %s", f.raw)
	}

	// With a later id the second tab is let in. It meets the other's ids all the same.
	first.id = 99
	first.must(nil, "set_self", `"name":"Ada L"`) // 100
	for i, request := range [][2]string{
		{"put", `"key":"k","value":1`},
		{"txn", `"then":[{"do":"put","key":"k","value":1},{"do":"get","key":"k"}]`},
		{"acquire", `"key":"k"`},
		{"set_self", `"name":"Eve"`},
		{"set_self", `"name":"Ada L"`}, // the same bytes, but of another peer
	} {
		second, f := s.namedWeb("r", uint64(50+i))
		if f.Error != nil {
			t.Fatal(f.Error)
		}
		second.id = 99
		wantOtherRequest(t, second.do(request[0], request[1]))
		second.ws.Close()
	}
	// A leave gets no remembered response: it removes the peer of its own socket.
	second, _ := s.namedWeb("r", 60)
	second.id = 99
	peers := s.session("r").Counts().Peers
	second.must(nil, "leave", "")
	if room := s.session("r"); room.Counts().Peers != peers-1 || room.Peer(first.hello.Peer) == nil {
		t.Error("the second tab has not left, or the first one has")
	}
	first.must(nil, "ping", "")
	if e := s.session("r").Entry(protocol.DefaultStore, "k"); e != nil {
		t.Errorf("a refused request changed the room: %s", e.Value)
	}
}

// Two tabs that only watch have sent nothing but their hellos, which are alike. The second one got the peer of the
// first, with its name and resume key, and the first was closed.
func TestRegression_TwoTabsThatOnlyWatch(t *testing.T) {
	memnet.Bubble(t, testRegression_TwoTabsThatOnlyWatch)
}

func testRegression_TwoTabsThatOnlyWatch(t *testing.T) {
	s := newSocketServer(t, unhurried())
	first, _ := s.namedWeb("r", 1)
	first.must(nil, "ping", "") // reads on, so that the client answers the server's ping
	synctest.Wait()             // until the server has noted that the first tab has its answer
	_, f := s.namedWeb("r", 1)
	wantOtherRequest(t, f)
	first.must(nil, "ping", "")

	// The answer to a repeat can be lost, too. Without its answer, a client may repeat its hello as often as it likes.
	var peers []string
	for range 3 {
		c := s.dial("r")
		c.write(`{"id":1,"do":"hello","v":1,"client":"lost"}`)
		waitFor(t, "the peer", func() bool { return s.session("r").Counts().Peers == 2 })
		c.ws.Close()
		s.session("r").Peers(func(p *fsm.Peer) bool { peers = append(peers, p.ID); return true })
	}
	if len(slices.Compact(slices.Sorted(slices.Values(peers)))) != 2 {
		t.Errorf("the repeats made several peers: %v", peers)
	}
}

func wantOtherRequest(t *testing.T, f wsFrame) {
	t.Helper()
	if f.Error == nil || f.Error.Code != wire.BadRequest || f.Error.Details["reason"] != "request_id" {
		t.Errorf("got %s, want bad_request with the reason request_id", f.raw)
	}
}

// panics is an Authenticator with a bug.
type panics struct{}

func (panics) Verify(_ context.Context, text string) (*token.Identity, error) {
	if text == "planted" {
		panic("planted")
	}
	return service.Anybody, nil
}

// A bug in what serves one connection ends that connection, not the node.
func TestSocket_APanicEndsOnlyItsConnection(t *testing.T) {
	memnet.Bubble(t, testSocket_APanicEndsOnlyItsConnection)
}

func testSocket_APanicEndsOnlyItsConnection(t *testing.T) {
	cfg := unhurried()
	cfg.Auth = panics{}
	s := newSocketServer(t, cfg)
	other := s.join("r", "")
	wantBroken := func(c *wsClient) {
		t.Helper()
		if code := c.closeCode(); code == websocket.CloseNormalClosure {
			t.Errorf("close code %d: the client would not come back", code)
		}
		other.must(nil, "put", `"key":"k","value":1`)
	}
	reader := s.dial("r")
	reader.write(`{"id":1,"do":"hello","v":1,"token":"planted"}`)
	wantBroken(reader)
}

// A page that always has the same client name leaves the room's next session too: its earlier leave, which ended the
// session before, is another request.
func TestRegression_ALeaveOfTheNextSessionIsNoRepeat(t *testing.T) {
	memnet.Bubble(t, testRegression_ALeaveOfTheNextSessionIsNoRepeat)
}

func testRegression_ALeaveOfTheNextSessionIsNoRepeat(t *testing.T) {
	s := newSocketServer(t, unhurried())
	for range 2 {
		c, f := s.namedWeb("r", 1)
		if f.Error != nil {
			t.Fatal(f.Error)
		}
		c.must(nil, "leave", "")
		if s.session("r") != nil {
			t.Error("the last peer has left, and the session goes on")
		}
	}
}

// A reloaded page that keeps its client name, and begins its ids again after its hello, is another peer. Its requests
// do not get the answers of the old one, which is still in its grace.
func TestRegression_AReloadedPageWithTheOldClientName(t *testing.T) {
	memnet.Bubble(t, testRegression_AReloadedPageWithTheOldClientName)
}

func testRegression_AReloadedPageWithTheOldClientName(t *testing.T) {
	s := newSocketServer(t, unhurried())
	first, _ := s.namedWeb("r", 1)
	first.must(nil, "add", `"key":"votes","by":1`) // 2
	first.ws.Close()
	waitFor(t, "the peer is detached", func() bool { p := s.session("r").Peer(first.hello.Peer); return p != nil && !p.Attached })
	reloaded, f := s.namedWeb("r", 50)
	if f.Error != nil {
		t.Fatal(f.Error)
	}
	reloaded.id = 1
	wantOtherRequest(t, reloaded.do("add", `"key":"votes","by":1`))
}

// A caller that has filled its share of the memory for answers is refused new idempotency keys. Callers at other
// addresses, and peers, are not.
func TestRegression_AFullShareOfKeysIsTheCallersOwn_NoRace(t *testing.T) {
	tier.NoRace(t)
	memnet.Bubble(t, testRegression_AFullShareOfKeysIsTheCallersOwn_NoRace)
}

func testRegression_AFullShareOfKeysIsTheCallersOwn_NoRace(t *testing.T) {
	cfg := unhurried()
	cfg.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
	s := newTestServer(t, cfg)
	s.do("PUT", "/v1/rooms/r", `{"linger_ms":3600000}`).want(201)
	peer := s.do("POST", "/v1/rooms/r/peers", `{"ttl_ms":60000}`).want(201)
	from := []string{"X-Forwarded-For", "198.51.100.7"}
	lock := s.do("POST", "/v1/rooms/r/locks/default/k2", `{"owner":"o","ttl_ms":60000}`, from...).want(200)
	for i, full := 0, false; !full; i++ {
		r, err := s.store.Do(t.Context(), &fsm.Command{
			Kind: fsm.CommandTxn, Room: "r", Idem: fmt.Sprintf("%0*d", fsm.MaxNameBytes, i),
			Caller: fsm.Caller{Address: "198.51.100.7"},
			Txn:    protocol.SingleOp(fsm.Operation{Kind: fsm.OpPut, Store: protocol.DefaultStore, Key: "k", Value: []byte("1")}),
		})
		if err != nil {
			t.Fatal(err)
		}
		full = r.Refusal != nil
	}
	put := func(key string, headers ...string) reply {
		return s.do("PUT", "/v1/rooms/r/stores/default/keys/"+key, "1", append(headers, "Idempotency-Key", key)...)
	}
	put("a", from...).refused("limit_exceeded")
	put("b", "X-Forwarded-For", "198.51.100.8").want(201)
	s.do("DELETE", fmt.Sprint("/v1/rooms/r/locks/default/k2?owner=o&fence=", lock.number("fence")), "",
		append(from, "Idempotency-Key", "release")...).want(200)
	put("c", "X-Forwarded-For", from[1], protocol.HeaderPeer, peer.text("peer"), protocol.HeaderPeerKey, peer.text("resume_key")).want(201)
	s.store.advance(10 * time.Minute)
	put("d", from...).want(201)
}

// A repeated request gets the computed value as long as the entry has it, and afterwards only its version and revision.
func TestSocket_ARepeatAfterTheEntryHasChanged(t *testing.T) {
	memnet.Bubble(t, testSocket_ARepeatAfterTheEntryHasChanged)
}

func testSocket_ARepeatAfterTheEntryHasChanged(t *testing.T) {
	s := newSocketServer(t, unhurried())
	c, _ := s.namedWeb("r", 1)
	add := `{"id":2,"do":"add","key":"n","by":5}`
	get := `{"id":3,"do":"txn","then":[{"do":"get","key":"n"},{"do":"get","key":"none"}]}`
	lost := `{"id":4,"do":"put","key":"n","value":1,"if":{"absent":true}}`
	repeat := func() (answers []string) {
		t.Helper()
		for i, request := range []string{add, get, lost} {
			c.write(request)
			answers = append(answers, c.answer(uint64(i+2)).raw)
		}
		return answers
	}
	first := repeat()
	resume := func(id uint64) {
		t.Helper()
		h := c.hello
		c.ws.Close()
		c = s.dial("r")
		c.id = id - 1
		c.must(&c.hello, "hello", fmt.Sprintf(
			`"v":1,"client":"web","resume":{"session":%q,"peer":%q,"key":%q}`, h.Session, h.Peer, h.ResumeKey))
	}
	resume(10)
	if d := cmp.Diff(first, repeat()); d != "" {
		t.Errorf("(-first +again):\n%s", d)
	}
	c.id = 10
	c.must(nil, "put", `"key":"n","value":"changed"`)
	resume(20)
	again := repeat()
	if strings.Contains(again[1]+again[2], "value") {
		t.Errorf("a repeat has another value: %s", again)
	}
	for i, want := range []string{`"ok":{"value":5,"version":1,"rev":`, `"results":[{"version":1,"rev":`, `"exists":true`} {
		if !strings.Contains(again[i], want) {
			t.Errorf("got %s, want %s", again[i], want)
		}
	}
}

// An id below that of hello may have been sent before. If the session does not know the client, the request is refused.
func TestSocket_ARequestFromBeforeTheHelloOfAnUnknownClient(t *testing.T) {
	memnet.Bubble(t, testSocket_ARequestFromBeforeTheHelloOfAnUnknownClient)
}

func testSocket_ARequestFromBeforeTheHelloOfAnUnknownClient(t *testing.T) {
	s := newSocketServer(t, unhurried())
	s.join("r", "")
	for _, observe := range []bool{false, true} {
		c := s.dial("r")
		c.id = 49
		c.sendHello(fmt.Sprintf(`"observe":%t`, observe))
		c.id = 1
		e := c.fails(wire.UnknownOutcome, "add", `"key":"n","by":1`)
		if e.Retry != wire.RetryNever || e.Details["reason"] != "forgotten" {
			t.Errorf("observer: %t: refused with %+v", observe, e)
		}
		c.id = 50
		c.must(nil, "put", `"key":"k","value":1`)
	}
}

// A page that keeps its client name and its resume key over a reload, but begins its ids again, makes new requests
// under old ids. Their writes must not be answered from memory and lost.
func TestRegression_AReloadedPageThatResumesWithItsFirstId(t *testing.T) {
	memnet.Bubble(t, testRegression_AReloadedPageThatResumesWithItsFirstId)
}

func testRegression_AReloadedPageThatResumesWithItsFirstId(t *testing.T) {
	s := newSocketServer(t, unhurried())
	first, _ := s.namedWeb("r", 1)
	first.must(nil, "add", `"key":"votes","by":1`) // 2
	first.ws.Close()
	reloaded := s.dial("r")
	hello := `"v":1,"client":"web",` + first.resuming()
	wantOtherRequest(t, reloaded.do("hello", hello)) // 1
	reloaded.must(nil, "hello", hello)               // 2: the next request has a new id
	reloaded.must(nil, "add", `"key":"votes","by":1`)
	if e := s.session("r").Entry(protocol.DefaultStore, "votes"); string(e.Value) != "2" {
		t.Errorf("two votes are counted as %s", e.Value)
	}
}
