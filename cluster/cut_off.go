package cluster

import (
	"cmp"
	"context"
	"sync"

	"github.com/hashicorp/raft"

	"conclave/cluster/internal/health"
)

// A follower may lose only its link to the leader, or fail to keep up with it. Raft rightly holds no election then, but
// the follower can serve no write in time, and its clients should move to another node. health.Link decides that.

// leaderLink makes the checks that health.Link needs, and announces its decisions.
type leaderLink struct {
	*health.Link
	n        *Node
	probeNow signal // another node has lost large packets, so this one checks its own link

	mu      sync.Mutex
	aside   bool          // as last announced
	changed chan struct{} // closed and replaced when aside changes
}

// CutOff reports whether this node cannot reach the leader, or cannot keep up with it, although that still serves. Its
// clients should move then. changed is closed soon after that begins or ends.
func (n *Node) CutOff() (is bool, changed <-chan struct{}) {
	n.link.mu.Lock()
	is, changed = n.link.aside, n.link.changed
	n.link.mu.Unlock()
	return is && n.link.Aside(n.vitals.contact()), changed
}

func (n *Node) isCutOff() bool {
	is, _ := n.CutOff()
	return is
}

// reason returns why the node is cut off; "" if the only known cause is the link itself.
func (k *leaderLink) reason() string { return k.Reason(k.n.vitals.contact(), k.n.vitals.report()) }

// publish announces a change of the decision.
func (k *leaderLink) publish() {
	k.mu.Lock()
	aside := k.Aside(k.n.vitals.contact())
	same := aside == k.aside
	if !same {
		close(k.changed)
		k.aside, k.changed = aside, make(chan struct{})
	}
	k.mu.Unlock()
	switch {
	case same, !k.n.caughtUp.Load():
	case !aside:
		k.n.log.Info("this node is no longer cut off from the leader")
	default:
		k.n.log.Warn("this node is cut off from the leader: its clients move to other nodes",
			"reason", cmp.Or(k.reason(), "the leader does not respond"))
	}
}

// watch checks the link until the node closes.
func (k *leaderLink) watch() {
	for n := k.n; !n.playsEarlierRelease() && n.sleep(n.timeout/2); {
		seems := n.caughtUp.Load() && k.seemsCutOff()
		k.Check(n.vitals.contact(), seems)
		k.publish()
	}
}

func (k *leaderLink) seemsCutOff() bool {
	suspects, certain := k.Suspects(k.n.vitals.contact())
	if certain || !suspects || !k.n.anotherVoterServes() {
		return certain
	}
	suspects, _ = k.Suspects(k.n.vitals.contact()) // a leader may have responded meanwhile
	return suspects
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
