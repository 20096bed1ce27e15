package api

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"conclave/access/token"
	"conclave/api/internal/protocol"
	"conclave/client/wire"
	"conclave/fsm"
	"conclave/internal/memnet"
	"conclave/internal/tier"
)

// endingRoomsOnThreeNodes is newEndingRooms on a cluster. It returns the rooms as each node serves them.
func endingRoomsOnThreeNodes(t *testing.T, rooms int, receive http.HandlerFunc) (nodes []*endingRooms, keys *keyFile) {
	keys = newKeyFile(t)
	cfg := unhurried()
	cfg.Auth, cfg.WebhookSecret = keys.Verifier, keys.WebhookSecret
	c, servers := socketServersWith(t, cfg)
	waitFor(t, "the rules", func() bool { return c.Node(0).View().Rules() == fsm.NewestRules })
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	first := endingRoomsOn(t, servers[0].overHTTP(), keys, rooms, 1, "", receive)
	for i, s := range servers {
		running.Go(func() { s.DeliverWebhooks(t.Context(), c.Node(i), 10*time.Millisecond) })
		nodes = append(nodes, &endingRooms{s.overHTTP(), first.operator, first.hooks})
	}
	return nodes, keys
}

// fill ends rooms as timers do, without a wait, until the outbox has so many 64ths of its space. It returns how many.
func (e *endingRooms) fill(sixtyFourths int) (ended int) {
	for ; ; ended++ {
		if _, bytes := e.node.View().Webhook(e.hooks[0]).Outbox(); bytes >= sixtyFourths*8<<10 {
			return ended
		}
		e.endAtOnce(ended)
	}
}

func (e *endingRooms) endAtOnce(i int) {
	end := &fsm.Command{Kind: fsm.CommandEnd, Room: fmt.Sprint("call-", i)}
	if err := protocol.Outcome(e.node.Do(e.t.Context(), end)); err != nil {
		e.t.Fatal(err)
	}
}

func TestWebhooks_PlainEndsAreNotRefusedIfTheirResultsFit(t *testing.T) {
	tier.Long(t)
	for name, c := range map[string]struct {
		rooms, keys, filled int
		takes, pause        time.Duration
	}{
		"a script ends many small rooms":  {rooms: 200, takes: 5 * time.Second},
		"a script ends a few large rooms": {rooms: 6, keys: 40, takes: 5 * time.Second},
		"a nearly full outbox drains":     {rooms: 210, filled: 63, takes: 14 * time.Second, pause: time.Second},
	} {
		memnet.Run(t, name, func(t *testing.T) {
			var e *endingRooms
			if c.keys == 0 {
				e = newEndingRooms(t, c.rooms, 1, "", receiverTaking(c.takes))
			} else { // each node assumes that the others end as much
				nodes, _ := endingRoomsOnThreeNodes(t, c.rooms, receiverTaking(c.takes))
				e = nodes[0]
			}
			for i := range c.rooms * c.keys {
				path := fmt.Sprint(callPath(i/c.keys), "/stores/default/keys/k", i)
				e.do("PUT", path, `"`+strings.Repeat("v", 1400)+`"`, e.operator...).want(201)
			}
			var script sync.WaitGroup
			for i := e.fill(c.filled); i < c.rooms; i++ {
				script.Go(func() { e.do("DELETE", callPath(i), "", e.operator...).want(200) })
				if time.Sleep(c.pause); c.pause == 0 {
					script.Wait()
				}
			}
			script.Wait()
			time.Sleep(2 * time.Minute)
			e.wantAllDelivered(c.rooms)
		})
	}
}

func TestWebhooks_AnOverdueEndMayUseHalfOfTheReserve(t *testing.T) {
	tier.Long(t)
	memnet.Bubble(t, func(t *testing.T) {
		e := newEndingRooms(t, 200, 1, "", receiverTaking(14*time.Second))
		next := e.fill(59)
		e.endWithKey(next).want(200)
		e.endAtOnce(next + 1)
		e.endAtOnce(next + 2)
		e.endWithKey(next + 3).refused(wire.RateLimited)
	})
}

func TestWebhooks_EndsOverSocketsFindSpaceDuringABatch(t *testing.T) {
	tier.Long(t)
	memnet.Bubble(t, func(t *testing.T) {
		const batch, calls = 300, 40
		nodes, keys := endingRoomsOnThreeNodes(t, batch+calls, receiverTaking(5*time.Second))
		var backend sync.WaitGroup
		backend.Go(func() { nodes[0].endAll(batch-40, 32) })
		backend.Go(func() { // this node waits longer, and must see the receiver's progress behind the other's ends
			time.Sleep(time.Second)
			var script sync.WaitGroup
			for i := batch - 40; i < batch; i++ {
				script.Go(func() {
					for nodes[1].do("DELETE", callPath(i), "", nodes[1].operator...).status == http.StatusTooManyRequests {
						time.Sleep(time.Second)
					}
				})
			}
			script.Wait()
		})
		for i := range calls {
			time.Sleep(time.Second)
			room := fmt.Sprint("call-", batch+i)
			signed := keys.token(token.Claims{User: "ada", Role: "host", Rooms: []string{room}, Lifetime: time.Hour})
			host := nodes[i%3].sockets().join(room, fmt.Sprintf(`"token":%q`, signed))
			host.send("end", "")
			host.closeCode()
		}
		backend.Wait()
		nodes[0].wantAllDelivered(batch + calls)
	})
}

func TestWebhooks_DeliveriesThatAlwaysFailHoldUpEndsButNoOtherDeliveries(t *testing.T) {
	tier.Long(t)
	memnet.Bubble(t, func(t *testing.T) {
		const large, calls = 10, 40
		e := newEndingRooms(t, 200, 1, "", func(w http.ResponseWriter, r *http.Request) {
			if n, _ := io.Copy(io.Discard, r.Body); n > 4000 {
				w.WriteHeader(http.StatusRequestEntityTooLarge)
				return
			}
			time.Sleep(1500 * time.Millisecond)
		})
		for i := range large {
			e.do("PUT", callPath(i)+"/stores/default/keys/more", `"`+strings.Repeat("v", 46900)+`"`, e.operator...).want(201)
			e.endAtOnce(i)
		}
		if _, bytes := e.node.View().Webhook(e.hooks[0]).Outbox(); bytes < 60*8<<10 {
			t.Fatalf("the outbox has only %d bytes", bytes)
		}
		time.Sleep(10 * time.Minute) // until the retries are rare
		var backend sync.WaitGroup
		for i := range calls {
			e.endAtOnce(large + i)
			backend.Go(func() {
				if r := e.endWithKey(large + calls + i); i < calls/2 && r.status != http.StatusTooManyRequests {
					t.Errorf("after %d s, an end gets %d although the outbox is nearly full", i, r.status)
				}
			})
			time.Sleep(time.Second)
		}
		backend.Wait()
		if w := e.node.View().Webhook(e.hooks[0]); w.Counts.Delivered < calls {
			t.Errorf("the other deliveries have not succeeded: %+v", w.Counts)
		}
	})
}

// waitingEnd starts a request that has to wait, and returns a function that waits for its response.
func (e *endingRooms) waitingEnd(path string, headers ...string) func() reply {
	response := make(chan reply, 1)
	go func() { response <- e.do("DELETE", path, "", append(headers, e.operator...)...) }()
	time.Sleep(100 * time.Millisecond)
	synctest.Wait()
	if len(response) > 0 {
		e.t.Fatal("the end has not waited")
	}
	return func() reply { return <-response }
}

func TestG10_AWaitingEndDoesNotEndTheNextSession(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		e := newEndingRooms(t, 200, 1, "", receiverTaking(14*time.Second))
		next := e.fill(58)
		for _, headers := range [][]string{nil, {"Idempotency-Key", "late"}} {
			next++
			response := e.waitingEnd(callPath(next), headers...)
			e.endAtOnce(next)
			e.do("PUT", callPath(next), "{}", e.operator...).want(201)
			response().refused(wire.SessionEnded)
			e.do("GET", callPath(next), "", e.operator...).want(200)
		}
		response := e.waitingEnd(callPath(next))
		e.endAtOnce(next)
		response().refused(wire.NoSession)
	})
}

func TestG9_TheRepeatOfAnEndGetsItsResponseAfterAWait(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		const last = 199
		e := newEndingRooms(t, last+1, 1, "", receiverTaking(14*time.Second))
		rev := e.endWithKey(last).want(200).number("rev")
		e.do("PUT", callPath(last), "{}", e.operator...).want(201)
		e.fill(58)
		response := e.waitingEnd(callPath(last), "Idempotency-Key", fmt.Sprint("end-", last))
		if got := response().want(200).number("rev"); got != rev {
			t.Errorf("the repeat has the revision %d, want %d", got, rev)
		}
		e.do("GET", callPath(last), "", e.operator...).want(200)
	})
}
