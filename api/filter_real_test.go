package api

import (
	"fmt"
	"iter"
	"net/http"
	"testing"
	"time"

	"conclave/api/internal/protocol"
	"conclave/api/internal/watch"
	"conclave/fsm"
	"conclave/internal/tier"
)

// nowhere takes all frames.
type nowhere struct{}

func (nowhere) Frame(uint64, []byte) error { return nil }

func (nowhere) FrameInParts(_ uint64, _ int, parts iter.Seq[[]byte]) error {
	for range parts {
	}
	return nil
}

// A watch that finds nothing has a short answer, which does not count as reading. So it must not look at a whole room.
func TestG12_Regression_AWatchOfFewKeysIsCheap(t *testing.T) {
	tier.LongWithRace(t)
	useRealSockets(t)
	s := newTestServer(t, Config{})
	took := func(room string, keys int) time.Duration {
		body := []byte(`{"profile":"large","stores":{"default":{"a":1`)
		for i := range keys {
			body = fmt.Appendf(body, `,"k%d":1`, i)
		}
		s.do("PUT", "/v1/rooms/"+room, string(body)+`}}}`).want(201)
		v := s.node.View()
		st := s.hub.NewStream(room, nowhere{}, new(watch.Inbox), s.limits.RemoteOf(new(http.Request)), fsm.Caller{})
		defer st.Close()
		return fastest(func() {
			if err := st.Snapshot(v, v.Session(room), manyFilters(protocol.MaxFilters), 0); err != nil {
				t.Fatal(err)
			}
		})
	}
	if small, large := took("small", 1), took("large", 9_000); large > 8*small {
		t.Errorf("a watch of absent keys takes %v in a room of 2 keys, %v in one of 9001", small, large)
	}
}

// fastest returns the shortest time that f takes, so that a busy machine does not count.
func fastest(f func()) time.Duration {
	best := time.Hour
	for range 20 {
		start := time.Now()
		f()
		best = min(best, time.Since(start))
	}
	return best
}

// Every event of a room is matched for each watcher. So one client with many filters must not cost more than others.
func TestG12_Regression_ManyFiltersCostLikeOne(t *testing.T) {
	tier.LongWithRace(t)
	e := &fsm.Event{Type: fsm.EventPut, Store: protocol.DefaultStore, Key: "other"}
	took := func(fs protocol.Filters) time.Duration {
		m := fs.Matcher()
		return fastest(func() {
			for range 1000 {
				m.Passes(e)
			}
		})
	}
	if one, many := took(manyFilters(1)), took(manyFilters(protocol.MaxFilters)); many > 8*one {
		t.Errorf("1000 events take %v with one filter, %v with %d", one, many, protocol.MaxFilters)
	}
}
