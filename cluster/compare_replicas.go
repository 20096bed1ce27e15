package cluster

import (
	"context"
	"encoding/hex"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"conclave/fsm"
)

// Replicas that apply the same entries have the same state, unless memory, a disk or this program has an error. To
// find such errors the replicas compare their states regularly:
//
//  1. The leader logs a request.
//  2. Each replica computes the hash of its state as of that entry, in the background, and sends it to all others.
//  3. Each replica compares the hashes. If its own differs from that of a majority of voters, it stops for good.
//
// A hash of a large state takes seconds of CPU. So a request names some of the fsm.HashParts parts of the rooms: as
// many as take hashTime, but at least one. The next request names the parts after them. With the default interval of a
// minute all rooms are compared within an hour. A fixed number of bytes for each request could not cover a large state
// in that time, and ranges of names would move.
//
// If no hash has a majority (two replicas, or two of three while the third is down), nobody knows which state is
// right. The difference is logged and counted, and an operator must decide.

// divergedKey holds, in the stable store, why the state in this data folder must not be used again.
var divergedKey = []byte("conclave.diverged")

// hashTime is how long a hash should take.
const hashTime = 50 * time.Millisecond

// keptHashes is for how many requests a node keeps the hashes of the others.
const keptHashes = 4

type hashMessage struct {
	Index   uint64 `cbor:"1,keyasint"`
	Version uint64 `cbor:"2,keyasint"`
	Hash    []byte `cbor:"3,keyasint"`
}

// divergence compares this node's state with those of the others.
type divergence struct {
	*env
	stable  raft.StableStore
	channel Channel
	members *memberList

	work chan fsm.HashRequest // holds one: a slow replica skips requests

	mu            sync.Mutex
	asked         uint64        // index of the last request applied here
	next          uint64        // the first part of the rooms that the next request is to name
	left          uint64        // how many parts were not compared since the state has changed
	parts         uint64        // how many parts can be hashed in hashTime
	took          time.Duration // how long the last hash took
	points        []*hashPoint  // by index, the latest last
	agreed        uint64        // the latest index at which this node's state was that of a majority
	disagreements uint64        // how often another replica differed from the majority, or there was no majority
}

// hashPoint holds the hashes of the states as of one index.
type hashPoint struct {
	index    uint64
	own      string // "" until it is computed
	hashes   map[raft.ServerID]string
	reported map[raft.ServerID]bool // replicas whose difference was logged; "" stands for a missing majority
}

// observe takes the requests from a publication.
func (d *divergence) observe(p *fsm.Published) {
	for _, r := range p.Hashes {
		d.noteRequest(r)
		if r.Version != fsm.HashVersion {
			continue // from another version of this program, during an upgrade
		}
		select {
		case d.work <- r:
		default:
		}
	}
}

// noteRequest records which parts of the rooms are compared.
func (d *divergence) noteRequest(r fsm.HashRequest) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if index := r.View.Index(); index > d.asked+1 { // something else was applied since the last request
		d.left = fsm.HashParts
	}
	d.asked = r.View.Index()
	d.left -= min(d.left, r.Parts)
	d.next = (r.Part + r.Parts) % fsm.HashParts
}

// noteTime records how long a hash of so many parts took. The number of parts at most doubles each time: their sizes
// differ.
func (d *divergence) noteTime(parts uint64, took time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.took = took
	possible := uint64(float64(parts) * min(2, float64(hashTime)/float64(took+1)))
	d.parts = min(max(possible, 1), fsm.HashParts)
}

// run computes the hashes and sends them to the others.
func (d *divergence) run() {
	for {
		select {
		case <-d.done:
			return
		case r := <-d.work:
			start := time.Now()
			hash := r.Hash()
			d.noteTime(r.Parts, time.Since(start))
			m := hashMessage{Index: r.View.Index(), Version: r.Version, Hash: hash[:]}
			for _, s := range d.members.configuration().Servers {
				if s.ID != d.self.ServerID() {
					ctx, cancel := context.WithTimeout(d.ctx, d.timeout)
					d.channel.Send(ctx, s.ID, methodHash, encode(m), func([]byte, error) { cancel() })
				}
			}
			d.receiveHash(d.self.ServerID(), m)
		}
	}
}

// receiveHash stores a replica's hash and compares. It stops this node if its state is wrong.
func (d *divergence) receiveHash(from raft.ServerID, m hashMessage) {
	servers := d.members.configuration().Servers
	d.mu.Lock()
	p := d.hashesAt(m.Index)
	if p == nil || m.Version != fsm.HashVersion {
		d.mu.Unlock()
		return
	}
	p.hashes[from] = string(m.Hash)
	if from == d.self.ServerID() {
		p.own = string(m.Hash)
	}
	wrong := d.judge(p, servers)
	d.mu.Unlock()
	if wrong != nil {
		if err := d.stable.Set(divergedKey, []byte(wrong.Error())); err != nil {
			d.log.Error("store that the state is wrong", "error", err)
		}
		d.fatal(wrong)
	}
}

// hashesAt returns the hashes for an index, nil if the index is too old. The caller holds mu.
func (d *divergence) hashesAt(index uint64) *hashPoint {
	at := len(d.points)
	for at > 0 && d.points[at-1].index >= index {
		at--
	}
	if at < len(d.points) && d.points[at].index == index {
		return d.points[at]
	}
	if at == 0 && len(d.points) == keptHashes {
		return nil
	}
	p := &hashPoint{index: index, hashes: map[raft.ServerID]string{}, reported: map[raft.ServerID]bool{}}
	d.points = append(d.points[:at:at], append([]*hashPoint{p}, d.points[at:]...)...)
	if len(d.points) > keptHashes {
		d.points = d.points[1:]
	}
	return p
}

// judge compares the hashes of one index. It returns an error if this node must stop. The caller holds mu.
func (d *divergence) judge(p *hashPoint, servers []raft.Server) error {
	voters, said, count := 0, 0, map[string]int{}
	for _, s := range servers {
		if s.Suffrage == raft.Voter {
			voters++
			if h, ok := p.hashes[s.ID]; ok {
				said++
				count[h]++
			}
		}
	}
	right := ""
	for h, n := range count {
		if n > voters/2 {
			right = h
		}
	}
	switch {
	case right == "" && said == voters && len(count) > 1 && !p.reported[""]:
		p.reported[""] = true
		d.disagreements++
		d.log.Error("the replicas' states differ, and no majority has the same state; stop writing, and "+
			"recover the cluster from the node with the most complete data (docs/troubleshooting.md)", "index", p.index)
	case right == "" || p.own == "":
		return nil
	case p.own != right:
		return fmt.Errorf("state divergence: as of log entry %d this node's state (%s) "+
			"is not that of the majority (%s): rename its data directory and let it join again",
			p.index, short(p.own), short(right))
	default:
		d.agreed = max(d.agreed, p.index)
		for id, h := range p.hashes {
			if h != right && !p.reported[id] {
				p.reported[id] = true
				d.disagreements++
				d.log.Error("a replica's state differs from that of the majority; the replica stops",
					"replica", id, "index", p.index)
			}
		}
	}
	return nil
}

func short(hash string) string { return hex.EncodeToString([]byte(hash[:min(len(hash), 4)])) }

// serveHash accepts the hash of another replica, if that is a member.
func (d *divergence) serveHash(from Identity, req []byte, reply func([]byte, error)) {
	var m hashMessage
	if err := decode(req, &m); err != nil {
		reply(nil, err)
		return
	}
	reply(encode(struct{}{}), nil)
	if _, member := d.members.byID(from.ServerID()); member {
		d.receiveHash(from.ServerID(), m)
	}
}

// counts returns the latest index at which this node agreed with a majority, and how often it has seen replicas
// differ.
func (d *divergence) counts() (agreed, differs uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.agreed, d.disagreements
}

// request returns the next request. ok is false if there is nothing new to compare, or if the last request was so
// recent that hashes would take more than a hundredth of the time.
func (d *divergence) request(index uint64, since time.Duration) (r fsm.Control, ok bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	r = fsm.Control{Kind: fsm.ControlHash, Rev: fsm.HashVersion, Part: d.next, Parts: d.parts}
	return r, (index > d.asked || d.left > 0) && since > 100*d.took
}

// compareStates asks the replicas every CompareInterval to compare some of their rooms.
func (l *leadership) compareStates() {
	if l.cfg.CompareInterval < 0 {
		return
	}
	ticker := time.NewTicker(l.cfg.CompareInterval)
	defer ticker.Stop()
	last := l.start
	for {
		select {
		case <-l.ctx.Done():
			return
		case <-ticker.C:
		}
		if r, ok := l.divergence.request(l.machine.View().Index(), time.Since(last)); ok {
			last = time.Now()
			l.queueControl(r)
		}
	}
}

// refuseDiverged returns an error if the state in this data folder was found to be wrong.
func refuseDiverged(stable raft.StableStore) error {
	why, err := stable.Get(divergedKey)
	switch {
	case err != nil && !isNotFound(err):
		return err
	case len(why) > 0:
		return &FolderError{fmt.Errorf("this node has stopped before: %s", why)}
	}
	return nil
}
