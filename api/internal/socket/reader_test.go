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
	memnet.Bubble(t, func(t *testing.T) {
		s := newServer(t)
		other, flood := s.join("r"), s.join("r")
		value := strings.Repeat("v", 1<<10)
		written := make(chan struct{})
		go func() {
			defer close(written)
			var err error
			for i := 2; i < 10_002 && err == nil; i++ {
				if err = flood.send(i, fmt.Sprintf(`"do":"put","key":"k%d","value":%q`, i%10, value)); err == nil && i%2 == 0 {
					err = flood.send(10_000+i, `"do":"list"`)
				}
			}
		}()
		for range 50 {
			other.must(`"do":"put","key":"o","value":1`) // meanwhile nobody else notices
		}
		k, most := flood.socket, 0
		for done := false; !done; {
			requests, bytes := k.window.Size()
			k.mu.Lock()
			queued, closed := len(k.mail.queue), k.closed
			k.mu.Unlock()
			if requests > protocol.Window || bytes > 4<<20+protocol.MaxBodyBytes || queued > 2*protocol.Window {
				t.Errorf("%d requests of %d bytes are open, %d queued", requests, bytes, queued)
			}
			most, done = max(most, requests), closed
			select {
			case <-written:
				done = true
			case <-time.After(time.Millisecond):
			}
		}
		if most < 2 {
			t.Errorf("at most %d requests were open, so the flood has not piled up", most)
		}
	})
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
