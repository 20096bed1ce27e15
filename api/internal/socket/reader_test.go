package socket

import (
	"fmt"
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
