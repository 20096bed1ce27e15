package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"

	"conclave/client"
	"conclave/client/wire"
	"conclave/fsm"
)

// importPlan divides the changes of an import into transactions that the servers accept.
type importPlan struct {
	present map[string]map[string]client.Entry // by store and key
	steps   []*importStep
}

// importStep is one transaction: a merge for each store, and a put for each key whose TTL changes.
type importStep struct {
	merges map[string]map[string]json.RawMessage // by store and key; nil deletes the key
	puts   []client.Op
	bytes  int
}

// mergedEntryBytes bounds what an entry of a merge takes in the log besides its key and value. It also keeps a step
// below the number of keys that a transaction may name.
const mergedEntryBytes = 64

// write plans to give a key its value and its TTL, 0 for none.
func (p *importPlan) write(store, key string, value json.RawMessage, ttlMs int64) {
	value = compactJSON(value)
	old, exists := p.present[store][key]
	switch {
	case ttlMs != 0 || old.ExpiresAt != "" || old.BoundTo != "": // a merge would keep the old TTL and binding
		put := client.Op{Do: "put", Store: store, Key: key, Value: value}
		if ttlMs != 0 {
			put.TTLMs = &ttlMs
		}
		step := p.stepFor(key, value)
		step.puts = append(step.puts, put)
	case !exists || !bytes.Equal(compactJSON(old.Value), value):
		p.merge(store, key, value)
	}
}

// merge plans to set a key, or to delete it if value is nil.
func (p *importPlan) merge(store, key string, value json.RawMessage) {
	setIn(p.stepFor(key, value).merges, store, key, value)
}

// stepFor returns the step that takes one more change.
func (p *importPlan) stepFor(key string, value json.RawMessage) *importStep {
	size := mergedEntryBytes + len(key) + len(value)
	if n := len(p.steps); n > 0 {
		if last := p.steps[n-1]; last.bytes+size <= openingBytes && len(last.merges)+len(last.puts) < fsm.MaxOperations {
			last.bytes += size
			return last
		}
	}
	step := &importStep{merges: map[string]map[string]json.RawMessage{}, bytes: size}
	p.steps = append(p.steps, step)
	return step
}

// run applies the steps in a session.
func (p *importPlan) run(ctx context.Context, h *client.HTTP, room *client.RoomInfo) error {
	for i, step := range p.steps {
		_, err := h.Txn(ctx, room.Room, step.txn(), client.InSession(room.Session))
		if refusal, ok := errors.AsType[*wire.Error](err); ok && i > 0 {
			refusal.Message += "; only a part of the entries was written"
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *importStep) txn() client.Txn {
	var ops []client.Op
	for _, store := range slices.Sorted(maps.Keys(s.merges)) {
		set, remove := map[string]any{}, []string(nil)
		for key, value := range s.merges[store] {
			if value == nil {
				remove = append(remove, key)
			} else {
				set[key] = value
			}
		}
		merge := client.MergeOp(set, remove...)
		merge.Store = store
		ops = append(ops, merge)
	}
	return client.Txn{Then: append(ops, s.puts...)}
}
