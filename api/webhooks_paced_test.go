package api

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"conclave/client/wire"
	"conclave/internal/memnet"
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
	e := &endingRooms{testServer: s, operator: keys.operator()}
	s.do("PUT", "/v1/cluster/limits", `{"bytes":2097152}`, e.operator...).want(200)
	for i := range hooks {
		e.hooks = append(e.hooks, fmt.Sprint("results", i))
		s.do("PUT", "/v1/webhooks/"+e.hooks[i], receiver(t, `,"rooms":"call-*"`+more, receive), e.operator...).want(200)
	}
	s.deliver()
	for i := range rooms {
		s.do("PUT", callPath(i), "{}", e.operator...).want(201)
		s.do("PUT", callPath(i)+"/stores/default/keys/k", `"`+strings.Repeat("v", 1500)+`"`, e.operator...).want(201)
	}
	return e
}

func callPath(i int) string { return fmt.Sprint("/v1/rooms/call-", i) }

func slowReceiver(http.ResponseWriter, *http.Request) { time.Sleep(200 * time.Millisecond) }

// endAll ends the rooms with so many requests at once, and returns how many were refused and repeated.
func (e *endingRooms) endAll(rooms, atOnce int) int64 {
	var next, refused atomic.Int64
	var workers sync.WaitGroup
	for range atOnce {
		workers.Go(func() {
			for i := int(next.Add(1)) - 1; i < rooms; i = int(next.Add(1)) - 1 {
				r := e.do("DELETE", callPath(i), "", e.operator...)
				for ; strings.Contains(r.body, `"limit":"outbox"`); r = e.do("DELETE", callPath(i), "", e.operator...) {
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

func TestWebhooks_EndsKeepThePaceOfTheReceiver(t *testing.T) {
	const rooms = 400
	for name, c := range map[string]struct {
		hooks, atOnce int
		refusals      bool
	}{
		"a backend waits":          {1, 32, false},
		"webhooks share the space": {3, 32, false},
		"too many at once repeat":  {1, rooms, true},
	} {
		memnet.Run(t, name, func(t *testing.T) {
			e := newEndingRooms(t, rooms, c.hooks, "", slowReceiver)
			if refused := e.endAll(rooms, c.atOnce); refused > 0 != c.refusals {
				t.Errorf("%d requests were refused", refused)
			}
			time.Sleep(5 * time.Second)
			for _, name := range e.hooks {
				if w := e.store.View().Webhook(name); w.Counts.Delivered != rooms || w.Counts.Full != 0 {
					t.Errorf("%s: %+v", name, w.Counts)
				}
			}
		})
	}
}

func TestWebhooks_ADeadReceiverHoldsUpEndsOnlyBriefly(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		const rooms = 400
		e := newEndingRooms(t, rooms, 1, "", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(503) })
		e.do("PUT", "/v1/rooms/other", "{}", e.operator...).want(201)
		began, delayed := time.Now(), 0
		for i := range rooms {
			took := e.timeToEnd(callPath(i))
			if took > 300*time.Millisecond {
				t.Fatalf("a single end took %v", took)
			}
			if took == 0 {
				continue
			}
			if delayed++; delayed == 1 && e.timeToEnd("/v1/rooms/other") != 0 {
				t.Error("a room without a webhook has waited")
			}
		}
		if took := time.Since(began); delayed == 0 || took > 16*time.Second {
			t.Errorf("%d ends were delayed, and all took %v", delayed, took)
		}
	})
}

func TestWebhooks_EndsDoNotWaitForOtherEventsOrAPause(t *testing.T) {
	const rooms = 400
	memnet.Run(t, "other events", func(t *testing.T) {
		e := newEndingRooms(t, rooms, 1, `,"events":["session.started","session.ended"]`, slowReceiver)
		if _, bytes := e.store.View().Webhook(e.hooks[0]).Outbox(); bytes < 256<<10 {
			t.Fatalf("the outbox has only %d bytes", bytes)
		}
		if took := e.timeToEnd(callPath(0)); took != 0 {
			t.Errorf("the end took %v", took)
		}
	})
	memnet.Run(t, "a pause", func(t *testing.T) {
		e := newEndingRooms(t, rooms, 1, "", slowReceiver)
		e.do("POST", "/v1/webhooks/"+e.hooks[0]+"/pause", "", e.operator...).want(200)
		began := time.Now()
		if refused := e.endAll(rooms, 32); refused > 0 || time.Since(began) != 0 {
			t.Errorf("%d ends were refused, and all took %v", refused, time.Since(began))
		}
	})
}
