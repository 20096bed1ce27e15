package api

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"conclave/client/wire"
	"conclave/fsm"
	"conclave/internal/memnet"
	"conclave/internal/tier"
)

func TestSocket_SpeaksTheSamplesOfMessagePages(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newSocketServer(t, Config{})
		s.join(sampleRoom, `"keep":{"chat":10}`)
		s.chat(sampleRoom, "chat", 4, "")
		v := &conversation{c: s.dial(sampleRoom)}
		v.say(`{"id":1,"do":"hello","v":1,"client":"h1","observe":true,"kept":true,"kept_last":1,"watch":[{"topics":["chat"]}]}`)
		v.hear() // its snapshot
		v.say(`{"id":2,"do":"messages","topic":"chat","before":"mhs","limit":2}`)
		compareSamples(t, "ws_message_pages.json", v.samples)
	})
}

// chat sends n messages, each of which is its number after some filler.
func (s *socketServer) chat(room, topic string, n int, filler string) {
	for i := range n {
		s.message(room, &fsm.Message{Topic: topic, Data: fmt.Appendf(nil, `"%s%d"`, filler, i)})
	}
}

func topicsAndNumbers(list []wire.Event) string {
	var texts []string
	for _, m := range list {
		texts = append(texts, m.Topic+strings.Trim(string(m.Data), `"x`))
	}
	return strings.Join(texts, " ")
}

func TestKept_LastCutsEachTopicOfASnapshot(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newSocketServer(t, unhurried())
		s.join("r", `"keep":{"*":100}`)
		for topic, n := range map[string]int{"a": 4, "ab": 1, "b": 2} {
			s.chat("r", topic, n, "")
		}
		c := s.join("r", `"kept_last":2,"watch":[{}]`)
		snapshot := func(want string) {
			t.Helper()
			if list, _ := c.keptSnapshot(); topicsAndNumbers(list) != want {
				t.Errorf("got %s, want %s", topicsAndNumbers(list), want)
			}
		}
		snapshot("a2 a3 ab0 b0 b1")
		c.must(nil, "watch", `"watch":[{"topics":["a"]}],"kept":true,"kept_last":3`)
		snapshot("a1 a2 a3")
		c.must(nil, "watch", `"watch":[{"topics":["a"]}],"kept":true`)
		snapshot("a0 a1 a2 a3")
		c.fails(wire.BadRequest, "watch", `"watch":[{}],"kept_last":0`)
	})
}

func TestKept_PagesBackwardsHaveEachMessageOnce(t *testing.T) {
	tier.LongWithRace(t)
	memnet.Bubble(t, func(t *testing.T) {
		h := newTestServer(t, unhurried())
		s := h.sockets()
		c := s.join("r", `"profile":"large","keep":{"*":1000}`)
		s.chat("r", "a", 1, "")
		s.chat("r", "b", 400, strings.Repeat("x", 3000))
		s.chat("r", "c", 1, "")
		var want []string
		for i := range 400 {
			want = append(want, fmt.Sprint("b", i))
		}
		for name, read := range map[string]func(before string, limit int, into *wire.Messages){
			"socket": func(before string, limit int, into *wire.Messages) {
				c.must(into, "messages", fmt.Sprintf(`"topic":"b","before":%q,"limit":%d`, before, limit))
			},
			"HTTP": func(before string, limit int, into *wire.Messages) {
				got := h.do("GET", fmt.Sprintf("/v1/rooms/r/messages/b?before=%s&limit=%d", before, limit), "").want(200)
				if err := json.Unmarshal([]byte(got.body), into); err != nil {
					t.Fatal(err)
				}
			},
		} {
			for limit, wantPages := range map[int]int{100: 4, 1000: 2} { // a page also ends at 1 MiB
				var all []wire.Event
				pages := 0
				for before := "end"; before != ""; pages++ {
					var page wire.Messages
					read(before, limit, &page)
					all, before = slices.Concat(page.Messages, all), page.Next
				}
				if got := topicsAndNumbers(all); got != strings.Join(want, " ") || pages != wantPages {
					t.Errorf("%s, limit %d: %d pages with %s", name, limit, pages, got)
				}
			}
		}
		c.fails(wire.BadRequest, "messages", `"topic":"b","before":"7"`)
		h.do("GET", "/v1/rooms/r/messages/b?before=m9&after=m1", "").refused(wire.BadRequest)
	})
}

func TestG13_PagesOfMessagesNeedTheRightToReceive(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s, keys := newGuarded(t)
		s.setPolicy(keys, `{"keep":{"*":9},"roles":{"guest":{"join":true,"receive":"chat"}}}`)
		guest := s.sockets().join("r", keys.hello("bob", "guest"))
		guest.must(nil, "messages", `"topic":"chat"`)
		guest.fails(wire.Forbidden, "messages", `"topic":"hosts"`)
		s.do("GET", "/v1/rooms/r/messages/hosts?before=end", "", keys.as("bob", "guest")...).refused(wire.Forbidden)
	})
}
