package client

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"
)

// In the steps, r is a request, L a large one, f a frame without an id, a the answer to the last request, o that to an
// older one, and e an event. The result has a ! for each frame that its caller writes.
func TestLoneCaller(t *testing.T) {
	for name, test := range map[string]struct{ steps, want string }{
		"one request at a time":    {"rararara", "..!!"},
		"events in between":        {"raraeraera", "..!!"},
		"several callers":          {"rrarrarra", "......"},
		"the answer is missing":    {"rararer", "..!."},
		"an older one is answered": {"rararor", "..!."},
		"a large request":          {"raraLara", "...!"},
		"a frame without an id":    {"rarafer", "...."},
	} {
		l, id, got := loneCaller{possible: true}, uint64(0), ""
		for _, step := range test.steps {
			var f outgoing
			switch step {
			case 'a', 'o', 'e':
				l.answered(map[rune]uint64{'a': id, 'o': id - 1}[step])
				continue
			case 'L':
				f.payload = make([]byte, loneBytes+1)
				fallthrough
			case 'r':
				id++
				f.id = id
			}
			got += map[bool]string{false: ".", true: "!"}[l.next(f)]
		}
		if got != test.want {
			t.Errorf("%s: got %s, want %s", name, got, test.want)
		}
	}
}

// A pipe has no buffer, so its caller would wait for the server.
func TestIsTCP(t *testing.T) {
	pipe, _ := net.Pipe()
	defer pipe.Close()
	tcp := new(net.TCPConn)
	if !isTCP(tcp) || !isTCP(tls.Client(tcp, nil)) || isTCP(pipe) || isTCP(tls.Client(pipe, nil)) {
		t.Error("want true for TCP with and without TLS, and false for a pipe")
	}
}

// connTo returns a connection over TCP to a server that runs serve.
func connTo(t *testing.T, serve func(*websocket.Conn)) *conn {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ws, err := new(websocket.Upgrader).Upgrade(w, r, nil)
		if err != nil {
			t.Error(err)
			return
		}
		defer ws.Close()
		serve(ws)
	}))
	t.Cleanup(server.Close)
	ws, _, err := websocket.DefaultDialer.DialContext(t.Context(), "ws"+strings.TrimPrefix(server.URL, "http"), nil)
	if err != nil {
		t.Fatal(err)
	}
	c := newConn(context.WithoutCancel(t.Context()), ws)
	t.Cleanup(c.close)
	c.setSilence(time.Minute)
	return c
}

// echo answers each request with its own text.
func echo(ws *websocket.Conn) {
	for kind, data, err := ws.ReadMessage(); err == nil; kind, data, err = ws.ReadMessage() {
		_ = ws.WriteMessage(kind, data)
	}
}

// Requests arrive whole and in order, whether the caller writes them or the connection does.
func TestConn_LoneRequestsKeepTheirOrder(t *testing.T) {
	c := connTo(t, echo)
	value := func(id uint64) string { // with the object around it, about loneBytes
		return `"` + strings.Repeat("x", loneBytes-12+int(id%5)) + `"`
	}
	var sent, answered uint64
	for round := range 200 {
		for range 1 + round%4/3*5 {
			sent++
			c.sendRequest(sent, fmt.Appendf(nil, `{"ok":%s}`, value(sent)))
		}
		for answered < sent {
			answered++
			if f, err := c.read(); err != nil || f.ID != answered || string(f.OK) != value(answered) {
				t.Fatalf("request %d came back as %+v, %v", answered, f, err)
			}
		}
	}
}

func TestConn_ALoneCallerNeedsNoWriter(t *testing.T) {
	c := connTo(t, echo)
	for id := uint64(1); id <= 5; id++ {
		if id == 3 { // ends the writer
			close(c.stop)
			c.writer.Wait()
			c.stop = make(chan struct{})
		}
		c.sendRequest(id, []byte(`{"ok":{}}`))
		if f, err := c.read(); err != nil || f.ID != id {
			t.Fatalf("request %d came back as %+v, %v", id, f, err)
		}
	}
}

// A server that answers without reading fills the send buffer. The caller must not wait for ever.
func TestConn_ALoneWriteHasADeadline(t *testing.T) {
	c := connTo(t, func(*websocket.Conn) { <-t.Context().Done() })
	c.setSilence(time.Second)
	body := fmt.Appendf(nil, `{"ok":"%s"}`, strings.Repeat("x", loneBytes-10))
	for id := uint64(1); id < 20_000; id++ { // 40 MB
		c.sendRequest(id, body)
		c.heard(id)
	}
	if _, err := c.read(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("the connection is not closed: %v", err)
	}
}
