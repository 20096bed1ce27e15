package api

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"

	"conclave/client/wire"
	"conclave/fsm"
	"conclave/internal/memnet"
)

// nextTally is the next frame of a tally.
func (c *wsClient) nextTally() wsFrame {
	c.t.Helper()
	for {
		if f := c.next(); f.Tally != nil {
			return f
		}
	}
}

// tally starts a tally and returns its first frame.
func (c *wsClient) tally(prefix string) wsFrame {
	c.t.Helper()
	c.must(nil, "tally", fmt.Sprintf(`"prefix":%q`, prefix))
	return c.nextTally()
}

func TestTally_isExactAtItsRevision(t *testing.T) {
	memnet.Bubble(t, testTally_isExactAtItsRevision)
}

func testTally_isExactAtItsRevision(t *testing.T) {
	s := newSocketServer(t, unhurried())
	writer, c := s.join("r", ""), s.join("r", "")
	if f := c.tally("vote/"); f.Tally.Counts == nil || *f.Tally.Total != 0 {
		t.Fatalf("got %s, want empty counts", f.raw)
	}
	states := map[uint64]*fsm.Session{}
	for round := range 3 {
		for range 100 {
			if key := fmt.Sprintf(`"key":"%s%d"`, []string{"vote/", "voter"}[rand.IntN(2)], rand.IntN(20)); rand.IntN(4) == 0 {
				writer.must(nil, "delete", key)
			} else {
				writer.must(nil, "put", key+fmt.Sprintf(`,"value":"%c"`, 'a'+rand.IntN(3)))
			}
			states[s.store.View().Rev()] = s.session("r")
		}
		last := fmt.Sprint("round ", round)
		states[s.put("r", "vote/last", `"`+last+`"`).Rev] = s.session("r")
		for done := false; !done; {
			got, want := c.nextTally().Tally, map[string]int{}
			for _, value := range valuesOf(states[got.Rev], "vote/") {
				want[strings.Trim(value, `"`)]++
			}
			if !maps.Equal(got.Counts, want) || *got.Other != 0 {
				t.Fatalf("at revision %d got %v, want %v", got.Rev, got.Counts, want)
			}
			done = got.Counts[last] == 1
		}
	}
}

func TestTally_followsAnObservedRoomThroughItsSessions(t *testing.T) {
	memnet.Bubble(t, testTally_followsAnObservedRoomThroughItsSessions)
}

func testTally_followsAnObservedRoomThroughItsSessions(t *testing.T) {
	s := newSocketServer(t, unhurried())
	c := s.join("r", `"observe":true`)
	c.tally("")
	for _, value := range []string{"first", "second"} {
		peer := s.join("r", "")
		peer.must(nil, "put", fmt.Sprintf(`"key":%q,"value":%[1]q`, value))
		for !maps.Equal(c.nextTally().Tally.Counts, map[string]int{value: 1}) {
		}
		peer.must(nil, "leave", "") // this ends the session
		for *c.nextTally().Tally.Total != 0 {
		}
	}
}

func TestTally_hasLimits(t *testing.T) { memnet.Bubble(t, testTally_hasLimits) }

func testTally_hasLimits(t *testing.T) {
	s := newSocketServer(t, unhurried())
	clients := []*wsClient{s.join("r", ""), s.join("r", ""), s.join("r", "")}
	clients[0].fails(wire.BadRequest, "tally", `"prefix":"vote/*"`)
	clients[0].fails(wire.BadRequest, "tally", ``)
	for i := range 64 {
		clients[i/32].tally(fmt.Sprint(i))
	}
	for i, want := range map[int]string{1: "tallies", 2: "room_tallies"} {
		if e := clients[i].fails(wire.LimitExceeded, "tally", `"prefix":"more"`); e.Details["limit"] != want {
			t.Errorf("got %v, want the limit %s", e, want)
		}
	}
	clients[2].tally("0") // the room has it already
	clients[1].must(nil, "unwatch", `"watch":2`)
	clients[2].tally("more")
	clients[0].ws.Close()
	waitFor(t, "the tallies of a closed connection to end", func() bool {
		return clients[2].do("tally", `"prefix":"still more"`).Error == nil
	})
}

// guardedPoll starts a server whose guests have this right tally, and returns a host in the room r.
func guardedPoll(t *testing.T, right string) (s *socketServer, host *wsClient, guest func() *wsClient) {
	h, keys := newGuarded(t)
	h.setPolicy(keys, `{"roles":{"host":{"all":true},"guest":{"join":true,"read":"phase","tally":`+right+`}}}`)
	s = h.sockets()
	return s, s.join("r", keys.hello("host", "host")), func() *wsClient { return s.join("r", keys.hello("ada", "guest")) }
}

func TestG13_ATallyIsOnlyOfTheExactPrefix(t *testing.T) {
	memnet.Bubble(t, testG13_ATallyIsOnlyOfTheExactPrefix)
}

func testG13_ATallyIsOnlyOfTheExactPrefix(t *testing.T) {
	_, host, guest := guardedPoll(t, `"vote/*"`)
	host.must(nil, "put", `"key":"vote/bob","value":"soup"`)
	c := guest()
	for _, fields := range []string{
		`"prefix":"vote/b"`, `"prefix":"vote/bob"`, `"prefix":"vote"`, `"prefix":""`, `"prefix":"phase"`,
		`"prefix":"vote/","store":"other"`,
	} {
		c.fails(wire.Forbidden, "tally", fields)
	}
	c.fails(wire.Forbidden, "get", `"key":"vote/bob"`)
	if f := c.tally("vote/"); f.Tally.Counts["soup"] != 1 || strings.Contains(f.raw, "bob") {
		t.Errorf("got %s, want one vote for soup", f.raw)
	}
	host.tally("vote/b") // it may read these keys anyway
}

func TestG13_AHiddenTallyTellsNothing(t *testing.T) {
	memnet.Bubble(t, testG13_AHiddenTallyTellsNothing)
}

func testG13_AHiddenTallyTellsNothing(t *testing.T) {
	_, host, guest := guardedPoll(t, `{"key":"vote/*","while":{"phase":"closed"}}`)
	c := guest()
	const hidden = `{"tally":{"counts":null,"withheld":"while"},"for":2}`
	if f := c.tally("vote/"); f.raw != hidden {
		t.Fatalf("got %s, want %s", f.raw, hidden)
	}
	host.tally("vote/")
	host.must(nil, "merge", `"set":{"vote/a":"soup","vote/b":"pizza"}`)
	host.nextTally() // the guest would have been sent the same update
	host.must(nil, "merge", `"set":{"vote/c":"soup","phase":"closed"}`)
	if f := c.nextTally(); !maps.Equal(f.Tally.Counts, map[string]int{"soup": 2, "pizza": 1}) {
		t.Fatalf("got %s, want the final result as the next frame", f.raw)
	}
	host.must(nil, "merge", `"set":{"vote/d":"salad","phase":"open"}`)
	for _, f := range []wsFrame{c.nextTally(), guest().tally("vote/")} {
		if f.raw != hidden {
			t.Errorf("after the poll was opened again got %s, want %s", f.raw, hidden)
		}
	}
}

func TestG13_ReconnectingDoesNotShortenTheMinimumOfChanges(t *testing.T) {
	memnet.Bubble(t, testG13_ReconnectingDoesNotShortenTheMinimumOfChanges)
}

func testG13_ReconnectingDoesNotShortenTheMinimumOfChanges(t *testing.T) {
	_, host, guest := guardedPoll(t, `[{"key":"vote/*","min_changes":5},{"key":"vote/*","while":{"phase":"closed"}}]`)
	stays := guest()
	stays.tally("vote/")
	for n := 1; n <= 12; n++ {
		host.must(nil, "put", fmt.Sprintf(`"key":"vote/%d","value":"soup"`, n))
		c := guest()
		if f := c.tally("vote/"); f.Tally.Counts == nil || *f.Tally.Total != n/5*5 {
			t.Fatalf("after %d votes got %s, want %d", n, f.raw, n/5*5)
		}
		c.must(nil, "leave", "")
	}
	host.must(nil, "put", `"key":"phase","value":"closed"`)
	for total := 0; total != 12; {
		if total = *stays.nextTally().Tally.Total; total%5 != 0 && total != 12 {
			t.Fatalf("got an update with %d votes", total)
		}
	}
}

func TestG13_ATallyEndsWithItsRight(t *testing.T) {
	memnet.Bubble(t, testG13_ATallyEndsWithItsRight)
}

func testG13_ATallyEndsWithItsRight(t *testing.T) {
	h, keys := newGuarded(t)
	h.setPolicy(keys, `{"roles":{"guest":{"join":true,"tally":"vote/*"}}}`)
	s := h.sockets()
	c := s.join("r", keys.hello("ada", "guest"))
	c.tally("vote/")
	h.setPolicy(keys, `{"roles":{"guest":{"join":true}}}`)
	s.put("r", "vote/bob", `"soup"`)
	if f := c.nextTally(); f.Tally.Withheld != "forbidden" {
		t.Errorf("got %s, want no more counts", f.raw)
	}
}
