package main

import (
	"fmt"
	"testing"
	"time"

	"conclave/client"
	"conclave/internal/memnet"
)

func TestRecipes_AJoinedServiceCarriesOnAfterAnOutageAndInANewSession(t *testing.T) {
	withNode(t, func(t *testing.T, port *memnet.Listener, cfg client.Config) {
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		h, err := connect(cfg)
		must(err)
		defer h.Close()
		c, err := client.Dial(t.Context(), cfg)
		must(err)
		defer c.Close()
		orders, err := join(t.Context(), h, c, "orders")
		must(err)
		must(ship(t.Context(), orders, "before"))
		held, err := orders.Lock(t.Context(), "held")
		must(err)
		peer := orders.Peer()

		port.Refuse(true)
		port.Reset()
		time.Sleep(time.Second)
		during := make(chan error, 1)
		go func() { during <- ship(t.Context(), orders, "during") }()
		time.Sleep(6 * time.Minute) // longer than the grace period and the linger
		if held.Err() == nil {
			t.Error("the service still believes in its lock")
		}
		port.Refuse(false)

		must(<-during)
		must(ship(t.Context(), orders, "held"))
		_, err = orders.Get(t.Context(), "before")
		must(err)
		room, err := h.Room(t.Context(), "orders")
		must(err)
		if orders.Peer() == peer || !room.Lasting || room.SilenceMs != 0 {
			t.Errorf("want a new peer in a room without a timeout, got %s in %+v", orders.Peer(), room)
		}

		must(h.EndRoom(t.Context(), "orders")) // as a restore does
		time.Sleep(time.Minute)                // until the client has joined again, calls belong to the old session
		must(ship(t.Context(), orders, "next"))
		room, err = h.Room(t.Context(), "orders")
		must(err)
		if !room.Lasting {
			t.Error("the next session is temporary")
		}
	})
}

func TestJoin_WatchesThatAreClosedAfterAReconnectFreeTheirFilters(t *testing.T) {
	withNode(t, func(t *testing.T, port *memnet.Listener, cfg client.Config) {
		c, err := client.Dial(t.Context(), cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		orders, err := c.Join(t.Context(), "orders", client.JoinOptions{})
		if err != nil {
			t.Fatal(err)
		}
		watchAll := func(keys int) (watches []*client.Watch) {
			for key := range keys {
				w, err := orders.Watch(t.Context(), client.Keys(fmt.Sprint(key)))
				if err == nil {
					_, err = w.Next(t.Context()) // the snapshot
				}
				if err != nil {
					t.Fatalf("watch %d of %d: %v", key, keys, err)
				}
				watches = append(watches, w)
			}
			return watches
		}
		watches := watchAll(64)
		port.Reset()
		time.Sleep(5 * time.Second)
		for _, w := range watches[:63] {
			w.Close()
		}
		watchAll(63)

		if _, err := orders.Put(t.Context(), "63", true); err != nil {
			t.Fatal(err)
		}
		if u, err := watches[63].Next(t.Context()); err != nil || len(u.Events) != 1 {
			t.Errorf("the remaining watch got %+v, %v, want its event", u, err)
		}
	})
}
