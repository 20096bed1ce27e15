package consensus

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"

	"github.com/hashicorp/raft"
)

// keptEntries is how many written entries stay in memory. It is enough for the followers of a busy leader, and little
// memory even if each entry has the maximum size.
const keptEntries = 64

// raftLog is the log as raft sees it. It has one list of all entries of the store. From that list it serves the newest
// entries, knows the latest configuration, and bounds the log in bytes (log_size.go).
//
// While the node leads, it writes commands to the disk in the background, so that the followers write them at the same
// time.
//
// Why: raft writes an entry to the leader's log first, and only then sends it. A write would take two fsyncs, one
// after the other. Here StoreLogs returns at once on a leader, raft sends the entry, and all disks write it
// together.
//
// Why it is safe: raft counts the leader's own copy at once, so it may call an entry committed before a majority has
// it on the disk. Nobody may act on that before the leader's own copy is on the disk too. Therefore:
//
//   - the leader's state machine waits for the disk before it applies an entry (durableMachine);
//   - the leader tells its followers of no commit beyond its own disk (transport.limitCommit), and promises none
//     (transport.promise).
//
// So an entry has an effect only when a majority has it on the disk. An entry that was sent, and is lost with the
// leader, is like any other entry that was not committed.
//
// Only commands are written in the background. Before raft changes the membership or begins a term, StoreLogs waits
// until everything is on the disk.
//
// Only raft's main goroutine stores entries and truncates the end of the log.
type raftLog struct {
	store   raft.LogStore
	dog     *watchdog
	leads   func() bool
	synced  func()        // called after each write in the background, with mu held; may be nil
	applied func() uint64 // the index up to which the log was applied
	stopped func() bool   // whether raft has been shut down; may be nil

	mu      sync.Mutex
	changed *sync.Cond // a write in the background has ended
	entries []listed   // ascending; a snapshot from the leader leaves a gap
	pending uint64     // the first entry that is not on the disk, 0 if all are. Unless failed, the goroutine write runs
	failed  error      // why that entry could not be written; nothing is written after it

	config    uint64 // index of the latest configuration, committed or not
	oldConfig uint64 // index of the latest one that only a snapshot has

	sizeLimit
}

// listed is what the log knows of an entry.
type listed struct {
	index  uint64
	entry  *raft.Log // nil if only the store has it
	bytes  int32
	config bool
}

// openLog lists a whole store. The newest snapshot ends at covered. The caller sets leads and applied.
func openLog(store raft.LogStore, dog *watchdog, maxBytes int64, covered uint64) (*raftLog, error) {
	l := &raftLog{store: store, dog: dog, sizeLimit: newSizeLimit(maxBytes)}
	l.changed = sync.NewCond(&l.mu)
	if s, ok := store.(backgroundWriter); ok {
		s.WatchBackground(dog.background)
	}
	var sizes map[uint64]int
	if s, ok := store.(interface{ TakeCommandSizes() map[uint64]int }); ok {
		sizes = s.TakeCommandSizes()
	}
	known := func(index uint64) bool {
		size, ok := sizes[index]
		if ok {
			l.entries = append(l.entries, listed{index: index, bytes: int32(size)})
		}
		return ok
	}
	err := scanUnless(known, l, func(e *raft.Log) bool {
		l.list(e)
		return true
	})
	l.recount(covered)
	return l, err
}

// backgroundWriter is a store that writes on after its methods have returned.
type backgroundWriter interface {
	WatchBackground(run func(what string, write func() error) error)
}

// Scan calls f for the entries of a store in their order, until f returns false.
func Scan(store raft.LogStore, f func(*raft.Log) bool) error {
	return scanUnless(func(uint64) bool { return false }, store, f)
}

// scanUnless is like Scan, but does not read the entries for which skip returns true.
func scanUnless(skip func(index uint64) bool, store raft.LogStore, f func(*raft.Log) bool) error {
	first, err := store.FirstIndex()
	if err != nil {
		return err
	}
	last, err := store.LastIndex()
	if err != nil {
		return err
	}
	for i := first; i > 0 && i <= last; i++ {
		if skip(i) {
			continue
		}
		e := new(raft.Log)
		switch err := store.GetLog(i, e); {
		case errors.Is(err, raft.ErrLogNotFound): // the gap before a snapshot
		case err != nil:
			return fmt.Errorf("read log entry %d: %w", i, err)
		case !f(e):
			return nil
		}
	}
	return nil
}

// StoreLog implements raft.LogStore.
func (l *raftLog) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

// StoreLogs stores entries. If this node leads and all of them are commands, it returns at once; otherwise it returns
// when all entries are on the disk.
func (l *raftLog) StoreLogs(entries []*raft.Log) error {
	async := len(entries) > 0 && l.leads()
	for _, e := range entries {
		async = async && e.Type == raft.LogCommand
	}
	if !async {
		if err := l.flush(); err != nil {
			return err
		}
		if err := l.append(entries); err != nil {
			return err
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.failed != nil {
		return l.failed
	}
	if async && l.pending == 0 {
		l.pending = entries[0].Index
		go l.write()
	}
	for _, e := range entries {
		l.list(e)
		l.count(len(e.Data))
	}
	return nil
}

func (l *raftLog) append(entries []*raft.Log) error {
	return l.dog.write("append to the log", func() error { return l.store.StoreLogs(entries) })
}

// find returns the position of an index in entries, or that of the next higher one. The caller holds mu.
func (l *raftLog) find(index uint64) (at int, found bool) {
	return slices.BinarySearchFunc(l.entries, index, func(e listed, index uint64) int {
		return cmp.Compare(e.index, index)
	})
}

// after returns the position of the first entry after an index. The caller holds mu.
func (l *raftLog) after(index uint64) int {
	at, _ := l.find(index + 1)
	return at
}

// list puts an entry into the list, and lets old ones leave the memory. The caller holds mu.
func (l *raftLog) list(e *raft.Log) {
	item := listed{e.Index, e, int32(len(e.Data)), e.Type == raft.LogConfiguration}
	l.entries = slices.Replace(l.entries, l.after(e.Index-1), l.after(e.Index), item)
	if item.config {
		l.config = max(l.config, e.Index)
	}
	written := len(l.entries)
	if l.pending != 0 {
		written = l.after(l.pending - 1)
	}
	for i := written - keptEntries - 1; i >= 0 && l.entries[i].entry != nil; i-- {
		l.entries[i].entry = nil
	}
}

var errLogLost = errors.New("an earlier entry could not be written")

// write stores the pending entries. Entries that arrive during a write are stored together by the next one.
func (l *raftLog) write() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for l.pending != 0 && l.failed == nil {
		var batch []*raft.Log
		for _, e := range l.entries[l.after(l.pending-1):] {
			batch = append(batch, e.entry)
		}
		l.mu.Unlock()
		err := l.append(batch)
		l.mu.Lock()
		switch next := l.after(batch[len(batch)-1].Index); {
		case err != nil: // the watchdog stops the node
			l.failed = errors.Join(errLogLost, err)
		case next < len(l.entries):
			l.pending = l.entries[next].index
		default:
			l.pending = 0
		}
		l.changed.Broadcast()
		if l.synced != nil {
			l.synced()
		}
	}
}

// err returns the error of the write that failed, nil if none has.
func (l *raftLog) err() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.failed
}

// flush waits until all entries are on the disk.
func (l *raftLog) flush() error {
	l.awaitDurable(math.MaxUint64)
	return l.err()
}

// awaitDurable waits until all entries up to index are on this node's disk. It returns false if a write has failed
// and they never will be.
func (l *raftLog) awaitDurable(index uint64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for l.pending != 0 && l.pending <= index {
		if l.failed != nil {
			return false
		}
		l.changed.Wait()
	}
	return true
}

// durableIndex returns the index up to which all entries are on this node's disk; math.MaxUint64 if none is pending.
func (l *raftLog) durableIndex() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.pending == 0 {
		return math.MaxUint64
	}
	return l.pending - 1
}

// GetLog implements raft.LogStore.
func (l *raftLog) GetLog(index uint64, to *raft.Log) error {
	l.mu.Lock()
	if at, found := l.find(index); found && l.entries[at].entry != nil {
		defer l.mu.Unlock()
		*to = *l.entries[at].entry
		return nil
	}
	l.mu.Unlock()
	return l.dog.read(l.store.GetLog(index, to))
}

// FirstIndex implements raft.LogStore.
func (l *raftLog) FirstIndex() (uint64, error) {
	l.mu.Lock()
	pending := l.pending
	l.mu.Unlock()
	first, err := l.store.FirstIndex()
	return cmp.Or(first, pending), l.dog.read(err)
}

// LastIndex implements raft.LogStore.
func (l *raftLog) LastIndex() (uint64, error) {
	l.mu.Lock()
	if l.pending != 0 {
		defer l.mu.Unlock()
		return l.entries[len(l.entries)-1].index, nil
	}
	l.mu.Unlock()
	last, err := l.store.LastIndex()
	return last, l.dog.read(err)
}

// DeleteRange implements raft.LogStore. Entries that a snapshot has replaced are deleted while newer ones are written.
// first is 0 if the log was empty when raft looked.
func (l *raftLog) DeleteRange(first, last uint64) error {
	first = max(first, 1) // raft.InmemStore computes first-1
	if !l.awaitDurable(last) {
		return l.err()
	}
	if l.isCompaction(first, last) {
		return l.compact(first, last)
	}
	l.unlist(first, last)
	return l.dog.write("delete from the log", func() error { return l.store.DeleteRange(first, last) })
}

// unlist removes entries from the list.
func (l *raftLog) unlist(first, last uint64) {
	applied := l.applied()
	l.mu.Lock()
	defer l.mu.Unlock()
	from, _ := l.find(first)
	to := max(from, l.after(last))
	for _, e := range l.entries[from:to] {
		if e.config && e.index <= applied { // a snapshot has it, so it stays in force; a newer leader replaces others
			l.oldConfig = max(l.oldConfig, e.index)
		}
	}
	l.entries = slices.Delete(l.entries, from, to)
	l.findConfig()
}

// restored notes the configuration of a snapshot that raft has restored. It replaces all configurations up to the
// snapshot: they may come from an old leader.
func (l *raftLog) restored(snapshot *raft.SnapshotMeta) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range l.after(snapshot.Index) {
		l.entries[i].config = false
	}
	l.oldConfig = snapshot.ConfigurationIndex
	l.findConfig()
}

// findConfig sets config after entries have gone. The caller holds mu.
func (l *raftLog) findConfig() {
	l.config = l.oldConfig
	for _, e := range l.entries {
		if e.config {
			l.config = max(l.config, e.index)
		}
	}
}

// latestConfig returns the index of the latest configuration, committed or not. Raft does not tell it, and a counter of
// our own would not be the index that raft compares.
func (l *raftLog) latestConfig() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.config
}
