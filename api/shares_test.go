package api

import (
	"fmt"
	"maps"
	"net/http"
	"runtime"
	"testing"
	"time"
	"weak"

	"conclave/api/internal/protocol"
	"conclave/api/internal/watch"
	"conclave/client/wire"
	"conclave/fsm"
	"conclave/internal/memnet"
)

func TestG12_WhoeverHasTheMostTalliesGivesWay(t *testing.T) {
	memnet.Bubble(t, testG12_WhoeverHasTheMostTalliesGivesWay)
}

func testG12_WhoeverHasTheMostTalliesGivesWay(t *testing.T) {
	h, keys := newGuarded(t)
	s := h.sockets()
	viewer := s.join("r", keys.hello("ada", "guest"))
	hogs := []*wsClient{s.join("r", keys.hello("mallory", "guest")), s.join("r", keys.hello("mallory", "guest"))}
	for i := range 64 {
		hogs[i/32].tally(fmt.Sprint(i, "/"))
	}
	for i := range 4 { // Ada shares these, so they must stay
		viewer.tally(fmt.Sprint(i*20, "/"))
	}
	s.join("r", keys.hello("mallory", "guest")).fails(wire.LimitExceeded, "tally", `"prefix":"more/"`)
	host := s.join("r", keys.hello("host", "host"))
	host.tally("vote/")
	host.must(nil, "merge", `"set":{"vote/a":1,"0/a":1,"20/a":1,"40/a":1,"60/a":1}`)
	for _, c := range []*wsClient{host, viewer, viewer, viewer, viewer} {
		if f := c.nextTally(); f.Tally.Counts["1"] != 1 {
			t.Errorf("got %s, want one vote", f.raw)
		}
	}
	time.Sleep(time.Second)
	for _, c := range hogs { // one of their tallies is withheld, but both stay connected
		c.must(nil, "ping", "")
	}
}

func TestTally_sendsItsLastUpdateBeforeTheSessionEnds(t *testing.T) {
	memnet.Bubble(t, testTally_sendsItsLastUpdateBeforeTheSessionEnds)
}

func testTally_sendsItsLastUpdateBeforeTheSessionEnds(t *testing.T) {
	h, keys := newGuarded(t)
	h.setPolicy(keys, `{"roles":{"host":{"all":true},"viewer":{"observe":true,"tally":"vote/*"},
		"guest":{"join":true,"tally":{"key":"vote/*","while":{"phase":"closed"}}},
		"muted":{"join":true,"tally":{"key":"vote/*","while":{"phase":"never"}}}}}`)
	s := h.sockets()
	host := s.join("r", keys.hello("host", "host"))
	const slow = `,"interval_ms":10000`
	guest, muted := s.join("r", keys.hello("ada", "guest")+slow), s.join("r", keys.hello("bob", "muted")+slow)
	viewer := s.join("r", keys.hello("eve", "viewer")+slow+`,"observe":true`)
	for _, c := range []*wsClient{guest, muted, viewer} {
		c.tally("vote/")
	}
	host.must(nil, "put", `"key":"vote/a","value":"soup"`)
	viewer.nextTally() // the next update is due in ten seconds
	host.must(nil, "merge", `"set":{"vote/b":"soup","phase":"closed"}`)
	host.must(nil, "end", "")
	for _, c := range []*wsClient{guest, viewer} {
		if f := c.nextTally(); !maps.Equal(f.Tally.Counts, map[string]int{"soup": 2}) {
			t.Errorf("got %s, want both votes", f.raw)
		}
	}
	for f, err := muted.tryRead(); err == nil; f, err = muted.tryRead() {
		if f.Tally != nil {
			t.Errorf("a role that may not see the counts got %s", f.raw)
		}
	}
}

func TestG13_PresenceNeedsTheRightToSeePeers(t *testing.T) {
	memnet.Bubble(t, testG13_PresenceNeedsTheRightToSeePeers)
}

func testG13_PresenceNeedsTheRightToSeePeers(t *testing.T) {
	h, keys := newGuarded(t)
	h.setPolicy(keys, `{"roles":{"host":{"all":true},"guest":{"join":true,"receive":true}}}`)
	s := h.sockets()
	host := s.join("r", keys.hello("host", "host"))
	host.shows("remembered")
	guest := s.join("r", keys.hello("ada", "guest")+`,"watch":[{"types":["message"]}]`)
	guest.snapshot(1)
	host.shows("live")
	host.must(nil, "send", `"topic":"last","ephemeral":true,"data":1`)
	for f := guest.next(); len(f.Ephemeral) != 1 || f.Ephemeral[0].Topic != "last"; f = guest.next() {
		if len(f.Ephemeral) > 0 {
			t.Fatalf("got %s", f.raw)
		}
	}
}

func TestProfile_largeLingers(t *testing.T) {
	memnet.Bubble(t, testProfile_largeLingers)
}

func testProfile_largeLingers(t *testing.T) {
	s := newSocketServer(t, Config{Profile: "large"})
	s.join("r", "").must(nil, "leave", "")
	if session := s.session("r"); session == nil || session.Linger != (5*time.Minute).Milliseconds() {
		t.Errorf("got %+v, want a session that lingers for five minutes", session)
	}
}

// sinkFunc is a sink that calls a function for each frame.
type sinkFunc func()

func (f sinkFunc) Frame(uint64, []byte) error {
	f()
	return nil
}

func TestG12_ABlockedStreamKeepsNoOtherRoomInMemory(t *testing.T) {
	memnet.Bubble(t, testG12_ABlockedStreamKeepsNoOtherRoomInMemory)
}

func testG12_ABlockedStreamKeepsNoOtherRoomInMemory(t *testing.T) {
	s := newSocketServer(t, Config{})
	s.put("watched", "k", "1")
	s.put("other", "k", "1")
	frames, nothing := 0, func(*fsm.View, *fsm.Session) error { return nil }
	out := sinkFunc(func() {
		frames++
		old := weak.Make(s.session("other"))
		s.put("other", "k", "2")
		if runtime.GC(); old.Value() != nil {
			t.Errorf("during frame %d, the old state of another room is still in memory", frames)
		}
	})
	st := s.hub.NewStream("watched", out, new(watch.Inbox), s.limits.RemoteOf(new(http.Request)), fsm.Caller{})
	defer st.Watch(nil)
	if err := st.Add(protocol.Filters{{Types: protocol.TypesAll}}, 1, nothing); err != nil {
		t.Fatal(err)
	}
	s.put("watched", "k", "2")
	if _, _, err := st.Follow(); err != nil || frames != 2 {
		t.Errorf("got %d frames and %v, want a snapshot and an event", frames, err)
	}
}

// Each of the audience has more tallies than each newcomer, but they all share the same two.
func TestG12_NewcomersDoNotEndTheTalliesOfAnAudience(t *testing.T) {
	for name, tc := range map[string]struct {
		rights   string
		audience int
	}{
		"that the policy names": {`"read":"own/*","tally":["up/*","vote/*"]`, 1},
		"that many share":       {`"read":true`, 3},
	} {
		memnet.Run(t, name, func(t *testing.T) {
			h, keys := newGuarded(t)
			h.setPolicy(keys, `{"roles":{"host":{"all":true},"guest":{"join":true,`+tc.rights+`}}}`)
			s := h.sockets()
			var audience []*wsClient
			for i := range tc.audience {
				c := s.join("r", keys.hello(fmt.Sprint("viewer", i), "guest"))
				c.tally("up/")
				c.tally("vote/")
				audience = append(audience, c)
			}
			for i := range 70 {
				s.join("r", keys.hello(fmt.Sprint("newcomer", i), "guest")).do("tally", fmt.Sprintf(`"prefix":"own/%d/"`, i))
			}
			s.join("r", keys.hello("host", "host")).must(nil, "put", `"key":"vote/a","value":1`)
			for _, c := range audience {
				if f := c.nextTally(); f.Tally.Counts["1"] != 1 {
					t.Errorf("got %s, want one vote", f.raw)
				}
			}
		})
	}
}
