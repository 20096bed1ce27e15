package main

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"conclave/client"
	"conclave/internal/memnet"
)

func TestSell_ClosesEachAuctionOnce(t *testing.T) {
	withNode(t, func(t *testing.T, port *memnet.Listener, cfg client.Config) {
		h, err := client.NewHTTP(cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer h.Close()
		bid := func(room string, price int) {
			t.Helper()
			_, opened := h.OpenRoom(t.Context(), room, client.Lasting())
			_, put := h.Put(t.Context(), room, "price", price)
			if err := errors.Join(opened, put); err != nil {
				t.Fatal(err)
			}
		}
		bid("acme/before", 100)
		bid("acme/cheap", 99)
		bid("acme2/other", 100)

		ctx, stop := context.WithCancel(t.Context())
		sales := make(chan string, 100)
		var replicas sync.WaitGroup
		for range 3 {
			replicas.Go(func() {
				if err := sell(ctx, h, "acme", func(room string) { sales <- room }); !errors.Is(err, context.Canceled) {
					t.Errorf("a replica has ended with %v", err)
				}
			})
		}
		time.Sleep(time.Second)
		bid("acme/later", 100)
		bid("acme/later", 120)
		port.Reset()
		bid("acme/meanwhile", 100)
		time.Sleep(time.Minute)
		stop()
		replicas.Wait()
		close(sales)
		var got []string
		for room := range sales {
			got = append(got, room)
		}
		slices.Sort(got)
		if want := []string{"acme/before", "acme/later", "acme/meanwhile"}; !slices.Equal(got, want) {
			t.Errorf("sold %v, want %v", got, want)
		}
	})
}
