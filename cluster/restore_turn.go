package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
)

// RestoreTurn lets empty nodes that are all set to restore a backup agree on the one that does. The others then join it.
//
// The node with the lowest name restores, once all others have voted for it. Each process votes only once, so two nodes
// do not both restore if DNS has shown them different, overlapping parts of the cluster. The parts overlap because a node
// must see as many nodes as the cluster has. So it refuses if neither the expected size nor its list says how many.
type RestoreTurn struct {
	asker        Asker
	node, backup string
	expect       int

	mu   sync.Mutex
	vote string
}

// restoreProbe is a probe that a running node takes for an ordinary one.
type restoreProbe struct {
	From      string `cbor:"100,keyasint"`
	WantsVote bool   `cbor:"101,keyasint,omitempty"`
}

// restoreAnswer has a probeAnswer if the node runs, and the other fields if it waits to restore.
type restoreAnswer struct {
	probeAnswer
	Node   string `cbor:"100,keyasint,omitempty"`
	Backup string `cbor:"101,keyasint,omitempty"`
	Vote   string `cbor:"102,keyasint,omitempty"`
}

// RestoreTurn responds to other nodes until the network is closed. backup describes what this node would restore, and
// expect is the size of the cluster, or 0. Ordinary nodes get an error, so they bootstrap no empty cluster with this one.
func (a Asker) RestoreTurn(node, backup string, expect int) *RestoreTurn {
	t := &RestoreTurn{asker: a, node: node, backup: backup, expect: expect}
	a.channel.Handle(func(_ Identity, m Method, req []byte, reply func([]byte, error)) {
		var probe restoreProbe
		if m != methodProbe || decode(req, &probe) != nil || probe.From == "" {
			reply(nil, RemoteError("this node waits for a backup to be restored"))
			return
		}
		answer := restoreAnswer{Node: node, Backup: backup}
		if probe.WantsVote {
			answer.Vote = t.voteFor(probe.From)
		}
		reply(encode(answer), nil)
	})
	return t
}

func (t *RestoreTurn) voteFor(node string) (vote string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.vote = cmp.Or(t.vote, node)
	return t.vote
}

// Try asks the nodes once. Each item of join has the addresses that one name stands for. It returns the cluster of any
// node, or an error that says what to wait for. With neither, this node is to restore.
func (t *RestoreTurn) Try(ctx context.Context, join [][]string) (cluster string, err error) {
	waiting, empty := map[string]string{}, map[string]bool{t.node: true} // by name; waiting has the addresses
	namesEachNode := len(join) > 1                                       // a single name may show one node of many
	var reasons []error
	for _, addrs := range join {
		first := ""
		for _, addr := range addrs {
			answer, err := t.ask(ctx, addr, false)
			switch {
			case err != nil:
				reasons = append(reasons, err)
			case answer.Cluster != "" || answer.Logged != "":
				return cmp.Or(answer.Cluster, answer.Logged), nil
			case answer.Backup == "":
				empty[answer.Node] = true
			case answer.Backup != t.backup:
				reasons = append(reasons, fmt.Errorf("%s would restore %s, and this node %s: give them the same backup",
					answer.Node, answer.Backup, t.backup))
			default:
				waiting[answer.Node], empty[answer.Node] = addr, true
			}
			first = cmp.Or(first, answer.Node)
			namesEachNode = namesEachNode && answer.Node == first
		}
	}
	if reasons != nil {
		return "", errors.Join(reasons...)
	}
	// A name in DNS may not have all its addresses yet, and may even lead only here.
	if least := cmp.Or(t.expect, 2); len(waiting) > 0 && len(empty) < least {
		return "", fmt.Errorf("only %d of %d nodes respond: start the others, or set --bootstrap-expect", len(empty), least)
	}
	if delete(waiting, t.node); len(waiting) > 0 && t.expect < 2 && !namesEachNode {
		return "", errors.New("several nodes are set to restore, and --join does not say how many there are, so two " +
			"might do it: set --bootstrap-expect to the number of nodes, or give each node an address of its own in --join")
	}
	return "", t.collectVotes(ctx, waiting)
}

func (t *RestoreTurn) collectVotes(ctx context.Context, waiting map[string]string) error {
	names := slices.Sorted(maps.Keys(waiting))
	if len(names) > 0 && names[0] < t.node {
		return fmt.Errorf("%s restores the backup, and this node then joins it", names[0])
	}
	vote := t.voteFor(t.node)
	for i := 0; i < len(names) && vote == t.node; i++ {
		answer, err := t.ask(ctx, waiting[names[i]], true)
		if err != nil {
			return err
		}
		vote = cmp.Or(answer.Vote, "another node")
	}
	if vote != t.node {
		return fmt.Errorf("%s was chosen to restore the backup. If it does not, restart all nodes", vote)
	}
	return nil
}

func (t *RestoreTurn) ask(ctx context.Context, addr string, vote bool) (answer restoreAnswer, err error) {
	who, data, err := t.asker.channel.Dial(ctx, addr, methodProbe, encode(restoreProbe{t.node, vote}))
	if err == nil {
		err = decode(data, &answer)
	}
	if err != nil {
		return answer, fmt.Errorf("%s does not respond: %w", addr, err)
	}
	answer.Node = cmp.Or(answer.Node, who.Node)
	return answer, nil
}
