//go:build unix

package scenarios

import (
	"crypto/rand"
	"maps"
	"slices"
	"syscall"
	"testing"
	"time"

	"conclave/internal/tier"
)

const (
	sharedRooms     = 1000
	replicaCapacity = 400
	slowestTakeover = 9 * time.Second // the default TTL, and 2 s
)

// TestReplicasUnderFaults lets the programs of TestReplicas share 1,000 rooms, while it kills and pauses replicas,
// kills the leader, and replaces all replicas.
func TestReplicasUnderFaults(t *testing.T) {
	tier.Alone(t) // on a starved machine, leases run out by themselves
	tier.Long(t)
	eachReplicaLanguage(t, func(t *testing.T, language replicaLanguage) {
		c, err := newSuite(t).faulty()
		must(t, err)
		f := newFleet(t, c, &language.tested, "calls/", "")
		live := f.openCalls(sharedRooms)
		f.deploy(live, f.surviveFaults())
	})
}

// openCalls opens n rooms, and returns their names.
func (f *fleet) openCalls(n int) map[string]bool {
	names := map[string]bool{}
	for range n {
		names[rand.Text()] = true
	}
	f.open(slices.Collect(maps.Keys(names))...)
	return names
}

// surviveFaults returns the replicas that are left.
func (f *fleet) surviveFaults() []replica {
	var ever time.Time
	killed, paused := f.start(replicaCapacity), f.start(replicaCapacity)
	f.awaitServed(2*replicaCapacity, ever, killed, paused)
	others := []replica{f.start(replicaCapacity), f.start(replicaCapacity), f.start(replicaCapacity)}
	withPaused := append(slices.Clone(others), paused)
	for _, r := range others {
		r.awaitSaid("ready", "", 1)
	}
	f.awaitServed(sharedRooms, ever, append(slices.Clone(withPaused), killed)...)

	begun := time.Now()
	killed.kill()
	f.awaitServed(sharedRooms, ever, withPaused...)
	f.checkTime("the rooms of a killed replica were served again", time.Since(begun), slowestTakeover)

	begun = time.Now()
	paused.signal(syscall.SIGSTOP)
	f.awaitServed(sharedRooms, ever, others...)
	f.checkTime("the rooms of a paused replica were served again", time.Since(begun), slowestTakeover)
	paused.signal(syscall.SIGCONT)
	f.awaitServed(sharedRooms, time.Now(), withPaused...)

	leader, err := f.cluster.leader(f.t.Context())
	must(f.t, err)
	stops := func() (n int) {
		for _, r := range others {
			n += len(r.said("stopped", ""))
		}
		return n
	}
	before := stops()
	begun = time.Now()
	f.cluster.nodes[leader].kill()
	_, err = f.http.Peers(f.t.Context(), f.prefix+f.anyRoom()) // waits for the next leader
	must(f.t, err)
	f.awaitServed(sharedRooms, time.Now(), withPaused...)
	time.Sleep(time.Until(begun.Add(slowestTakeover))) // by then, a lease that was not renewed has run out
	if stopped := stops() - before; stopped > 0 {
		f.t.Errorf("the leader's death has stopped %d handlers", stopped)
	}

	others[0].kill() // the rest have space only if the replica that was paused takes rooms again
	f.awaitServed(sharedRooms, time.Now(), withPaused[1:]...)
	return withPaused[1:]
}

func (f *fleet) anyRoom() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Collect(maps.Keys(f.rooms))[0]
}

// deploy replaces one replica after another. While one drains, as many new calls arrive as it has.
func (f *fleet) deploy(live map[string]bool, replicas []replica) {
	for i, old := range replicas {
		replicas[i] = f.start(replicaCapacity)
		calls := f.roomsOf(old)
		starts, stops := len(old.said("serving", "")), len(old.said("stopped", ""))
		old.tell(syscall.SIGTERM)
		old.awaitSaid("draining", "", 1)
		maps.Copy(live, f.openCalls(len(calls)))
		f.awaitServed(sharedRooms, time.Time{}, replicas...)
		f.awaitServed(len(calls), time.Now(), old)
		if len(old.said("serving", "")) != starts || len(old.said("stopped", "")) != stops {
			f.t.Errorf("replica %d has started or stopped a handler during its drain", i)
		}

		old.tell(syscall.SIGUSR2)
		old.awaitSaid("drained", "", 1)
		old.awaitExit()
		for _, name := range calls {
			delete(live, name)
		}
		f.awaitLive(slices.Sorted(maps.Keys(live))...)
	}
	f.awaitServed(sharedRooms, time.Now(), replicas...)
}

func (f *fleet) roomsOf(r replica) (names []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for name, room := range f.rooms {
		if r.owns(*room) {
			names = append(names, name)
		}
	}
	return names
}
