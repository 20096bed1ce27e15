package socket

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"conclave/api/internal/protocol"
	"conclave/internal/memnet"
)

func TestG12_FloodWithoutReadingIsBounded(t *testing.T) {
	t.Run("small requests reach the bound on their number", func(t *testing.T) {
		memnet.Bubble(t, func(t *testing.T) {
			if requests, _ := flood(t, 100); requests != protocol.Window {
				t.Errorf("at most %d requests were open, want %d", requests, protocol.Window)
			}
		})
	})
	t.Run("large requests reach the bound on their bytes", func(t *testing.T) {
		memnet.Bubble(t, func(t *testing.T) {
			if _, bytes := flood(t, 60<<10); bytes < windowBytes/2 || bytes > windowBytes+protocol.MaxBodyBytes {
				t.Errorf("the open requests had up to %d bytes, want about %d", bytes, windowBytes)
			}
		})
	})
}

const windowBytes = 4 << 20

// flood sends puts and lists without reading, until the server has closed the socket. It returns the most requests and
// bytes that were open.
func flood(t *testing.T, valueBytes int) (requests, bytes int) {
	s := newServer(t)
	other, p := s.join("r"), s.join("r")
	value := strings.Repeat("v", valueBytes)
	go func() {
		for id := 2; id < 100_000; id++ {
			request := fmt.Sprintf(`"do":"put","key":"k%d","value":%q`, id%10, value)
			if id%10 == 0 {
				request = `"do":"list"`
			}
			if p.send(id, request) != nil {
				return
			}
		}
	}()
	for k, round, closed := p.socket, 0, false; !closed; round++ {
		synctest.Wait()
		open, size := k.window.Size()
		requests, bytes = max(requests, open), max(bytes, size)
		k.mu.Lock()
		queued := len(k.mail.queue)
		closed = k.closed
		k.mu.Unlock()
		if queued > 2*protocol.Window || round > 1000 {
			t.Fatalf("in round %d, the socket is still open and has %d frames queued", round, queued)
		}
		other.must(`"do":"put","key":"o","value":1`) // meanwhile nobody else notices
		time.Sleep(100 * time.Millisecond)
	}
	return requests, bytes
}

func TestSocket_ARequestThatIsSentTwiceLeavesNothingPending(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newServer(t)
		p, holder := s.join("r"), s.join("r")
		held := holder.must(`"do":"acquire","key":"mic"`)
		acquire := `"do":"acquire","key":"mic","wait_ms":60000`
		for range 2 {
			if err := p.send(2, acquire); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Second)
		if n := p.socket.ids.Pending(); n != 1 {
			t.Errorf("%d requests are pending, want the acquire", n)
		}
		holder.must(fmt.Sprintf(`"do":"release","key":"mic","fence":%d`, held.Fence))
		if got, refusal := p.response(); got.Fence <= held.Fence {
			t.Fatalf("got fence %d and the error %v, want the lock", got.Fence, refusal)
		}
		if err := p.send(2, `"do":"ping"`); err != nil {
			t.Fatal(err)
		}
		if _, refusal := p.response(); refusal == nil {
			t.Error("another request under a used id was accepted")
		}
		synctest.Wait()
		if n := p.socket.ids.Pending(); n != 0 {
			t.Errorf("%d requests are still pending", n)
		}
	})
}

func TestG12_CursorsOfAnAddressInDebtDelayNoOtherRequest(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newServerWithShare(t, 25)
		mover, ada, viewer := s.join("r"), s.join("r"), s.join("r")
		viewer.must(`"do":"watch","watch":[{"types":["message"]}]`)
		const moves = 90
		began := time.Now()
		for i := 1; i <= moves; i++ {
			s.limits.Throttle.Arrived(netip.MustParseAddr("10.0.0.2"), 0)
			s.limits.Throttle.Arrived(mover.socket.remote.Addr, time.Hour) // the rest of the school
			if err := mover.send(1+i, fmt.Sprintf(`"do":"send","topic":"cursor","ephemeral":true,"data":%d`, i)); err != nil {
				t.Fatal(err)
			}
			if time.Sleep(30 * time.Millisecond); i%10 == 0 {
				ada.must(`"do":"put","key":"k","value":1`)
			}
		}
		if err := mover.send(1000, `"do":"ping"`); err != nil {
			t.Fatal(err)
		}
		for response := (struct{ ID int }{}); response.ID != 1000; {
			if err := mover.ReadJSON(&response); err != nil {
				t.Fatal(err)
			}
		}
		if waited := time.Since(began) - moves*30*time.Millisecond; waited > 100*time.Millisecond {
			t.Errorf("the writes and the ping have waited for %v", waited)
		}
		var seen []int
		for !slices.Contains(seen, moves) {
			var frame struct{ Ephemeral []struct{ Data int } }
			if err := viewer.ReadJSON(&frame); err != nil {
				t.Fatalf("after the positions %v: %v", seen, err)
			}
			for _, e := range frame.Ephemeral {
				seen = append(seen, e.Data)
			}
		}
		if synctest.Wait(); len(seen) > 5 || !slices.IsSorted(seen) || mover.socket.ids.Pending() > 0 {
			t.Errorf("got the positions %v, and %d requests have no response", seen, mover.socket.ids.Pending())
		}
	})
}
