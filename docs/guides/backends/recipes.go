package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"time"

	"conclave/client"
)

func fromEnvironment() client.Config {
	key := client.SigningKey{ID: os.Getenv("CONCLAVE_KEY"), Secret: os.Getenv("CONCLAVE_SECRET")}
	servers := strings.Split(os.Getenv("CONCLAVE_SERVER"), ",")
	return client.Config{Servers: servers, Token: client.ServerToken(key), Logger: slog.Default()}
}

func connect(cfg client.Config) (*client.HTTP, error) {
	cfg.LastingRooms = []string{"services", "flags", "limits"}
	return client.NewHTTP(cfg)
}

// join opens a room for good, and joins it. Closing the client leaves the room.
func join(ctx context.Context, h *client.HTTP, c *client.Client, room string) (*client.Room, error) {
	if _, err := h.OpenRoom(ctx, room, client.LastingFor(0)); err != nil {
		return nil, err
	}
	return c.Join(ctx, room, client.JoinOptions{Lasting: true, NextSession: true, HeartbeatTimeout: 6 * time.Second})
}

// ship processes an order under its lock.
func ship(ctx context.Context, orders *client.Room, id string) error {
	return orders.WithFencedLock(ctx, id, func(ctx context.Context, held *client.Fenced) error {
		_, err := held.Put(ctx, id, "shipped", client.TTL(time.Hour))
		return err
	})
}

// lead waits until this process is the leader, and then runs work, whose context ends if the lock is lost.
func lead(ctx context.Context, h *client.HTTP, name string, work func(context.Context, *client.Fenced) error) error {
	return h.WithFencedLock(ctx, "services", "leader", work, client.LockData(name), client.LockDelay(5*time.Second))
}

// assign gives a shard to a worker, but only while this process is the leader.
func assign(ctx context.Context, leader *client.Fenced, shard, worker string) error {
	_, err := leader.Room("shards/"+shard, client.OpenLasting()).Put(ctx, "worker", worker)
	return err
}

// seat moves a waiting player from the lobby to a game whose seat is free. It reports whether the player has moved.
func seat(ctx context.Context, h *client.HTTP, player, game string) (moved bool, err error) {
	_, err = h.Transact(ctx, "lobby", func(tx *client.Tx) error {
		waits, _, err := client.GetAs[bool](ctx, tx, "waiting/"+player)
		table := tx.Room(game, client.OpenSession(5*time.Minute))
		white, _, gameErr := client.GetAs[string](ctx, table, "white")
		moved = waits && white == ""
		if err != nil || gameErr != nil || !moved {
			return errors.Join(err, gameErr)
		}
		return errors.Join(tx.Delete("waiting/"+player), table.Put("white", player))
	})
	return moved && err == nil, err
}

// register lists an address under "api" until ctx ends or the lock is lost.
func register(ctx context.Context, h *client.HTTP, address string) error {
	return h.WithFencedLock(ctx, "services", "api", func(ctx context.Context, _ *client.Fenced) error {
		<-ctx.Done()
		return context.Cause(ctx)
	}, client.Shared(), client.LockData(address))
}

// holders returns the live addresses for "api", and the leader's name for "leader".
func holders(ctx context.Context, h *client.HTTP, key string) ([]string, error) {
	lock, err := h.LockInfo(ctx, "services", key)
	if errors.Is(err, client.ErrNotFound) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	names := make([]string, len(lock.Holders))
	for i, holder := range lock.Holders {
		err = errors.Join(err, json.Unmarshal(holder.Data, &names[i]))
	}
	return names, err
}

// followFlag returns a function that reads a flag from memory.
func followFlag(ctx context.Context, h *client.HTTP, key string) (isOn func() bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second) // for the first copy
	defer cancel()
	flags, err := h.Mirror(ctx, "flags")
	return func() bool {
		entry, _ := flags.Get(key)
		return string(entry.Value) == "true"
	}, err
}

// allow counts a user's call, unless the user has made the most calls of this minute.
func allow(ctx context.Context, h *client.HTTP, user string, most int) (bool, error) {
	window := fmt.Sprint(user, "/", time.Now().Unix()/60)
	_, err := h.Add(ctx, "limits", window, 1, client.Max(most), client.TTL(time.Minute))
	if errors.Is(err, client.ErrBound) {
		return false, nil
	}
	return err == nil, err
}
