package consensus

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// RoundTrip is the shortest of the last eight round trips to a node: the part of a delay that is distance, not work.
// The zero value is ready for use.
type RoundTrip struct {
	least atomic.Int64

	mu      sync.Mutex
	samples [8]time.Duration // the first min(count, 8) are set
	count   int
}

// Add records a round trip.
func (r *RoundTrip) Add(took time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.samples[r.count%len(r.samples)] = took
	r.count++
	r.least.Store(int64(slices.Min(r.samples[:min(r.count, len(r.samples))])))
}

// Get returns the round trip, 0 if none was recorded.
func (r *RoundTrip) Get() time.Duration { return time.Duration(r.least.Load()) }

// distances holds the round trips of a leader's heartbeats. They only decide how long entries wait for each other.
// Until the first heartbeat, the votes stand in. They include the voters' syncs, so near nodes may count as distant.
type distances struct {
	majority atomic.Int64 // the round trip within which a majority of the voters responds

	mu    sync.Mutex
	trips map[raft.ServerID]*RoundTrip // of the members that responded to their last heartbeat
}

// record notes the outcome of a heartbeat that the leader self has sent to one of the members.
func (d *distances) record(self, to raft.ServerID, members []raft.Server, took time.Duration, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.trips == nil {
		d.trips = map[raft.ServerID]*RoundTrip{}
	}
	if d.trips[to] == nil {
		d.trips[to] = new(RoundTrip)
	}
	d.trips[to].Add(took)
	maps.DeleteFunc(d.trips, func(id raft.ServerID, _ *RoundTrip) bool {
		return id == to && err != nil || !slices.ContainsFunc(members, func(s raft.Server) bool { return s.ID == id })
	})
	voters, trips := 0, []time.Duration{0} // the leader itself is at no distance
	for _, s := range members {
		if s.Suffrage != raft.Voter {
			continue
		}
		if voters++; s.ID != self && d.trips[s.ID] != nil {
			trips = append(trips, d.trips[s.ID].Get())
		}
	}
	slices.Sort(trips)
	d.majority.Store(int64(trips[min(voters/2, len(trips)-1)]))
}

// to returns the round trip to a follower, 0 if it is not known.
func (d *distances) to(id raft.ServerID) time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	if trip := d.trips[id]; trip != nil {
		return trip.Get()
	}
	return 0
}

// responded reports whether a follower has responded to its last heartbeat.
func (d *distances) responded(id raft.ServerID) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.trips[id] != nil
}

// noteRoundTrip records the outcome of a heartbeat or of a request for a vote.
func (t *transport) noteRoundTrip(to raft.ServerID, took time.Duration, err error) {
	if r := t.raft.Load(); r != nil {
		t.distances.record(t.self, to, r.GetConfiguration().Configuration().Servers, took, err)
	}
}

// MajorityRoundTrip returns the round trip within which a majority of the voters responds to this leader.
func (r *Raft) MajorityRoundTrip() time.Duration {
	return time.Duration(r.transport.distances.majority.Load())
}
