package stack

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"conclave/client"
	"conclave/internal/memnet"
)

// renewalCounts counts the requests that a client sends, by the beginning of their first write.
type renewalCounts struct{ together, others atomic.Int32 }

type countedConn struct {
	net.Conn
	*renewalCounts
}

func (c countedConn) Write(p []byte) (int, error) {
	switch {
	case bytes.HasPrefix(p, []byte("POST /v1/renewals")):
		c.together.Add(1)
	case bytes.HasPrefix(p, []byte("PUT /")), bytes.HasPrefix(p, []byte("POST /")):
		c.others.Add(1)
	}
	return c.Conn.Write(p)
}

// holdMany takes locks in several rooms, 10 ms apart, and counts the requests that follow.
func holdMany(t *testing.T, s *Stack, n int, opts func(i int) []client.LockOption) ([]*client.Lock, *renewalCounts) {
	cfg, counts := s.Config(), new(renewalCounts)
	cfg.DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := s.Clients.DialContext(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return countedConn{conn, counts}, nil
	}
	h, locks := httpTo(t, cfg), make([]*client.Lock, n)
	for i := range locks {
		var err error
		key := fmt.Sprint(strings.Repeat("k", 150), i)
		locks[i], err = h.Lock(t.Context(), fmt.Sprint("r", i%7), key, append(opts(i), client.OpenLasting())...)
		must(t, err)
		time.Sleep(10 * time.Millisecond)
	}
	counts.together.Store(0)
	counts.others.Store(0)
	return locks, counts
}

func TestN1_NoLockIsRenewedLaterThanAlone(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := Start(t, Options{})
		ttls := []time.Duration{time.Second, 3 * time.Second, 7 * time.Second, 15 * time.Second, time.Minute}
		locks, counts := holdMany(t, s, 100, func(i int) []client.LockOption {
			return []client.LockOption{client.TTL(ttls[i%len(ttls)])}
		})
		for range 1000 {
			time.Sleep(25 * time.Millisecond)
			for i, l := range locks {
				ttl := ttls[i%len(ttls)]
				if status := l.Status(); status.State != client.LockHeld || status.Left < ttl*9/10-ttl/3-20*time.Millisecond {
					t.Fatalf("a lock of %v is %+v", ttl, status)
				}
			}
		}
		if together, others := counts.together.Load(), counts.others.Load(); together == 0 || others > together/4 {
			t.Errorf("%d requests have renewed many locks, and %d one", together, others)
		}
		for _, l := range locks {
			must(t, l.Unlock(t.Context()))
		}
	})
}

func TestN1_ATurnIsSplitByBytes(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := Start(t, Options{})
		locks, counts := holdMany(t, s, 300, func(int) []client.LockOption {
			return []client.LockOption{client.TTL(time.Minute)}
		})
		time.Sleep(25 * time.Second)
		if together, others := counts.together.Load(), counts.others.Load(); together < 2 || others > 2 {
			t.Errorf("%d requests have renewed many locks, and %d one", together, others)
		}
		if left := locks[299].Status().Left; left < 40*time.Second {
			t.Errorf("the last lock has %v left", left)
		}
	})
}

func TestG5_LocksThatAreRenewedTogetherAreInJeopardyBeforeTheyAreLost(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := Start(t, Options{})
		var mu sync.Mutex
		states := map[int]string{}
		locks, counts := holdMany(t, s, 40, func(i int) []client.LockOption {
			return []client.LockOption{client.TTL(15 * time.Second), client.OnLockStatus(func(status client.LockStatus) {
				mu.Lock()
				defer mu.Unlock()
				states[i] += string(status.State) + " "
			})}
		})
		pauseAll := func(d time.Duration) {
			for i := range s.Servers() {
				s.Pause(i)
			}
			time.Sleep(d)
		}
		pauseAll(9 * time.Second)
		s.Mend()
		time.Sleep(6 * time.Second)
		counts.others.Store(0)
		pauseAll(13500 * time.Millisecond)
		mu.Lock()
		defer mu.Unlock()
		for i, l := range locks {
			if states[i] != "jeopardy held jeopardy lost " || !errors.Is(l.Err(), client.ErrExpired) {
				t.Errorf("lock %d was %s: %v", i, states[i], l.Err())
			}
		}
		if others := counts.others.Load(); others > 8 {
			t.Errorf("%d single requests went to silent nodes", others)
		}
		s.Mend()
	})
}
