package integration

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"conclave/client"
	"conclave/client/wire"
	"conclave/internal/memnet"
)

func errOf(_ any, err error) error { return err }

func TestG4_Config_Fences_guard_changes_but_not_releases(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s, ctx := startServers(t), patience(t)
		parent, err := s.http().Lock(ctx, "cron/a,b", "re=port", client.OpenLasting())
		if err != nil {
			t.Fatal(err)
		}
		cfg := s.Config()
		cfg.LastingRooms = []string{"results"}
		cfg.Fences = []wire.Fence{{Room: "cron/a,b", Store: "default", Key: "re=port", Fence: parent.Fence()}}
		job := httpWith(t, cfg)
		own, err := job.Lock(ctx, "results", "own")
		if err = errors.Join(err, errOf(job.Put(ctx, "results", "n", 1)), parent.Unlock(ctx)); err != nil {
			t.Fatal(err)
		}
		for name, err := range map[string]error{
			"Put":       errOf(job.Put(ctx, "results", "n", 2)),
			"Fenced":    errOf(job.Fenced(own).Put(ctx, "n", 2)),
			"Ephemeral": errOf(job.Send(ctx, "results", "topic", 1, client.Ephemeral())),
			"OpenRoom":  errOf(job.OpenRoom(ctx, "new")),
			"TryLock":   errOf(job.TryLock(ctx, "results", "other")),
			"Break":     job.Break(ctx, "results", "own"),
			"Bar":       job.Bar(ctx, "results", "eve"),
			"EndRoom":   job.EndRoom(ctx, "results"),
		} {
			if !errors.Is(err, client.ErrStaleFence) {
				t.Errorf("%s: %v", name, err)
			}
		}
		wantValue(t, job, "results", "n", 1)
		if err := own.Unlock(ctx); err != nil {
			t.Errorf("the release: %v", err)
		}
		if _, err := client.Dial(ctx, cfg); !errors.Is(err, client.ErrBadRequest) {
			t.Errorf("Dial: %v", err)
		}
	})
}

func TestG4_Fenced_WithFencedLock_depends_on_both_locks(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		h, ctx := startServers(t).http(), patience(t)
		outer, err := h.Lock(ctx, "room", "a", client.OpenLasting())
		if err != nil {
			t.Fatal(err)
		}
		err = h.Fenced(outer).WithFencedLock(ctx, "b", func(ctx context.Context, held *client.Fenced) error {
			if err := held.WithFencedLock(ctx, "a", nil); !errors.Is(err, client.ErrBadRequest) {
				t.Errorf("the outer lock again: %v", err)
			}
			_, err := held.Merge(ctx, map[string]any{"a": 1, "b": 1}, nil)
			if err = errors.Join(err, h.Break(ctx, "room", "a")); err != nil {
				t.Error(err)
			}
			return errOf(held.Put(ctx, "b", 2))
		})
		if !errors.Is(err, client.ErrStaleFence) {
			t.Errorf("after the loss of the outer lock: %v", err)
		}
		wantValue(t, h, "room", "b", 1)
	})
}

func TestFenced_WithLock_stops_its_work_when_the_outer_lock_is_lost(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		h, ctx := startServers(t).http(), patience(t)
		outer, err := h.Lock(ctx, "room", "a", client.OpenLasting(), client.TTL(3*time.Second))
		if err != nil {
			t.Fatal(err)
		}
		err = h.Fenced(outer).WithLock(ctx, "b", func(work context.Context, _ *client.Lock) error {
			if err := h.Break(ctx, "room", "a"); err != nil {
				t.Error(err)
			}
			<-work.Done()
			return context.Cause(work)
		})
		if !errors.Is(err, client.ErrStaleFence) {
			t.Errorf("got %v", err)
		}
	})
}

func TestFenced_wait_that_outlasts_its_fence_leaves_no_grant(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		h, ctx := startServers(t).http(), patience(t)
		leader, err := h.Lock(ctx, "room", "leader", client.OpenLasting(), client.TTL(time.Hour))
		busy, errBusy := h.Lock(ctx, "room", "job")
		if err = errors.Join(err, errBusy); err != nil {
			t.Fatal(err)
		}
		waited := make(chan error)
		go func() { waited <- errOf(h.Fenced(leader).TakeLock(ctx, "job")) }()
		time.Sleep(time.Second)
		if err := h.Break(ctx, "room", "leader"); err != nil {
			t.Fatal(err)
		}
		if err := <-waited; !errors.Is(err, client.ErrStaleFence) {
			t.Errorf("the wait: %v", err)
		}
		time.Sleep(time.Second)
		if err := errors.Join(busy.Unlock(ctx), errOf(h.TryLock(ctx, "room", "job"))); err != nil {
			t.Errorf("after the wait: %v", err)
		}
	})
}

func TestFenced_of_a_joined_Room_refuses_what_it_cannot_fence(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		room, ctx := startServers(t).join("room", 0), patience(t)
		err := room.WithFencedLock(ctx, "k", func(ctx context.Context, held *client.Fenced) error {
			for name, err := range map[string]error{
				"EndRoom":   held.EndRoom(ctx),
				"Bar":       held.Bar(ctx, "eve"),
				"TryLock":   errOf(held.TryLock(ctx, "other")),
				"Ephemeral": errOf(held.Send(ctx, "topic", 1, client.Ephemeral())),
				"Passive":   errOf(room.TryLock(ctx, "other", client.Passive())),
			} {
				if !errors.Is(err, client.ErrBadRequest) {
					t.Errorf("%s: %v", name, err)
				}
			}
			return errors.Join(errOf(held.Merge(ctx, map[string]any{"k": 1}, nil)), errOf(held.Send(ctx, "topic", 1)))
		})
		if err != nil {
			t.Error(err)
		}
	})
}

func TestLastingRooms_RefuseATemporaryLifetime(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		cfg, ctx := startServers(t).Config(), patience(t)
		cfg.LastingRooms = []string{"*"}
		h, brief := httpWith(t, cfg), client.OpenSession(time.Minute)
		for room, err := range map[string]error{
			"linger":  errOf(h.OpenRoom(ctx, "linger", client.Linger(time.Minute))),
			"idle":    errOf(h.OpenRoom(ctx, "idle", client.IdleTimeout(time.Minute))),
			"put":     errOf(h.Put(ctx, "put", "k", 1, brief)),
			"send":    errOf(h.Send(ctx, "send", "topic", 1, brief)),
			"lock":    errOf(h.Lock(ctx, "lock", "k", brief)),
			"acquire": errOf(h.Acquire(ctx, "acquire", "k", brief)),
			"txn":     errOf(h.Txn(ctx, "txn", client.Txn{Then: []client.Op{client.PutOp("k", 1)}}, brief)),
			"other":   errOf(h.Transact(ctx, "a", func(tx *client.Tx) error { return tx.Room("other", brief).Put("k", 1) })),
			"own":     errOf(h.Transact(ctx, "own", func(tx *client.Tx) error { return tx.Room("own", brief).Put("k", 1) })),
		} {
			if _, errRoom := h.Room(ctx, room); !errors.Is(err, client.ErrBadRequest) || !errors.Is(errRoom, client.ErrNoSession) {
				t.Errorf("%s: got %v, and then %v", room, err, errRoom)
			}
		}
	})
}

func TestTransact_reads_an_unopened_lasting_room_as_empty(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		h, ctx := startServers(t).http(), patience(t)
		l, err := h.Lock(ctx, "services", "leader", client.OpenLasting())
		if err != nil {
			t.Fatal(err)
		}
		for reads := range 3 {
			read := func(tx *client.Tx) (err error) {
				for i := 0; i < reads && err == nil; i++ {
					_, _, err = client.GetAs[int](ctx, tx, fmt.Sprint(i))
				}
				return err
			}
			plain := errOf(h.Transact(ctx, "new", read, client.OpenLasting()))
			fenced := errOf(h.Fenced(l).Room("new", client.OpenLasting()).Transact(ctx, read))
			if err := errors.Join(plain, fenced); err != nil {
				t.Errorf("%d reads: %v", reads, err)
			}
		}
	})
}

func TestG17_Transact_opens_64_rooms(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		cfg, ctx := startServers(t).Config(), patience(t)
		cfg.LastingRooms = []string{"pair-*"}
		h := httpWith(t, cfg)
		write := func(rooms int) error {
			return errOf(h.Transact(ctx, "pair-0", func(tx *client.Tx) (err error) {
				for i := range rooms {
					err = errors.Join(err, tx.Room(fmt.Sprint("pair-", i)).Add("n", 1))
				}
				return err
			}))
		}
		if err := write(65); !errors.Is(err, client.ErrBadRequest) {
			t.Errorf("65 rooms: %v", err)
		}
		if err := write(64); err != nil {
			t.Fatal(err)
		}
		wantValue(t, h, "pair-63", "n", 1)
	})
}

func TestG9_a_chosen_key_is_forgotten_in_the_next_session(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		h, ctx := startServers(t).http(), patience(t)
		add := func() error {
			return errOf(h.Add(ctx, "room", "n", 1, client.OpenLasting(), client.IdempotencyKey("once")))
		}
		if err := errors.Join(add(), h.EndRoom(ctx, "room"), errOf(h.OpenRoom(ctx, "room"))); err != nil {
			t.Fatal(err)
		}
		begun := time.Now()
		if err := add(); !errors.Is(err, client.ErrUnknownOutcome) || time.Since(begun) > time.Second {
			t.Errorf("got %v after %v, want ErrUnknownOutcome without retries", err, time.Since(begun))
		}
		wantValue(t, h, "room", "n", 0)
	})
}
