package cluster

import (
	"cmp"
	"context"
	"sync"
	"time"

	"conclave/cluster/internal/health"
	"conclave/fsm"
)

// A follower may lose only its link to the leader, or fail to keep up with it. Raft rightly holds no election then, but
// the follower can serve no write in time, and its clients should move to another node. health.Link decides that.

// leaderLink makes the checks that health.Link needs, and announces its decisions.
type leaderLink struct {
	*health.Link
	*env
	channel  Channel
	members  *memberList
	progress *progress
	leader   *leaderWatch
	vitals   *vitals

	probeNow signal // another node has lost large packets, so this one checks its own link

	mu      sync.Mutex
	aside   bool          // as last announced
	changed chan struct{} // closed and replaced when aside changes
}

// CutOff reports whether this node cannot reach the leader, or cannot keep up with it, although that still serves. Its
// clients should move then. changed is closed soon after that begins or ends.
func (n *Node) CutOff() (is bool, changed <-chan struct{}) { return n.link.cutOff() }

func (k *leaderLink) cutOff() (is bool, changed <-chan struct{}) {
	k.mu.Lock()
	is, changed = k.aside, k.changed
	k.mu.Unlock()
	return is && k.Aside(k.leader.contact()), changed
}

func (k *leaderLink) isCutOff() bool {
	is, _ := k.cutOff()
	return is
}

// reason returns why the node is cut off; "" if the only known cause is the link itself.
func (k *leaderLink) reason() string { return k.Reason(k.leader.contact(), k.vitals.report()) }

// publish announces a change of the decision.
func (k *leaderLink) publish() {
	k.mu.Lock()
	aside := k.Aside(k.leader.contact())
	same := aside == k.aside
	if !same {
		close(k.changed)
		k.aside, k.changed = aside, make(chan struct{})
	}
	k.mu.Unlock()
	switch {
	case same, !k.progress.caughtUp.Load():
	case !aside:
		k.log.Info("this node is no longer cut off from the leader")
	default:
		k.log.Warn("this node is cut off from the leader: its clients move to other nodes",
			"reason", cmp.Or(k.reason(), "the leader does not respond"))
	}
}

// watch checks the link until the node closes.
func (k *leaderLink) watch() {
	for k.sleep(k.timeout / 2) {
		seems := k.progress.caughtUp.Load() && k.seemsCutOff()
		k.Check(k.leader.contact(), seems)
		k.publish()
	}
}

func (k *leaderLink) seemsCutOff() bool {
	suspects, certain := k.Suspects(k.leader.contact())
	if certain || !suspects || !k.anotherVoterServes() {
		return certain
	}
	suspects, _ = k.Suspects(k.leader.contact()) // a leader may have responded meanwhile
	return suspects
}

// longWithoutLeader reports whether there has been no leader for longer than a request waits for one, or this node is
// cut off from it. Then requests that need a leader are refused at once, so that clients go to another node.
func (k *leaderLink) longWithoutLeader() bool {
	since := k.leader.missingSince()
	return !since.IsZero() && time.Since(since) > k.deadline || k.isCutOff()
}

// askLeader sends a request to the leader with keepAsking. If this node leads, serve answers.
func (k *leaderLink) askLeader(ctx context.Context, m Method, req, answer any, serve func(*leadership) error) error {
	return k.keepAsking(ctx, func(changed, linkChanged <-chan struct{}) error {
		if l := k.leader.leads(); l != nil {
			return serve(l)
		}
		id := k.leader.id()
		if id == "" || id == k.self.ServerID() {
			return errNotLeader
		}
		ctx, cancel := context.WithTimeout(ctx, 2*k.timeout)
		defer cancel()
		return k.members.askUnless(ctx, changed, linkChanged, id, m, req, answer) // a silent leader would never answer
	})
}

// keepAsking makes attempts until one succeeds or has a terminal error, ctx ends, there is no leader for long, or this
// node is cut off from it. The channels of an attempt are closed when the leader or the link to it changes.
func (k *leaderLink) keepAsking(ctx context.Context, attempt func(changed, linkChanged <-chan struct{}) error) error {
	pause := k.timeout / 200
	err := error(errNotLeader) // of the last attempt, which may have had an effect
	for {
		changed := k.leader.changes()
		cutOff, linkChanged := k.cutOff()
		if cutOff {
			return err
		}
		err = attempt(changed, linkChanged)
		if err == nil || terminal(err) || k.longWithoutLeader() {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-k.done:
			return err
		case <-changed:
		case <-linkChanged:
		case <-time.After(pause):
			pause = min(2*pause, k.timeout/4)
		}
	}
}

// terminal reports whether err is an answer, not a reason to ask again.
func terminal(err error) bool {
	switch err.(type) { //nolint:errorlint // callers get exactly these types, never wrapped ones
	case *fsm.Refusal, *UnknownError:
		return true
	}
	return false
}

// statusThroughOthers asks the other voters for the leader's status, and reports whether one has got it.
func (k *leaderLink) statusThroughOthers(ctx context.Context) (Status, bool) {
	ctx, cancel := context.WithTimeout(ctx, k.timeout)
	defer cancel()
	var s Status
	if data, ok := k.members.askOtherVoters(ctx, methodLeaderStatus); !ok || decode(data, &s) != nil {
		return Status{}, false
	}
	return s, true
}

// anotherVoterServes reports whether another voter can serve a linearizable read now.
func (k *leaderLink) anotherVoterServes() bool {
	ctx, cancel := context.WithTimeout(k.ctx, k.timeout)
	defer cancel()
	_, ok := k.members.askOtherVoters(ctx, methodServes)
	return ok
}
