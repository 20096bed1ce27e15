package cluster

import (
	"fmt"
	"sync"

	"conclave/fsm"
)

// batchReaders is a pool, so that no follower waits while the batch of another one is read.
var batchReaders = sync.Pool{New: func() any { return new(fsm.BatchReader) }}

// serveForward queues a batch from another node for the log. The sender must be a member with its present data
// folder: the network may deliver requests of a former one late. The batch is decoded with the replicas' own limits,
// so that nothing enters the log that a replica cannot read.
func (n *Node) serveForward(from Identity, req []byte, reply func([]byte, error)) {
	l := n.leader.leads()
	if l == nil {
		reply(nil, errNotLeader)
		return
	}
	if _, member := n.members.byID(from.ServerID()); !member {
		reply(encode(forwardAnswer{Proposed: false}), nil)
		return
	}
	reader := batchReaders.Get().(*fsm.BatchReader)
	b, err := reader.Read(req, func(b *fsm.Batch) error { return checkBatchSender(b, from) })
	batchReaders.Put(reader)
	if err != nil {
		n.env.log.Warn("refuse a batch", "from", from.ServerID(), "error", err)
		reply(nil, err)
		return
	}
	if b.Len() > 0 && n.batcher.whyNoWrites() != "" {
		reply(encode(forwardAnswer{Proposed: false}), nil)
		return
	}
	l.enqueue(b, func(proposed bool) { reply(encode(forwardAnswer{Proposed: proposed}), nil) })
}

// servedBy returns the node that a command says to serve its client, "" if it says nothing of that.
func servedBy(c *fsm.Command) (node string, incarnation uint64) {
	switch {
	case c.Join != nil:
		return c.Join.Node, c.Join.Incarnation
	case c.Attach != nil:
		return c.Attach.Node, c.Attach.Incarnation
	case c.Acquire != nil:
		return c.Acquire.Node, c.Acquire.Incarnation
	}
	return "", 0
}

// checkBatchSender checks that a batch names the node that sent it. A node stops when the log says that a later start
// of it has replaced it, so no other node may say that. The clients in its commands are on that node, too.
func checkBatchSender(b *fsm.Batch, from Identity) error {
	if b.Node != from.Node || !from.started(b.Incarnation) {
		return fmt.Errorf("%s sent a batch that names %q, incarnation %d, as its sender",
			from.ServerID(), b.Node, b.Incarnation)
	}
	for i := range b.Commands {
		node, incarnation := servedBy(&b.Commands[i])
		if node != "" && (node != b.Node || incarnation != b.Incarnation) {
			return fmt.Errorf("%s sent a command of a client that %q, incarnation %d, serves",
				from.ServerID(), node, incarnation)
		}
	}
	return nil
}
