package cluster

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"conclave/cluster/consensus"
	"conclave/fsm"
)

// How a node gets into a cluster.
//
//   - A node with a log starts, and waits for its leader.
//   - An empty node asks the addresses in Config.Join. If a node there belongs to a cluster, the empty node asks to
//     join it.
//   - If Config.BootstrapExpect nodes answer and all are empty, the one with the lowest server id founds the cluster
//     with exactly these nodes. Before that, each of them promises, durably, to found no other cluster. So two nodes
//     that see different neighbours cannot found two clusters.
//
// The id of the data folder is part of the raft server id. So a node that has lost its data folder is never taken for
// the member that it was: it would vote without that member's log.

// promiseKey holds the promise in the stable store.
var promiseKey = []byte("conclave.founding")

// joinCluster runs until the node closes or has been removed. It looks for a cluster until the node has a leader, and
// again when no leader has been known for some time: the other members may have moved, or replaced this node.
func (n *Node) joinCluster() {
	n.ruleOutOriginal()
	entered := false
	told := "" // the reason that was logged last; it is logged again only if it changes
	for !n.removed.Load() {
		since := n.NoLeaderSince()
		switch {
		case n.hasLeader():
			n.setHint("", "")
			n.leaderless.Store(nil)
			entered, told = true, ""
		case !entered || !since.IsZero() && time.Since(since) > deadAfter*n.timeout:
			ctx, cancel := context.WithTimeout(n.ctx, n.deadline)
			err := n.findCluster(ctx)
			cancel()
			known := told != "" && n.isCutOff() // the reason for that has figures, which keep changing
			if err != nil && err.Error() != told && !known && !n.removed.Load() {
				told = err.Error()
				why, state, level := told, "not in a cluster yet", slog.LevelInfo
				if len(n.configuration().Servers) == 0 {
					n.outside.Store(&why)
				} else {
					n.leaderless.Store(&why)
					if state = "no leader is known"; time.Since(since) > deadAfter*n.timeout { // not just after a start
						level = slog.LevelWarn
					}
				}
				n.log.Log(ctx, level, state, "reason", err)
			}
		}
		select {
		case <-n.done:
			return
		case <-time.After(n.timeout / 2):
		}
	}
}

// findCluster asks all known addresses once, and then joins or founds a cluster if it can. The error says what the
// node waits for.
func (n *Node) findCluster(ctx context.Context) error {
	empty := []memberAddress{{ServerID: string(n.self.ServerID()), Addr: n.cfg.PeerAddr}}
	members := n.configuration().Servers
	silent := "" // which addresses gave no answer, and why
	other := ""  // which address is that of another cluster, and what to do
	addrs := slices.Clone(n.cfg.Join)
	if n.cfg.Lookup != nil {
		addrs = n.cfg.Lookup(ctx, addrs)
	}
	for _, s := range members {
		addrs = append(addrs, string(s.Address))
	}
	for i := 0; i < len(addrs); i++ {
		addr := addrs[i]
		if addr == n.cfg.PeerAddr || slices.Contains(addrs[:i], addr) {
			continue
		}
		var answer probeAnswer
		who, data, err := n.probe(ctx, addr)
		if err == nil {
			err = decode(data, &answer)
		}
		switch {
		case err != nil:
			silent += fmt.Sprintf("; %v", err)
		case who == n.self: // this node, under another address, or its original
			if n.lookForOriginal(ctx, addr); n.removed.Load() {
				return nil
			}
		case len(members) > 0:
			cluster := n.clusterID()
			if answer.isOther(cluster) && !slices.Contains(answer.Former, cluster) && !answer.has(n.self) {
				other = fmt.Sprintf("; this node has the data directory of another cluster (%s) than %s at %s (%s): "+
					"to join that one, stop this node, rename its directory and start it again",
					cluster, who.Node, addr, cmp.Or(answer.Cluster, answer.Logged))
				continue
			}
			n.setHint(who.ServerID(), addr)
			for _, m := range answer.Members { // also ask members that have joined while this node was down
				addrs = append(addrs, m.Addr)
			}
			if err := n.checkStillMember(addr, answer); err != nil {
				return err
			}
			self, ok := n.member(n.self.ServerID())
			if ok && string(self.Address) != n.cfg.PeerAddr && len(answer.Members) > 0 {
				return n.askToJoin(ctx, addr) // this node has moved, and the others do not know its address
			}
		case answer.Cluster != "" || len(answer.Members) > 0:
			return n.askToJoin(ctx, addr)
		default:
			// The others will reach it at the address that it advertises. If that is wrong, the founding fails, and
			// says so.
			empty = append(empty, memberAddress{ServerID: string(who.ServerID()), Addr: cmp.Or(answer.Addr, addr)})
		}
	}
	expect := n.cfg.BootstrapExpect
	switch {
	case len(members) > 0:
		return errors.New(n.noLeader(ctx) + other)
	case expect == 0:
		if len(n.cfg.Join) == 0 {
			return fmt.Errorf("waiting to be added by an operator; --bootstrap-expect 1 founds a cluster of one node")
		}
		return fmt.Errorf("nobody at %v belongs to a cluster%s", n.cfg.Join, silent)
	}
	slices.SortFunc(empty, func(a, b memberAddress) int { return cmp.Compare(a.ServerID, b.ServerID) })
	empty = slices.Compact(empty)
	for i := range empty[1:] {
		a, b := empty[i], empty[i+1]
		if name := nodeOf(raft.ServerID(a.ServerID)); name == nodeOf(raft.ServerID(b.ServerID)) {
			return fmt.Errorf(
				"two empty nodes are called %s, at %s and %s: give one another --id", name, a.Addr, b.Addr)
		}
	}
	var reason string
	switch founder := empty[0].ServerID; {
	case len(empty) != expect:
		reason = fmt.Sprintf("%d empty nodes respond, %d are expected%s", len(empty), expect, silent)
	case founder != string(n.self.ServerID()):
		reason = fmt.Sprintf("waiting for %s to found the cluster", founder)
	default:
		return n.bootstrap(ctx, empty)
	}
	held, _, err := n.promised()
	answers := slices.ContainsFunc(empty, func(m memberAddress) bool { return m.ServerID == held.By })
	if err == nil && held.By != "" && !answers {
		reason += "; " + n.waitsFor(held)
	}
	return errors.Join(errors.New(reason), err)
}

// setHint remembers where a member answers, for a cluster whose members have moved while they were down. An empty id
// removes all hints.
func (n *Node) setHint(id raft.ServerID, addr string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if id == "" {
		n.addrHints = nil
		return
	}
	if n.addrHints == nil {
		n.addrHints = map[raft.ServerID]string{}
	}
	n.addrHints[id] = addr
}

func (n *Node) probe(ctx context.Context, addr string) (Identity, []byte, error) {
	ctx, cancel := context.WithTimeout(ctx, n.timeout)
	defer cancel()
	return n.channel.Dial(ctx, addr, methodProbe, encode(struct{}{}))
}

// bootstrap collects the promises of all members and founds the cluster.
func (n *Node) bootstrap(ctx context.Context, members []memberAddress) error {
	request, err := n.promiseOwn(ctx, members)
	if err != nil {
		return err
	}
	var configuration raft.Configuration
	for _, m := range members {
		server := raft.Server{ID: raft.ServerID(m.ServerID), Address: raft.ServerAddress(m.Addr)}
		configuration.Servers = append(configuration.Servers, server)
		if m.ServerID == request.By {
			continue
		}
		who, _, err := n.channel.Dial(ctx, m.Addr, methodPromise, encode(request))
		if err != nil {
			return fmt.Errorf("ask %s at %s, the address that it advertises, to found the cluster: %w",
				nodeOf(raft.ServerID(m.ServerID)), m.Addr, err)
		}
		if string(who.ServerID()) != m.ServerID {
			return fmt.Errorf("%s responds at %s, not %s", who.ServerID(), m.Addr, m.ServerID)
		}
	}
	defer n.lockPromise()()
	if _, held, err := n.promised(); err != nil || !bytes.Equal(held, encode(request)) {
		return errors.Join(errors.New("this node has agreed to another founding meanwhile"), err)
	}
	if err := n.raft.BootstrapCluster(configuration).Error(); err != nil {
		return fmt.Errorf("bootstrap raft: %w", err)
	}
	n.log.Info("founded the cluster", "members", members)
	return nil
}

// undoHalfFounding makes a node empty again that was interrupted while it founded a cluster. Raft first writes term 1,
// then the first log entry, and never founds with a term. This is safe: only a founder has term 1, nobody votes in it,
// and without the entry the node has told nobody of a cluster. snapshot is the index of its newest snapshot, or 0.
func (n *Node) undoHalfFounding(snapshot uint64) error {
	last, err := n.cfg.Log.LastIndex()
	if err != nil || last > 0 || snapshot > 0 {
		return err
	}
	switch term, err := n.stable.GetUint64([]byte(consensus.KeyTerm)); {
	case isNotFound(err):
		return nil
	case err != nil || term != 1:
		return err
	}
	n.log.Info("the founding of the cluster was interrupted, and begins again")
	return n.stable.SetUint64([]byte(consensus.KeyTerm), 0)
}

// promiseOwn promises to found a cluster with these members itself. If this node has promised that before, it keeps the
// old promise with its number.
func (n *Node) promiseOwn(ctx context.Context, members []memberAddress) (promiseRequest, error) {
	held, _, err := n.promised()
	if err != nil {
		return held, err
	}
	r := promiseRequest{By: string(n.self.ServerID()), Members: members}
	if held.By == r.By && slices.Equal(held.Members, members) {
		return held, nil
	}
	if r.Number, err = randomNumber(n.cfg.Rand); err != nil {
		return r, fmt.Errorf("draw the number of the founding: %w", err)
	}
	return r, n.promise(ctx, r)
}

// promise makes the promise that another node, or this one, asks for. It is on the disk when promise returns. To make
// the same promise again is allowed.
//
// A first start may be interrupted, so a promise can be replaced, after its founder has said that it holds another
// promise itself. This cannot lead to a second cluster:
//
//   - A founder founds only while it holds the promise to that founding, and under the lock that guards the promise.
//     Then it belongs to a cluster, and never promises again.
//   - A founding has a random number. So a founder that has left a founding never returns to it, and its answer stays
//     true, however late it arrives.
//   - A node reads its own promise, asks the founder, and replaces the promise only if it has not changed meanwhile. So
//     a late request changes nothing.
//
// So if a founding takes place, all its members keep their promises until they get the cluster's log. If a founder is
// lost for good, only an operator can know whether it has founded a cluster. The error says what to do.
func (n *Node) promise(ctx context.Context, r promiseRequest) error {
	held, data, err := n.promised()
	if err != nil {
		return err
	}
	if request := encode(r); !bytes.Equal(data, request) {
		if err := n.mayPromise(ctx, held, data, r); err != nil {
			return err
		}
		defer n.lockPromise()()
		if _, now, err := n.promised(); err != nil || !bytes.Equal(now, data) {
			return errors.Join(RemoteError("agrees to another founding just now: ask again"), err)
		}
		if len(n.configuration().Servers) == 0 {
			return n.stable.Set(promiseKey, request)
		}
	}
	if len(n.configuration().Servers) > 0 {
		return RemoteError("belongs to a cluster already")
	}
	return nil
}

// mayPromise asks the founders whether r may replace the promise held. data is the stored form of held.
func (n *Node) mayPromise(ctx context.Context, held promiseRequest, data []byte, r promiseRequest) error {
	self := string(n.self.ServerID())
	if r.By != self {
		// A stranger may ask in the founder's name, or this request may be late.
		current, err := n.promiseOf(ctx, r)
		if err != nil {
			return RemoteError(fmt.Sprintf("cannot ask the founder %s: %v", r.By, err))
		}
		if !bytes.Equal(current, encode(r)) {
			return RemoteError(fmt.Sprintf("%s does not confirm this founding", r.By))
		}
	}
	switch held.By {
	case "", r.By: // the founder has left the founding for r
		return nil
	case self: // not founded yet; of two founders the one with the lower id goes on
		if r.By > self {
			return RemoteError("founds a cluster itself")
		}
		return nil
	}
	current, err := n.promiseOf(ctx, held)
	if err != nil {
		return RemoteError(fmt.Sprintf("%s (%v)", n.waitsFor(held), err))
	}
	if bytes.Equal(current, data) {
		return RemoteError(n.waitsFor(held))
	}
	return nil
}

// waitsFor tells an operator what a node that holds this promise waits for.
func (n *Node) waitsFor(held promiseRequest) string {
	return fmt.Sprintf("%s has promised to bootstrap a cluster with %s at %s, and waits for it: "+
		"start that node with its data directory; if the directory is lost, rename the directory of %s, too",
		n.self.Node, held.By, held.founderAddr(), n.self.Node)
}

// founderAddr returns the address of the founder, "" if it is not among the members.
func (r promiseRequest) founderAddr() string {
	for _, m := range r.Members {
		if m.ServerID == r.By {
			return m.Addr
		}
	}
	return ""
}

// lockPromise locks the promise until unlock is called. It uses a channel, because its holder may wait for the disk: in
// a simulation, time stands still while a goroutine waits for a mutex.
func (n *Node) lockPromise() (unlock func()) {
	n.promiseLock <- struct{}{}
	return func() { <-n.promiseLock }
}

// promised returns the promise that this node holds, and its stored form; the zero value if it holds none.
func (n *Node) promised() (held promiseRequest, data []byte, err error) {
	data, err = n.stable.Get(promiseKey)
	if isNotFound(err) || err == nil && len(data) == 0 {
		return held, nil, nil
	}
	if err == nil {
		err = decode(data, &held)
	}
	if err != nil {
		err = fmt.Errorf("read the promise to found a cluster: %w", err)
	}
	return held, data, err
}

// promiseOf asks the founder of r which promise it holds itself.
func (n *Node) promiseOf(ctx context.Context, r promiseRequest) ([]byte, error) {
	addr := r.founderAddr()
	if addr == "" {
		return nil, errors.New("it is not among the members")
	}
	var answer probeAnswer
	who, data, err := n.probe(ctx, addr)
	if err == nil {
		err = decode(data, &answer)
	}
	if err == nil && string(who.ServerID()) != r.By {
		err = fmt.Errorf("%s responds at %s", who.ServerID(), addr)
	}
	return answer.Promise, err
}

// describeSelf returns what this node tells a node that probes it. It is certain of the members only if a majority has
// confirmed, after they were read, that this node still leads. An old leader that was cut off, or whose disk hangs,
// does not know the members that were added since then.
func (n *Node) describeSelf(ctx context.Context) (probeAnswer, error) {
	_, promise, err := n.promised()
	if err != nil {
		return probeAnswer{}, err
	}
	index := n.configIndex()
	view := n.machine.View()
	a := probeAnswer{
		Cluster: view.Cluster(), Logged: n.loggedCluster, Promise: promise, Former: view.Former(), Config: index,
		Addr: n.cfg.PeerAddr, CutOff: n.isCutOff(), Process: n.process,
	}
	if a.CutOff {
		a.Reason = n.link.reason()
	}
	for _, s := range n.configuration().Servers {
		a.Members = append(a.Members, memberAddress{ServerID: string(s.ID), Addr: string(s.Address)})
	}
	if l := n.leads(); l != nil && n.raft.CommitIndex() >= index {
		ctx, cancel := context.WithTimeout(ctx, n.timeout/2) // the node that probes waits twice as long
		defer cancel()
		a.Certain = l.confirmLeading(ctx) == nil && n.configIndex() == index
	}
	return a, nil
}

// askToJoin asks the member at addr to add this node. That member asks its leader.
func (n *Node) askToJoin(ctx context.Context, addr string) error {
	request := joinRequest{PeerAddr: n.cfg.PeerAddr, Replica: n.cfg.Replica}
	_, data, err := n.channel.Dial(ctx, addr, methodJoin, encode(request))
	var answer joinAnswer
	if err == nil {
		err = decode(data, &answer)
	}
	if err != nil {
		return fmt.Errorf("ask %s to join: %w", addr, err)
	}
	if strings.HasPrefix(answer.NameTaken, twinRefusal) {
		n.stopAsTwin(answer.NameTaken)
	} else if answer.NameTaken != "" {
		n.endMembership(errors.New(answer.NameTaken))
	}
	return nil
}

// serveJoin answers askToJoin: it has the leader add the node that asks.
func (n *Node) serveJoin(ctx context.Context, from Identity, r joinRequest) (any, error) {
	if server, ok := n.member(from.ServerID()); ok && string(server.Address) == r.PeerAddr {
		return joinAnswer{}, nil // it is a member already, and the leader sends it the log
	}
	err := n.changeMembers(ctx, memberRequest{
		Op: memberAdd, ID: from.Node, PeerAddr: r.PeerAddr, Replica: r.Replica, Asker: string(from.ServerID()),
	})
	var refusal *fsm.Refusal
	if errors.As(err, &refusal) && refusal.Details.Reason == reasonTaken {
		return joinAnswer{NameTaken: refusal.Message}, nil
	}
	if why := n.leaderless.Load(); err != nil && why != nil {
		err = fmt.Errorf("%w: %s. Dead voters count towards the quorum, so start one of them again, "+
			"or follow docs/lost-majority.md. %s", err, *why, removeAdvice)
	}
	return joinAnswer{}, err
}
