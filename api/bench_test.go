package api

import (
	"fmt"
	"net/netip"
	"testing"

	"conclave/api/internal/metrics"
	"conclave/api/internal/watch"
	"conclave/cluster"
)

// resting is a watcher that does nothing.
type resting struct{ room string }

func (w *resting) Wake([]watch.RoomChange) {}

func (w *resting) Tick(watch.TickInfo) {}

func (w *resting) Drain() {}

func (w *resting) Kill() {}

func (w *resting) WatchedRoom() string { return w.room }

func (w *resting) Offer(*cluster.Burst, *metrics.Set) {}

// BenchmarkHub_Wake finds and wakes the watchers of a room that has changed, of a hub
// with 10,000 watchers in all. One iteration is one change.
func BenchmarkHub_Wake(b *testing.B) {
	for _, each := range []int{1, 1000} {
		b.Run(fmt.Sprintf("watchers=%d", each), func(b *testing.B) {
			s := newSocketServer(b, Config{MaxConnections: 20_000})
			rooms := 10_000 / each
			for i := range 10_000 {
				w := &resting{room: fmt.Sprint("room-", i%rooms)}
				s.hub.Add(w, netip.Addr{})
				defer s.hub.Remove(w, netip.Addr{})
			}
			list := []watch.RoomChange{{Room: "room-0"}}
			shard := s.hub.Shard("room-0")
			b.ReportAllocs()
			for b.Loop() {
				shard.Wake(list, false)
			}
		})
	}
}

func (*resting) Origin() (string, netip.Addr) { return "", netip.Addr{} }
