package cluster

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// intent is what a node plans to do. Nodes send these numbers to each other, so they never change.
type intent uint32

const (
	intentStay  intent = 0
	intentWait  intent = 1 // it was told to stop, and keeps voting until its turn
	intentLeave intent = 2 // it is stopping, or is checking whether it may
)

// stopPatience is how many timeouts without a leader a waiting node takes as proof that the majority is lost.
const stopPatience = 15

// AwaitTurnToStop waits until stopping this node takes nothing from the cluster, and returns the reason. It calls
// needed once if the node has to wait. If ctx ends first, it returns the context's error. The caller must stop the node
// in either case.
//
// A node first announces that it is leaving, and only then asks the other voters what they intend. So of two nodes that
// try at once, at least one sees the other and withdraws. The leader at most passes a question on, so this
// holds across elections.
func (n *Node) AwaitTurnToStop(ctx context.Context, needed func()) (reason string, err error) {
	needed = sync.OnceFunc(needed)
	for {
		n.intent.Store(uint32(intentLeave))
		intents := n.askIntents(ctx)
		status := n.Status(ctx)
		n.addRelayedIntents(ctx, &status, intents)
		if reason := whyFreeToStop(&status, intents); reason != "" {
			return reason, nil
		}
		if since := n.leader.missingSince(); !since.IsZero() && time.Since(since) > stopPatience*n.env.timeout {
			return "there is no leader, so there is no majority to protect", nil
		}
		n.intent.Store(uint32(intentWait))
		needed()
		select {
		case <-ctx.Done():
			return "", ctx.Err()
		case <-n.Removed():
			return "this node was removed from the cluster", nil
		case <-time.After(n.env.timeout/2 + rand.N(n.env.timeout)): // at random, so that two nodes do not collide again
		}
	}
}

// whyFreeToStop returns the reason why a node may stop now, or "" if it must wait. intents has those of the other
// voters that have responded.
func whyFreeToStop(s *Status, intents map[string]intent) string {
	i := slices.IndexFunc(s.Members, func(m Member) bool { return m.ID == s.ID })
	if i < 0 || !s.Members[i].Voter {
		return "this node is not a voter"
	}
	if len(s.Members) < 3 {
		return "the cluster is too small ever to spare a voter"
	}
	voters, staying, remaining := 0, 0, 0
	for _, m := range s.Members {
		if !m.Voter {
			continue
		}
		voters++
		plan, responded := intents[m.ID]
		// A voter that the leader still hears from may only have been slow to respond.
		if m.ID != s.ID && plan == intentStay && (responded || m.Healthy && !m.Stopping) {
			staying++
		}
		if responded && plan != intentLeave && m.Healthy && !m.Stopping && m.Reach == ReachOK {
			remaining++
		}
	}
	switch safe := s.Members[i].SafeToStop; {
	case staying == 0 && len(intents)+1 > voters/2:
		return "every running voter was told to stop"
	case safe != nil && *safe && remaining > voters/2:
		return "the others are a majority without this node"
	}
	return ""
}

// askIntents returns the intents of the other voters that respond in time, by their names.
func (n *Node) askIntents(ctx context.Context) map[string]intent {
	ctx, cancel := context.WithTimeout(ctx, 2*n.env.timeout)
	defer cancel()
	var (
		asking  sync.WaitGroup
		mu      sync.Mutex
		intents = map[string]intent{}
	)
	for _, server := range n.members.configuration().Servers {
		if server.Suffrage != raft.Voter || server.ID == n.env.self.ServerID() {
			continue
		}
		asking.Go(func() {
			if plan, err := n.askIntent(ctx, nodeOf(server.ID)); err == nil {
				mu.Lock()
				defer mu.Unlock()
				intents[nodeOf(server.ID)] = plan
			}
		})
	}
	asking.Wait()
	return intents
}

// askIntent asks another member for its intent.
func (n *Node) askIntent(ctx context.Context, node string) (intent, error) {
	server, ok := n.members.named(node)
	if !ok {
		return 0, errNotMember
	}
	ctx, cancel := context.WithTimeout(ctx, 2*n.env.timeout)
	defer cancel()
	var plan intent
	err := n.members.ask(ctx, server.ID, methodIntent, struct{}{}, &plan)
	return plan, err
}

// addRelayedIntents asks through the leader for the intents of the voters that this node cannot dial.
func (n *Node) addRelayedIntents(ctx context.Context, s *Status, intents map[string]intent) {
	ctx, cancel := context.WithTimeout(ctx, 2*n.env.timeout)
	defer cancel()
	for _, node := range n.cannotDial(s.Members) {
		var plan intent
		if leader := n.leader.id(); leader != "" && leader != n.env.self.ServerID() &&
			n.members.ask(ctx, leader, methodIntentOf, node, &plan) == nil {
			intents[node] = plan
		}
	}
}

func (n *Node) ownIntent() intent {
	if n.vitals.stopping.Load() {
		return intentLeave
	}
	return intent(n.intent.Load())
}
