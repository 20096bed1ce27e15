package api

import (
	"bufio"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"conclave/api/internal/metrics"
	"conclave/api/internal/watch"
	"conclave/cluster"
	"conclave/fsm"
	"conclave/internal/memnet"
)

// rawSocket opens a WebSocket by hand, says hello and reads its answer and its
// snapshot, so that the test's own side of it costs nothing but the connection.
func rawSocket(t testing.TB, s *socketServer, room, hello string) net.Conn {
	t.Helper()
	conn, err := dialTCP(s.http, "")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	fmt.Fprintf(conn, "GET /v1/rooms/%s/socket HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"+
		"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n", room)
	r := bufio.NewReaderSize(conn, 512)
	resp, err := http.ReadResponse(r, nil)
	if err != nil || resp.StatusCode != http.StatusSwitchingProtocols {
		t.Fatalf("upgrade: %v %v", resp, err)
	}
	var mask [4]byte
	rand.Read(mask[:])
	frame := binary.BigEndian.AppendUint16([]byte{0x81, 0x80 | 126}, uint16(len(hello)))
	frame = append(frame, mask[:]...)
	for i := range len(hello) {
		frame = append(frame, hello[i]^mask[i%4])
	}
	if _, err := conn.Write(frame); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		rawFrame(t, r)
	}
	return conn
}

func rawFrame(t testing.TB, r *bufio.Reader) string {
	t.Helper()
	var head [2]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		t.Fatal(err)
	}
	n := int(head[1])
	if n == 126 {
		var long [2]byte
		if _, err := io.ReadFull(r, long[:]); err != nil {
			t.Fatal(err)
		}
		n = int(binary.BigEndian.Uint16(long[:]))
	}
	payload := make([]byte, n)
	if _, err := io.ReadFull(r, payload); err != nil {
		t.Fatal(err)
	}
	return string(payload)
}

func TestHub_DrainCutsOffWhenItsContextEnds(t *testing.T) {
	memnet.Bubble(t, testHub_DrainCutsOffWhenItsContextEnds)
}

func testHub_DrainCutsOffWhenItsContextEnds(t *testing.T) {
	s := newSocketServer(t, Config{})
	c := s.dialWith("stuck", nil, small)
	c.sendHello(`"watch":[{}]`)
	value := `"` + strings.Repeat("v", 60<<10) + `"`
	for range 300 { // until its writer hangs in the kernel
		s.put("stuck", "k", value)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := s.Close(ctx); err != nil && !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
	if s.session("stuck").Peer(c.hello.Peer).Attached {
		t.Error("the peer is still attached")
	}
}

func TestHub_WakesTheRoomThatChanged(t *testing.T) {
	memnet.Bubble(t, testHub_WakesTheRoomThatChanged)
}

func testHub_WakesTheRoomThatChanged(t *testing.T) {
	s := newSocketServer(t, Config{})
	a, b := &woken{room: "a"}, &woken{room: "b"}
	for _, w := range []*woken{a, b} {
		w.wakes = make(chan []watch.RoomChange, 100)
		s.hub.Add(w, netip.Addr{})
		defer s.hub.Remove(w, netip.Addr{})
	}
	s.put("a", "k", "1")
	<-a.wakes
	s.put("a", "k", "2")
	<-a.wakes
	if len(b.wakes) != 0 {
		t.Error("the other room was woken")
	}
	s.store.mu.Lock()
	s.store.observe(&fsm.Published{View: s.store.View(), Restored: true})
	s.store.mu.Unlock()
	<-b.wakes
}

// woken is a watcher that keeps what it was woken with.
type woken struct {
	room  string
	wakes chan []watch.RoomChange
}

func (w *woken) Wake(list []watch.RoomChange) { w.wakes <- slices.Clone(list) }

func (w *woken) Tick(watch.TickInfo) {}

func (w *woken) Drain() {}

func (w *woken) Kill() {}

func (w *woken) WatchedRoom() string { return w.room }

func (w *woken) Offer(*cluster.Burst, *metrics.Set) {}

func (*woken) Origin() (fsm.Caller, netip.Addr) { return fsm.Caller{}, netip.Addr{} }
