package integration

import (
	"context"
	"errors"
	"testing"
	"time"

	"conclave/client"
	"conclave/internal/memnet"
)

func TestFenced_writes_any_key_while_the_lock_is_held(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		room, ctx := startServers(t).join("room", 0), patience(t)
		var leaked *client.Fenced
		err := room.WithFencedLock(ctx, "order", func(ctx context.Context, held *client.Fenced) error {
			leaked = held
			if _, err := room.Put(ctx, "order", 0); !errors.Is(err, client.ErrLocked) {
				t.Errorf("a write past the handle: %v", err)
			}
			if sum, err := held.Add(ctx, "sold", 2, client.InStore("shop")); err != nil || string(sum.Value) != "2" {
				t.Errorf("add: %v, %v", sum, err)
			}
			if written, err := held.Put(ctx, "order", 1); err != nil || written.Version != 1 || written.Rev == 0 {
				t.Errorf("put: %v, %v", written, err)
			}
			result, err := held.Txn(ctx, client.Txn{If: []client.Cond{client.Absent("order")}})
			if err != nil || result.Applied {
				t.Errorf("a condition that fails: %v, %v", result, err)
			}
			_, err = held.Txn(ctx, client.Txn{Else: []client.Op{client.PutOp("stock", 0)}})
			if !errors.Is(err, client.ErrBadRequest) {
				t.Errorf("a write in Else: %v", err)
			}
			_, err = held.Transact(ctx, func(tx *client.Tx) error {
				n, _, err := client.GetAs[int](ctx, tx, "order")
				return errors.Join(err, tx.DeletePrefix("or"), tx.DeletePrefix("x"), tx.Put("stock", n))
			})
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := leaked.Put(ctx, "stock", 9); !errors.Is(err, client.ErrStaleFence) {
			t.Errorf("a write after the release: %v", err)
		}
		if n, _, err := client.GetAs[int](ctx, room, "stock"); n != 1 || err != nil {
			t.Errorf("the stock is %d, %v", n, err)
		}
	})
}

func TestFenced_is_refused_before_the_holder_knows_of_the_loss(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		room, ctx := startServers(t).join("room", 0), patience(t)
		_, err := room.Put(ctx, "stock", 2)
		if err != nil {
			t.Fatal(err)
		}
		writes := map[string]func(*client.Fenced) error{
			"put": func(held *client.Fenced) error { _, err := held.Put(ctx, "stock", 1); return err },
			"transact": func(held *client.Fenced) error {
				_, err := held.Transact(ctx, func(tx *client.Tx) error {
					_, err := tx.Get(ctx, "stock")
					return errors.Join(err, tx.Put("stock", 1))
				})
				return err
			},
		}
		for name, write := range writes {
			l, err := room.Lock(ctx, name)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := room.Txn(ctx, client.Txn{Then: []client.Op{client.ReleaseOp(name, l.Fence())}}); err != nil {
				t.Fatal(err)
			}
			if err := write(room.Fenced(l)); !errors.Is(err, client.ErrStaleFence) {
				t.Errorf("%s: %v", name, err)
			}
		}
		if n, _, err := client.GetAs[int](ctx, room, "stock"); n != 2 || err != nil {
			t.Errorf("the stock is %d, %v", n, err)
		}
	})
}

func TestWithLock_refuses_to_wait_for_its_own_lock(t *testing.T) {
	type work = func(context.Context, *client.Lock) error
	type withLock = func(ctx context.Context, key string, w work, opts ...client.LockOption) error
	for name, open := range map[string]func(*servers) withLock{
		"Room": func(s *servers) withLock { return s.join("room", 0).WithLock },
		"HTTP": func(s *servers) withLock {
			s.join("room", 0)
			h := s.http()
			return func(ctx context.Context, key string, w work, opts ...client.LockOption) error {
				return h.WithLock(ctx, "room", key, w, opts...)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			memnet.Bubble(t, func(t *testing.T) {
				with, queued := open(startServers(t)), make(chan error, 1)
				nothing := func(context.Context, *client.Lock) error { return nil }
				err := with(patience(t), "order", func(ctx context.Context, _ *client.Lock) error {
					if err := with(ctx, "order", nothing); !errors.Is(err, client.ErrBadRequest) {
						t.Errorf("a nested call: %v", err)
					}
					if err := with(ctx, "order", nothing, client.Wait(time.Second)); !errors.Is(err, client.ErrLockTimeout) {
						t.Errorf("a nested call with a limit: %v", err)
					}
					go func() { queued <- with(context.WithoutCancel(ctx), "order", nothing) }()
					time.Sleep(time.Second)
					return with(ctx, "stock", nothing)
				})
				if err := errors.Join(err, <-queued); err != nil {
					t.Error(err)
				}
			})
		})
	}
}
