package cluster

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// A follower may lose only its link to the leader. Raft rightly holds no election then, but the follower can serve no
// write, and its clients should move to another node.
//
// A node is cut off if it knows no leader or its heartbeats have had no answer for a timeout, while another voter can
// serve a linearizable read. Both must be so twice in a row, because during an election nodes learn of the new leader
// at different times. Without that second opinion, moving would not help the clients.

// leaderLink holds what this node knows of its link to the leader.
type leaderLink struct {
	mu       sync.Mutex
	answered time.Time     // when a leader last answered a heartbeat
	cutOff   bool          // set by watchLink alone
	changed  chan struct{} // closed and replaced when cutOff changes
}

func (k *leaderLink) noteAnswer() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.answered = time.Now()
}

// set reports whether it has changed cutOff.
func (k *leaderLink) set(cutOff bool) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.cutOff == cutOff {
		return false
	}
	close(k.changed)
	k.cutOff, k.changed = cutOff, make(chan struct{})
	return true
}

// CutOff reports whether this node cannot reach the leader although another voter can. Its clients should move then.
// changed is closed when that begins, and soon after it has ended.
func (n *Node) CutOff() (is bool, changed <-chan struct{}) {
	n.link.mu.Lock()
	is, changed = n.link.cutOff, n.link.changed
	n.link.mu.Unlock()
	return is && n.missesLeader(), changed
}

func (n *Node) isCutOff() bool {
	is, _ := n.CutOff()
	return is
}

// missesLeader reports whether this node knows no leader, or has had no answer from it for a timeout.
func (n *Node) missesLeader() bool {
	if id := n.leaderID(); id == "" || id == n.self.ServerID() {
		return id == ""
	}
	n.mu.Lock()
	known := n.leaderSince
	n.mu.Unlock()
	n.link.mu.Lock()
	defer n.link.mu.Unlock()
	return time.Since(known) > n.timeout && time.Since(n.link.answered) > n.timeout
}

// watchLink decides whether this node is cut off.
func (n *Node) watchLink() {
	if n.playsEarlierRelease() {
		return
	}
	for suspected := false; n.sleep(n.timeout / 2); {
		again := n.caughtUp.Load() && n.missesLeader() && n.anotherVoterServes() && n.missesLeader()
		switch cutOff := suspected && again; {
		case !n.link.set(cutOff):
		case cutOff:
			n.log.Warn("this node is cut off from the leader: its clients move to other nodes")
		default:
			n.log.Info("this node is no longer cut off from the leader")
		}
		suspected = again
	}
}

// anotherVoterServes reports whether another voter can serve a linearizable read now.
func (n *Node) anotherVoterServes() bool {
	ctx, cancel := context.WithTimeout(n.ctx, n.timeout)
	defer cancel()
	servers, asked := n.configuration().Servers, 0
	answers := make(chan bool, len(servers)) // never full: Send calls back once for each
	for _, s := range servers {
		if s.Suffrage == raft.Voter && s.ID != n.self.ServerID() {
			asked++
			n.channel.Send(ctx, s.ID, methodServes, encode(struct{}{}), func(_ []byte, err error) { answers <- err == nil })
		}
	}
	for range asked {
		if <-answers {
			return true
		}
	}
	return false
}

// serveServes answers methodServes: with an error, unless this node gets a read index within a timeout.
func (n *Node) serveServes(ctx context.Context, _ struct{}) (any, error) {
	ctx, cancel := context.WithTimeout(ctx, n.timeout)
	defer cancel()
	call := n.reader.join()
	select {
	case <-call.done:
		return struct{}{}, call.err
	case <-ctx.Done():
		return nil, errNotLeader
	}
}
