package main

import (
	"context"
	"errors"
	"strconv"

	"conclave/client"
)

// sell closes each of a tenant's auctions when its price reaches 100. Any number of replicas may run it.
func sell(ctx context.Context, h *client.HTTP, tenant string, sold func(room string)) error {
	for u, err := range h.WatchRooms(ctx, tenant+"/", client.Keys("price")) {
		if err != nil {
			return err
		}
		var price []byte
		if u.Snapshot != nil && len(u.Snapshot.Stores["default"]) > 0 {
			price = u.Snapshot.Stores["default"][0].Value
		}
		for _, e := range u.Events {
			if e.Type == client.EventPut {
				price = e.Value
			}
		}
		if n, _ := strconv.ParseFloat(string(price), 64); n < 100 {
			continue
		}
		_, err = h.Put(ctx, u.Room, "sold", true, client.IfAbsent(), client.InSession(u.Session))
		if err == nil {
			sold(u.Room)
		} else if !errors.Is(err, client.ErrConflict) && !errors.Is(err, client.ErrSessionEnded) {
			return err
		}
	}
	return nil
}
