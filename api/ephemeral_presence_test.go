package api

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"conclave/api/internal/presence"
	"conclave/fsm"
	"conclave/internal/memnet"
)

const watchesAll = `"watch":[{"types":["message"]}]`

func (c *wsClient) shows(value string) {
	c.t.Helper()
	c.must(nil, "send", `"topic":"~presence","ephemeral":true,"data":"`+value+`"`)
}

// wantPresence checks the ephemeral messages that a watcher has got so far.
func (s *socketServer) wantPresence(c *wsClient, values ...string) {
	s.t.Helper()
	s.wave("r")
	var want []string
	for _, v := range values {
		want = append(want, "~presence "+v)
	}
	if d := cmp.Diff(want, slices.Sorted(slices.Values(c.catches()))); d != "" {
		s.t.Error(d)
	}
}

func TestPresence_OnlyWhoConnectsIsSentTheCurrentValues(t *testing.T) {
	memnet.Bubble(t, testPresence_OnlyWhoConnectsIsSentTheCurrentValues)
}

func testPresence_OnlyWhoConnectsIsSentTheCurrentValues(t *testing.T) {
	s := newSocketServer(t, Config{})
	var want []string
	for i := range 150 { // more than fit into one frame
		c := s.join("r", "")
		c.shows("old")
		want = append(want, fmt.Sprintf("v%03d", i))
		c.shows(want[i])
	}
	gone, private := s.join("r", ""), s.join("r", "")
	gone.shows("gone")
	gone.must(nil, "leave", "")
	private.must(nil, "send", `"topic":"~presence","ephemeral":true,"data":"secret","to":{"roles":["host"]}`)
	private.must(nil, "send", `"topic":"cursor","ephemeral":true,"data":"other topic"`)
	// The hub delivers in order, so nothing of the above is under way once a later message has arrived.
	first := s.join("r", watchesAll)
	first.snapshot(1)
	s.wave("r")
	first.catches()

	for _, hello := range []string{watchesAll, watchesAll + `,"observe":true`} {
		c := s.join("r", hello)
		c.snapshot(1)
		s.wantPresence(c, want...)
		if caught := first.catches(); len(caught) > 0 {
			t.Errorf("a watcher that was there before got %q", caught)
		}
	}
	chat := s.join("r", `"watch":[{"topics":["chat"]}]`)
	chat.snapshot(1)
	s.wantPresence(chat)
}

func TestPresence_AResumedStreamGetsWhatItHasMissed(t *testing.T) {
	memnet.Bubble(t, testPresence_AResumedStreamGetsWhatItHasMissed)
}

func testPresence_AResumedStreamGetsWhatItHasMissed(t *testing.T) {
	s := newSocketServer(t, Config{})
	ada, bob, witness := s.join("r", ""), s.join("r", watchesAll), s.join("r", watchesAll)
	_, rev := bob.snapshot(1)
	witness.snapshot(1)
	bob.shows("own")
	bob.ws.NetConn().Close()
	ada.shows("missed")
	s.wave("r")
	witness.catches()
	back := s.join("r", watchesAll+","+bob.resume(rev))
	if !back.hello.StreamResumed {
		t.Fatal("the stream was not resumed")
	}
	s.wantPresence(back, "missed")
}

func TestPresence_ANodeThatHasMissedAValueAsksTheOthers(t *testing.T) {
	memnet.Bubble(t, testPresence_ANodeThatHasMissedAValueAsksTheOthers)
}

func testPresence_ANodeThatHasMissedAValueAsksTheOthers(t *testing.T) {
	_, servers := socketServers(t)
	ada := servers[0].join("r", "")
	ada.shows("here")
	p := servers[1].hub.Presence
	waitFor(t, "the value to be relayed", func() bool { return p.Drop(ada.hello.Session, ada.hello.Peer) })
	late := servers[1].join("r", watchesAll)
	late.snapshot(1)
	got := late.next().Ephemeral
	for got == nil {
		got = late.next().Ephemeral
	}
	if len(got) != 1 || string(got[0].Data) != `"here"` || got[0].From.Peer != ada.hello.Peer {
		t.Errorf("got %+v", got)
	}
}

// The sender's node may not have applied a join yet. Its value then looks older than the new peer, which has already
// got the current values.
func TestPresence_FromALaggingNodeReachesANewPeer(t *testing.T) {
	memnet.Bubble(t, testPresence_FromALaggingNodeReachesANewPeer)
}

func testPresence_FromALaggingNodeReachesANewPeer(t *testing.T) {
	s := newSocketServer(t, Config{})
	ada := s.join("r", "").hello
	before := s.store.View().Rev()
	bob := s.join("r", watchesAll)
	bob.snapshot(1)
	s.wantPresence(bob)
	by := fsm.By{Kind: fsm.CallerPeer, Peer: ada.Peer}
	s.store.receive(presence.Message("r", ada.Session, before, by, []byte(`"new"`), nil))
	s.wantPresence(bob, "new")
}

func TestPresence_WaitsForTheJoinOfItsSender(t *testing.T) {
	memnet.Bubble(t, testPresence_WaitsForTheJoinOfItsSender)
}

func testPresence_WaitsForTheJoinOfItsSender(t *testing.T) {
	s := newSocketServer(t, unhurried())
	witness := s.join("r", watchesAll)
	witness.snapshot(1)
	rev := s.store.View().Rev() + 1
	by := fsm.By{Kind: fsm.CallerPeer, Peer: fmt.Sprintf("p%d", rev)} // who joins next
	s.store.receive(presence.Message("r", witness.hello.Session, rev, by, []byte(`"early"`), nil))
	s.wantPresence(witness)
	observer := s.join("r", watchesAll+`,"observe":true`)
	observer.snapshot(1)
	s.wantPresence(observer)
	s.join("r", "")
	s.wantPresence(observer, "early")
}

func TestPresence_MemoryIsBoundedAndFreed(t *testing.T) {
	memnet.Bubble(t, testPresence_MemoryIsBoundedAndFreed)
}

func testPresence_MemoryIsBoundedAndFreed(t *testing.T) {
	s := newSocketServer(t, Config{Profile: "large"})
	p := s.hub.Presence
	used := func() (bytes, records int) {
		p.Sweep()
		return p.Usage()
	}
	var peers []*wsClient
	for i := range 80 {
		peers = append(peers, s.join("r", ""))
		peers[i].shows(strings.Repeat("x", 60<<10))
	}
	if n, _ := used(); n > presence.MaxSessionBytes || n < presence.MaxSessionBytes/2 {
		t.Errorf("the values take %d bytes", n)
	}
	peers[0].must(nil, "end", "")
	waitFor(t, "the end of the session", func() bool { return s.session("r") == nil })
	if n, records := used(); n != 0 || records != 0 {
		t.Errorf("%d bytes and %d records are left", n, records)
	}
}

func TestPresence_OneUserLeavesRoomForOthers(t *testing.T) {
	memnet.Bubble(t, testPresence_OneUserLeavesRoomForOthers)
}

func testPresence_OneUserLeavesRoomForOthers(t *testing.T) {
	guarded, keys := newGuarded(t)
	s := guarded.sockets()
	guarded.do("PUT", "/v1/rooms/r", `{"profile":"large"}`, keys.as("backend", "server")...).want(201)
	for range 70 {
		s.join("r", keys.hello("mallory", "guest")).shows(strings.Repeat("x", 60<<10))
	}
	s.join("r", keys.hello("ada", "guest")).shows("a" + strings.Repeat("x", 60<<10))
	for range 70 {
		s.join("r", keys.hello("mallory", "guest")).shows(strings.Repeat("x", 60<<10))
	}
	if used, _ := s.hub.Presence.Usage(); used > presence.MaxSessionBytes {
		t.Errorf("the values take %d bytes", used)
	}
	c := s.join("r", keys.hello("bob", "guest")+","+watchesAll)
	for !strings.Contains(c.next().raw, `"data":"ax`) { // Ada's value is remembered
	}
}

func TestPresence_CurrentValuesCountAsBytesRead(t *testing.T) {
	memnet.Bubble(t, testPresence_CurrentValuesCountAsBytesRead)
}

func testPresence_CurrentValuesCountAsBytesRead(t *testing.T) {
	cfg := Config{Profile: "large", BytesOutPerS: 16 << 10}
	cfg.clock = func() time.Duration { return time.Hour }
	s := newSocketServer(t, cfg)
	s.join("r", "").shows(strings.Repeat("x", 60<<10))
	c := s.join("r", "")
	for range 10 { // each is sent 60 KiB, and 256 KiB may be read at once
		if f := c.do("watch", `"watch":[{"topics":["~presence"]}]`); f.Error != nil {
			if f.Error.Details["limit"] != "bytes_out_per_s" {
				t.Fatalf("%s", f.raw)
			}
			return
		}
	}
	t.Error("the values can be read again and again at no charge")
}

// Otherwise a message for a few would be taken for a node's copy of a value, and reach everybody at the other nodes.
func TestPresence_NoClientCanAddressTheNodes(t *testing.T) {
	memnet.Bubble(t, testPresence_NoClientCanAddressTheNodes)
}

func testPresence_NoClientCanAddressTheNodes(t *testing.T) {
	s := newSocketServer(t, Config{})
	s.join("r", "").fails("bad_request", "send",
		`"topic":"~presence","ephemeral":true,"data":1,"to":{"peers":["`+presence.ToNodes+`"],"users":["bob"]}`)
}
