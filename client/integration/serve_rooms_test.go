package integration

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"conclave/client"
	"conclave/internal/memnet"
)

// TestReplicas in sdk/scenarios has the rules that all languages share. These tests need virtual time, or concern Go.

func TestServeRooms_pauses_grow_to_30_seconds(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		cfg := startServers(t).Config()
		cfg.Logger = slog.New(slog.DiscardHandler)
		h := httpWith(t, cfg)
		if _, err := h.OpenRoom(t.Context(), "calls/1"); err != nil {
			t.Fatal(err)
		}
		want := []int{1, 2, 4, 8, 16, 30, 30}
		var got []int
		var last time.Time
		drain := make(chan struct{})
		err := h.ServeRooms(t.Context(), "calls/", func(context.Context, string, *client.Fenced) error {
			if !last.IsZero() {
				got = append(got, int(time.Since(last).Seconds()))
			}
			if last = time.Now(); len(got) == len(want) {
				close(drain)
			}
			return errors.New("out of order")
		}, client.ServeOptions{Capacity: 1, Drain: drain})
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("got the pauses %v and %v, want %v", got, err, want)
		}
	})
}

// No event says that a lock delay is over.
func TestServeRooms_asks_again_for_a_room_that_only_looks_vacant(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		h, ctx := startServers(t).http(), patience(t)
		_, err := h.Acquire(ctx, "calls/1", "owner",
			client.OpenLasting(), client.TTL(time.Second), client.LockDelay(2*time.Second))
		if err != nil {
			t.Fatal(err)
		}
		drain := make(chan struct{})
		err = h.ServeRooms(ctx, "calls/", func(context.Context, string, *client.Fenced) error {
			close(drain)
			return nil
		}, client.ServeOptions{Capacity: 1, Drain: drain})
		if err != nil {
			t.Error(err)
		}
	})
}

func TestServeRooms_ends_with_its_client(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		h, ctx := startServers(t).http(), patience(t)
		if _, err := h.OpenRoom(ctx, "calls/1"); err != nil {
			t.Fatal(err)
		}
		err := h.ServeRooms(ctx, "calls/", func(ctx context.Context, _ string, _ *client.Fenced) error {
			h.Close()
			<-ctx.Done()
			return nil
		}, client.ServeOptions{Capacity: 1})
		if !errors.Is(err, client.ErrClosed) {
			t.Errorf("got %v, want ErrClosed", err)
		}
	})
}

// serveLog is a log that tests can read while replicas write to it.
type serveLog struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *serveLog) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(line)
}

func (l *serveLog) count(text string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Count(l.text.String(), text)
}

// serveUntilEnd runs a replica until the test ends.
func serveUntilEnd(t *testing.T, cfg client.Config, handler client.RoomHandler, opts client.ServeOptions) *serveLog {
	log := &serveLog{}
	cfg.Logger = slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	h := httpWith(t, cfg)
	var serving sync.WaitGroup
	serving.Go(func() { _ = h.ServeRooms(t.Context(), "calls/", handler, opts) })
	t.Cleanup(serving.Wait)
	return log
}

func openCall(t *testing.T, h *client.HTTP, name any) {
	t.Helper()
	if _, err := h.OpenRoom(t.Context(), fmt.Sprint("calls/", name), client.IdleTimeout(time.Hour)); err != nil {
		t.Fatal(err)
	}
}

func waitForStop(ctx context.Context, _ string, _ *client.Fenced) error {
	<-ctx.Done()
	return nil
}

func TestServeRooms_waits_by_its_load_unless_many_rooms_are_vacant(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		const capacity, slack = 100, 50 * time.Millisecond
		servers := startServers(t)
		h, started := servers.http(), make(chan time.Time, capacity)
		for i := range 40 {
			openCall(t, h, i)
		}
		begun := time.Now()
		serveUntilEnd(t, servers.Config(), func(ctx context.Context, room string, held *client.Fenced) error {
			started <- time.Now()
			return waitForStop(ctx, room, held)
		}, client.ServeOptions{Capacity: capacity})
		for n := range 40 {
			if took := (<-started).Sub(begun); n < 40-16 && took > slack {
				t.Errorf("with %d vacant rooms, a start took %v", 40-n, took)
			}
		}
		var jitters []time.Duration
		for n := 40; n < capacity; n++ {
			openCall(t, h, n)
			opened := time.Now()
			jitters = append(jitters, (<-started).Sub(opened)-200*time.Millisecond*time.Duration(n)/capacity)
		}
		least, most := slices.Min(jitters), slices.Max(jitters)
		if least < -slack || least > 100*time.Millisecond || most < 150*time.Millisecond || most > 250*time.Millisecond+slack {
			t.Errorf("beyond the wait for its load, the replica has waited %v to %v, want 0 to 250 ms", least, most)
		}
	})
}

func TestServeRooms_a_long_run_resets_the_pause(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		servers := startServers(t)
		openCall(t, servers.http(), 1)
		runs := make(chan time.Duration)
		log := serveUntilEnd(t, servers.Config(), func(ctx context.Context, _ string, _ *client.Fenced) error {
			select {
			case d := <-runs:
				time.Sleep(d)
			case <-ctx.Done():
			}
			return nil
		}, client.ServeOptions{Capacity: 1})
		for _, d := range []time.Duration{0, 0, 0, 0, 0, 0, time.Minute} {
			runs <- d
		}
		begun := time.Now()
		runs <- 0
		if pause := time.Since(begun) - time.Minute; pause > 2*time.Second {
			t.Errorf("the pause took %v", pause)
		}
		if n := log.count("keeps returning"); n != 1 {
			t.Errorf("the long pauses were logged %d times, want once", n)
		}
	})
}

func TestServeRooms_stops_a_handler_30_seconds_after_its_own_end(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		servers := startServers(t)
		openCall(t, servers.http(), 1)
		lasted := make(chan time.Duration)
		serveUntilEnd(t, servers.Config(), func(ctx context.Context, _ string, held *client.Fenced) error {
			if err := held.EndRoom(ctx, client.InSession("s0")); err == nil || ctx.Err() != nil || held.Lock().Err() != nil {
				t.Errorf("an end that fails must change nothing: got %v, %v", err, ctx.Err())
			}
			if err := held.EndRoom(ctx); err != nil {
				t.Error(err)
			}
			ended := time.Now()
			<-ctx.Done()
			lasted <- time.Since(ended)
			return nil
		}, client.ServeOptions{Capacity: 1})
		if d := <-lasted; d != 30*time.Second {
			t.Errorf("the handler was stopped after %v", d)
		}
	})
}

func TestServeRooms_logs_once_that_it_cannot_connect(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		cfg := client.Config{Servers: []string{"http://wrong:7400"}}
		cfg.DialContext = func(context.Context, string, string) (net.Conn, error) {
			return nil, &net.OpError{Op: "dial", Err: errors.New("no such host")}
		}
		log := serveUntilEnd(t, cfg, waitForStop, client.ServeOptions{Capacity: 1})
		time.Sleep(time.Minute)
		if lines, causes := log.count("\n"), log.count("no such host"); lines != 1 || causes != 1 {
			t.Errorf("got %d lines, %d of them with the cause, want one", lines, causes)
		}
	})
}

func TestServeRooms_when_makes_no_room_persistent(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		servers := startServers(t)
		h, cfg := servers.http(), servers.Config()
		openCall(t, h, 1)
		cfg.LastingRooms = []string{"calls/*"}
		started := make(chan struct{})
		serveUntilEnd(t, cfg, func(ctx context.Context, room string, held *client.Fenced) error {
			close(started)
			return waitForStop(ctx, room, held)
		}, client.ServeOptions{Capacity: 1, When: map[string]any{"phase": nil}})
		<-started
		if info, err := h.Room(t.Context(), "calls/1"); err != nil || info.Lasting {
			t.Errorf("got %+v, %v", info, err)
		}
	})
}

// An idle replica has no renewals that would notice the silence.
func TestServeRooms_leaves_a_silent_node(t *testing.T) {
	for _, listens := range []bool{false, true} {
		memnet.Run(t, fmt.Sprint("listens=", listens), func(t *testing.T) {
			servers := startServers(t)
			cfg := servers.Config()
			cfg.Servers = cfg.Servers[1:]
			h, reacted := httpWith(t, cfg), make(chan string, 2)
			serveUntilEnd(t, servers.Config(), func(ctx context.Context, room string, held *client.Fenced) error {
				reacted <- room
				for _, err := range held.Listen(ctx, "question", "") {
					if err != nil {
						return err
					}
					reacted <- "question"
				}
				return nil
			}, client.ServeOptions{Capacity: 1})
			if listens {
				openCall(t, h, 1)
				<-reacted
			}
			time.Sleep(time.Minute)
			servers.Port(0).Hold(true)
			defer servers.Port(0).Hold(false)
			begun, want := time.Now(), "question"
			if !listens {
				want = "calls/1"
				openCall(t, h, 1)
			} else if _, err := h.Send(t.Context(), "calls/1", "question", 1); err != nil {
				t.Fatal(err)
			}
			if got, took := <-reacted, time.Since(begun); got != want || took > 7*time.Second {
				t.Errorf("got %s after %v, want %s", got, took, want)
			}
		})
	}
}
