package api

import (
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"conclave/api/internal/metrics"
	"conclave/api/internal/protocol"
	"conclave/api/internal/socket"
	"conclave/api/internal/watch"
	"conclave/cluster"
	"conclave/fsm"
)

// nowhere is a connection that takes everything.
type nowhere struct{ net.Conn }

func (nowhere) Write(p []byte) (int, error) { return len(p), nil }

func (nowhere) SetWriteDeadline(time.Time) error { return nil }

// BenchmarkStream_FanOut sends one transaction of four puts to all watchers of a room,
// down to the bytes that go to their sockets. Equal watchers see all of it and share
// its encoding, different ones see one of the four keys each. One iteration is one
// transaction.
func BenchmarkStream_FanOut(b *testing.B) {
	everything := func(int) protocol.Filter { return protocol.Filter{Types: protocol.TypesAll} }
	one := func(i int) protocol.Filter {
		return protocol.Filter{Types: protocol.TypesOfKeys, Keys: []string{fmt.Sprintf("key-%d*", i%4)}}
	}
	for _, c := range []struct {
		name     string
		watchers int
		filter   func(i int) protocol.Filter
	}{
		{"watchers=1/filters=equal", 1, everything},
		{"watchers=1000/filters=equal", 1000, everything},
		{"watchers=1000/filters=different", 1000, one},
	} {
		b.Run(c.name, func(b *testing.B) {
			s := newSocketServer(b, Config{})
			streams, outs := make([]*watch.Stream, c.watchers), make([]*socket.Outbox, c.watchers)
			for i := range streams {
				outs[i] = &socket.Outbox{Conn: nowhere{}, Stopped: func() bool { return false }, OnProgress: func() {}}
				streams[i] = s.hub.NewStream("room", outs[i], new(watch.Inbox), s.limits.RemoteOf(new(http.Request)), fsm.Caller{})
				streams[i].Watch(protocol.Filters{c.filter(i)})
				defer streams[i].Watch(nil)
			}
			entry := &fsm.Entry{Value: []byte(`"` + strings.Repeat("x", 254) + `"`), Version: 3, Rev: 1042, CreatedRev: 1007, By: ada, At: at}
			b.ReportAllocs()
			for b.Loop() {
				frame := &fsm.Frame{Rev: 1042}
				for i := range 4 {
					put := *entry
					put.Key = fmt.Sprintf("key-%d", i)
					frame.Events = append(frame.Events, &fsm.Event{
						Type: fsm.EventPut, Rev: 1042, At: at, By: ada, Store: protocol.DefaultStore, Key: put.Key, Entry: &put,
					})
				}
				for i, st := range streams {
					if err := st.Send(frame); err != nil {
						b.Fatal(err)
					}
					if err := outs[i].Flush(); err != nil {
						b.Fatal(err)
					}
				}
			}
		})
	}
}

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
