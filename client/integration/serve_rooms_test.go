package integration

import (
	"context"
	"errors"
	"log/slog"
	"slices"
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
