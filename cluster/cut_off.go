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
// serve a linearizable read. Without that second opinion, moving would not help the clients. If no follower can dial
// the leader, none can give it. Then the leader's own requests show that it serves, but only after deadAfter timeouts,
// when it detaches this node's peers anyway: a leader that is merely slow must not get the clients of all nodes.
//
// The state changes only if two checks in a row agree, because during an election nodes learn of the new leader at
// different times. An answer from a leader ends it at once.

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

func (k *leaderLink) unansweredFor() time.Duration {
	k.mu.Lock()
	defer k.mu.Unlock()
	return time.Since(k.answered)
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

// CutOff reports whether this node cannot reach the leader although that still serves. Its clients should move then.
// changed is closed when that begins, and soon after it has ended.
func (n *Node) CutOff() (is bool, changed <-chan struct{}) {
	n.link.mu.Lock()
	is, changed = n.link.cutOff, n.link.changed
	n.link.mu.Unlock()
	return is && !n.reachesLeader(), changed
}

func (n *Node) isCutOff() bool {
	is, _ := n.CutOff()
	return is
}

// reachesLeader reports whether this node leads, or a leader has answered it within the last timeout.
func (n *Node) reachesLeader() bool {
	id := n.leaderID()
	return id == n.self.ServerID() || id != "" && n.link.unansweredFor() <= n.timeout
}

// missesLeader reports whether this node knows no leader, or has known it for d and had no answer in that time.
func (n *Node) missesLeader(d time.Duration) bool {
	if id := n.leaderID(); id == "" || id == n.self.ServerID() {
		return id == ""
	}
	n.mu.Lock()
	known := n.leaderSince
	n.mu.Unlock()
	return time.Since(known) > d && n.link.unansweredFor() > d
}

// hearsLeader reports whether the leader's own requests still arrive.
func (n *Node) hearsLeader() bool {
	return n.leaderID() != "" && time.Since(n.raft.Heard()) < n.timeout/2
}

// watchLink decides whether this node is cut off.
func (n *Node) watchLink() {
	if n.playsEarlierRelease() {
		return
	}
	for cutOff, before := false, false; n.sleep(n.timeout / 2); {
		seems := n.seemsCutOff(cutOff)
		if seems == before || n.reachesLeader() {
			cutOff = seems
		}
		switch before = seems; {
		case !n.link.set(cutOff):
		case cutOff:
			n.log.Warn("this node is cut off from the leader: its clients move to other nodes")
		default:
			n.log.Info("this node is no longer cut off from the leader")
		}
	}
}

// seemsCutOff makes one check. A node that is cut off already gives a new leader no time to answer.
func (n *Node) seemsCutOff(already bool) bool {
	misses := func() bool { return already && !n.reachesLeader() || n.missesLeader(n.timeout) }
	if !n.caughtUp.Load() || !misses() {
		return false
	}
	return n.hearsLeader() && n.missesLeader(deadAfter*n.timeout) || n.anotherVoterServes() && misses()
}

// statusThroughOthers asks the other voters for the leader's status, and reports whether one has got it.
func (n *Node) statusThroughOthers(ctx context.Context) (Status, bool) {
	ctx, cancel := context.WithTimeout(ctx, n.timeout)
	defer cancel()
	var s Status
	if data, ok := n.askOtherVoters(ctx, methodLeaderStatus); !ok || decode(data, &s) != nil {
		return Status{}, false
	}
	return s, true
}

// anotherVoterServes reports whether another voter can serve a linearizable read now.
func (n *Node) anotherVoterServes() bool {
	ctx, cancel := context.WithTimeout(n.ctx, n.timeout)
	defer cancel()
	_, ok := n.askOtherVoters(ctx, methodServes)
	return ok
}

// askOtherVoters returns the first answer that is no error.
func (n *Node) askOtherVoters(ctx context.Context, m Method) (answer []byte, ok bool) {
	type outcome struct {
		data []byte
		err  error
	}
	servers, asked := n.configuration().Servers, 0
	outcomes := make(chan outcome, len(servers)) // never full: Send calls back once for each
	for _, s := range servers {
		if s.Suffrage == raft.Voter && s.ID != n.self.ServerID() {
			asked++
			n.channel.Send(ctx, s.ID, m, encode(struct{}{}), func(data []byte, err error) { outcomes <- outcome{data, err} })
		}
	}
	for range asked {
		if out := <-outcomes; out.err == nil {
			return out.data, true
		}
	}
	return nil, false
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
