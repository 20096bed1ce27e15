package fsm

// node is the record of a cluster node that has registered. Immutable.
type node struct {
	NodeInfo
	last    uint64         // number of the last batch applied
	results []batchResults // of the last BatchWindow batches, oldest first
}

type batchResults struct {
	Seq     uint64   `cbor:"1,keyasint"`
	Results []Result `cbor:"2,keyasint,omitempty"`
}

// storedBatchBytes is the most bytes of results that the state keeps of one batch. A node that applies the log
// entry itself gets all results. It needs the stored ones only if a snapshot replaced the entry.
const storedBatchBytes = 1 << 20

// batch applies a node's next batch. A batch with any other number changes nothing.
func (c *change) batch(b *Batch, careful bool) BatchOutcome {
	out := BatchOutcome{Node: b.Node, Incarnation: b.Incarnation, Seq: b.Seq, Time: c.s.now}
	if b.Register != nil {
		out.Process = b.Register.Process
	}
	n, _ := c.s.nodes.get(b.Node)
	switch {
	case b.Seq == 0:
		out.Status = c.register(b, n)
		return out
	case n == nil || n.Incarnation != b.Incarnation:
		out.Status = BatchStale
		return out
	case b.Seq <= n.last:
		out.Status = BatchRepeated
		out.Results, _ = n.stored(b.Seq)
		return out
	case b.Seq != n.last+1:
		out.Status = BatchGap
		return out
	}
	out.Results = make([]Result, len(b.Commands))
	var skips uint64
	c.pipeline = 0 // each node has its own numbers
	for i := range b.Commands {
		if skips > 0 {
			out.Results[i], skips = c.skipped(), skips-1
			continue
		}
		c.follow(&b.Commands[i])
		if !c.contain(careful, func() {
			rev := c.s.rev
			c.tenants.reset()
			out.Results[i] = c.command(&b.Commands[i])
			c.countPolicy()
			c.s.trimSurplus()
			out.Results[i].Cost = c.cost()
			out.Tenants = c.appendTenantUse(out.Tenants, &out.Results[i], c.s.rev != rev)
		}) {
			out.Results[i] = Result{Rev: c.s.rev, Refusal: refuse(CodeInternal, "the command could not be applied")}
		}
		skips = c.skips(&b.Commands[i], &out.Results[i])
		if c.pipeline != 0 {
			c.stops.Note(&b.Commands[i], &out.Results[i])
		}
	}
	writable(&c.s.nodes, c.s.gen).Set(b.Node, n.next(out.Results))
	return out
}

// register begins an incarnation: its batches are numbered from 1 again. A repeated registration changes
// nothing.
//
// Two processes have the same incarnation if the second one started on an old copy of the data folder. The second
// one is refused: its batches would count as repeats of the first one's.
//
// A lower incarnation of the same data folder is late and is refused. That of another folder replaces
// the old one, whatever its number: the leader takes batches only from members, and a node is a member with
// one folder at a time.
func (c *change) register(b *Batch, n *node) BatchStatus {
	switch {
	case b.Register == nil || b.Incarnation == 0:
		return BatchStale
	case n == nil:
	case b.Incarnation == n.Incarnation && b.Register.Process == n.Process:
		return BatchRepeated
	case b.Incarnation == n.Incarnation:
		return BatchStale
	case b.Incarnation < n.Incarnation && b.Incarnation>>StartBits == n.Incarnation>>StartBits:
		return BatchStale
	}
	writable(&c.s.nodes, c.s.gen).Set(b.Node, &node{
		NodeInfo: NodeInfo{ID: b.Node, Incarnation: b.Incarnation, Register: *b.Register},
	})
	c.s.updateTotals()
	return BatchApplied
}

// next returns the record of the node after one more batch.
func (n *node) next(results []Result) *node {
	kept := n.results
	if len(kept) == BatchWindow {
		kept = kept[1:]
	}
	next := *n
	next.last++
	next.results = make([]batchResults, 0, BatchWindow)
	next.results = append(append(next.results, kept...), batchResults{next.last, storable(results)})
	return &next
}

// storable returns the results within storedBatchBytes. It replaces those beyond by unknown outcomes, in a
// copy.
func storable(results []Result) []Result {
	total := 0
	for i := range results {
		if total += results[i].size(); total > storedBatchBytes {
			kept := append([]Result(nil), results...)
			for j := i; j < len(kept); j++ {
				kept[j] = Result{Rev: kept[j].Rev, Refusal: forgotten()}
			}
			return kept
		}
	}
	return results
}

// stored returns the kept results of a batch, marked as repeated.
func (n *node) stored(seq uint64) ([]Result, bool) {
	for _, r := range n.results {
		if r.Seq == seq {
			results := append([]Result(nil), r.Results...)
			for i := range results {
				results[i].Repeated, results[i].Cost = true, 0
			}
			return results, true
		}
	}
	return nil, false
}
