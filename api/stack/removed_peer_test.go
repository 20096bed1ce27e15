package stack

import (
	"errors"
	"sync"
	"testing"
	"time"

	"conclave/client"
	"conclave/client/wire"
	"conclave/cluster/sim"
	"conclave/internal/memnet"
)

func TestRemovedPeer_WritesInFlightGetTheErrorOfLaterOnes(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := Start(t, Options{})
		s.Net.SetConditions(sim.LAN)
		h := orFail[*client.HTTP](t)(client.NewHTTP(s.Config()))
		defer h.Close()
		orFail[*client.RoomInfo](t)(h.OpenRoom(t.Context(), "r", client.Lasting()))
		for round := range 10 {
			room := orFail[*client.Room](t)(s.Dial().Join(t.Context(), "r", client.JoinOptions{}))
			var calls sync.WaitGroup
			for i := range 40 {
				calls.Go(func() {
					time.Sleep(time.Duration(i) * 100 * time.Microsecond)
					_, err := room.Put(t.Context(), "k", i)
					closed, ok := errors.AsType[*client.CloseError](err)
					if err != nil && (!ok || closed.Code != wire.CloseRemoved || !errors.Is(err, client.ErrForbidden)) {
						t.Errorf("round %d: got %v", round, err)
					}
				})
			}
			if err := h.DisconnectPeer(t.Context(), "r", room.Peer()); err != nil {
				t.Error(err)
			}
			calls.Wait()
		}
	})
}
