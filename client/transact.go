package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"conclave/client/wire"
)

// maxSteps is the most conditions of a transaction, and the most operations of each branch.
const maxSteps = 128

// Tx is a transaction while the function that was given to Transact runs. It is not valid after the
// function has returned. Goroutines may share it, and their calls then run one at a time.
type Tx struct {
	*txRun
	room    roomAccess
	name    string              // of the room in conditions and operations: "" for that of the transaction
	options wire.TxnRoom        // of Tx.Room
	read    map[lockName]*Entry // read by this run
	order   []lockName          // of read
	written map[lockName]*Entry // by this run; nil: deleted
	lists   []*listing          // read by this run
	cleared []listing           // the prefixes that this run deletes; they have no entries
}

// txRun is one run of a transaction's function, in all of its rooms.
type txRun struct {
	// busy guards the run and its rooms. A read holds it during its request, so a mutex would stall testing/synctest.
	busy chan struct{}

	rooms []*Tx   // the first is that of the transaction
	known txReads // by the run before
	ops   []Op
	err   error // the first write that could not be made
	stale bool  // a key was read with Stale
	over  bool  // the function has returned

	usesKnown bool
	readRevs  []uint64 // for each response that this run has read from, its revision, or 0 if that is unknown
}

// txReads are keys and lists as they were at one revision.
type txReads struct {
	rev   uint64
	keys  map[txKey]*Entry   // nil: absent
	lists map[txKey]*listing // by their prefixes
}

// useKnown notes that the run reads from the response to the last commit.
func (run *txRun) useKnown() {
	if !run.usesKnown {
		run.usesKnown, run.readRevs = true, append(run.readRevs, run.known.rev)
	}
}

func (run *txRun) lock()   { run.busy <- struct{}{} }
func (run *txRun) unlock() { <-run.busy }

// txKey is a key in one of a transaction's rooms: see Tx.name.
type txKey struct {
	room string
	lockName
}

// enter adds a room to the run.
func (run *txRun) enter(room roomAccess) *Tx {
	tx := &Tx{txRun: run, room: room, read: map[lockName]*Entry{}, written: map[lockName]*Entry{}}
	if len(run.rooms) > 0 {
		tx.name = room.Name()
	}
	if refused, ok := room.(refusedRoom); ok && run.err == nil {
		run.err = refused.err
	}
	run.rooms = append(run.rooms, tx)
	return tx
}

// Transact changes several keys, or one, depending on what they are. It runs the function, which
// reads and writes through tx. Then it applies all its writes at one revision, but only if nothing
// that the function has read was changed meanwhile; that a key did not exist counts as well. If
// something was changed, it runs the function again.
//
// So no change of anybody is lost, and the function needs no locks. It must have no effects besides
// its writes, because it may run several times: choose ids and times before. The attempts end when
// one is applied or ctx ends. From the third conflict on there is a random pause before the next.
// If conflicts last until the deadline, it waits up to 2 s for the response to its last attempt, so that
// the outcome is known. Then the error also matches ErrConflict.
//
// Transact returns the revision of the transaction, or that of its reads if it writes nothing. If the function returns
// an error, nothing is written, and Transact returns that error. If a condition that a write has of its own (IfAbsent,
// say) fails, nothing is written, and the error is ErrConflict. At most 128 keys or lists can be read,
// and at most 128 writes made. A transaction that reads a list gives up with ErrConflict after 20 attempts.
func Transact(ctx context.Context, room *Room, f func(tx *Tx) error) (rev uint64, err error) {
	return transact(ctx, room, room.Txn, false, f)
}

// roomAccess is what a transaction reads a room through: a *Room or an *httpRoom.
type roomAccess interface {
	Name() string
	// getWithRev is Get, and also returns the room's revision at the read, or 0 if the response does not have it.
	getWithRev(ctx context.Context, key string, opts []ReadOption) (*Entry, uint64, error)
	listAll(ctx context.Context, opts ...ListOption) (*Entries, error)
}

// txnFunc sends a transaction, as Room.Txn does.
type txnFunc func(context.Context, Txn) (*TxnResult, error)

// transact is Transact for any room. If fenced is set, txn adds the fence of a lock.
func transact(
	ctx context.Context, room roomAccess, txn txnFunc, fenced bool, f func(tx *Tx) error,
) (rev uint64, err error) {
	var known txReads
	contended, maxReads := false, maxSteps
	if _, joined := room.(*Room); joined && fenced {
		maxReads-- // the fence is a condition too
	}
	defer func() {
		if contended {
			err = explainContention(ctx, err)
		}
	}()
	for conflicts := 1; ; conflicts++ {
		begun := time.Now()
		tx := (&txRun{busy: make(chan struct{}, 1), known: known}).enter(room)
		given := f(tx)
		tx.lock()
		tx.over = true
		tx.unlock()
		if given == nil {
			given = tx.err
		}
		// Keys that were read one after the other may never have had these values at the same time, and a stale read
		// may be outdated. One linearizable read needs no confirmation, which on a busy key would fail each time.
		isConsistent := len(tx.readRevs) < 2 && !tx.stale
		switch {
		case given != nil && isConsistent:
			return 0, given
		case given != nil:
			tx.ops = nil // the error may come from inconsistent reads, so confirm them without writing
		case isConsistent && len(tx.ops) == 0 && len(tx.readRevs) == 1 && tx.readRevs[0] != 0:
			namesSession := slices.ContainsFunc(tx.rooms, func(in *Tx) bool { return in.options.Session != "" })
			if fenced || namesSession {
				if _, err := txn(ctx, Txn{Rooms: tx.roomOptions()}); err != nil {
					return 0, err
				}
			}
			return tx.readRevs[0], nil
		}
		known, err = tx.commit(ctx, txn, maxReads)
		switch {
		case given != nil && (err != nil || known.keys == nil):
			return 0, given
		case err != nil || known.keys == nil:
			return known.rev, err
		}
		if !contended {
			contended, txn = true, withOvertime(txn)
		}
		listed := slices.IndexFunc(tx.rooms, func(in *Tx) bool { return len(in.lists) > 0 })
		if listed >= 0 && conflicts >= maxListConflicts {
			return 0, wire.Errorf(wire.Conflict, "transact: the keys under %q, or other keys that the function reads, keep "+
				"changing; stop the writers first, for example with a while condition in the policy",
				tx.rooms[listed].lists[0].prefix)
		}
		if pause := conflictPause(conflicts, time.Since(begun)); pause > 0 {
			if len(tx.ops) > 0 { // after the pause it would be old, and so the next conflict
				known = txReads{}
			}
			if err := sleep(ctx, pause); err != nil {
				return 0, &InterruptedError{Do: "transact", Err: err}
			}
		}
	}
}

// conflictPause is the pause after the n-th conflict. Two conflicts are bad luck. After that there
// may be many that compete, and pauses let each of them get through. So they are random, and in
// proportion to what an attempt took, up to half a second.
func conflictPause(n int, took time.Duration) time.Duration {
	if n < 3 {
		return 0
	}
	return rand.N(min(took*time.Duration(n), 500*time.Millisecond) + 1)
}

// commit applies the writes if everything that was read is as it was; then now has only the revision. Otherwise now has
// the keys that were read as they are now.
func (run *txRun) commit(ctx context.Context, txn txnFunc, maxReads int) (now txReads, err error) {
	t := Txn{Then: run.ops, Rooms: run.roomOptions()}
	for _, tx := range run.rooms {
		tx.checkReads(&t)
	}
	switch {
	case len(t.If) > maxReads:
		return now, wire.Errorf(wire.BadRequest, "transact: the function has read %d keys or lists, but may read at "+
			"most %d; Entries reads all keys with a prefix as one list", len(t.If), maxReads)
	case len(t.Then) > maxSteps:
		return now, wire.Errorf(wire.BadRequest, "transact: the function has made %d writes, but may make at most %d",
			len(t.Then), maxSteps)
	}
	if len(t.Then) == 0 && len(t.Else) > 0 && len(t.If) > len(t.Else) {
		return run.confirmLists(ctx, txn, t)
	}
	result, err := txn(ctx, t)
	switch {
	case err != nil:
		return now, err
	case result.Applied:
		return txReads{rev: result.Rev}, nil
	}
	return readsOf(t.Else, result)
}

// readsOf returns the results of operations that are all gets.
func readsOf(gets []Op, result *TxnResult) (txReads, error) {
	now := txReads{rev: result.Rev, keys: make(map[txKey]*Entry, len(gets))}
	for i, get := range gets {
		if result.Results[i].Entry == nil {
			continue // changed again, so the next run has to read it
		}
		var e *Entry
		if err := json.Unmarshal(result.Results[i].Entry, &e); err != nil {
			return txReads{}, fmt.Errorf("response to txn: %w", err)
		}
		now.keys[txKey{get.Room, lockName{get.Store, get.Key}}] = e
	}
	return now, nil
}

// checkReads adds the conditions that what was read in this room is unchanged, and otherwise reads its keys again.
func (tx *Tx) checkReads(t *Txn) {
	for _, k := range tx.order {
		unchanged := RevIs(k.key, revOf(tx.read[k]))
		unchanged.Room, unchanged.Store = tx.name, k.store
		t.If = append(t.If, unchanged)
		t.Else = append(t.Else, Op{Do: "get", Room: tx.name, Store: k.store, Key: k.key})
	}
	for _, l := range tx.lists {
		unchanged := PrefixIs(l.prefix, len(l.entries), l.rev)
		unchanged.Room, unchanged.Store = tx.name, l.store
		t.If = append(t.If, unchanged)
	}
}

// revOf returns the revision of an entry, which is 0 for an absent one.
func revOf(e *Entry) uint64 {
	if e == nil {
		return 0
	}
	return e.Rev
}

// Get reads an entry, as Room.Get does. If the transaction has written the key before, it returns
// what was written, an entry with nothing but Key and Value. Entries reads a list.
func (tx *Tx) Get(ctx context.Context, key string, opts ...ReadOption) (*Entry, error) {
	q := newRead("get", key, opts)
	if q.err != nil {
		return nil, q.err
	}
	tx.lock()
	defer tx.unlock()
	k := lockName{storeName(q.Store), key}
	e, done := tx.written[k]
	if done = done || tx.hasCleared(k); !done {
		e, done = tx.read[k]
	}
	if l := tx.listingOf(k); !done && l != nil {
		e, done = l.entries[key], true
	}
	if !done {
		if e, done = tx.known.keys[txKey{tx.name, k}]; !done {
			tx.stale = tx.stale || q.Consistency == "stale"
			found, rev, err := tx.room.getWithRev(ctx, key, append(slices.Clip(opts), tx.readOption()))
			if err != nil && !errors.Is(err, ErrNotFound) {
				return nil, err
			}
			e, tx.readRevs = found, append(tx.readRevs, rev)
		} else {
			tx.useKnown()
		}
		tx.read[k] = e
		tx.order = append(tx.order, k)
	}
	if e == computedEntry {
		return nil, errComputed(key)
	}
	if e == nil {
		return nil, notFound(k.store, key)
	}
	copied := *e
	copied.Value = slices.Clone(e.Value)
	return &copied, nil
}

// Put sets the value of a key when the transaction is applied, as Room.Put does. It returns an
// error only if the value cannot be encoded or an option is wrong; then Transact does not write
// anything.
func (tx *Tx) Put(key string, value any, opts ...WriteOption) error {
	return tx.write(putOp(key, value), opts)
}

// Delete deletes a key when the transaction is applied. If the key does not exist, that is no
// error.
func (tx *Tx) Delete(key string, opts ...WriteOption) error {
	return tx.write(operation{Op: DeleteOp(key)}, opts)
}

func (tx *Tx) write(op operation, opts []WriteOption) error {
	tx.lock()
	defer tx.unlock()
	if tx.over {
		return wire.Errorf(wire.BadRequest, "%s %q: the function that was given to Transact has returned", op.Do, op.Key)
	}
	c, err := newChange(op, opts)
	if err == nil {
		err = cmp.Or(c.request.refuseInRoom(), c.checkUnder(tx.room))
	}
	if err != nil {
		if tx.err == nil {
			tx.err = err
		}
		return err
	}
	c.Room = tx.name
	tx.ops = append(tx.ops, c.Op)
	if op.Prefix != nil {
		tx.clear(storeName(c.Store), *op.Prefix)
		return nil
	}
	var e *Entry
	if op.Do == "put" {
		e = &Entry{Key: op.Key, Value: op.Value}
	} else if op.Do != "delete" {
		e = computedEntry
	}
	tx.written[lockName{storeName(c.Store), op.Key}] = e
	return nil
}
