package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"conclave/client"
)

func TestAssign_AFormerLeaderIsRefused(t *testing.T) {
	withTokens(t, func(t *testing.T, start func() *client.HTTP) {
		h := start()
		err := lead(t.Context(), h, "a", func(ctx context.Context, leader *client.Fenced) error {
			if err := errors.Join(assign(ctx, leader, "7", "ada"), h.EndRoom(ctx, "services")); err != nil {
				t.Error(err)
			}
			return assign(ctx, leader, "7", "bob")
		})
		worker, _, _ := client.GetAs[string](t.Context(), h.Reader("shards/7"), "worker")
		if !errors.Is(err, client.ErrStaleFence) || worker != "ada" {
			t.Errorf("got %v, and the shard has the worker %q", err, worker)
		}
	})
}

func TestSeat_APlayerGetsOneGame(t *testing.T) {
	withTokens(t, func(t *testing.T, start func() *client.HTTP) {
		h := start()
		if _, err := h.Put(t.Context(), "lobby", "waiting/ada", true, client.OpenLasting()); err != nil {
			t.Fatal(err)
		}
		var moves atomic.Int32
		var games sync.WaitGroup
		for i := range 5 {
			games.Go(func() {
				game := fmt.Sprint("game/", i)
				moved, err := seat(t.Context(), h, "ada", game)
				white, _, _ := client.GetAs[string](t.Context(), h.Reader(game), "white")
				if err != nil || moved != (white == "ada") {
					t.Errorf("%s: got %t, %v, and its seat has %q", game, moved, err, white)
				}
				if moved {
					moves.Add(1)
				}
			})
		}
		games.Wait()
		if moves.Load() != 1 {
			t.Errorf("the player has moved %d times", moves.Load())
		}
	})
}
