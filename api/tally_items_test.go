package api

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"conclave/client/wire"
	"conclave/internal/memnet"
)

func (c *wsClient) tallyItems(prefix string) wsFrame {
	c.t.Helper()
	c.must(nil, "tally", fmt.Sprintf(`"prefix":%q,"by":"item"`, prefix))
	return c.nextTally()
}

func TestSocket_SpeaksTheSamplesOfTalliesByItem(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newSocketServer(t, Config{})
		v := &conversation{c: s.dial(sampleRoom)}
		v.say(`{"id":1,"do":"hello","v":1,"client":"h1"}`)
		v.say(`{"id":2,"do":"merge","set":{"up/ada/q1":true,"up/ada/q7":true,"up/bob/q7":true}}`)
		v.say(`{"id":3,"do":"tally","prefix":"up/","by":"item"}`)
		compareSamples(t, "ws_tally_items.json", v.samples)
	})
}

func TestG13_ATallyByItemNeedsARuleOfItsOwn(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		_, host, guest := guardedPoll(t, `["vote/*",{"key":"up/*","by":"item"}]`)
		host.must(nil, "merge", `"set":{"vote/ada/x":"a","up/bob/q1":"secret"}`)
		c := guest()
		for _, fields := range []string{`"prefix":"vote/","by":"item"`, `"prefix":"up/"`} {
			if e := c.fails(wire.Forbidden, "tally", fields); !strings.Contains(e.Message, `"by"`) {
				t.Errorf("%s: the message does not name the cause: %s", fields, e.Message)
			}
		}
		c.fails(wire.Forbidden, "tally", `"prefix":"up/b","by":"item"`)
		c.fails(wire.BadRequest, "tally", `"prefix":"up/","by":"user"`)
		if f := c.tallyItems("up/"); f.Tally.Counts["q1"] != 1 || *f.Tally.Users != 1 || strings.Contains(f.raw, "bob") {
			t.Errorf("got %s, want one vote for q1", f.raw)
		}
		host.tallyItems("vote/") // it may read these keys anyway
	})
}

func TestG13_OneUserCannotOpenTheGateOfMinUsers(t *testing.T) {
	for name, by := range map[string]string{"by value": ``, "by item": `"by":"item",`} {
		t.Run(name, func(t *testing.T) {
			memnet.Bubble(t, func(t *testing.T) { testOneUserCannotOpenTheGate(t, by) })
		})
	}
}

func testOneUserCannotOpenTheGate(t *testing.T, by string) {
	h, keys := newGuarded(t)
	h.setPolicy(keys, `{"roles":{"guest":{"join":true,"write":"vote/*","tally":{`+by+`"key":"vote/*","min_users":4}}}}`)
	s := h.sockets()
	join := func(user string) *wsClient { return s.join("r", keys.hello(user, "guest")) }
	look := func() *wire.Tally {
		c := join("eve")
		c.must(nil, "tally", by+`"prefix":"vote/"`)
		return c.nextTally().Tally
	}
	join("u0").must(nil, "put", `"key":"vote/u0/soup","value":"soup"`)
	if got := look(); got.Total == nil || *got.Total != 0 {
		t.Fatalf("a node that begins in the middle of a poll shows %+v, want its empty start", got)
	}
	for n := 1; n <= 13; n++ { // eve is one more
		join(fmt.Sprint("u", n)).must(nil, "put", fmt.Sprintf(`"key":"vote/u%d/soup","value":"soup"`, n))
		eve := join("eve") // each time as a new peer
		for i := range 5 {
			eve.must(nil, "put", fmt.Sprintf(`"key":"vote/eve%d/salad","value":"salad"`, i))
		}
		got, want := look(), map[bool]int{true: (n+2)/4*4 - 1}[n >= 2]
		if got.Counts["soup"] != want {
			t.Fatalf("after %d honest votes got %+v, want %d", n+1, got, want)
		}
	}
}

func TestG13_TheOnlyViewerGetsTheSameCountsAfterAReconnect(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		h, keys := newGuarded(t)
		h.setPolicy(keys, `{"roles":{"guest":{"join":true,"write":"vote/$user","tally":{"key":"vote/*","min_users":4}}}}`)
		s := h.sockets()
		for n := 1; n <= 11; n++ {
			s.join("r", keys.hello(fmt.Sprint("u", n), "guest")).must(nil, "put", fmt.Sprintf(`"key":"vote/u%d","value":"soup"`, n))
			eve := s.join("r", keys.hello("eve", "guest"))
			if f := eve.tally("vote/"); f.Tally.Total == nil || *f.Tally.Total != n/4*4 {
				t.Fatalf("after %d votes got %s, want %d", n, f.raw, n/4*4)
			}
			eve.must(nil, "leave", "")
			synctest.Wait()
		}
	})
}

// Guests decide how large the tally of a host is.
func TestG12_AFullPoolOfTalliesEndsNoConnection(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		h, keys := newGuarded(t)
		h.setPolicy(keys, `{"profile":"large","roles":{"host":{"all":true},"guest":{"join":true,"write":true}}}`)
		s := h.sockets()
		host, guest := s.join("r", keys.hello("host", "host")+`,"watch":[]`), s.join("r", keys.hello("eve", "guest")+`,"watch":[]`)
		prefix := strings.Repeat("v", 31)
		for n := range 32 {
			host.tally(prefix[:n])
		}
		for round := range 10 { // each tally then has more than a MiB
			var set []string
			for i := range 400 {
				set = append(set, fmt.Sprintf(`"%s%d-%d":"%0200d"`, prefix, round, i, round*400+i))
			}
			guest.must(nil, "merge", `"set":{`+strings.Join(set, ",")+`}`)
			time.Sleep(time.Second)
		}
		f := host.nextTally()
		for f.Tally.Withheld != "tally_bytes" {
			f = host.nextTally()
		}
		host.must(nil, "put", `"key":"muted/eve","value":true`)
		host.must(nil, "delete", `"prefix":"`+prefix+`0"`)
		host.must(nil, "delete", `"prefix":"`+prefix+`1"`)
		for again := host.nextTally(); again.For != f.For || again.Tally.Total == nil || *again.Tally.Total > 3201; {
			again = host.nextTally()
		}
	})
}

func TestTally_byItemRestsInProportionToItsSize(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newSocketServer(t, unhurried())
		c, want := s.join("r", ""), map[string]int{}
		for n := range 315 { // 4 KiB
			s.put("r", fmt.Sprintf("up/ada/%08d", n), "true")
			want[fmt.Sprintf("%08d", n)] = 1
		}
		c.tallyItems("up/")
		for round := range 3 {
			began := time.Now()
			for n := range 10 {
				s.put("r", fmt.Sprintf("up/u%d/%08d", round, n), "true")
				want[fmt.Sprintf("%08d", n)]++
				time.Sleep(50 * time.Millisecond)
			}
			got := c.nextTally().Tally.Counts // although the room has not changed for a while
			if took := time.Since(began); !maps.Equal(got, want) || took < 2*time.Second || took > 2300*time.Millisecond {
				t.Fatalf("after %v got %v", took, got)
			}
		}
	})
}

// Otherwise the final result could be subtracted from it.
func TestG13_AResultThatWasHiddenIsNotShownAfterARest(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s, host, guest := guardedPoll(t, `{"key":"vote/*","by":"item","while":{"phase":null}}`)
		for n := range 300 {
			s.put("r", fmt.Sprintf("vote/ada/%08d", n), "true")
		}
		c := guest()
		c.tallyItems("vote/")
		host.must(nil, "merge", `"set":{"phase":"open","vote/bob/a":true}`)
		if f := c.nextTally(); f.Tally.Withheld != "while" {
			t.Fatalf("got %.80s", f.raw)
		}
		host.must(nil, "merge", `"set":{"vote/cy/a":true},"delete":["phase"]`)
		if got := c.nextTally().Tally.Counts["a"]; got != 2 {
			t.Errorf("got %d votes, want the final 2", got)
		}
	})
}

// No node had a gate for the new minimum before the policy named it.
func TestG13_ANewMinimumRevealsNoEarlierResult(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		const policy = `{"roles":{"guest":{"join":true,"write":"vote/$user","tally":{"key":"vote/*","min_users":%d}}}}`
		h, keys := newGuarded(t)
		s := h.sockets()
		for n := 1; n <= 10; n++ {
			minimum := map[int]int{1: 4, 7: 5}[n]
			if minimum > 0 {
				h.setPolicy(keys, fmt.Sprintf(policy, minimum))
			}
			eve := s.join("r", keys.hello("eve", "guest"))
			if f := eve.tally("vote/"); f.Tally.Total != nil && *f.Tally.Total == 5 {
				t.Fatalf("got %s, which is one vote after the result of 4", f.raw)
			} else if n == 6 && (f.Tally.Total == nil || *f.Tally.Total != 4) {
				t.Fatalf("got %s, want 4 votes", f.raw)
			}
			s.join("r", keys.hello(fmt.Sprint("u", n), "guest")).must(nil, "put", fmt.Sprintf(`"key":"vote/u%d","value":"soup"`, n))
		}
	})
}
