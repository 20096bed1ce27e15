package fsm

import (
	"cmp"
	"slices"
)

// edit is the change of one key by a write of several keys.
type edit struct {
	key   string
	old   *Entry // nil if the key is absent
	value []byte // nil: delete the key
}

// editsMany reports whether operations of this kind write several keys.
func (kind OpKind) editsMany() bool {
	return kind == OpMerge || kind == OpReplace || kind == OpDeletePrefix
}

// opEdit runs a write of several keys.
func (c *change) opEdit(op *Operation, r *OpResult) *Refusal {
	edits, no := c.editsOf(op)
	if no != nil {
		return no
	}
	r.Existed = op.Kind == OpDeletePrefix && len(edits) > 0
	reason := "deleted"
	if op.Kind == OpReplace {
		reason = "replaced"
	}
	before := c.touched
	no = c.edit(op, edits, reason)
	c.touched = max(c.touched, before+len(edits)*entryCost) // refused edits were unpacked and checked too
	return no
}

func (c *change) editsOf(op *Operation) ([]edit, *Refusal) {
	switch op.Kind {
	case OpMerge:
		return c.merges(op), nil
	case OpReplace:
		return c.replaces(op)
	}
	if no := c.rights.mayTouch(op.Store, op.Key, c); no != nil {
		return nil, no
	}
	if no := c.maySweep(op.Store, op.Key); no != nil {
		return nil, no
	}
	return c.deletesPrefix(op), nil
}

// merges returns the edits of an OpMerge.
func (c *change) merges(op *Operation) []edit {
	edits := make([]edit, 0, len(op.Set)+len(op.Delete))
	for i := range op.Set {
		kv := &op.Set[i]
		edits = append(edits, edit{kv.Key, c.ses.Entry(op.Store, kv.Key), kv.Value})
	}
	for _, key := range op.Delete {
		edits = append(edits, edit{key, c.ses.Entry(op.Store, key), nil})
	}
	sortEdits(edits)
	return edits
}

// replaces returns the edits of an OpReplace. To compare values counts as work. An equal value is written again if the
// caller may not read it: otherwise the unchanged revision would confirm a guessed value.
func (c *change) replaces(op *Operation) (edits []edit, no *Refusal) {
	if no := c.rights.mayTouch(op.Store, "", c); no != nil {
		return nil, no
	}
	if no := c.maySweep(op.Store, ""); no != nil {
		return nil, no
	}
	for i := range op.Set {
		kv := &op.Set[i]
		old := c.ses.Entry(op.Store, kv.Key)
		if old != nil {
			if !c.work.spend(len(old.Value) + len(kv.Value)) {
				return nil, c.overWork()
			}
			c.touched += compareCost(nil, kv.Value)
			if EqualJSON(old.Value, kv.Value) && c.mayRead(op.Store, kv.Key) {
				continue
			}
		}
		edits = append(edits, edit{kv.Key, old, kv.Value})
	}
	c.ses.scan(op.Store, "", "", func(key string, p packedEntry) bool {
		c.touched += scanCost
		if _, stays := op.setTo(key); !stays {
			e := p.entry()
			edits = append(edits, edit{e.Key, e, nil})
		}
		return true
	})
	sortEdits(edits)
	return edits, nil
}

func sortEdits(edits []edit) {
	slices.SortFunc(edits, func(a, b edit) int { return cmp.Compare(a.key, b.key) })
}

// deletesPrefix returns the edits of an OpDeletePrefix.
func (c *change) deletesPrefix(op *Operation) (edits []edit) {
	c.ses.Entries(op.Store, op.Key, "", func(e *Entry) bool {
		edits = append(edits, edit{e.Key, e, nil})
		return true
	})
	return edits
}

// setTo returns the index of a key in op.Set.
func (op *Operation) setTo(key string) (at int, ok bool) {
	return slices.BinarySearchFunc(op.Set, key, func(kv KeyValue, key string) int { return cmp.Compare(kv.Key, key) })
}

// fenceOf returns the index of a key in fences.
func fenceOf(fences []KeyFence, key string) (at int, ok bool) {
	return slices.BinarySearchFunc(fences, key, func(f KeyFence, key string) int { return cmp.Compare(f.Key, key) })
}

// edit makes all edits. It first checks the rights, then the limits, then the locks. If it refuses, it has changed
// nothing.
func (c *change) edit(op *Operation, edits []edit, reason string) *Refusal {
	store, fences := op.Store, op.Fences
	if no := c.mayEditAll(store, edits); no != nil {
		return no
	}
	// Deleting an absent key does nothing. But it needs the right, otherwise the answer would tell whether there is
	// one.
	named := len(edits)
	edits = slices.DeleteFunc(edits, func(e edit) bool { return e.old == nil && e.value == nil })
	c.touched += (named - len(edits) + len(fences)) * entryCost
	if no := c.editsFit(store, edits); no != nil {
		return no
	}
	for i := range fences {
		if no := c.checkFence(store, fences[i].Key, fences[i].Fence); no != nil {
			return no
		}
	}
	for i := range edits {
		if _, named := fenceOf(fences, edits[i].key); named {
			continue
		}
		if no := c.checkFence(store, edits[i].key, 0); no != nil {
			return no
		}
	}
	for i := range edits {
		e := &edits[i]
		if e.value == nil {
			c.delete(store, e.old, reason)
			continue
		}
		next := c.newEntry(e.key, e.value, e.old)
		if !op.AsPut {
			next.keepEnds(e.old)
		}
		c.store(store, next, e.old)
	}
	return nil
}

func (c *change) mayEditAll(store string, edits []edit) *Refusal {
	for i := range edits {
		if no := c.mayEdit(store, &edits[i], false); no != nil {
			return no
		}
		if e := &edits[i]; e.value != nil {
			if no := c.mayStore(writeOver(e.old), store, e.key, e.value); no != nil {
				return no
			}
		}
	}
	return nil
}

// editsFit checks the limits for what the store and the session will hold after the edits.
func (c *change) editsFit(name string, edits []edit) *Refusal {
	lim := &c.ses.Limits
	keys, bytes := 0, 0
	for i := range edits {
		e := &edits[i]
		if e.value != nil {
			if len(e.value) > lim.ValueBytes {
				return overLimit("value_bytes", lim.ValueBytes, len(e.value))
			}
			keys++
			bytes += size(e.key, e.value)
			c.touched += storeCost(e.value)
		}
		if e.old != nil {
			keys--
			bytes -= size(e.key, e.old.Value)
		}
	}
	if no := c.withinMaxKeys(name, edits); no != nil {
		return no
	}
	return c.grows(name, keys, bytes)
}
