package stack

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"conclave/api"
	"conclave/client"
	"conclave/cluster/sim"
	"conclave/internal/memnet"
	"conclave/internal/tier"
)

const (
	capacity  = 1000 // commands a second
	floodPerS = 5 * capacity
	quietPerS = 20
	anyPolicy = `{"roles":{"host":{"all":true}}}`
)

// startWithCapacity starts nodes that apply so many commands a second, and that are asked by one address only.
func startWithCapacity(t *testing.T) *Stack {
	s := Start(t, Options{
		Sim: sim.Options{Sync: time.Millisecond}, CommandCost: time.Second / capacity,
		API: api.Config{AddressShare: 100},
	})
	time.Sleep(3 * time.Second) // the backlog after an election starts no overload
	return s
}

// flood describes one tenant that offers five times the capacity, beside quiet ones.
type flood struct {
	transport    string
	rooms, quiet int
	lasts        time.Duration
}

// writers returns enough writers that none exceeds its own rate limit.
func (f flood) writers(s *Stack) []writer {
	writers := make([]writer, max(f.rooms, 150))
	for i := range writers {
		writers[i] = transports[f.transport](s, i%3, fmt.Sprint("flood-", i%f.rooms), "")
	}
	return writers
}

func (f flood) test(t *testing.T) {
	s := startWithCapacity(t)
	s.setPolicy(t, "flood-*", anyPolicy)
	writers, quiet := f.writers(s), make([]*offered, f.quiet)
	var writing sync.WaitGroup
	for i := range quiet {
		room := fmt.Sprint("quiet-", i)
		s.setPolicy(t, room, anyPolicy)
		w := transports[f.transport](s, i%3, room, "")
		writing.Go(func() { quiet[i] = offer([]writer{w}, quietPerS, f.lasts+2*time.Second) })
	}
	time.Sleep(time.Second)
	began := time.Now()
	flood := offer(writers, floodPerS, f.lasts)
	writing.Wait()

	// The log is one queue. A quiet write that follows the flood's last admitted one also waits for the writes that the
	// quiet tenants make meanwhile, if these are in its log entry.
	limit := flood.longestWait(began) * time.Duration(capacity+f.quiet*quietPerS) / capacity
	var atFirst, later time.Duration
	applied := flood.appliedIn(began, f.lasts)
	for i, q := range quiet {
		applied += q.appliedIn(began, f.lasts)
		atFirst, later = max(atFirst, q.longestWait(began)), max(later, q.longestWait(began.Add(3*time.Second)))
		if len(q.refused) > 0 {
			t.Errorf("quiet tenant %d: %v", i, q)
		}
	}
	t.Logf("the flood: %v; the quiet tenants wait for at most %v, and after 3 s for %v", flood, atFirst, later)
	if atFirst > limit || later > time.Second {
		t.Errorf("want at most %v, and then 1 s", limit)
	}
	if len(flood.refused) != 1 || flood.refused["overload"] == 0 {
		t.Errorf("want only refusals for overload; the last is %v", flood.lastRefusal)
	}
	if want := capacity * int(f.lasts/time.Second) * 8 / 10; applied < want {
		t.Errorf("the cluster has applied %d writes, want at least %d", applied, want)
	}
}

func TestG12_AFloodCostsAnotherTenantNoWrite(t *testing.T) {
	tier.Long(t)
	memnet.Bubble(t, flood{transport: "sockets", rooms: 300, quiet: 10, lasts: 4 * time.Second}.test)
}

func TestG12_NoKindOfFloodCostsAnotherTenantAWrite_NoRace(t *testing.T) {
	tier.Long(t)
	tier.Exhaustive(t)
	tier.NoRace(t)
	for transport := range transports {
		for _, rooms := range []int{10, 300, 10_000} {
			for _, quiet := range []int{1, 10} {
				f := flood{transport, rooms, quiet, 6 * time.Second}
				memnet.Run(t, fmt.Sprintf("%s/rooms=%d/quiet=%d", transport, rooms, quiet), f.test)
			}
		}
	}
}

// There is only one tenant, so only the gate's exemptions protect its people.
func TestG12_AnOverloadCostsNoPeerAndNoLock(t *testing.T) {
	tier.Long(t)
	memnet.Bubble(t, func(t *testing.T) {
		s := startWithCapacity(t)
		writers := flood{transport: "sockets", rooms: 10}.writers(s)
		room, err := s.Dial().Join(t.Context(), "flood-0", client.JoinOptions{})
		must(t, err)
		peer := room.Peer()
		overSocket, err := room.Lock(t.Context(), "socket", client.TTL(3*time.Second))
		must(t, err)
		overHTTP, err := httpTo(t, s.Config()).Lock(t.Context(), "flood-0", "http", client.TTL(3*time.Second))
		must(t, err)

		var flooding sync.WaitGroup
		var flood *offered
		flooding.Go(func() { flood = offer(writers, 2*capacity, 8*time.Second) })
		time.Sleep(7 * time.Second) // a release queues like any write, and succeeds only if its lock has lasted
		for _, lock := range []*client.Lock{overSocket, overHTTP} {
			flooding.Go(func() {
				if err := errors.Join(lock.Err(), lock.Unlock(t.Context())); err != nil {
					t.Error(err)
				}
			})
		}
		flooding.Wait()
		if flood.refused["overload"] == 0 || room.Peer() != peer {
			t.Errorf("the flood: %v; the peer %s is now %s", flood, peer, room.Peer())
		}
	})
}
