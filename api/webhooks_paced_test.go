package api

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"conclave/client/wire"
	"conclave/internal/memnet"
	"conclave/internal/tier"
)

// endingRooms is a backend that ends more rooms than the outboxes can hold.
type endingRooms struct {
	*testServer
	operator []string
	hooks    []string
}

// newEndingRooms opens rooms whose final states take about 3 kB, with webhooks that share 512 kB.
func newEndingRooms(t *testing.T, rooms, hooks int, more string, receive http.HandlerFunc) *endingRooms {
	s, keys := newGuarded(t)
	s.deliver()
	return endingRoomsOn(t, s, keys, rooms, hooks, more, receive)
}

func endingRoomsOn(
	t *testing.T, s *testServer, keys *keyFile, rooms, hooks int, more string, receive http.HandlerFunc,
) *endingRooms {
	e := &endingRooms{testServer: s, operator: keys.operator()}
	s.do("PUT", "/v1/cluster/limits", `{"bytes":2097152}`, e.operator...).want(200)
	for i := range hooks {
		e.hooks = append(e.hooks, fmt.Sprint("results", i))
		s.do("PUT", "/v1/webhooks/"+e.hooks[i], receiver(t, `,"rooms":"call-*"`+more, receive), e.operator...).want(200)
	}
	for i := range rooms {
		s.do("PUT", callPath(i), "{}", e.operator...).want(201)
		s.do("PUT", callPath(i)+"/stores/default/keys/k", `"`+strings.Repeat("v", 1500)+`"`, e.operator...).want(201)
	}
	return e
}

func callPath(i int) string { return fmt.Sprint("/v1/rooms/call-", i) }

func receiverTaking(d time.Duration) http.HandlerFunc {
	return func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body) // only then does the server notice that the sender has gone
		select {
		case <-time.After(d):
		case <-r.Context().Done():
		}
	}
}

// endWithKey ends a room as our clients do.
func (e *endingRooms) endWithKey(i int) reply {
	return e.do("DELETE", callPath(i), "", append([]string{"Idempotency-Key", fmt.Sprint("end-", i)}, e.operator...)...)
}

// endAll ends the rooms with so many requests at once, and returns how many were refused and repeated.
func (e *endingRooms) endAll(rooms, atOnce int) int64 {
	var next, refused atomic.Int64
	var workers sync.WaitGroup
	for range atOnce {
		workers.Go(func() {
			for i := int(next.Add(1)) - 1; i < rooms; i = int(next.Add(1)) - 1 {
				r := e.endWithKey(i)
				for ; strings.Contains(r.body, `"limit":"outbox"`); r = e.endWithKey(i) {
					r.refused(wire.RateLimited)
					refused.Add(1)
					time.Sleep(time.Second)
				}
				r.want(200) // so a refusal has left the room alone
			}
		})
	}
	workers.Wait()
	return refused.Load()
}

func (e *endingRooms) timeToEnd(path string) time.Duration {
	began := time.Now()
	e.do("DELETE", path, "", e.operator...).want(200)
	return time.Since(began)
}

func (e *endingRooms) wantAllDelivered(rooms int) {
	time.Sleep(time.Minute)
	for _, name := range e.hooks {
		if w := e.node.View().Webhook(name); w.Counts.Delivered < uint64(rooms) || w.Counts.Full != 0 {
			e.t.Errorf("%s: %+v", name, w.Counts)
		}
	}
}

func TestWebhooks_EndsKeepThePaceOfTheReceiver(t *testing.T) {
	tier.Long(t)
	const rooms = 400
	for name, c := range map[string]struct {
		hooks, atOnce int
		takes         time.Duration
		more          string
		refusals      bool
	}{
		"a backend waits":          {1, 32, 200 * time.Millisecond, "", false},
		"webhooks share the space": {3, 32, 200 * time.Millisecond, "", false},
		"each end sends twice":     {1, 32, 200 * time.Millisecond, `,"events":["key.ended","session.ended"],"watch":["k"]`, false},
		"too many at once repeat":  {1, rooms, 200 * time.Millisecond, "", true},
		"a very slow receiver":     {1, 32, 4 * time.Second, "", true},
	} {
		memnet.Run(t, name, func(t *testing.T) {
			e := newEndingRooms(t, rooms, c.hooks, c.more, receiverTaking(c.takes))
			if refused := e.endAll(rooms, c.atOnce); refused > 0 != c.refusals {
				t.Errorf("%d requests were refused", refused)
			}
			e.wantAllDelivered(rooms)
		})
	}
}

func TestWebhooks_EndsAreRefusedForAsLongAsNothingIsDelivered(t *testing.T) {
	for _, paused := range []bool{false, true} {
		memnet.Run(t, fmt.Sprint("paused ", paused), func(t *testing.T) {
			var repaired atomic.Bool
			e := newEndingRooms(t, 200, 1, "", func(w http.ResponseWriter, _ *http.Request) {
				if !repaired.Load() {
					w.WriteHeader(http.StatusServiceUnavailable)
				}
			})
			if paused {
				e.do("POST", "/v1/webhooks/results0/pause", "", e.operator...).want(200)
			}
			next := 0
			for e.endWithKey(next).status == http.StatusOK {
				next++
			}
			time.Sleep(time.Minute)
			r := e.endWithKey(next)
			if r.refused(wire.RateLimited); !strings.Contains(r.body, "results0") {
				t.Errorf("the refusal does not name the webhook: %s", r.body)
			}
			repaired.Store(true)
			e.do("POST", "/v1/webhooks/results0/start", "", e.operator...).want(200)
			time.Sleep(10 * time.Minute)
			e.endWithKey(next).want(200)
			e.wantAllDelivered(next + 1)
		})
	}
}

func TestWebhooks_OthersDoNotWaitBehindABackend(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		const rooms = 400
		e := newEndingRooms(t, rooms, 1, "", receiverTaking(time.Second))
		e.do("PUT", "/v1/policy?rooms=call-b*", `{"roles":{"guest":{"join":true}}}`, e.operator...).want(200)
		others := []string{"/v1/rooms/call-b", "/v1/rooms/no-webhook"}
		for _, path := range others {
			e.do("PUT", path, "{}", e.operator...).want(201)
		}
		var backend sync.WaitGroup
		backend.Go(func() { e.endAll(rooms, 100) })
		time.Sleep(1500 * time.Millisecond)
		for _, path := range others {
			if took := e.timeToEnd(path); took != 0 {
				t.Errorf("the end of %s took %v", path, took)
			}
		}
		backend.Wait()
		e.wantAllDelivered(rooms + 1)
	})
}

func TestWebhooks_EndsWaitOnlyIfThatSavesFinalStates(t *testing.T) {
	tier.Long(t)
	for name, c := range map[string]struct {
		rooms, ends int
		more        string
	}{
		"they fit":                     {130, 130, ""},
		"other events fill the outbox": {500, 20, `,"events":["session.started","session.ended"]`},
	} {
		memnet.Run(t, name, func(t *testing.T) {
			e := newEndingRooms(t, c.rooms, 1, c.more, receiverTaking(time.Second))
			began := time.Now()
			if e.endAll(c.ends, 1); time.Since(began) != 0 {
				t.Errorf("the ends took %v", time.Since(began))
			}
			if _, bytes := e.store.View().Webhook(e.hooks[0]).Outbox(); bytes < 300<<10 {
				t.Errorf("the outbox has only %d bytes", bytes)
			}
		})
	}
}
