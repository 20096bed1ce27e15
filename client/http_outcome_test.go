package client

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"conclave/client/wire"
	"conclave/internal/dialer"
)

func TestH2_the_verdict(t *testing.T) {
	node := func(code wire.Code) error { return wire.Errorf(code, "from a node") }
	page := func(status int) error { return foreignResponse(head{status: status}, nil) }
	for _, test := range []struct {
		last                     error
		unknown, unknownIfUnsure bool
	}{
		{node(wire.Conflict), false, false},
		{node(wire.Locked), false, false},
		{node(wire.StaleFence), false, false},
		{node(wire.WrongType), false, false},
		{node(wire.NotHolder), false, false},
		{node(wire.Unavailable), false, true},
		{node(wire.RateLimited), false, true},
		{node(wire.BadRequest), false, true},
		{node(wire.Unauthenticated), false, true},
		{node(wire.Forbidden), false, true},
		{node(wire.NoSession), false, false},
		{node(wire.SessionEnded), false, true},
		{node(wire.LimitExceeded), false, true},
		{node(wire.UnknownOutcome), true, true},
		{node(wire.Internal), true, true},
		{page(301), false, true},
		{page(404), false, true},
		{page(429), false, true},
		{page(200), true, true},
		{page(502), true, true},
		{&TokenError{errors.New("down")}, false, true},
		{&TokenError{node(wire.NotFound)}, false, true},
	} {
		c := newCall(http.MethodPut, "/", nil).write("")
		if got := c.verdict(test.last); MayHaveApplied(got) != test.unknown || !errors.Is(got, test.last) {
			t.Errorf("%v alone: got %v", test.last, got)
		}
		c.doubt(time.Now())
		if got := c.verdict(test.last); MayHaveApplied(got) != test.unknownIfUnsure {
			t.Errorf("%v after an unsure attempt: got %v", test.last, got)
		}
	}
	chosen := newCall(http.MethodPut, "/", nil).write("chosen")
	chosen.doubt(time.Now())
	if got := chosen.verdict(node(wire.NoSession)); !MayHaveApplied(got) {
		t.Errorf("no_session after an unsure attempt with a chosen key: got %v", got)
	}
}

func TestH1_a_write_is_not_repeated_after_five_minutes(t *testing.T) {
	outage := slices.Repeat([]http.HandlerFunc{refuses(unavailable)}, 1000)
	for first, answer := range map[string]http.HandlerFunc{"lost": breaks, "refused": outage[0]} {
		answers := append([]http.HandlerFunc{answer}, outage...)
		httpBubble(t, answers, func(t *testing.T, h *HTTP, asked *[]heard) {
			h.patience = 15 * time.Minute
			begun := time.Now()
			_, err := h.Add(t.Context(), "room", "n", 1)
			took := time.Since(begun)
			if (took-repeatLimit).Abs() > backoffCap || err == nil || MayHaveApplied(err) != (first == "lost") {
				t.Errorf("the first attempt was %s: after %v: %v", first, took, err)
			}
			synctest.Wait() // for the seal of the lost write
			if slices.ContainsFunc(*asked, func(a heard) bool { return a.URI != sealsPath && a.Key != (*asked)[0].Key }) {
				t.Errorf("the first attempt was %s: the write has changed its key", first)
			}
		})
	}
}

func TestH1_refused_connections_do_not_shorten_the_patience(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, err := NewHTTP(Config{
			Servers: []string{"http://n1"}, Patience: 15 * time.Minute,
			DialContext: func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("refused") },
		})
		if err != nil {
			t.Fatal(err)
		}
		defer h.Close()
		begun := time.Now()
		_, err = h.Add(t.Context(), "room", "n", 1)
		if took := time.Since(begun); (took-h.patience).Abs() > backoffCap || !errors.Is(err, ErrUnavailable) {
			t.Errorf("after %v: %v", took, err)
		}
	})
}

// The monotonic clock stops while the machine sleeps, so only the wall clock shows that the first attempt is old.
func TestH1_nothing_is_sent_after_a_long_sleep(t *testing.T) {
	httpBubble(t, nil, func(t *testing.T, h *HTTP, _ *[]heard) {
		c := newCall(http.MethodPut, "/v1/rooms/r", nil).write("")
		c.doubt(time.Now().Round(0).Add(-repeatLimit))
		if err := h.do(t.Context(), c, nil); !errors.Is(err, ErrUnknownOutcome) {
			t.Errorf("got %v", err)
		}
	})
}

func TestH3_redirects(t *testing.T) {
	redirects := func(status int) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, "http://n2/moved", status) }
	}
	for _, status := range []int{301, 302, 303} {
		httpBubble(t, []http.HandlerFunc{redirects(status)}, func(t *testing.T, h *HTTP, _ *[]heard) {
			_, err := h.Put(t.Context(), "room", "k", 1, IfRev(3))
			if err == nil || MayHaveApplied(err) || !strings.Contains(err.Error(), "http://n2/moved") {
				t.Errorf("%d: got %v", status, err)
			}
		})
	}
	answers := []http.HandlerFunc{redirects(308), written, redirects(307), refuses(wire.Errorf(wire.Forbidden, "no"))}
	httpBubble(t, answers, func(t *testing.T, h *HTTP, _ *[]heard) {
		for _, want := range []error{nil, ErrForbidden} {
			if _, err := h.Put(t.Context(), "room", "k", 1); !errors.Is(err, want) {
				t.Errorf("a redirect that keeps the method: got %v, want %v", err, want)
			}
		}
	})
}

func TestH3_a_success_has_the_shape_of_its_call(t *testing.T) {
	ctx := context.Background()
	for name, call := range map[string]func(h *HTTP) error{
		"put":      func(h *HTTP) error { _, err := h.Put(ctx, "r", "k", 1); return err },
		"txn":      func(h *HTTP) error { _, err := h.Txn(ctx, "r", Txn{}); return err },
		"acquire":  func(h *HTTP) error { _, err := h.Acquire(ctx, "r", "k", LockOwner("me")); return err },
		"renew":    func(h *HTTP) error { _, err := h.Renew(ctx, "r", "k", 1, "me"); return err },
		"release":  func(h *HTTP) error { return h.Release(ctx, "r", "k", 1, "me") },
		"validate": func(h *HTTP) error { _, err := h.Validate(ctx, "r", "k", 1); return err },
		"get":      func(h *HTTP) error { _, err := h.Get(ctx, "r", "k"); return err },
	} {
		bodies := []string{"", "null", "{}", `{"status":"ok"}`, "<h1>Welcome</h1>"}
		if name != "get" && name != "release" {
			bodies = append(bodies, `{"key":"k","value":1,"version":1,"rev":5}`)
		}
		for _, body := range bodies {
			httpBubble(t, []http.HandlerFunc{says(body), sealed(t)}, func(t *testing.T, h *HTTP, _ *[]heard) {
				h.patience = -1
				if err := call(h); err == nil {
					t.Errorf("%s has taken %q for a success", name, body)
				}
			})
		}
	}
}

func TestH4_each_return_to_a_name_dials_its_next_address(t *testing.T) {
	h, err := NewHTTP(Config{Servers: []string{"localhost:7400"}}) // no proxy applies to this name
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	h.dialer.Names = dialer.NewNames(func(context.Context, string) ([]net.IPAddr, error) {
		return []net.IPAddr{{IP: net.IPv4(127, 0, 0, 3)}, {IP: net.IPv4(127, 0, 0, 1)}, {IP: net.IPv4(127, 0, 0, 2)}}, nil
	})
	var dialled []string
	h.dialer.Connect = func(_ context.Context, _, addr string) (net.Conn, error) {
		dialled = append(dialled, strings.TrimSuffix(addr, ":7400"))
		if addr == "127.0.0.3:7400" {
			return nil, errors.New("refused")
		}
		return &net.TCPConn{}, nil
	}
	synctest.Test(t, func(t *testing.T) {
		for range 4 {
			if _, err := h.rotatingDial()(t.Context(), "tcp", "localhost:7400"); err != nil {
				t.Fatal(err)
			}
			h.current.Add(1)
		}
	})
	if got := strings.Join(dialled, " "); got != "127.0.0.3 127.0.0.1 127.0.0.2 127.0.0.3 127.0.0.1 127.0.0.1" {
		t.Errorf("dialled %s", got)
	}
}

func TestH6_a_loss_names_why_the_lease_was_not_renewed(t *testing.T) {
	expired := refuses(wire.Errorf(wire.Unauthenticated, "the token has expired"))
	answers := append([]http.HandlerFunc{says(`{"fence":7}`)}, slices.Repeat([]http.HandlerFunc{expired}, 50)...)
	httpBubble(t, answers, func(t *testing.T, h *HTTP, _ *[]heard) {
		l, err := h.TryLock(t.Context(), "room", "job")
		if err != nil {
			t.Fatal(err)
		}
		<-l.Done()
		if !errors.Is(l.Err(), ErrExpired) || !errors.Is(l.Err(), ErrUnauthenticated) {
			t.Errorf("got %v", l.Err())
		}
	})
}

const firstSnapshot = "id: 10\ndata: {\"snapshot\":{\"session\":\"s1\"},\"rev\":10}\n\n"

func TestH7_only_a_node_ends_a_watch_that_has_started(t *testing.T) {
	answers := []http.HandlerFunc{
		events(firstSnapshot, false), http.NotFound, says("<h1>Welcome</h1>"), refuses(wire.Errorf(wire.Forbidden, "no")),
	}
	httpBubble(t, answers, func(t *testing.T, h *HTTP, asked *[]heard) {
		var log strings.Builder
		h.log = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))
		tokens := 0
		h.cfg.Token = func(context.Context) (string, error) {
			if tokens++; tokens == 2 {
				return "", errors.New("the token service restarts")
			}
			return "token", nil
		}
		m, err := h.Mirror(t.Context(), "room")
		if err != nil {
			t.Fatal(err)
		}
		<-m.Done()
		if !errors.Is(m.Err(), ErrForbidden) || len(*asked) != len(answers) || !strings.Contains(log.String(), "forbidden") {
			t.Errorf("after %d requests: %v; logged %q", len(*asked), m.Err(), &log)
		}
	})
}

func TestHTTP_Close_ends_the_connection_of_a_stream(t *testing.T) {
	var open atomic.Bool
	serve := func(w http.ResponseWriter, r *http.Request) {
		open.Store(true)
		defer open.Store(false)
		events(firstSnapshot, true)(w, r)
	}
	httpBubble(t, []http.HandlerFunc{serve}, func(t *testing.T, h *HTTP, _ *[]heard) {
		for _, err := range h.Watch("room").All(t.Context()) {
			if err != nil {
				t.Error(err)
			}
			break
		}
		before := open.Load()
		h.Close()
		synctest.Wait()
		if !before || open.Load() {
			t.Errorf("open before Close: %t, after it: %t", before, open.Load())
		}
	})
}

func TestHTTP_clones_of_a_process_share_no_keys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		next := (*sequence).nextKey
		var parent sequence
		first, second := next(&parent), next(&parent)
		clone := parent
		time.Sleep(longestPause + time.Second)
		if a, b := next(&parent), next(&clone); a == b || second != fmt.Sprint(first[:len(first)-1], 2) {
			t.Errorf("%s and %s, then %s and in the clone %s", first, second, a, b)
		}
	})
}

func TestStream_names_silence_as_the_cause(t *testing.T) {
	frozen := func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }
	answers := []http.HandlerFunc{events(firstSnapshot, true), frozen, refuses(wire.Errorf(wire.Forbidden, "no"))}
	httpBubble(t, answers, func(t *testing.T, h *HTTP, _ *[]heard) {
		var log strings.Builder
		h.log = slog.New(slog.NewTextHandler(&log, nil))
		m, err := h.Mirror(t.Context(), "room")
		if err != nil {
			t.Fatal(err)
		}
		<-m.Done()
		if got := log.String(); strings.Contains(got, "canceled") || !strings.Contains(got, "does not respond") {
			t.Errorf("logged %s", got)
		}
	})
}
