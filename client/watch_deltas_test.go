package client

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
)

// The deltas arrive in one read, and their whole values are four times what a watch queues.
func TestWatch_keeps_up_with_a_burst_of_deltas_on_one_processor(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	inBubble(t, func(t *testing.T, s *scripted, c *Client) {
		joining := async(func() (*Room, error) {
			return c.Join(t.Context(), "party", JoinOptions{Stream: StreamOptions{Deltas: true}})
		})
		k := s.connection()
		k.ok(k.next("hello"), `{"v":1,"session":"s1","peer":"p1","resume_key":"k","rev":10,"node":"n1",
			"grace_ms":15000,"ping_ms":20000,"window":4,"options":["deltas"]}`)
		r, err := joining.wait()
		if err != nil {
			t.Fatal(err)
		}
		w := watching(t, r, k, entry(10, "a", `{"text":"`+strings.Repeat("x", 100_000)+`"}`))
		const n = 40
		consumer := async(func() (last Update, err error) {
			for err == nil && last.Rev < 10+n {
				last, err = w.Next(t.Context())
			}
			return last, err
		})
		synctest.Wait()
		var burst []byte
		for rev := 11; rev <= 10+n; rev++ {
			frame := fmt.Sprintf(`{"events":[{"type":"put","store":"default","key":"a","delta":{"n":[%d]},"rev":%[1]d}],`+
				`"rev":%[1]d}`, rev)
			burst = append(append(burst, 0x81, byte(len(frame))), frame...)
		}
		if _, err := k.ws.NetConn().Write(burst); err != nil {
			t.Fatal(err)
		}
		if synctest.Wait(); consumer.pending() {
			t.Fatal("the consumer has lost its queue, and waits for a snapshot")
		}
		if last, err := consumer.wait(); err != nil || !strings.HasSuffix(string(last.Events[0].Value), `x","n":50}`) {
			t.Errorf("the last update is not the whole value: %v", err)
		}
		k.leave(r)
	})
}
