package integration

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"conclave/client"
	"conclave/internal/memnet"
	"conclave/internal/tier"
)

// increment adds 1 to a number by reading and writing it.
func increment(ctx context.Context, key string) func(*client.Tx) error {
	return func(tx *client.Tx) error {
		n, _, err := client.GetAs[int](ctx, tx, key)
		if err != nil {
			return err
		}
		return tx.Put(key, n+1)
	}
}

// 20 clients on three nodes add to one number, 20 times each: no increment is lost.
func TestG3_Transact_loses_no_increment_NoRace(t *testing.T) {
	tier.NoRace(t)
	memnet.Bubble(t, testG3_Transact_loses_no_increment_NoRace)
}

func testG3_Transact_loses_no_increment_NoRace(t *testing.T) {
	s := startServers(t)
	const clients, each = 20, 20
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute) // for a loaded machine
	defer cancel()
	if _, err := s.http().OpenRoom(ctx, "room", client.Profile("large"), client.IdleTimeout(time.Hour)); err != nil {
		t.Fatal(err)
	}
	rooms := make([]*client.Room, clients)
	for i := range rooms {
		rooms[i] = s.join("room", i%3)
	}
	begun := time.Now()
	var all sync.WaitGroup
	var mu sync.Mutex
	runs := 0
	for _, r := range rooms {
		all.Go(func() {
			for range each {
				_, err := client.Transact(ctx, r, func(tx *client.Tx) error {
					mu.Lock()
					runs++
					mu.Unlock()
					return increment(ctx, "n")(tx)
				})
				if err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	all.Wait()
	e, err := rooms[0].Get(ctx, "n")
	if err != nil || string(e.Value) != fmt.Sprint(clients*each) || e.Version != clients*each {
		t.Errorf("the number is %+v, %v; want %d", e, err, clients*each)
	}
	t.Logf("%d increments in %v, by %d runs", clients*each, time.Since(begun).Round(time.Millisecond), runs)
}

func TestTransact_on_a_real_cluster(t *testing.T) {
	memnet.Bubble(t, testTransact_on_a_real_cluster)
}

func testTransact_on_a_real_cluster(t *testing.T) {
	s := startServers(t)
	ctx := patience(t)
	a, b := s.join("room", 0), s.join("room", 1)
	put := func(r *client.Room, key string, value any) {
		t.Helper()
		if _, err := r.Put(ctx, key, value); err != nil {
			t.Fatal(err)
		}
	}

	memnet.Step(t, "reads its own writes, and writes all at one revision", func(t *testing.T) {
		put(a, "old", 1)
		rev, err := client.Transact(ctx, a, func(tx *client.Tx) error {
			tx.Put("new", "x")
			tx.Put("new", "y", client.InStore("s"))
			tx.Delete("old")
			for key, want := range map[string]string{"new": `"x"`, "old": ""} {
				if e, err := tx.Get(ctx, key); want == "" && !errors.Is(err, client.ErrNotFound) ||
					want != "" && (err != nil || string(e.Value) != want) {
					t.Errorf("%s is %+v, %v; want %s", key, e, err, want)
				}
			}
			e, err := tx.Get(ctx, "new", client.InStore("s"))
			if err != nil || string(e.Value) != `"y"` {
				t.Errorf("in the other store: %+v, %v", e, err)
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		one, err1 := b.Get(ctx, "new")
		two, err2 := b.Get(ctx, "new", client.InStore("s"))
		if err1 != nil || err2 != nil || one.Rev != rev || two.Rev != rev {
			t.Errorf("written are %+v, %v and %+v, %v; want both at %d", one, err1, two, err2, rev)
		}
		if _, err := b.Get(ctx, "old"); !errors.Is(err, client.ErrNotFound) {
			t.Errorf("the deleted key: %v", err)
		}
	})

	// What was read is a condition, also that a key was absent; and what was deleted and
	// written again is not what it was.
	for name, change := range map[string]func(key string){
		"is written":                  func(key string) { put(b, key, "b's") },
		"is deleted and written anew": func(key string) { b.Delete(ctx, key); put(b, key, "a's") },
	} {
		for _, exists := range []bool{true, false} {
			memnet.Step(t, fmt.Sprintf("runs again when a key that it has read %s, which existed: %t", name, exists), func(t *testing.T) {
				key := fmt.Sprint(name, exists)
				if exists {
					put(a, key, "a's")
				}
				runs := 0
				_, err := client.Transact(ctx, a, func(tx *client.Tx) error {
					read, rev, err := client.GetAs[string](ctx, tx, key)
					if err != nil {
						return err
					}
					if runs++; runs == 1 {
						change(key)
					}
					return tx.Put("copy", fmt.Sprint(read, rev))
				})
				now, rev, err2 := client.GetAs[string](ctx, a, key)
				copied, _, err3 := client.GetAs[string](ctx, a, "copy")
				if err := errors.Join(err, err2, err3); err != nil || runs != 2 || copied != fmt.Sprint(now, rev) {
					t.Errorf("%d runs copied %q; it is %q of %d; %v", runs, copied, now, rev, err)
				}
			})
		}
	}

	memnet.Step(t, "writes nothing when the function fails", func(t *testing.T) {
		failed := errors.New("no")
		_, err := client.Transact(ctx, a, func(tx *client.Tx) error {
			tx.Get(ctx, "copy")
			tx.Get(ctx, "new")
			tx.Put("never", 1)
			return failed
		})
		if !errors.Is(err, failed) {
			t.Errorf("returned %v", err)
		}
		_, err = client.Transact(ctx, a, func(tx *client.Tx) error {
			tx.Put("never", 1)
			tx.Put("never", func() {}) // its error is ignored, and must not be
			return nil
		})
		if err == nil {
			t.Error("a value that cannot be encoded was written")
		}
		if _, err := a.Get(ctx, "never"); !errors.Is(err, client.ErrNotFound) {
			t.Errorf("the key was written: %v", err)
		}
	})

	// Two keys always have the same value. A function that reads one before a change and the other
	// after it must not end the transaction by what it makes of that.
	memnet.Step(t, "runs again when an error comes from values of two revisions", func(t *testing.T) {
		if _, err := a.Merge(ctx, map[string]any{"left": 1, "right": 1}, nil); err != nil {
			t.Fatal(err)
		}
		runs := 0
		_, err := client.Transact(ctx, a, func(tx *client.Tx) error {
			left, _, _ := client.GetAs[int](ctx, tx, "left")
			if runs++; runs == 1 {
				if _, err := b.Merge(ctx, map[string]any{"left": 2, "right": 2}, nil); err != nil {
					t.Error(err)
				}
			}
			if right, _, _ := client.GetAs[int](ctx, tx, "right"); left != right {
				return fmt.Errorf("left is %d, right is %d", left, right)
			}
			return nil
		})
		if err != nil || runs != 2 {
			t.Errorf("%d runs, %v", runs, err)
		}
	})

	memnet.Step(t, "returns what is refused", func(t *testing.T) {
		l, err := b.Lock(ctx, "stage")
		if err != nil {
			t.Fatal(err)
		}
		_, err = client.Transact(ctx, a, func(tx *client.Tx) error { return tx.Put("stage", 1) })
		if !errors.Is(err, client.ErrLocked) {
			t.Errorf("a write of a locked key: %v", err)
		}
		if _, err := client.Transact(ctx, b,
			func(tx *client.Tx) error { return tx.Put("stage", 1, client.Under(l)) }); err != nil {
			t.Errorf("a write under the lock: %v", err)
		}
		_, err = client.Transact(ctx, a, func(tx *client.Tx) error { return tx.Put("new", 1, client.IfAbsent()) })
		if !errors.Is(err, client.ErrConflict) {
			t.Errorf("a write with a condition of its own: %v", err)
		}
		_, err = client.Transact(ctx, a, func(tx *client.Tx) error { return tx.Put("new", 1, client.InSession("s1")) })
		if !errors.Is(err, client.ErrBadRequest) {
			t.Errorf("an option of HTTP: %v", err)
		}
	})

	memnet.Step(t, "ends with its context, though it never succeeds", func(t *testing.T) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		runs := 0
		_, err := client.Transact(ctx, a, func(tx *client.Tx) error {
			if _, _, err := client.GetAs[int](ctx, tx, "busy"); err != nil {
				return err
			}
			if runs++; runs == 6 {
				cancel()
			} else {
				put(b, "busy", runs)
			}
			return tx.Put("busy", -1)
		})
		if !errors.Is(err, context.Canceled) || client.MayHaveApplied(err) {
			t.Errorf("after %d runs: %v", runs, err)
		}
	})
}
