package roomfile

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"conclave/client"
	"conclave/client/wire"
	"conclave/fsm"
	"conclave/internal/jsontext"
)

const (
	// requestBytes is how much content one request carries.
	requestBytes = 1 << 20
	// These bound what an entry takes in the log besides its key and value: when it opens a session, and in a merge. The
	// latter also keeps a step below the number of keys that a transaction may name.
	openingEntryBytes, mergedEntryBytes = 256, 64
)

// plan has the changes to a room, in transactions that the servers accept.
type plan struct {
	writes  []*step
	prunes  []*step    // of an import that is not atomic, and should have deleted nothing if it fails
	growing fsm.Extent // the entries that are new or larger
	ran     []*step    // in their order
}

// step is one transaction.
type step struct {
	changes []change
	sent    time.Time
	rev     uint64 // once it has run
}

// change is an operation on one key. Without Do, it is part of a merge, and deletes the key if it has no Value.
type change struct {
	Do, Store, Key string
	Value          json.RawMessage
	ttlMs          int64
	boundTo        string
	ifRev          *uint64
	grows          bool
}

type entryName struct{ store, key string }

// mergeName identifies one of the merges of a step.
type mergeName struct {
	store string
	grows bool
}

// newPlan plans to write what differs from the file, and returns the room's content after that. Changes that free space
// come first, so that the room exceeds no limit on the way.
func (f *filler) newPlan(file *File, present entries) (p *plan, after map[string]map[string]json.RawMessage) {
	p, after = new(plan), map[string]map[string]json.RawMessage{}
	var pruned, shrinking, growing []change
	for store, keys := range present {
		for key, e := range keys {
			if f.Prune && e.BoundTo == "" && file.Stores[store][key] == nil {
				pruned = append(pruned, change{Store: store, Key: key})
			} else {
				setIn(after, store, key, e.Value)
			}
		}
	}
	for store, key := range file.keys() {
		old, value := present[store][key], compactJSON(file.Stores[store][key])
		setIn(after, store, key, value)
		c := change{Store: store, Key: key, Value: value, ttlMs: file.TTLMs[store][key], grows: len(value) > len(old.Value)}
		ends := c.ttlMs != 0 || old.ExpiresAt != "" || old.BoundTo != ""
		if c.ttlMs != 0 || isDeep(value) {
			c.Do = "put"
		}
		if c.grows {
			growing = append(growing, c)
			p.growing.Keys++
			p.growing.Bytes += len(key) + len(value)
		} else if ends || !bytes.Equal(compactJSON(old.Value), value) {
			shrinking = append(shrinking, c)
		}
	}
	all := slices.Concat(pruned, shrinking, growing)
	p.writes = divide(all)
	if len(p.writes) > 1 && len(pruned) > 0 && f.Backup == nil {
		p.prunes, p.writes = divide(pruned), divide(all[len(pruned):])
	}
	return p, after
}

// divide puts changes into steps, in their order.
func divide(changes []change) (steps []*step) {
	size, ops, merges := 0, 0, map[mergeName]bool{}
	for _, c := range changes {
		name, more := mergeName{c.Store, c.grows}, mergedEntryBytes+len(c.Key)+len(c.Value)
		if isDeep(c.Value) {
			more = requestBytes // it is sent alone
		}
		if steps == nil || size+more > requestBytes || ops == fsm.MaxOperations {
			steps, size, ops = append(steps, new(step)), 0, 0
			clear(merges)
		}
		last := steps[len(steps)-1]
		last.changes, size = append(last.changes, c), size+more
		if c.Do != "" || !merges[name] {
			ops++
		}
		merges[name] = merges[name] || c.Do == ""
	}
	return steps
}

func changesOf(steps []*step) (all []change) {
	for _, s := range steps {
		all = append(all, s.changes...)
	}
	return all
}

// isDeep reports whether the four levels of a transaction would nest a value too deeply.
func isDeep(value json.RawMessage) bool {
	depth, _ := jsontext.Depth(value)
	return depth+4 > maxDepth
}

// run applies the steps in a session. Writes that lack space wait until after the pruning. The servers check rights before
// limits, so a file with a forbidden key prunes nothing, even in a full room.
func (f *filler) run(ctx context.Context, p *plan) error {
	queue := slices.Concat(p.writes, p.prunes)
	for i := 0; i < len(queue); i++ {
		err := f.send(ctx, queue[i])
		switch {
		case err == nil:
			p.ran = append(p.ran, queue[i])
		case errors.Is(err, client.ErrLimitExceeded) && i < len(p.writes) && len(p.prunes) > 0:
			queue = append(queue, queue[i])
		default:
			return err
		}
	}
	return nil
}

func (f *filler) send(ctx context.Context, s *step) error {
	s.sent = time.Now()
	c, session := s.changes[0], client.InSession(f.Session.Session)
	if !isDeep(c.Value) {
		txn := f.h.Txn
		if len(f.Guard.Held) > 0 {
			txn = f.Guard.Txn
		}
		done, err := txn(ctx, f.Room, s.txn(), session)
		if err == nil {
			s.rev = done.Rev
		}
		return err
	}
	opts := []client.WriteOption{session, client.InStore(c.Store)}
	if c.ttlMs != 0 {
		opts = append(opts, client.TTL(millis(c.ttlMs)))
	}
	if c.ifRev != nil {
		opts = append(opts, client.IfRev(*c.ifRev))
	}
	if c.boundTo != "" {
		opts = append(opts, client.BoundTo(c.boundTo))
	}
	done, err := f.h.Put(ctx, f.Room, c.Key, c.Value, opts...)
	if err == nil {
		s.rev = done.Rev
	}
	return err
}

// txn puts each merge at the place of its first change.
func (s *step) txn() (t client.Txn) {
	places, sets, deletes := map[mergeName]int{}, map[mergeName]map[string]any{}, map[mergeName][]string{}
	for _, c := range s.changes {
		name := mergeName{c.Store, c.grows}
		if c.Do != "" {
			t.Then = append(t.Then, c.op())
			continue
		}
		if sets[name] == nil {
			places[name], sets[name] = len(t.Then), map[string]any{}
			t.Then = append(t.Then, client.Op{})
		}
		if c.Value == nil {
			deletes[name] = append(deletes[name], c.Key)
		} else {
			sets[name][c.Key] = c.Value
		}
	}
	for name, at := range places {
		t.Then[at] = client.MergeOp(sets[name], deletes[name]...)
		t.Then[at].Store, t.Then[at].AsPut = name.store, true
	}
	return t
}

func (c change) op() client.Op {
	op := client.Op{Do: c.Do, Store: c.Store, Key: c.Key, Value: c.Value}
	if c.ttlMs != 0 {
		op.TTLMs = &c.ttlMs
	}
	if c.ifRev != nil {
		op.If = &wire.If{Rev: c.ifRev}
	}
	if c.boundTo != "" {
		op.Bind, _ = json.Marshal(c.boundTo) // a string
	}
	return op
}
