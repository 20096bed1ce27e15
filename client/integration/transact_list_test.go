package integration

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"conclave/client"
	"conclave/internal/memnet"
)

func keysOf(entries []client.Entry) (keys []string) {
	for _, e := range entries {
		keys = append(keys, e.Key)
	}
	return keys
}

func TestTransact_over_a_list(t *testing.T) { memnet.Bubble(t, testTransact_over_a_list) }

func testTransact_over_a_list(t *testing.T) {
	s, ctx := startServers(t), patience(t)
	if _, err := s.http().OpenRoom(ctx, "r", client.Profile("large")); err != nil {
		t.Fatal(err)
	}
	host, guest := s.join("r", 0), s.join("r", 1)
	put := func(key string) {
		t.Helper()
		if _, err := guest.Put(ctx, key, 1); err != nil {
			t.Fatal(err)
		}
	}

	memnet.Step(t, "counts a vote that comes after it has read, on any page", func(t *testing.T) {
		votes := map[string]any{}
		for i := range 1500 {
			votes[fmt.Sprint("vote/", i)] = 1
		}
		if _, err := guest.Merge(ctx, votes, nil); err != nil {
			t.Fatal(err)
		}
		runs := 0
		_, err := client.Transact(ctx, host, func(tx *client.Tx) error {
			all, err := tx.Entries(ctx, "vote/")
			if runs++; runs == 1 {
				put("vote/late")
			}
			return errors.Join(err, tx.Put("result", len(all)), tx.DeletePrefix("vote/"))
		})
		if n, _, _ := client.GetAs[int](ctx, guest, "result"); err != nil || n != 1501 || runs != 2 {
			t.Errorf("counted %d in %d runs: %v", n, runs, err)
		}
	})

	memnet.Step(t, "sees its own writes", func(t *testing.T) {
		put("seat/a/1")
		put("seat/b")
		put("seat/c")
		_, err := client.Transact(ctx, host, func(tx *client.Tx) error {
			written := errors.Join(tx.Put("seat/a/2", 1), tx.DeletePrefix("seat/a/"), tx.Put("seat/a/3", 1), tx.Delete("seat/b"))
			all, err := tx.Entries(ctx, "seat/")
			if got := keysOf(all); !slices.Equal(got, []string{"seat/a/3", "seat/c"}) {
				t.Errorf("it sees %v", got)
			}
			if _, err := tx.Get(ctx, "seat/a/1"); !errors.Is(err, client.ErrNotFound) {
				t.Errorf("a deleted key: %v", err)
			}
			return errors.Join(written, err)
		})
		if err != nil {
			t.Error(err)
		}
	})

	memnet.Step(t, "ends with a conflict under a steady stream of writes", func(t *testing.T) {
		_, err := client.Transact(ctx, host, func(tx *client.Tx) error {
			_, err := tx.Entries(ctx, "busy/")
			put("busy/a")
			return errors.Join(err, tx.Put("never", 1))
		})
		if !errors.Is(err, client.ErrConflict) {
			t.Errorf("got %v", err)
		}
	})
}

func TestTransact_refuses_a_pattern_as_a_prefix(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		room, ctx := startServers(t).join("r", 0), patience(t)
		_, err := client.Transact(ctx, room, func(tx *client.Tx) error {
			if _, err := tx.Entries(ctx, "vote/"); err != nil { // so the next list needs no request
				return err
			}
			_, err := tx.Entries(ctx, "vote/*")
			return err
		})
		if !errors.Is(err, client.ErrBadRequest) {
			t.Errorf("got %v", err)
		}
	})
}
