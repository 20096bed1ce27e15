package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

func TestHTTP_releases_a_cancelled_lock_ahead_of_queued_acquires(t *testing.T) {
	batchBubble(t, func(t *testing.T, b *batching) {
		var released atomic.Bool
		b.HTTP.batches.pauses = batchPauses{}
		for _, server := range b.bases { // this server would run the parts of a batch one after another
			for _, kind := range []batchKind{writes, releases} {
				b.HTTP.batches.pauses[batchKey{server: server, kind: kind}] = batchPause{until: time.Now().Add(time.Hour)}
			}
		}
		b.part = func(w http.ResponseWriter, r *http.Request, _ bool) {
			time.Sleep(300 * time.Millisecond)
			if r.Method == http.MethodDelete && path.Base(r.URL.Path) == "cancelled" {
				released.Store(true)
			}
			fmt.Fprint(w, `{"fence":1,"owner":"o","ttl_ms":15000,"expires_in_ms":15000,"rev":1}`)
		}
		atOnce(10*maxInFlight, func(i int) {
			if i > 0 {
				time.Sleep(time.Millisecond)
				_, _ = b.Acquire(t.Context(), "room", fmt.Sprint(i))
				return
			}
			ctx, cancel := context.WithCancel(t.Context())
			time.AfterFunc(100*time.Millisecond, cancel)
			_, _ = b.Lock(ctx, "room", "cancelled")
		})
		if !released.Load() {
			t.Error("the lock of the cancelled call was not released")
		}
	})
}

// stallingLocks serves locks that are all free, but nothing before a time. It returns the set of those that are held.
func stallingLocks(b *batching, until time.Time) (held *sync.Map) {
	held = new(sync.Map)
	b.part = func(w http.ResponseWriter, r *http.Request, _ bool) {
		time.Sleep(time.Until(until))
		if r.Method == http.MethodDelete {
			held.Delete(r.URL.Path)
		} else {
			held.Store(r.URL.Path, nil)
		}
		fmt.Fprint(w, `{"fence":1,"owner":"o","ttl_ms":15000,"expires_in_ms":15000,"rev":1}`)
	}
	return held
}

func TestHTTP_returns_a_cancelled_lock_at_its_deadline_and_releases_it_after_a_stall(t *testing.T) {
	batchBubble(t, func(t *testing.T, b *batching) {
		began := time.Now()
		held := stallingLocks(b, began.Add(8*time.Second))
		atOnce(50, func(i int) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			_, err := b.Lock(ctx, "room", fmt.Sprint(i))
			if took := time.Since(began); took != time.Second || !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("lock %d took %v: %v", i, took, err)
			}
		})
		time.Sleep(10 * time.Second)
		for path := range held.Range {
			t.Errorf("%s is still held", path)
		}
	})
}

func TestHTTP_does_not_undo_the_next_lock_of_a_named_owner(t *testing.T) {
	batchBubble(t, func(t *testing.T, b *batching) {
		held := stallingLocks(b, time.Now().Add(2*time.Second))
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := b.Lock(ctx, "room", "job", LockOwner("o")); !MayHaveApplied(err) {
			t.Fatal(err)
		}
		if _, err := b.Acquire(t.Context(), "room", "job", LockOwner("o")); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		if _, ok := held.Load("/v1/rooms/room/locks/default/job"); !ok {
			t.Error("the undo of the first call has released the grant of the second")
		}
	})
}
