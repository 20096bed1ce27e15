package client

import (
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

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
			got += map[bool]string{false: ".", true: "!"}[l.sends(f)]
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

// Requests arrive whole and in order, whether the caller writes them or the connection does.
func TestConn_LoneRequestsKeepTheirOrder(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ws, err := new(websocket.Upgrader).Upgrade(w, r, nil)
		if err != nil {
			t.Error(err)
			return
		}
		defer ws.Close()
		for kind, data, err := ws.ReadMessage(); err == nil; kind, data, err = ws.ReadMessage() {
			_ = ws.WriteMessage(kind, data) // the requests have the form of answers
		}
	}))
	defer server.Close()
	ws, _, err := websocket.DefaultDialer.DialContext(t.Context(), "ws"+strings.TrimPrefix(server.URL, "http"), nil)
	if err != nil {
		t.Fatal(err)
	}
	c := newConn(t.Context(), ws)
	defer c.close()
	c.setSilence(uploadLimit)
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
