package disk

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"conclave/internal/tier"
)

// machine is a computer whose power or disk fails at a random write. It sees each write to the journal and each
// transaction of raft.db.
type machine struct {
	mu    sync.Mutex
	rng   *rand.Rand
	left  int  // writes until the next failure
	off   bool // the power is off: nothing reaches the disk
	stays bool // the next failure is an error of the disk, and the power stays on
}

var errFailed = errors.New("the machine has failed")

// write does a write, or part of it if the machine fails.
func (m *machine) write(all, part func() error) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.off {
		return errFailed
	}
	if m.left--; m.left != 0 {
		return all()
	}
	m.off = !m.stays
	return errors.Join(errFailed, part())
}

// failingFile is a file of the journal. Of a write that fails, any of the sectors may be on the disk.
type failingFile struct {
	journalFile
	m *machine
}

func (f *failingFile) WriteAt(p []byte, at int64) (n int, err error) {
	err = f.m.write(func() (err error) {
		n, err = f.journalFile.WriteAt(p, at)
		return err
	}, func() error {
		kept := f.m.rng.IntN(5) // of four sectors
		for i := 0; i < len(p); i += sectorSize {
			if f.m.rng.IntN(4) < kept {
				if _, err := f.journalFile.WriteAt(p[i:i+sectorSize], at+int64(i)); err != nil {
					return err
				}
			}
		}
		return nil
	})
	return n, err
}

// failingBolt is raft.db. A transaction is on the disk or not, also if it fails.
type failingBolt struct {
	boltStore
	m *machine
}

func (b *failingBolt) transact(do func() error) error {
	b.m.mu.Lock()
	slow := b.m.rng.IntN(16) == 0
	b.m.mu.Unlock()
	if slow { // others write meanwhile
		time.Sleep(100 * time.Microsecond)
	}
	return b.m.write(do, func() error {
		if b.m.rng.IntN(2) == 0 {
			return nil
		}
		return do()
	})
}

func (b *failingBolt) StoreLogs(l []*raft.Log) error {
	return b.transact(func() error { return b.boltStore.StoreLogs(l) })
}

func (b *failingBolt) DeleteRange(first, last uint64) error {
	return b.transact(func() error { return b.boltStore.DeleteRange(first, last) })
}

func (b *failingBolt) Set(key, value []byte) error {
	return b.transact(func() error { return b.boltStore.Set(key, value) })
}

// start opens a folder's stores, as often as the machine fails meanwhile.
func (m *machine) start(dir string) (*journaledStore, error) {
	for {
		m.mu.Lock()
		m.off, m.left, m.stays = false, 1+m.rng.IntN(80), m.rng.IntN(4) == 0
		if m.rng.IntN(4) == 0 {
			m.left = 1 + m.rng.IntN(5)
		}
		m.mu.Unlock()
		db, err := openDB(dir, 0)
		if err != nil {
			return nil, err
		}
		db.db = &failingBolt{db.db, m}
		s, err := openStore(dir, db, smallJournal)
		if err == nil {
			s.writing.Lock()
			defer s.writing.Unlock()
			for i, file := range s.journal.files {
				s.journal.files[i] = &failingFile{file, m}
			}
			return s, nil
		}
		if closed := db.Close(); closed != nil || !errors.Is(err, errFailed) {
			return nil, errors.Join(err, closed)
		}
	}
}

// state is what a store should have.
type state struct {
	logs   map[uint64]string
	values map[string]string
}

// change is a write to the stores, and what it does to their state.
type change struct {
	name string
	do   func(*journaledStore) error
	to   func(state)
}

// with returns the state after some changes.
func (s state) with(changes ...*change) state {
	s = state{maps.Clone(s.logs), maps.Clone(s.values)}
	for _, c := range changes {
		if c != nil {
			c.to(s)
		}
	}
	return s
}

func (s state) bounds() (first, last uint64) {
	if len(s.logs) == 0 {
		return 0, 0
	}
	indexes := slices.Collect(maps.Keys(s.logs))
	return slices.Min(indexes), slices.Max(indexes)
}

func (s state) String() string {
	var b strings.Builder
	for _, i := range slices.Sorted(maps.Keys(s.logs)) {
		fmt.Fprintf(&b, "%d:%s ", i, s.logs[i])
	}
	return fmt.Sprint(b.String(), s.values)
}

// label is the beginning of a content that has a random length.
func label(data []byte) string {
	name, _, _ := bytes.Cut(data, []byte{0})
	return fmt.Sprintf("%s+%d", name, len(data))
}

// stateOf reads everything.
func stateOf(s *journaledStore) (state, error) {
	is := state{map[uint64]string{}, map[string]string{}}
	first, err1 := s.FirstIndex()
	last, err2 := s.LastIndex()
	if err := errors.Join(err1, err2); err != nil {
		return is, err
	}
	for i := first; i <= last && i > 0; i++ {
		var l raft.Log
		err := s.GetLog(i, &l)
		if errors.Is(err, raft.ErrLogNotFound) {
			continue
		}
		if err != nil {
			return is, err
		}
		is.logs[i] = label(l.Data)
	}
	for _, key := range []string{"a", "b"} {
		value, err := s.Get([]byte(key))
		if err == nil {
			is.values[key] = label(value)
		} else if !isNotFound(err) {
			return is, err
		}
	}
	return is, nil
}

// trial is one folder in a machine that fails again and again.
type trial struct {
	m     *machine
	rng   *rand.Rand
	is    state
	next  uint64 // index of the next entry
	count int    // of changes
	trace []string
}

func (r *trial) content() []byte {
	size := r.rng.IntN(1000)
	if r.rng.IntN(8) == 0 {
		size = r.rng.IntN(smallJournal)
	}
	r.count++
	return append([]byte(strconv.Itoa(r.count)), make([]byte, 1+size)...)
}

// deletion deletes a range of entries.
func deletion(first, last uint64) *change {
	return &change{
		fmt.Sprintf("delete %d to %d", first, last),
		func(s *journaledStore) error { return s.DeleteRange(first, last) },
		func(to state) {
			maps.DeleteFunc(to.logs, func(i uint64, _ string) bool { return i >= first && i <= last })
		},
	}
}

// write draws a change that raft's main goroutine makes. Entries up to covered are in a snapshot.
func (r *trial) write(covered uint64) *change {
	_, last := r.is.bounds()
	switch r.rng.IntN(6) {
	case 0:
		if last > covered {
			from := last - r.rng.Uint64N(min(last-covered, 5))
			r.next = from
			return deletion(from, last)
		}
	case 1, 2:
		key, value := []string{"a", "b"}[r.rng.IntN(2)], r.content()
		return &change{
			fmt.Sprintf("set %s to %s", key, label(value)),
			func(s *journaledStore) error { return s.Set([]byte(key), value) },
			func(to state) { to.values[key] = label(value) },
		}
	}
	var logs []*raft.Log
	for range 1 + r.rng.IntN(3) {
		logs = append(logs, &raft.Log{Index: r.next, Term: uint64(r.count), Data: r.content()})
		r.next++
	}
	return &change{
		fmt.Sprintf("append %d to %d", logs[0].Index, r.next-1),
		func(s *journaledStore) error { return s.StoreLogs(logs) },
		func(to state) {
			for _, l := range logs {
				to.logs[l.Index] = label(l.Data)
			}
		},
	}
}

// live uses the stores until a write fails, or until an orderly stop. It returns the changes that may have been made or
// not: one of raft's main goroutine, and a deletion beside it, as after a snapshot.
func (r *trial) live(s *journaledStore) (write, compaction *change, err error) {
	compacted := make(chan error, 1)
	var covered uint64
	finish := func() error { // waits for the deletion
		if compaction == nil {
			return nil
		}
		if err := <-compacted; err != nil {
			r.trace = append(r.trace, fmt.Sprint(compaction.name, ": ", err))
			return err
		}
		r.is, compaction = r.is.with(compaction), nil
		return nil
	}
	for range 1 + r.rng.IntN(60) {
		if first, last := r.is.bounds(); compaction == nil && last > 0 && r.rng.IntN(8) == 0 {
			covered = first + r.rng.Uint64N(last-first+1)
			compaction = deletion(first, covered)
			r.trace = append(r.trace, "meanwhile "+compaction.name)
			go func(do func(*journaledStore) error) { compacted <- do(s) }(compaction.do)
		}
		write = r.write(covered)
		r.trace = append(r.trace, write.name)
		if err := write.do(s); err != nil {
			r.trace = append(r.trace, err.Error())
			finish()
			if s.Set([]byte("a"), []byte("later")) == nil {
				return nil, nil, errors.New("a write succeeds after one that has failed")
			}
			return write, compaction, nil
		}
		r.is, write = r.is.with(write), nil
		if r.rng.IntN(4) > 0 {
			continue
		}
		if finish() != nil {
			return nil, compaction, nil
		}
		if got, err := stateOf(s); err != nil || got.String() != r.is.String() {
			return nil, nil, fmt.Errorf("the stores have\n%v, %v, want\n%v", got, err, r.is)
		}
	}
	finish()
	return nil, compaction, nil
}

// run opens a folder several times. Each time it must have everything that was acknowledged, and nothing else but a
// write that was under way.
func (r *trial) run(dir string) error {
	var write, compaction *change
	for range 8 {
		r.trace = append(r.trace, "start")
		s, err := r.m.start(dir)
		if err != nil {
			return fmt.Errorf("a healthy folder is refused: %w", err)
		}
		got, err := stateOf(s)
		if err != nil {
			return errors.Join(err, s.Close())
		}
		var want []string
		for _, may := range []state{r.is, r.is.with(write), r.is.with(compaction), r.is.with(write, compaction)} {
			want = append(want, may.String())
		}
		if !slices.Contains(want, got.String()) {
			s.Close()
			return fmt.Errorf("the folder has\n%v\nand not one of\n%s", got, strings.Join(want, "\n"))
		}
		r.is = got
		if _, last := got.bounds(); last > 0 {
			r.next = last + 1
		}
		write, compaction, err = r.live(s)
		closed := s.Close()
		if err != nil {
			return err
		}
		r.trace = append(r.trace, fmt.Sprint("close: ", closed))
	}
	return nil
}

// TestG1_JournalSurvivesPowerFailures_NoRace: the power fails, or a write does, at any write to the journal or to raft.db,
// also while the folder is opened. SEEDS=100000 tries that many folders.
func TestG1_JournalSurvivesPowerFailures_NoRace(t *testing.T) {
	tier.Long(t)
	tier.NoRace(t)
	folders := 40
	if n, err := strconv.Atoi(os.Getenv("SEEDS")); err == nil {
		folders = n
	}
	root, start := memoryDir(t), rand.Uint64()
	if seed, err := strconv.ParseUint(os.Getenv("SEED"), 10, 64); err == nil {
		start = seed
	}
	for i := range folders {
		seed := start + uint64(i)
		r := &trial{
			m: &machine{rng: rand.New(rand.NewPCG(seed, 1))}, rng: rand.New(rand.NewPCG(seed, 2)), next: 1,
			is: state{map[uint64]string{}, map[string]string{}},
		}
		dir := filepath.Join(root, strconv.Itoa(i))
		if err := os.Mkdir(dir, dirMode); err != nil {
			t.Fatal(err)
		}
		if err := r.run(dir); err != nil {
			t.Fatalf("SEED=%d: %v\n%s", seed, err, strings.Join(r.trace[max(0, len(r.trace)-60):], "\n"))
		}
		os.RemoveAll(dir)
	}
}
