package e2e

import (
	"fmt"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"conclave/client"
	"conclave/internal/tier"
)

func TestG5_faults_cost_none_of_5000_short_locks(t *testing.T) {
	tier.Long(t)
	tier.Alone(t)
	tier.Exhaustive(t)
	const ttl = 3 * time.Second
	c := startCluster(t, 3)
	h, locks := c.http(0), make([]*client.Lock, 5000)
	var taking errgroup.Group
	taking.SetLimit(64)
	for i := range locks {
		time.Sleep(200 * time.Microsecond)
		taking.Go(func() (err error) {
			locks[i], err = h.Lock(t.Context(), fmt.Sprint("call/", i), "agent", client.TTL(ttl), client.OpenLasting())
			return err
		})
	}
	if err := taking.Wait(); err != nil {
		t.Fatal(err)
	}
	wantAllHeld := func(after string) {
		t.Helper()
		time.Sleep(ttl) // by now a lock that is no longer renewed has run out
		for i, l := range locks {
			if err := l.Err(); err != nil {
				t.Fatalf("after %s, lock %d is lost: %v", after, i, err)
			}
		}
	}

	leader := c.leader()
	leader.kill()
	wantAllHeld("the leader was killed")
	leader.start()
	leader.ready()
	for _, n := range c.nodes { // one of them leads, and one has the client's connections
		n.signal(syscall.SIGSTOP)
		wantAllHeld(n.id + " was paused")
		n.signal(syscall.SIGCONT)
		n.ready()
		wantAllHeld(n.id + " was resumed")
	}
	for _, n := range c.nodes {
		n.stop()
		n.start()
		n.ready()
	}
	wantAllHeld("a rolling restart")
	for _, l := range locks {
		taking.Go(func() error { return l.Unlock(t.Context()) })
	}
	if err := taking.Wait(); err != nil {
		t.Errorf("the nodes no longer had a lock: %v", err)
	}
}
