package integration

import (
	"context"
	"errors"
	"sync"
	"testing"

	"conclave/client"
	"conclave/internal/memnet"
)

func wantValue(t *testing.T, h *client.HTTP, room, key string, want int) {
	t.Helper()
	if got, _, err := client.GetAs[int](t.Context(), h.Reader(room), key); got != want || err != nil {
		t.Errorf("%s in %s is %d, %v, want %d", key, room, got, err, want)
	}
}

func TestG17_Transact_runs_again_if_another_room_has_changed(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		h, ctx := startServers(t).http(), patience(t)
		if _, err := h.OpenRoom(ctx, "b"); err != nil {
			t.Fatal(err)
		}
		if _, err := h.Put(ctx, "a", "n", 1, client.OpenLasting()); err != nil {
			t.Fatal(err)
		}
		changes := []func() (*client.Written, error){
			func() (*client.Written, error) { return h.Put(ctx, "b", "n", 10) },
			func() (*client.Written, error) { return h.Put(ctx, "new", "list/1", 1, client.OpenLasting()) },
		}
		_, err := h.Transact(ctx, "a", func(tx *client.Tx) error {
			a, _, errA := client.GetAs[int](ctx, tx, "n")
			b, _, errB := client.GetAs[int](ctx, tx.Room("b"), "n")
			list, errList := tx.Room("new").Entries(ctx, "list/")
			if len(changes) > 0 {
				_, errA = changes[0]()
				changes = changes[1:]
			}
			err := errors.Join(errA, errB, errList, tx.Room("b").Put("n", a+b+len(list)), tx.Room("b").Room("a").Delete("n"))
			if _, gone := tx.Get(ctx, "n"); !errors.Is(gone, client.ErrNotFound) {
				t.Errorf("a read after its own delete: %v", gone)
			}
			return err
		}, client.OpenLasting())
		if err != nil {
			t.Fatal(err)
		}
		wantValue(t, h, "a", "n", 0)
		wantValue(t, h, "b", "n", 12)
	})
}

func TestG4_Fenced_writes_other_rooms_only_while_the_lock_is_held(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		h, ctx := startServers(t).http(), patience(t)
		l, err := h.Lock(ctx, "services", "n", client.OpenLasting())
		if err != nil {
			t.Fatal(err)
		}
		held := h.Fenced(l)
		game := held.Room("game", client.OpenLasting())
		both := func(from *client.Fenced) error {
			_, err := from.Transact(ctx, func(tx *client.Tx) error {
				n, _, err := client.GetAs[int](ctx, tx.Room("game"), "n")
				return errors.Join(err, tx.Room("services").Put("n", n+1), tx.Room("game").Put("n", n+1))
			})
			return err
		}
		if err := both(held); !errors.Is(err, client.ErrNoSession) || errors.Is(err, client.ErrStaleFence) {
			t.Errorf("while the other room has no session: %v", err)
		}
		for range 2 { // the handle outlives a session of the other room
			_ = h.EndRoom(ctx, "game")
			_, err = game.Put(ctx, "n", 1)
			if err = errors.Join(err, both(held), both(game)); err != nil {
				t.Fatal(err)
			}
		}
		raw := client.Txn{If: []client.Cond{l.Cond()}, Then: []client.Op{client.AddOp("n", 1)}}
		if r, err := h.Txn(ctx, "game", raw); err != nil || !r.Applied {
			t.Errorf("with the lock's condition: %+v, %v", r, err)
		}
		if _, err := h.Put(ctx, "game", "n", 0, client.Under(l)); !errors.Is(err, client.ErrBadRequest) {
			t.Errorf("Under in another room: %v", err)
		}
		wantValue(t, h, "services", "n", 3)

		if err := h.EndRoom(ctx, "services"); err != nil {
			t.Fatal(err)
		}
		_, err = game.Put(ctx, "n", 0)
		for _, err := range []error{err, both(held), both(game)} {
			if !errors.Is(err, client.ErrStaleFence) {
				t.Errorf("after the lock's room has ended: %v", err)
			}
		}
		wantValue(t, h, "game", "n", 4)
	})
}

func TestRoom_refuses_other_rooms_and_foreign_locks(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s, ctx := startServers(t), patience(t)
		room := s.join("room", 0)
		refused := func(what string, err error) {
			t.Helper()
			if !errors.Is(err, client.ErrBadRequest) {
				t.Errorf("%s: %v", what, err)
			}
		}
		for name, take := range map[string]func(context.Context, string, ...client.LockOption) (*client.Lock, error){
			"another room": s.join("other", 0).Lock,
			"another peer": s.join("room", 1).Lock,
			"HTTP": func(ctx context.Context, key string, _ ...client.LockOption) (*client.Lock, error) {
				return s.http().Lock(ctx, "room", key)
			},
		} {
			l, err := take(ctx, name)
			if err != nil {
				t.Fatal(err)
			}
			_, err = room.Fenced(l).Put(ctx, "k", 1)
			refused("Fenced with a lock of "+name, err)
			_, err = room.Put(ctx, name, 1, client.Under(l))
			refused("Under with a lock of "+name, err)
			_, err = room.Txn(ctx, client.Txn{If: []client.Cond{l.Cond()}})
			refused("Cond of a lock of "+name, err)
		}
		_, err := client.Transact(ctx, room, func(tx *client.Tx) error {
			return errors.Join(tx.Put("k", 1), tx.Room("other").Put("k", 1))
		})
		refused("Tx.Room", err)
		refused("Fenced.Room", room.WithFencedLock(ctx, "own", func(ctx context.Context, held *client.Fenced) error {
			if _, err := held.Room("room").Put(ctx, "own", 1); err != nil {
				t.Errorf("its own room: %v", err)
			}
			_, err := held.Room("other").Put(ctx, "k", 1)
			return err
		}))
		wantValue(t, s.http(), "room", "k", 0)
	})
}

func TestTransact_keeps_the_writes_of_all_goroutines(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		h, ctx := startServers(t).http(), patience(t)
		rooms := []string{"a", "b", "c", "d"}
		for _, room := range rooms {
			if _, err := h.OpenRoom(ctx, room); err != nil {
				t.Fatal(err)
			}
		}
		const rounds, writes = 50, 30
		count := func(tx *client.Tx) error {
			_, errList := tx.Entries(ctx, "list/")
			_, _, err := client.GetAs[int](ctx, tx, "n")
			for range writes {
				err = errors.Join(err, tx.Add("n", 1))
			}
			return errors.Join(errList, err)
		}
		for range rounds {
			_, err := h.Transact(ctx, "a", func(tx *client.Tx) error {
				var all sync.WaitGroup
				errs := make([]error, len(rooms))
				for i, room := range rooms {
					all.Go(func() { errs[i] = count(tx.Room(room)) })
				}
				all.Wait()
				return errors.Join(errs...)
			})
			if err != nil {
				t.Fatal(err)
			}
		}
		for _, room := range rooms {
			wantValue(t, h, room, "n", rounds*writes)
		}
	})
}
