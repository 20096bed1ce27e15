package disk

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	bolterrors "go.etcd.io/bbolt/errors"
)

// checksummedStore is a bolt store in which each log entry and each value has a checksum. Every read verifies it.
// Bolt itself has checksums only on its first two pages. The checksum of an entry is in its Extensions, which raft
// does not use; reads remove it.
type checksummedStore struct {
	db   boltStore
	file *os.File // bolt closes it, unless it was abandoned
	path string
	runs []run // the entries that the log had when it was opened, ascending

	commands map[uint64]int // the sizes of the commands that checkElement has verified, by index; nil after Open

	limit     time.Duration         // see limited; 0 means none
	abandoned atomic.Pointer[error] // why bolt must not be called any more
}

// boltStore is what a *raftboltdb.BoltStore does. Each write is one transaction. Tests cut the power in it.
type boltStore interface {
	raft.LogStore
	raft.StableStore
	io.Closer
}

// run is a range of log entries without a gap.
type run struct{ first, last uint64 }

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// entryChecksum returns the checksum of an entry's content and place in the log.
func entryChecksum(l *raft.Log) []byte {
	head := binary.BigEndian.AppendUint64(make([]byte, 0, 24), l.Index)
	head = append(binary.BigEndian.AppendUint64(head, l.Term), byte(l.Type))
	sum := crc32.Update(crc32.Checksum(head, castagnoli), castagnoli, l.Data)
	return binary.BigEndian.AppendUint32(head[:0], sum)
}

// sealLogs returns copies with checksums. Raft reads the originals at the same time.
func sealLogs(logs []*raft.Log) []*raft.Log {
	sealed := make([]*raft.Log, len(logs))
	for i, l := range logs {
		entry := *l
		entry.Extensions = entryChecksum(l)
		sealed[i] = &entry
	}
	return sealed
}

// unsealLog verifies the entry that was read at index, and removes its checksum.
func unsealLog(path string, index uint64, l *raft.Log) error {
	if l.Index != index || !bytes.Equal(l.Extensions, entryChecksum(l)) {
		return damaged(path, "log entry %d has a wrong checksum", index)
	}
	l.Extensions = nil
	return nil
}

// valueChecksum returns the checksum of a value and its key.
func valueChecksum(key, value []byte) []byte {
	sum := crc32.Update(crc32.Checksum(key, castagnoli), castagnoli, value)
	return binary.BigEndian.AppendUint32(nil, sum)
}

// unsealValue verifies a stored value and returns it without its checksum.
func unsealValue(key, stored []byte) ([]byte, error) {
	end := len(stored) - crc32.Size
	if end < 0 || !bytes.Equal(stored[end:], valueChecksum(key, stored[:end])) {
		return nil, fmt.Errorf("%q has a wrong checksum", key)
	}
	return stored[:end:end], nil
}

// checkElement verifies a value outside the log, with its key, or records that the log has an entry. An entry that
// is not an intact command is left to checkLog, because the journal may yet replace it.
func (s *checksummedStore) checkElement(bucket, key, value []byte) error {
	if string(bucket) != logsBucket {
		if bytes.Equal(key, keyJournal) {
			_, err := unsealMark(value)
			return err
		}
		_, err := unsealValue(key, value)
		return err
	}
	if len(key) != 8 {
		return fmt.Errorf("a log entry under a key of %d bytes, not 8", len(key))
	}
	index := binary.BigEndian.Uint64(key)
	s.found(index)
	var l raft.Log
	if parseLog(value, &l) && l.Type == raft.LogCommand && unsealLog(s.path, index, &l) == nil {
		s.commands[index] = len(l.Data)
	}
	return nil
}

// found records that the log has an entry. Entries are found in order, and some of the last ones twice: in raft.db and
// in the journal.
func (s *checksummedStore) found(index uint64) {
	switch n := len(s.runs); {
	case n > 0 && index == s.runs[n-1].last+1:
		s.runs[n-1].last = index
	case n == 0 || index > s.runs[n-1].last:
		s.runs = append(s.runs, run{index, index})
	}
}

// journalMark returns what setJournalMark has written.
func (s *checksummedStore) journalMark() (m journalMark, err error) {
	stored, err := s.get(keyJournal)
	if isNotFound(err) {
		return m, nil
	}
	if err != nil {
		return m, err
	}
	if m, err = unsealMark(stored); err != nil {
		return m, &DamagedError{s.path, err}
	}
	return m, nil
}

// setJournalMark says which records of the journal count. The zero mark says that none does.
func (s *checksummedStore) setJournalMark(m journalMark) error {
	if m.id == 0 {
		return s.Set(keyJournal, nil)
	}
	return s.limited(func() error { return s.db.Set(keyJournal, m.seal()) })
}

func (s *checksummedStore) FirstIndex() (index uint64, err error) {
	err = s.guarded(func() (err error) {
		index, err = s.db.FirstIndex()
		return err
	})
	return index, err
}

func (s *checksummedStore) LastIndex() (index uint64, err error) {
	err = s.guarded(func() (err error) {
		index, err = s.db.LastIndex()
		return err
	})
	return index, err
}

func (s *checksummedStore) GetLog(index uint64, l *raft.Log) error {
	return s.guarded(func() error { return s.getLog(index, l) })
}

func (s *checksummedStore) getLog(index uint64, l *raft.Log) error {
	l.Extensions = nil
	err := s.db.GetLog(index, l)
	switch {
	case errors.Is(err, raft.ErrLogNotFound), errors.Is(err, bolterrors.ErrDatabaseNotOpen): // closed is not damaged
		return err
	case err != nil:
		return damaged(s.path, "log entry %d: %w", index, err)
	}
	return unsealLog(s.path, index, l)
}

func (s *checksummedStore) StoreLog(l *raft.Log) error { return s.StoreLogs([]*raft.Log{l}) }

func (s *checksummedStore) StoreLogs(logs []*raft.Log) error {
	return s.limited(func() error { return s.db.StoreLogs(sealLogs(logs)) })
}

func (s *checksummedStore) DeleteRange(first, last uint64) error {
	return s.limited(func() error { return s.db.DeleteRange(first, last) })
}

// get returns a value with its checksum.
func (s *checksummedStore) get(key []byte) (stored []byte, err error) {
	err = s.guarded(func() (err error) {
		stored, err = s.db.Get(key)
		return err
	})
	return stored, err
}

func (s *checksummedStore) Get(key []byte) (value []byte, err error) {
	stored, err := s.get(key)
	if err != nil {
		return nil, err
	}
	if value, err = unsealValue(key, stored); err != nil {
		return nil, &DamagedError{s.path, err}
	}
	return value, nil
}

func (s *checksummedStore) Set(key, value []byte) error {
	return s.limited(func() error { return s.db.Set(key, append(bytes.Clone(value), valueChecksum(key, value)...)) })
}

func (s *checksummedStore) GetUint64(key []byte) (uint64, error) {
	value, err := s.Get(key)
	if err != nil {
		return 0, err
	}
	return toNumber(s.path, key, value)
}

// toNumber returns a value that SetUint64 has written.
func toNumber(path string, key, value []byte) (uint64, error) {
	if len(value) != 8 {
		return 0, damaged(path, "%q has %d bytes, not 8", key, len(value))
	}
	return binary.BigEndian.Uint64(value), nil
}

func (s *checksummedStore) SetUint64(key []byte, n uint64) error {
	return s.Set(key, binary.BigEndian.AppendUint64(nil, n))
}

func (s *checksummedStore) Close() error {
	if s.abandoned.Load() != nil {
		return s.file.Close()
	}
	return s.guarded(s.db.Close)
}
