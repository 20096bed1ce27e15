package api

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"conclave/internal/memnet"
)

// eventsUntilPong returns a line for each event that arrives before the response to a ping.
func (c *wsClient) eventsUntilPong() (events []string) {
	c.t.Helper()
	for id := c.send("ping", ""); ; {
		f := c.next()
		for _, e := range f.Events {
			events = append(events, fmt.Sprint(e.Rev, " ", e.Type, " ", e.Store, " ", e.Key, e.Topic, " ", e.State))
		}
		if f.ID == id {
			return events
		}
	}
}

// A watcher with an option finds its missed events through an index. One without reads every frame.
func TestG7_AResumeInABusyRoomMissesNothing(t *testing.T) {
	memnet.Bubble(t, testG7_AResumeInABusyRoomMissesNothing)
}

func testG7_AResumeInABusyRoomMissesNothing(t *testing.T) {
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	s := newSocketServer(t, unhurried())
	writer := s.join("r", "")
	starts := []uint64{writer.hello.Rev}
	for n := range 120 {
		s.put("r", fmt.Sprint("vote/", n), `"`+strings.Repeat("p", 2000)+`"`)
		name := []string{"a", "ab", "a/", "a/b", "a/b/c", "b/a"}[n%6]
		key := fmt.Sprintf(`"store":%q,"key":%q`, []string{"default", "notes"}[n/6%2], name)
		switch kind := random.IntN(5); {
		case n < 12 || kind == 0:
			writer.do("put", key+`,"value":1`)
		case kind == 1:
			writer.do("delete", key)
		case kind == 2:
			writer.do("send", fmt.Sprintf(`"topic":%q,"data":1`, name))
		case kind == 3:
			writer.do("acquire", key)
		default:
			s.join("r", "")
		}
		if n == 30 {
			starts = append(starts, s.store.View().Rev())
		}
	}
	filters := []string{
		`{"keys":["a"]}`, `{"keys":["a*"]}`, `{"keys":["a/*"]}`, `{"keys":["a/b*","vote/7"]}`, `{"keys":["a/b/*"]}`,
		`{"store":"notes"}`, `{"store":"notes","keys":["b/*","ab"]}`, `{"keys":["vote/*"]}`,
		`{"topics":["a/*"]},{"keys":["ab"]}`, `{"types":["message","lock"]}`, `{"types":["peer"]},{"topics":["a"]}`,
	}
	for _, filter := range slices.Repeat(filters, 2) { // the first resumes in a room do not build the index
		for i, rev := range starts {
			hello := fmt.Sprintf(`"observe":true,"watch":[%s],"resume":{"session":%q,"rev":%d}`,
				filter, writer.hello.Session, rev)
			option := `,"peer_count":true`
			if strings.Contains(filter, "peer") {
				option = `,"own_locks":true`
			}
			plain, narrow := s.join("r", hello), s.join("r", hello+option)
			want, got := plain.eventsUntilPong(), narrow.eventsUntilPong()
			if !narrow.hello.StreamResumed || i == 0 && len(want) == 0 {
				t.Fatalf("%s: the stream was not resumed, or nothing was missed", filter)
			}
			if d := cmp.Diff(want, got); d != "" {
				t.Errorf("%s after revision %d (-plain +narrow):\n%s", filter, rev, d)
			}
		}
	}
}
