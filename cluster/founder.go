package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"

	"conclave/cluster/internal/consensus"
)

// promiseKey holds the promise in the stable store.
var promiseKey = []byte("conclave.founding")

// founder bootstraps a cluster with other empty nodes, and guards the promise that allows only one: see
// found_or_join.go.
type founder struct {
	*env
	raft    *consensus.Raft
	stable  raft.StableStore
	channel Channel
	members *memberList

	promiseLock chan struct{} // holds one while the promise or the restore vote is changed: see lockPromise
}

// bootstrap collects the promises of all members and founds the cluster.
func (f *founder) bootstrap(ctx context.Context, members []memberAddress) error {
	request, err := f.promiseOwn(ctx, members)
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
		who, _, err := f.channel.Dial(ctx, m.Addr, methodPromise, encode(request))
		if err != nil {
			return fmt.Errorf("ask %s at %s, the address that it advertises, to found the cluster: %w",
				nodeOf(raft.ServerID(m.ServerID)), m.Addr, err)
		}
		if string(who.ServerID()) != m.ServerID {
			return fmt.Errorf("%s responds at %s, not %s", who.ServerID(), m.Addr, m.ServerID)
		}
	}
	defer f.lockPromise()()
	if _, held, err := foundingPromise(f.stable); err != nil || !bytes.Equal(held, encode(request)) {
		return errors.Join(errors.New("this node has agreed to another founding meanwhile"), err)
	}
	if err := f.raft.BootstrapCluster(configuration).Error(); err != nil {
		return fmt.Errorf("bootstrap raft: %w", err)
	}
	f.log.Info("founded the cluster", "members", members)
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
	switch term, err := n.raft.Stable.GetUint64([]byte(consensus.KeyTerm)); {
	case isNotFound(err):
		return nil
	case err != nil || term != 1:
		return err
	}
	n.env.log.Info("the founding of the cluster was interrupted, and begins again")
	return n.raft.Stable.SetUint64([]byte(consensus.KeyTerm), 0)
}

// promiseOwn promises to found a cluster with these members itself. If this node has promised that before, it keeps the
// old promise with its number.
func (f *founder) promiseOwn(ctx context.Context, members []memberAddress) (promiseRequest, error) {
	held, _, err := foundingPromise(f.stable)
	if err != nil {
		return held, err
	}
	r := promiseRequest{By: string(f.self.ServerID()), Members: members}
	if held.By == r.By && slices.Equal(held.Members, members) {
		return held, nil
	}
	if r.Number, err = randomNumber(f.cfg.Rand); err != nil {
		return r, fmt.Errorf("draw the number of the founding: %w", err)
	}
	return r, f.promise(ctx, r)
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
func (f *founder) promise(ctx context.Context, r promiseRequest) error {
	held, data, err := foundingPromise(f.stable)
	if err != nil {
		return err
	}
	if request := encode(r); !bytes.Equal(data, request) {
		if err := f.mayPromise(ctx, held, data, r); err != nil {
			return err
		}
		defer f.lockPromise()()
		if _, now, err := foundingPromise(f.stable); err != nil || !bytes.Equal(now, data) {
			return errors.Join(RemoteError("agrees to another founding just now: ask again"), err)
		}
		if len(f.members.configuration().Servers) == 0 {
			return f.stable.Set(promiseKey, request)
		}
	}
	if len(f.members.configuration().Servers) > 0 {
		return RemoteError("belongs to a cluster already")
	}
	return nil
}

// mayPromise asks the founders whether r may replace the promise held. data is the stored form of held.
func (f *founder) mayPromise(ctx context.Context, held promiseRequest, data []byte, r promiseRequest) error {
	self := string(f.self.ServerID())
	if r.By != self {
		// A stranger may ask in the founder's name, or this request may be late.
		current, err := f.promiseOf(ctx, r)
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
	current, err := f.promiseOf(ctx, held)
	if err != nil {
		return RemoteError(fmt.Sprintf("%s (%v)", f.waitsFor(held), err))
	}
	if bytes.Equal(current, data) {
		return RemoteError(f.waitsFor(held))
	}
	return nil
}

// waitsFor tells an operator what a node that holds this promise waits for.
func (f *founder) waitsFor(held promiseRequest) string {
	return fmt.Sprintf("%s has promised to bootstrap a cluster with %s at %s, and waits for it: "+
		"start that node with its data directory; if the directory is lost, rename the directory of %s, too",
		f.self.Node, held.By, held.founderAddr(), f.self.Node)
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
func (f *founder) lockPromise() (unlock func()) {
	f.promiseLock <- struct{}{}
	return func() { <-f.promiseLock }
}

// foundingPromise returns the promise that this node holds, and its stored form; the zero value if it holds none.
func foundingPromise(stable raft.StableStore) (held promiseRequest, data []byte, err error) {
	data, err = stable.Get(promiseKey)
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

func (f *founder) voteForRestore(candidate string) (string, error) {
	defer f.lockPromise()()
	return VoteForRestore(f.stable, candidate)
}

// VoteForRestore stores an empty node's vote for the candidate unless it has voted before, and returns the node that
// has its vote. Calls must not overlap.
func VoteForRestore(stable raft.StableStore, candidate string) (string, error) {
	vote, err := stable.Get(restoreVoteKey)
	if isNotFound(err) || err == nil && len(vote) == 0 {
		return candidate, stable.Set(restoreVoteKey, []byte(candidate))
	}
	return string(vote), err
}

// promiseOf asks the founder of r which promise it holds itself.
func (f *founder) promiseOf(ctx context.Context, r promiseRequest) ([]byte, error) {
	addr := r.founderAddr()
	if addr == "" {
		return nil, errors.New("it is not among the members")
	}
	who, answer, err := f.members.probe(ctx, addr)
	if err == nil && string(who.ServerID()) != r.By {
		err = fmt.Errorf("%s responds at %s", who.ServerID(), addr)
	}
	return answer.Promise, err
}
