package socket

import (
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"conclave/api/internal/protocol"
	"conclave/api/internal/watch"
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
			s := newServer(b)
			streams, outs := make([]*watch.Stream, c.watchers), make([]*outbox, c.watchers)
			for i := range streams {
				outs[i] = &outbox{conn: nowhere{}, stopped: func() bool { return false }, onProgress: func() {}}
				streams[i] = s.hub.NewStream("room", outs[i], new(watch.Inbox), s.limits.RemoteOf(new(http.Request)), fsm.Caller{})
				streams[i].Watch(protocol.Filters{c.filter(i)})
				defer streams[i].Watch(nil)
			}
			const at = 1_782_907_200_000
			ada := fsm.By{Kind: fsm.CallerPeer, Peer: "p1", Ref: "u7", User: "ada"}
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
					if err := outs[i].flush(); err != nil {
						b.Fatal(err)
					}
				}
			}
		})
	}
}
