package stack

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"conclave/client"
	"conclave/cluster/sim"
	"conclave/internal/memnet"
)

func orFail[T any](t *testing.T) func(T, error) T {
	return func(v T, err error) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

func TestWatchRooms_OutlastsTokens(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		w := &world{}
		w.start(t, Options{Sim: sim.Options{Nodes: 1}})
		cfg := w.Config()
		cfg.Token = func(context.Context) (string, error) { return w.sign("backend", "server"), nil }
		h := orFail[*client.HTTP](t)(client.NewHTTP(cfg))
		defer h.Close()
		next, stop := iter.Pull2(h.WatchRooms(t.Context(), "a/"))
		defer stop()
		expect := func(ok func(client.RoomUpdate) bool) {
			t.Helper()
			if u, err, _ := next(); err != nil || !ok(u) {
				t.Fatalf("got %+v, %v", u, err)
			}
		}
		expect(func(u client.RoomUpdate) bool { return u.Synced })
		time.Sleep(90 * time.Minute) // the token lasts for an hour
		info := orFail[*client.RoomInfo](t)(h.OpenRoom(t.Context(), "a/1"))
		expect(func(u client.RoomUpdate) bool { return u.Session == info.Session && len(u.Events) == 1 })
	})
}

func TestRoomsWith_ReadsAllPages(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := Start(t, Options{Sim: sim.Options{Nodes: 1}})
		h := orFail[*client.HTTP](t)(client.NewHTTP(s.Config()))
		defer h.Close()
		content := client.Content("default", map[string]any{"text": strings.Repeat("x", 60_000), "other": 1})
		for i := range 40 {
			orFail[*client.RoomInfo](t)(h.OpenRoom(t.Context(), fmt.Sprint("a/", i), content))
		}
		orFail[*client.RoomInfo](t)(h.OpenRoom(t.Context(), "b", content))
		rooms := map[string]bool{}
		for room, err := range h.RoomsWith(t.Context(), "a/", client.Keys("text")) {
			if err != nil || len(room.Entries) != 1 || rooms[room.Room] {
				t.Fatalf("got %s with %d entries, %v", room.Room, len(room.Entries), err)
			}
			rooms[room.Room] = true
		}
		if len(rooms) != 40 {
			t.Errorf("got %d rooms", len(rooms))
		}

		ctx, keys := t.Context(), client.Keys("text")
		for name, err := range map[string]error{
			"a list without a prefix":  firstError(h.RoomsWith(ctx, "", keys)),
			"a list without keys":      firstError(h.AllRoomsWith(ctx, client.Keys())),
			"a list of messages":       firstError(h.AllRoomsWith(ctx, client.Messages())),
			"a watch without a prefix": firstError(h.WatchRooms(ctx, "")),
			"a watch with a pattern":   firstError(h.WatchRooms(ctx, "a/*")),
			"a watch of two filters":   firstError(h.WatchAllRooms(ctx, keys, keys)),
		} {
			if !errors.Is(err, client.ErrBadRequest) {
				t.Errorf("%s: got %v", name, err)
			}
		}
		for range 300 { // more than a node serves, so each loop must close its stream
			if err := firstError(h.WatchRooms(ctx, "none/")); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
		}
	})
}

func firstError[T any](all iter.Seq2[T, error]) error {
	for _, err := range all {
		return err
	}
	return nil
}
