package client

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gorilla/websocket"
)

// TestConn_FramesArriveWhole: frames of every kind of length, one by one and many
// together, are to another implementation what was sent.
func TestConn_FramesArriveWhole(t *testing.T) {
	lengths := []int{0, 1, 3, 4, 7, 8, 9, 125, 126, 127, 1000, 65_535, 65_536, 65_537, 200_000}
	got := make(chan []byte, len(lengths))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer close(got)
		ws, err := new(websocket.Upgrader).Upgrade(w, r, nil)
		if err != nil {
			t.Error(err)
			return
		}
		defer ws.Close()
		for {
			kind, data, err := ws.ReadMessage()
			if err != nil {
				if !websocket.IsCloseError(err, websocket.CloseNormalClosure) {
					t.Error(err)
				}
				return
			}
			if kind != websocket.TextMessage {
				t.Errorf("a message of kind %d", kind)
			}
			got <- data
		}
	}))
	defer server.Close()
	ws, resp, err := websocket.DefaultDialer.DialContext(t.Context(), "ws"+strings.TrimPrefix(server.URL, "http"), nil)
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	c := newConn(t.Context(), ws)
	defer c.close()
	payload := func(n int) []byte { return bytes.Repeat([]byte("0123456789abc"), n/13+1)[:n] }
	for _, n := range lengths {
		c.send(payload(n))
	}
	c.put(outgoing{opcode: websocket.CloseMessage, payload: websocket.FormatCloseMessage(websocket.CloseNormalClosure, "")})
	c.send([]byte("after the end"))
	for _, n := range lengths {
		if data, ok := <-got; !ok || !bytes.Equal(data, payload(n)) {
			t.Fatalf("of %d bytes %d came, or others", n, len(data))
		}
	}
	if data, more := <-got; more {
		t.Errorf("after the close frame came %q", data)
	}
}

// The same when the server is gone at the repeat.
func TestG14_HTTP_a_refused_dial_after_a_broken_connection_is_unknown(t *testing.T) {
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	requests := 0
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if requests++; requests == 1 {
			fmt.Fprint(w, `{"version":1,"rev":7}`)
			return
		}
		l.Close()
		panic(http.ErrAbortHandler)
	})}
	go func() { _ = server.Serve(l) }()
	defer server.Close()
	h, err := NewHTTP(Config{Servers: []string{l.Addr().String()}, Patience: -1})
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	if _, err := h.Put(t.Context(), "demo", "k", 1); err != nil {
		t.Fatal(err)
	}
	if _, err := h.Put(t.Context(), "demo", "k", 2); !errors.Is(err, ErrUnknownOutcome) {
		t.Errorf("got %v, want unknown_outcome: the server had the request", err)
	}
	if _, err := h.Put(t.Context(), "demo", "k", 3); !errors.Is(err, ErrUnavailable) {
		t.Errorf("got %v, want unavailable: nothing was sent", err)
	}
}

// Some programs make an HTTP for each request. They must not run out of open files.
func TestHTTP_that_was_forgotten_closes_its_connections(t *testing.T) {
	var open atomic.Int32
	server := httptest.NewUnstartedServer(says(`{"v":1}`))
	server.Config.ConnState = func(_ net.Conn, s http.ConnState) {
		switch s {
		case http.StateNew:
			open.Add(1)
		case http.StateClosed:
			open.Add(-1)
		}
	}
	server.Start()
	defer server.Close()
	for range 10 {
		h, err := NewHTTP(Config{Servers: []string{server.URL}})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := h.Info(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	for deadline := time.Now().Add(30 * time.Second); open.Load() > 0; time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("%d connections are still open", open.Load())
		}
		runtime.GC()
	}
}

func TestServerURL_has_a_password_only_for_the_proxy(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); user != "SECRET" || password != "SECRET/" {
			t.Errorf("%s: got %q and %q", r.URL, user, password)
		}
		fmt.Fprint(w, `{"v":1}`)
	}))
	defer proxy.Close()
	var said strings.Builder
	cfg := Config{
		Servers: []string{"SECRET:SECRET%2F@" + proxy.Listener.Addr().String()}, Patience: -1,
		Logger: slog.New(slog.NewTextHandler(&said, &slog.HandlerOptions{
			Level:       slog.LevelDebug,
			ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr { cancel(); return a },
		})),
	}
	c, err := Dial(ctx, cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_, ofSocket := (&Room{c: c, ctx: ctx, name: "r"}).dial(t.Context(), c.bases[0])
	if !strings.Contains(fmt.Sprint(ofSocket), "200 OK") {
		t.Errorf("the socket has not reached the proxy: %v", ofSocket)
	}
	cfg.DialContext = func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }
	h, _ := NewHTTP(cfg)
	defer h.Close()
	_, ofCall := h.Info(ctx)
	_, ofDial := Dial(ctx, cfg) // until its first line of log
	if all := fmt.Sprint(ofSocket, ofCall, ofDial, &said); strings.Contains(all, "SECRET") || said.Len() == 0 {
		t.Errorf("got %s", all)
	}
}
