package api

import (
	"fmt"
	"strings"
	"testing"

	"conclave/client/wire"
	"conclave/internal/memnet"
)

// Requests that were sent before a leave are answered before it, and as if the peer were still there.
func TestRegression_ReadsBeforeALeave(t *testing.T) {
	memnet.Bubble(t, testRegression_ReadsBeforeALeave)
}

func testRegression_ReadsBeforeALeave(t *testing.T) {
	s := newSocketServer(t, unhurried())
	for range 20 {
		c := s.join("r", "")
		var mic struct{ Fence uint64 }
		c.must(&mic, "acquire", `"key":"mic","ttl_ms":60000`)
		renewal := fmt.Sprintf(`"key":"mic","fence":%d`, mic.Fence)
		var sent []uint64
		for range 50 {
			sent = append(sent, c.send("get", `"key":"k"`), c.send("locks", `"key":"mic"`), c.send("renew", renewal))
		}
		leave := c.send("leave", "")
		answered := map[uint64]bool{}
		for !answered[leave] {
			f := c.read()
			answered[f.ID] = true
			if f.Error != nil {
				t.Fatalf("got %s", f.raw)
			}
		}
		for _, id := range sent {
			if !answered[id] {
				t.Fatalf("request %d has no answer before that to leave, %d", id, leave)
			}
		}
	}
}

// A client that sends a request twice on one connection gets its one answer. The copy must not be refused before that:
// the client would take the request for not applied.
func TestRegression_ARequestThatIsSentTwiceOnAConnection(t *testing.T) {
	memnet.Bubble(t, testRegression_ARequestThatIsSentTwiceOnAConnection)
}

func testRegression_ARequestThatIsSentTwiceOnAConnection(t *testing.T) {
	s := newSocketServer(t, unhurried())
	c, holder := s.join("r", ""), s.join("r", "")
	var held struct{ Fence uint64 }
	holder.must(&held, "acquire", `"key":"mic"`)
	// twice sends a request two times while wait keeps it from being answered, and another one after it.
	twice := func(members string) uint64 {
		t.Helper()
		c.id++
		request := fmt.Sprintf(`{"id":%d,%s}`, c.id, members)
		c.write(request)
		c.write(request)
		id := c.id
		c.fails(wire.BadRequest, "nothing", "") // refused at once, after both were read
		return id
	}
	answers := func(id uint64) (got []string) {
		t.Helper()
		c.must(nil, "ping", "")
		for _, f := range c.other {
			if f.ID == id && f.Waiting == nil {
				got = append(got, f.raw)
			}
		}
		return got
	}

	s.store.mu.Lock() // nothing is applied meanwhile
	add := twice(`"do":"add","key":"n","by":1`)
	s.store.mu.Unlock()
	c.other = append(c.other, c.answerKept(add)...)
	if got := answers(add); len(got) != 1 || !strings.Contains(got[0], `"value":1`) {
		t.Errorf("the answers to an add that was sent twice: %s", got)
	}

	acquire := twice(`"do":"acquire","key":"mic","wait_ms":60000`)
	if got := answers(acquire); got != nil {
		t.Errorf("an acquire that waits was answered: %s", got)
	}
	holder.must(nil, "release", fmt.Sprintf(`"key":"mic","fence":%d`, held.Fence))
	c.other = append(c.other, c.answerKept(acquire)...)
	if got := answers(acquire); len(got) != 1 || !strings.Contains(got[0], `"fence"`) {
		t.Errorf("the answers to an acquire that was sent twice: %s", got)
	}

	c.id++
	c.write(fmt.Sprintf(`{"id":%d,"do":"ping"}`, acquire))
	if f := c.answer(acquire); f.Error == nil || f.Error.Code != wire.BadRequest {
		t.Errorf("another request under a used id: %s", f.raw)
	}
}
