package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"conclave/client/wire"
)

func TestWritePause_ResumesWithOneWriteAndThenDoubles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p writePause
		p.begin(wire.Errorf(wire.RateLimited, "overloaded"), 5*time.Second)
		began, sent := time.Now(), make([]float64, 7)
		var writes sync.WaitGroup
		for i := range sent {
			writes.Go(func() {
				req := &request{do: "put"}
				defer p.end(req)
				if err := p.wait(t.Context(), nil, req); err != nil {
					t.Error(err)
				}
				sent[i] = time.Since(began).Seconds()
				time.Sleep(time.Second)
			})
			synctest.Wait()
		}
		writes.Wait()
		if want := []float64{5, 6, 6, 7, 7, 7, 7}; !slices.Equal(sent, want) || p.turns != nil {
			t.Errorf("sent after %v s, want %v; still holding writes back: %v", sent, want, p.turns != nil)
		}
	})
}

func TestWritePause_EndsWithTheContextOrTheRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p writePause
		p.begin(wire.Errorf(wire.RateLimited, "overloaded"), time.Hour)
		began, req := time.Now(), &request{do: "put"}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		err := p.wait(ctx, nil, req)
		if e, ok := errors.AsType[*InterruptedError](err); !ok || e.MayHaveApplied || !errors.Is(e.Last, ErrRateLimited) {
			t.Errorf("got %v, want a write that the overload has kept from being applied", err)
		}
		p.end(req)
		if err := p.wait(t.Context(), ctx.Done(), req); err != nil || time.Since(began) != time.Second {
			t.Errorf("after the room's end: %v, after %v", err, time.Since(began))
		}
	})
}

func TestRoom_AnOverloadPausesAllWritesButNoRead(t *testing.T) {
	inBubble(t, func(t *testing.T, s *scripted, c *Client) {
		r, k := s.join(c, JoinOptions{})
		put := func() (*Written, error) { return r.Put(t.Context(), "k", 1) }
		first := async(put)
		k.refuse(k.next("put"), overloadedFor(3000))
		synctest.Wait()
		writes := []*result[*Written]{first}
		for range r.window.size {
			writes = append(writes, async(put))
		}
		synctest.Wait()
		ping := async(func() (uint64, error) { return r.Ping(t.Context()) })
		k.ok(k.next("ping"), `{"rev":1}`)
		if _, err := ping.wait(); err != nil {
			t.Error(err)
		}
		k.silent(2900 * time.Millisecond)
		for range writes {
			k.ok(k.next("put"), `{"rev":2,"version":1}`)
		}
		for _, write := range writes {
			if _, err := write.wait(); err != nil {
				t.Error(err)
			}
		}
		s.end(r, k)
	})
}

func overloadedFor(ms int) *wire.Error {
	return wire.Errorf(wire.RateLimited, "overloaded").With("limit", "overload").With("retry_after_ms", ms)
}

func TestRoom_AcquiresThatAnOverloadDelaysHoldUpNoRelease(t *testing.T) {
	inBubble(t, func(t *testing.T, s *scripted, c *Client) {
		r, k := s.join(c, JoinOptions{})
		held := take(t, r, k, "7")
		began := time.Now()
		var acquires []*result[*Lock]
		for i := range r.window.size {
			acquires = append(acquires, async(func() (*Lock, error) { return r.TryLock(t.Context(), fmt.Sprint("order", i)) }))
			k.refuse(k.next("acquire"), overloadedFor(2000))
		}
		synctest.Wait()
		unlock := async(func() (any, error) { return nil, held.Unlock(t.Context()) })
		k.ok(k.next("release"), `{"rev":8}`)
		if _, err := unlock.wait(); err != nil || time.Since(began) > time.Second {
			t.Errorf("the release has ended after %v: %v", time.Since(began), err)
		}
		for range acquires {
			k.refuse(k.next("acquire"), wire.Errorf(wire.Locked, "held"))
		}
		for _, acquire := range acquires {
			if _, err := acquire.wait(); !errors.Is(err, ErrLocked) {
				t.Errorf("got %v, want the outcome of the retry", err)
			}
		}
		s.end(r, k)
	})
}

func TestRoom_ATransactionThatReleasesDoesNotWaitForThePause(t *testing.T) {
	inBubble(t, func(t *testing.T, s *scripted, c *Client) {
		r, k := s.join(c, JoinOptions{})
		put := async(func() (*Written, error) { return r.Put(t.Context(), "k", 1) })
		k.refuse(k.next("put"), overloadedFor(2000))
		synctest.Wait()
		txn := async(func() (*TxnResult, error) { return r.Txn(t.Context(), Txn{Then: []Op{ReleaseOp("stage", 7)}}) })
		k.ok(k.next("txn"), `{"rev":8,"applied":true}`)
		if _, err := txn.wait(); err != nil {
			t.Error(err)
		}
		k.ok(k.next("put"), `{"rev":9,"version":1}`)
		if _, err := put.wait(); err != nil {
			t.Error(err)
		}
		s.end(r, k)
	})
}
