package disk

import (
	"encoding/binary"
	"errors"
	"slices"
	"sync"

	"github.com/hashicorp/raft"
	bolterrors "go.etcd.io/bbolt/errors"
)

// journaledStore is what raft writes to: its log and its values. Bolt needs two synced writes for a change, the
// journal needs one. So a write returns when it is in the journal, and a goroutine moves many changes at once to
// raft.db. Reads see both.
//
// A journal is read again after a crash, and its records are written to raft.db a second time. This does no harm, with
// one exception: entries that were deleted must not come back. So a deletion first moves all records to raft.db, and
// marks them as records that do not count.
type journaledStore struct {
	db   *checksummedStore
	done chan struct{} // closed when the goroutine has ended

	writing sync.Mutex // held during a write; guards the next two
	journal *journal
	buf     []byte

	marking sync.Mutex // held while the journal's mark is written

	mu      sync.Mutex // guards the rest; never held while the disk works
	changed *sync.Cond // something of the rest has changed
	queue   []*record  // written to the journal and not to raft.db, oldest first
	queued  int        // bytes of the queue
	entries map[uint64]*raft.Log
	values  map[string]*record
	moved   uint64 // number of the last record that is in raft.db
	wanted  uint64 // records up to this one are moved without delay
	full    uint64 // number of the last record in the file that is not being written
	from    uint64 // what the mark says
	paused  bool   // nothing is moved
	moving  bool
	closed  bool
	err     error // of a write; nothing can be written after it

	watch func(what string, write func() error) error // see WatchBackground; nil without one

	commands map[uint64]int // see TakeCommandSizes
}

// openStore takes everything that counts from the journal of the last process to raft.db, and begins a new journal.
func openStore(dir string, db *checksummedStore, journalBytes int64) (*journaledStore, error) {
	if err := replayJournal(dir, db); err != nil {
		return nil, err
	}
	journal, err := openJournal(dir, journalBytes)
	if err != nil {
		return nil, err
	}
	s := &journaledStore{
		db: db, journal: journal, done: make(chan struct{}), entries: map[uint64]*raft.Log{}, values: map[string]*record{},
		moved: journal.next - 1, commands: db.commands,
	}
	s.changed = sync.NewCond(&s.mu)
	if err := db.setJournalFormat(journal.id, journalFormat); err != nil {
		return nil, errors.Join(err, journal.close())
	}
	if err := s.mark(journal.next); err != nil {
		return nil, errors.Join(err, journal.close())
	}
	go s.run()
	return s, nil
}

// store writes records to raft.db.
func (s *checksummedStore) store(records []*record) error {
	var entries []*raft.Log
	values := map[string][]byte{}
	for _, r := range records {
		entries = append(entries, r.entries...)
		if r.key != "" {
			values[r.key] = r.value
		}
	}
	if len(entries) > 0 {
		if err := s.StoreLogs(entries); err != nil {
			return err
		}
	}
	for key, value := range values {
		if err := s.Set([]byte(key), value); err != nil {
			return err
		}
	}
	return nil
}

// StoreLog implements raft.LogStore.
func (s *journaledStore) StoreLog(l *raft.Log) error { return s.StoreLogs([]*raft.Log{l}) }

// StoreLogs implements raft.LogStore.
func (s *journaledStore) StoreLogs(logs []*raft.Log) error {
	entries := make([]*raft.Log, len(logs))
	for i, l := range logs {
		entry := *l
		entry.Extensions = nil
		entries[i] = &entry
	}
	return s.write(&record{entries: entries})
}

// Set implements raft.StableStore.
func (s *journaledStore) Set(key, value []byte) error {
	return s.write(&record{key: string(key), value: slices.Clone(value)})
}

// SetUint64 implements raft.StableStore.
func (s *journaledStore) SetUint64(key []byte, n uint64) error {
	return s.Set(key, binary.BigEndian.AppendUint64(nil, n))
}

// write returns when a record is on the disk.
func (s *journaledStore) write(r *record) error {
	s.writing.Lock()
	defer s.writing.Unlock()
	s.buf = r.encode(s.buf[:0])
	r.size = len(s.buf)
	if int64(r.size) > s.moveBytes() {
		return s.writeLarge(r)
	}
	if !s.journal.fits(r.size) {
		if err := s.turn(); err != nil {
			return err
		}
	}
	if err := s.wait(func() bool { return true }); err != nil { // closed, or an earlier write has failed
		return err
	}
	number, err := s.journal.append(s.buf)
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil {
		s.err = err
		s.changed.Broadcast()
		return err
	}
	r.number = number
	s.queue = append(s.queue, r)
	s.queued += r.size
	for _, l := range r.entries {
		s.entries[l.Index] = l
	}
	if r.key != "" {
		s.values[r.key] = r
	}
	if s.isMoveDue() { // waking the goroutine for each record would delay the caller
		s.changed.Broadcast()
	}
	return nil
}

// isMoveDue reports whether the queue, which is not empty, should be moved now. The caller holds mu.
func (s *journaledStore) isMoveDue() bool {
	return s.closed || s.queue[0].number <= s.wanted || int64(s.queued) >= s.moveBytes() || len(s.queue) >= s.moveRecords()
}

// moveBytes is how much is moved to raft.db at a time. Less costs more transactions, and more makes each of them so
// long that others wait.
func (s *journaledStore) moveBytes() int64 { return s.journal.size / 4 }

// minMoveRecords is the least number of small records that are moved to raft.db together.
const minMoveRecords = 96

// moveRecords is how many records begin a move, however small they are. A move of thousands delays the writes beside it
// by tens of milliseconds. The number differs between nodes, which have the same log and would otherwise all be slow at
// the same moment.
func (s *journaledStore) moveRecords() int { return minMoveRecords + int(s.journal.id%minMoveRecords) }

// writeLarge writes a record to raft.db itself, after those before it.
func (s *journaledStore) writeLarge(r *record) error {
	s.buf = nil // it would stay that large
	if err := s.moveAll(s.journal.next - 1); err != nil {
		return err
	}
	if err := s.db.store([]*record{r}); err != nil {
		return s.fail(err)
	}
	if r.key == "" {
		return nil
	}
	return s.mark(s.journal.next) // after a crash, an older value of the key must not replace this one
}

// turn continues in the journal's other file. It waits until all records of that file are in raft.db.
func (s *journaledStore) turn() error {
	full, other := s.journal.last[s.journal.active], s.journal.last[1-s.journal.active]
	if err := s.wait(func() bool { return s.from > other }); err != nil {
		return err
	}
	s.journal.turn()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.full, s.wanted = full, max(s.wanted, full)
	s.changed.Broadcast()
	return nil
}

// wait waits until a condition holds. It returns an error if nothing can be written any more.
func (s *journaledStore) wait(until func() bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.err == nil && !s.closed && !until() {
		s.changed.Wait()
	}
	if s.closed {
		return bolterrors.ErrDatabaseNotOpen
	}
	return s.err
}

// fail makes all later writes fail.
func (s *journaledStore) fail(err error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.err = err
	s.changed.Broadcast()
	return err
}

// moveAll returns when all records up to one are in raft.db.
func (s *journaledStore) moveAll(number uint64) error {
	s.mu.Lock()
	s.wanted = max(s.wanted, number)
	s.changed.Broadcast()
	s.mu.Unlock()
	return s.wait(func() bool { return s.moved >= number })
}

// mark writes that records below a number do not count. They must be in raft.db.
func (s *journaledStore) mark(from uint64) error {
	s.marking.Lock()
	defer s.marking.Unlock()
	s.mu.Lock()
	known := s.from >= from
	s.mu.Unlock()
	if known {
		return nil
	}
	if err := s.db.setJournalMark(journalMark{s.journal.id, from, s.journal.size}); err != nil {
		return s.fail(err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.from = from
	s.changed.Broadcast()
	return nil
}

// run moves records to raft.db until the store is closed, or a write fails.
func (s *journaledStore) run() {
	defer close(s.done)
	for {
		records, from := s.due()
		if records == nil && from == 0 {
			return
		}
		err := s.watched("move the journal to raft.db", func() error {
			if records != nil {
				return s.db.store(records)
			}
			return s.mark(from)
		})
		s.mu.Lock()
		s.moving = false
		if err != nil {
			s.err = err
		} else {
			s.forget(len(records))
		}
		s.changed.Broadcast()
		s.mu.Unlock()
	}
}

// WatchBackground sets the function that runs the writes for which nobody waits, so that it can notice one that hangs.
func (s *journaledStore) WatchBackground(run func(what string, write func() error) error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.watch = run
}

func (s *journaledStore) watched(what string, write func() error) error {
	s.mu.Lock()
	watch := s.watch
	s.mu.Unlock()
	if watch == nil {
		return write()
	}
	return watch(what, write)
}

// due waits for work and returns it: records to be moved, or the first record that counts when the full file can be
// used again. It returns neither when there is nothing more to come.
func (s *journaledStore) due() (records []*record, from uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		switch {
		case s.err != nil || s.closed && len(s.queue) == 0:
			return nil, 0
		case s.paused:
		case s.moved >= s.full && s.from <= s.full:
			s.moving = true
			return nil, s.full + 1
		case len(s.queue) == 0:
		case s.isMoveDue():
			s.moving = true
			size := 0
			for _, r := range s.queue {
				if size += r.size; len(records) > 0 && int64(size) > s.moveBytes() {
					break
				}
				records = append(records, r)
			}
			return records, 0
		}
		s.changed.Wait()
	}
}

// forget removes the first n records from the queue: raft.db has them.
func (s *journaledStore) forget(n int) {
	for _, r := range s.queue[:n] {
		for _, l := range r.entries {
			if s.entries[l.Index] == l {
				delete(s.entries, l.Index)
			}
		}
		if s.values[r.key] == r {
			delete(s.values, r.key)
		}
		s.queued -= r.size
		s.moved = r.number
	}
	s.queue = slices.Delete(s.queue, 0, n)
}

// DeleteRange implements raft.LogStore. Other writes go on meanwhile.
func (s *journaledStore) DeleteRange(first, last uint64) error {
	s.TakeCommandSizes() // other entries may take the place of these
	s.writing.Lock()
	end := s.journal.next - 1
	s.writing.Unlock()
	if err := s.moveAll(end); err != nil {
		return err
	}
	if err := s.mark(end + 1); err != nil {
		return err
	}
	if err := s.db.DeleteRange(first, last); err != nil {
		return s.fail(err)
	}
	return nil
}

// TakeCommandSizes returns the sizes of commands that were in the log when it was opened, by index, so that a node need
// not read them again. Any of them may be missing, and later calls return nil.
func (s *journaledStore) TakeCommandSizes() map[uint64]int {
	s.mu.Lock()
	defer s.mu.Unlock()
	sizes := s.commands
	s.commands = nil
	return sizes
}

// FirstIndex implements raft.LogStore.
func (s *journaledStore) FirstIndex() (uint64, error) {
	s.mu.Lock()
	var queued uint64
	if i := slices.IndexFunc(s.queue, hasEntries); i >= 0 {
		queued = s.queue[i].entries[0].Index
	}
	s.mu.Unlock()
	stored, err := s.db.FirstIndex() // after the queue, so that no entry is missed on its way
	if stored == 0 || queued != 0 && queued < stored {
		return queued, err
	}
	return stored, err
}

// LastIndex implements raft.LogStore.
func (s *journaledStore) LastIndex() (uint64, error) {
	s.mu.Lock()
	for _, r := range slices.Backward(s.queue) {
		if hasEntries(r) {
			s.mu.Unlock()
			return r.entries[len(r.entries)-1].Index, nil
		}
	}
	s.mu.Unlock()
	return s.db.LastIndex()
}

func hasEntries(r *record) bool { return len(r.entries) > 0 }

// GetLog implements raft.LogStore.
func (s *journaledStore) GetLog(index uint64, l *raft.Log) error {
	s.mu.Lock()
	entry := s.entries[index]
	s.mu.Unlock()
	if entry == nil {
		return s.db.GetLog(index, l)
	}
	*l = *entry
	return nil
}

// Get implements raft.StableStore.
func (s *journaledStore) Get(key []byte) ([]byte, error) {
	s.mu.Lock()
	r := s.values[string(key)]
	s.mu.Unlock()
	if r == nil {
		return s.db.Get(key)
	}
	return slices.Clone(r.value), nil
}

// GetUint64 implements raft.StableStore.
func (s *journaledStore) GetUint64(key []byte) (uint64, error) {
	value, err := s.Get(key)
	if err != nil {
		return 0, err
	}
	return toNumber(s.db.path, key, value)
}

// pause waits until nothing is being moved to raft.db, and keeps it so until resume is called.
func (s *journaledStore) pause() (resume func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.paused = true
	for s.moving {
		s.changed.Wait()
	}
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.paused = false
		s.changed.Broadcast()
	}
}

// Close moves everything to raft.db, which then does without the journal.
func (s *journaledStore) Close() error {
	s.writing.Lock()
	defer s.writing.Unlock()
	s.mu.Lock()
	s.closed = true
	s.changed.Broadcast()
	s.mu.Unlock()
	<-s.done
	err := s.err
	if err == nil {
		err = s.db.setJournalMark(journalMark{})
	}
	return errors.Join(err, s.journal.close(), s.db.Close())
}
