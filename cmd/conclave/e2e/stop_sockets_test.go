package e2e

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"conclave/internal/tier"
)

func TestServe_spreads_the_closes_of_many_sockets(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	_, n := one(t, "--tls", "off")
	n.start()
	eventually(t, "the node is ready", func() bool { return strings.Contains(n.log.String(), " ready\n") })
	closedAt := make([]time.Time, 1100)
	var reading sync.WaitGroup
	for i := range closedAt {
		ws, response, err := new(websocket.Dialer).DialContext(t.Context(), "ws://"+n.http+"/v1/rooms/quiz/socket", nil)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		if err := ws.WriteMessage(websocket.TextMessage, []byte(`{"id":1,"do":"hello","v":1,"observe":true}`)); err != nil {
			t.Fatal(err)
		}
		_, _, err = ws.ReadMessage()
		reading.Go(func() {
			defer ws.Close()
			for err == nil {
				_, _, err = ws.ReadMessage()
			}
			closedAt[i] = time.Now()
		})
	}
	signalled := time.Now()
	if code := n.stop(); code != 0 {
		t.Errorf("exit code %d", code)
	}
	reading.Wait()
	// A slow machine can only delay a close, so these are lower bounds.
	slices.SortFunc(closedAt, time.Time.Compare)
	median, last := closedAt[len(closedAt)/2].Sub(signalled), closedAt[len(closedAt)-1].Sub(signalled)
	if median < time.Second || last < 2*time.Second {
		t.Errorf("half of the sockets were closed after %v, and all after %v", median, last)
	}
}
