package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"conclave/client"
	"conclave/client/wire"
	"conclave/fsm"
	"conclave/fsm/jsontext"
)

// importPlan divides the changes of an import into transactions that the servers accept.
type importPlan struct {
	present map[string]map[string]client.Entry // by store and key
	steps   []*importStep
	growing fsm.Extent // the entries that are new or larger

	prunesLast bool // for an import that is not atomic, and should have deleted nothing if it fails
	pruning    int  // so many of the first steps only delete, and run after all others were tried

	ran              []*importStep // in their order
	written, deleted int           // by those
}

type entryName struct{ store, key string }

// importStep is one transaction: a merge for each store, and a put for each key whose TTL changes.
type importStep struct {
	first  []client.Op                           // see keepOrder
	merges map[string]map[string]json.RawMessage // by store and key; nil deletes the key
	ops    []client.Op
	bytes  int
	deep   bool // its only put is sent without a transaction

	names   []entryName // of all changes, in their order
	deletes int
	rev     uint64 // once it has run
}

// mergedEntryBytes bounds what an entry of a merge takes in the log besides its key and value. It also keeps a step
// below the number of keys that a transaction may name.
const mergedEntryBytes = 64

// write plans to give a key its value and its TTL, 0 for none.
func (p *importPlan) write(store, key string, value json.RawMessage, ttlMs int64) {
	value = compactJSON(value)
	old, exists := p.present[store][key]
	differs := !exists || !bytes.Equal(compactJSON(old.Value), value)
	needsPut := ttlMs != 0 || old.ExpiresAt != "" || old.BoundTo != "" // a merge would keep the old TTL and binding
	if len(value) > len(old.Value) {
		p.growing.Keys++
		p.growing.Bytes += len(key) + len(value)
	}
	switch {
	case needsPut, differs && isDeep(value):
		put := client.Op{Do: "put", Store: store, Key: key, Value: value}
		if ttlMs != 0 {
			put.TTLMs = &ttlMs
		}
		p.add(put)
	case differs:
		p.merge(store, key, value)
	}
}

// add plans an operation on one key.
func (p *importPlan) add(op client.Op) {
	step := p.stepFor(op.Store, op.Key, op.Value)
	step.ops = append(step.ops, op)
}

// merge plans to set a key, or to delete it if value is nil.
func (p *importPlan) merge(store, key string, value json.RawMessage) {
	step := p.stepFor(store, key, value)
	setIn(step.merges, store, key, value)
	if value == nil {
		step.deletes++
	}
}

// keepOrder puts the changes so far before all later ones, also within their transaction.
func (p *importPlan) keepOrder() {
	if n := len(p.steps); n > p.pruning {
		last := p.steps[n-1]
		last.first, last.ops = last.txn().Then, nil
		clear(last.merges)
	}
}

// isDeep reports whether the four levels of a transaction would nest a value too deeply.
func isDeep(value json.RawMessage) bool {
	depth, _ := jsontext.Depth(value)
	return depth+4 > maxDepth
}

// stepFor returns the step that takes one more change.
func (p *importPlan) stepFor(store, key string, value json.RawMessage) *importStep {
	size := mergedEntryBytes + len(key) + len(value)
	deep := isDeep(value)
	if n := len(p.steps); n > p.pruning {
		if last := p.steps[n-1]; !last.deep && !deep && last.bytes+size <= openingBytes &&
			len(last.first)+len(last.merges)+len(last.ops) < fsm.MaxOperations {
			last.bytes += size
			last.names = append(last.names, entryName{store, key})
			return last
		}
	}
	step := &importStep{
		merges: map[string]map[string]json.RawMessage{}, bytes: size, deep: deep, names: []entryName{{store, key}},
	}
	p.steps = append(p.steps, step)
	return step
}

// run applies the steps in a session. Writes that lack space wait until after the pruning. The servers check rights before
// limits, so a file with a forbidden key prunes nothing, even in a full room.
func (p *importPlan) run(ctx context.Context, h *client.HTTP, room *client.RoomInfo) error {
	last := slices.Clone(p.steps[:p.pruning])
	for _, step := range p.steps[p.pruning:] {
		err := p.apply(ctx, h, room, step)
		if errors.Is(err, client.ErrLimitExceeded) && p.pruning > 0 {
			last = append(last, step)
		} else if err != nil {
			return err
		}
	}
	for _, step := range last {
		if err := p.apply(ctx, h, room, step); err != nil {
			return err
		}
	}
	return nil
}

func (p *importPlan) apply(ctx context.Context, h *client.HTTP, room *client.RoomInfo, step *importStep) error {
	err := step.send(ctx, h, room)
	if refusal, ok := errors.AsType[*wire.Error](err); ok {
		if key, named := refusal.Details["key"].(string); named {
			refusal.Message = fmt.Sprintf("%q in %q: %s", key, refusal.Details["store"], refusal.Message)
		}
	}
	if err != nil {
		return err
	}
	p.ran = append(p.ran, step)
	p.written += len(step.names) - step.deletes
	p.deleted += step.deletes
	return nil
}

func (s *importStep) send(ctx context.Context, h *client.HTTP, room *client.RoomInfo) error {
	txn, session := s.txn(), client.InSession(room.Session)
	if !s.deep {
		done, err := h.Txn(ctx, room.Room, txn, session)
		if err == nil {
			s.rev = done.Rev
		}
		return err
	}
	put := txn.Then[0]
	opts := []client.WriteOption{session, client.InStore(put.Store)}
	if put.TTLMs != nil {
		opts = append(opts, client.TTL(millis(*put.TTLMs)))
	}
	if put.If != nil {
		opts = append(opts, client.IfRev(*put.If.Rev))
	}
	if peer, bound := jsontext.String(put.Bind); bound {
		opts = append(opts, client.BoundTo(peer))
	}
	done, err := h.Put(ctx, room.Room, put.Key, put.Value, opts...)
	if err == nil {
		s.rev = done.Rev
	}
	return err
}

func (s *importStep) txn() client.Txn {
	ops := slices.Clone(s.first)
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
	return client.Txn{Then: append(ops, s.ops...)}
}
