package integration

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"conclave/client"
	"conclave/internal/memnet"
)

func TestTransact_sells_exactly_the_stock(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := startServers(t)
		var buyers sync.WaitGroup
		var runs, sold atomic.Int32
		for i := range 12 {
			r := s.join("room", i%3)
			buyers.Go(func() {
				_, err := client.Transact(t.Context(), r, func(tx *client.Tx) error {
					runs.Add(1)
					return errors.Join(tx.Put(fmt.Sprint("ticket/", i), true), tx.Add("stock", -1, client.Min(0), client.Initial(5)))
				})
				if err == nil {
					sold.Add(1)
				} else if !errors.Is(err, client.ErrBound) {
					t.Error(err)
				}
			})
		}
		buyers.Wait()
		r := s.join("room", 0)
		tickets, err := r.List(t.Context(), client.Prefix("ticket/"))
		if err != nil || len(tickets.Entries) != 5 || sold.Load() != 5 || runs.Load() != 12 {
			t.Errorf("sold %d in %d runs: %+v, %v", sold.Load(), runs.Load(), tickets, err)
		}
		_, err = client.Transact(t.Context(), r, func(tx *client.Tx) error {
			added := tx.Add("stock", 1)
			_, err := tx.Get(t.Context(), "stock")
			return errors.Join(added, err)
		})
		if !errors.Is(err, client.ErrBadRequest) {
			t.Errorf("a read after Add: got %v, want ErrBadRequest", err)
		}
	})
}

func TestHTTP_has_bounds_and_fields(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := startServers(t)
		s.join("room", 0)
		h, ctx := s.http(), t.Context()
		opts := []client.WriteOption{client.Path("n"), client.Initial(map[string]int{"n": 5}), client.Min(0), client.Max(6)}
		if got, err := h.Add(ctx, "room", "k", 1, opts...); err != nil || string(got.Value) != "6" {
			t.Fatalf("got %+v, %v, want 6", got, err)
		}
		for _, by := range []int{1, -7} {
			if _, err := h.Add(ctx, "room", "k", by, opts...); !errors.Is(err, client.ErrBound) {
				t.Errorf("add %d: got %v, want ErrBound", by, err)
			}
		}
		if _, err := h.Append(ctx, "room", "list", []int{1}, client.MaxLength(0)); !errors.Is(err, client.ErrBound) {
			t.Errorf("append: got %v, want ErrBound", err)
		}
		if _, err := h.Put(ctx, "room", "k", 9, client.Max(6)); !errors.Is(err, client.ErrBadRequest) {
			t.Errorf("a put with a bound: got %v, want ErrBadRequest", err)
		}
	})
}
