package main

import (
	"bytes"
	"context"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"

	"conclave/client"
)

// Each room of the tenant has one key. In etcd, a room is a prefix of keys.
const (
	tenantPrefix = "acme/"
	tenantKey    = "price"
)

func tenantRoom(i int) string { return fmt.Sprint(tenantPrefix, "lot-", i) }

// tenantApp is a backend with many rooms.
type tenantApp interface {
	openRoom(ctx context.Context, room int) error
	putInRoom(ctx context.Context, room int, value []byte) error
	// followRooms calls copied when it has the state of all rooms, and then changed for each put, until ctx ends.
	followRooms(ctx context.Context, copied func(rooms int), changed func(value []byte)) error
}

func (a conclaveApp) openRoom(ctx context.Context, room int) error {
	content := client.Content("default", map[string]any{tenantKey: a.value})
	_, err := a.h.OpenRoom(ctx, tenantRoom(room), client.Lasting(), content)
	return err
}

func (a conclaveApp) putInRoom(ctx context.Context, room int, value []byte) error {
	_, err := a.h.Put(ctx, tenantRoom(room), tenantKey, string(value))
	return err
}

func (a conclaveApp) followRooms(ctx context.Context, copied func(int), changed func([]byte)) error {
	rooms := 0
	for u, err := range a.h.WatchRooms(ctx, tenantPrefix) {
		switch {
		case err != nil:
			return err
		case u.Snapshot != nil:
			rooms++
		case u.Synced:
			copied(rooms)
		}
		for i := range u.Events {
			changed(bytes.Trim(u.Events[i].Value, `"`))
		}
	}
	return nil
}

func (a etcdApp) openRoom(ctx context.Context, room int) error {
	return a.putInRoom(ctx, room, []byte(a.value))
}

func (a etcdApp) putInRoom(ctx context.Context, room int, value []byte) error {
	_, err := a.c.Put(ctx, tenantRoom(room)+"/"+tenantKey, string(value))
	return err
}

func (a etcdApp) followRooms(ctx context.Context, copied func(int), changed func([]byte)) error {
	state, err := a.c.Get(ctx, tenantPrefix, clientv3.WithPrefix())
	if err != nil {
		return err
	}
	copied(len(state.Kvs))
	for w := range a.c.Watch(ctx, tenantPrefix, clientv3.WithPrefix(), clientv3.WithRev(state.Header.Revision+1)) {
		if w.Err() != nil && ctx.Err() == nil {
			return w.Err()
		}
		for _, e := range w.Events {
			changed(e.Kv.Value)
		}
	}
	return ctx.Err()
}
