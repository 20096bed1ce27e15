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
// The node with the lowest name restores, once all others have voted for it, including those that are not set to
// restore. A vote tells who else has asked for it. The candidate goes on only if it has asked each of those too, and
// none of them is a candidate any more. So a node can give up after a failure, and yet two nodes do not both restore if
// they see overlapping parts of the cluster: the one that asks later finds the other.
// If all nodes are set to restore, the parts overlap because each must see as many nodes as the cluster has. So it
// refuses if neither the expected size nor its list says how many.
type RestoreTurn struct {
	asker  Asker
	node   string
	expect int

	mu         sync.Mutex
	backup     string   // see Offer; only the caller of Try changes it
	looking    bool     // likewise
	stands     bool     // it collects votes, or restores
	candidates []string // all that have asked for its vote
}

// ErrOtherBackup means that another node would restore another backup. One of the two may have seen a newer one.
var ErrOtherBackup = errors.New("give them the same backup")

// maxCandidates limits what strangers can make a node remember.
const maxCandidates = 100

// restoreVoteKey holds the vote of an ordinary node in the stable store, because those who ask it may not see each other.
var restoreVoteKey = []byte("conclave.restoring")

// restoreProbe is a probe that a running node takes for an ordinary one.
type restoreProbe struct {
	From      string `cbor:"100,keyasint"`
	WantsVote bool   `cbor:"101,keyasint,omitempty"`
}

// restoreAnswer has a probeAnswer if the node runs, and Node if it waits to restore. Backup is empty if it cannot.
type restoreAnswer struct {
	probeAnswer
	Node   string `cbor:"100,keyasint,omitempty"`
	Backup string `cbor:"101,keyasint,omitempty"`
	Vote   string `cbor:"102,keyasint,omitempty"` // the node itself while it stands, or else the first candidate

	Candidates []string `cbor:"103,keyasint,omitempty"`
	Looking    bool     `cbor:"104,keyasint,omitempty"`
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
		reply(encode(t.respond(probe)), nil)
	})
	return t
}

func (t *RestoreTurn) respond(probe restoreProbe) restoreAnswer {
	t.mu.Lock()
	defer t.mu.Unlock()
	answer := restoreAnswer{Node: t.node, Backup: t.backup, Looking: t.looking}
	if !probe.WantsVote {
		return answer
	}
	known := slices.Contains(t.candidates, probe.From)
	if !known && len(t.candidates) < maxCandidates {
		t.candidates, known = append(t.candidates, probe.From), true
	}
	answer.Vote, answer.Candidates = t.candidates[0], slices.Clone(t.candidates)
	if t.stands || !known {
		answer.Vote = t.node
	}
	return answer
}

// Offer changes what this node would restore, and gives up its turn. Without a backup, looking says that it may yet find
// one, so the others wait for it.
func (t *RestoreTurn) Offer(backup string, looking bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.backup, t.looking, t.stands = backup, looking, false
}

// stand begins or ends this node's candidacy, and returns the others that have asked for its vote so far.
func (t *RestoreTurn) stand(stands bool) []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stands = stands
	return slices.Clone(t.candidates)
}

// restoreView is what one round of probes has shown.
type restoreView struct {
	addrs         map[string]string // of the empty nodes, by name
	set           map[string]bool   // those that are set to restore, and whether they can
	looking       string            // one that cannot yet
	namesEachNode bool              // --join has one item for each node
}

// Try asks the nodes once. Each item of join has the addresses that one name stands for. It returns the cluster of any
// node, or an error that says what to wait for. With neither, this node is to restore.
func (t *RestoreTurn) Try(ctx context.Context, join [][]string) (cluster string, err error) {
	// A single name may show one node of many.
	seen := restoreView{addrs: map[string]string{}, set: map[string]bool{}, namesEachNode: len(join) > 1}
	var reasons []error
	for _, addrs := range join {
		first := ""
		for _, addr := range addrs {
			name, answer, err := t.ask(ctx, addr, false)
			switch {
			case err != nil:
				reasons = append(reasons, err)
			case answer.Cluster != "" || answer.Logged != "":
				return cmp.Or(answer.Cluster, answer.Logged), nil
			case answer.Backup != "" && t.backup != "" && answer.Backup != t.backup:
				reasons = append(reasons, fmt.Errorf("%s would restore %s, and this node %s: %w",
					name, answer.Backup, t.backup, ErrOtherBackup))
			case answer.Node != "":
				seen.set[name] = answer.Backup != ""
				if answer.Looking {
					seen.looking = name
				}
			}
			seen.addrs[name] = addr
			first = cmp.Or(first, name)
			seen.namesEachNode = seen.namesEachNode && name == first
		}
	}
	if reasons != nil {
		return "", errors.Join(reasons...)
	}
	if err := t.checkSize(seen); err != nil && t.backup != "" {
		return "", err
	}
	return "", t.collectVotes(ctx, seen)
}

// checkSize refuses a view that another node's view need not overlap. A name in DNS may not have all its addresses yet,
// and may even lead only here.
func (t *RestoreTurn) checkSize(seen restoreView) error {
	others := len(seen.addrs)
	if _, self := seen.addrs[t.node]; self {
		others--
	}
	least, several := 0, false
	for name := range seen.set {
		least, several = cmp.Or(t.expect, 2), several || name != t.node
	}
	if !several && least > 2 { // only this node restores, so the others may come later
		least = t.expect/2 + 1
	}
	if others+1 < least {
		return fmt.Errorf("only %d of %d nodes respond: start the others, or set --bootstrap-expect",
			others+1, max(least, t.expect))
	}
	if several && t.expect < 2 && !seen.namesEachNode {
		return errors.New("several nodes are set to restore, and --join does not say how many there are, so two " +
			"might do it: set --bootstrap-expect to the number of nodes, or give each node an address of its own in --join")
	}
	return nil
}

func (t *RestoreTurn) collectVotes(ctx context.Context, seen restoreView) error {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(seen.addrs)), func(name string) bool { return name == t.node })
	for _, name := range names {
		if seen.set[name] && (name < t.node || t.backup == "") {
			return fmt.Errorf("%s restores the backup, and this node then joins it", name)
		}
	}
	if t.backup == "" && seen.looking != "" {
		return fmt.Errorf("%s is still looking for the backup", seen.looking)
	}
	if t.backup == "" { // votes for a node that cannot restore would keep the others from it
		return nil
	}
	err := t.askForVotes(ctx, names, seen.addrs)
	if err != nil {
		t.stand(false)
	}
	return err
}

// askForVotes makes this node a candidate, and returns nil if no other can be one.
func (t *RestoreTurn) askForVotes(ctx context.Context, names []string, addrs map[string]string) error {
	rivals := t.stand(true)
	for _, name := range names {
		_, answer, err := t.ask(ctx, addrs[name], true)
		switch {
		case err != nil:
			return err
		case answer.Vote == name, answer.Cluster != "", answer.Logged != "":
			return fmt.Errorf("%s restores the backup, and this node then joins it", name)
		}
		rivals = append(append(rivals, answer.Vote), answer.Candidates...)
	}
	for _, rival := range rivals {
		if rival != "" && rival != t.node && !slices.Contains(names, rival) {
			return fmt.Errorf("%s was chosen to restore the backup. If it is gone for good, stop the other nodes, "+
				"rename their data directories, and start them again", rival)
		}
	}
	return nil
}

func (t *RestoreTurn) ask(ctx context.Context, addr string, vote bool) (name string, answer restoreAnswer, err error) {
	who, data, err := t.asker.channel.Dial(ctx, addr, methodProbe, encode(restoreProbe{t.node, vote}))
	if err == nil {
		err = decode(data, &answer)
	}
	if err != nil {
		return "", answer, fmt.Errorf("%s does not respond: %w", addr, err)
	}
	return cmp.Or(answer.Node, who.Node), answer, nil
}
