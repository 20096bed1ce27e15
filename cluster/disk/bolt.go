package disk

import (
	"bytes"
	"encoding/binary"
	"math"
	"reflect"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
)

// leanBolt is a store of raft-boltdb that encodes and decodes log entries itself. The library allocates nearly
// three times the size of each entry for that, which is a fifth of all the garbage of a busy node.
type leanBolt struct {
	*raftboltdb.BoltStore
	db  *bbolt.DB
	buf []byte // bolt's lock of the writing transaction guards it
}

// logsBucket is the bucket in which raft-boltdb keeps the log.
const logsBucket = "logs"

// keptBufferBytes bounds the buffer that stays for the next write.
const keptBufferBytes = 2 << 20

// leanStore returns a leanBolt, or s itself if it does not find the database in it. The library has no method for that,
// and cannot be given an open one.
func leanStore(s *raftboltdb.BoltStore) boltStore {
	conn := reflect.ValueOf(s).Elem().FieldByName("conn")
	if !conn.IsValid() || conn.Type() != reflect.TypeFor[*bbolt.DB]() {
		return s
	}
	return &leanBolt{BoltStore: s, db: (*bbolt.DB)(conn.UnsafePointer())}
}

// StoreLog implements raft.LogStore.
func (s *leanBolt) StoreLog(l *raft.Log) error { return s.StoreLogs([]*raft.Log{l}) }

// StoreLogs implements raft.LogStore. It avoids DB.Update, which after a memory fault would read all pages again, in a
// goroutine where the next fault crashes the process.
func (s *leanBolt) StoreLogs(logs []*raft.Log) error {
	tx, err := s.db.Begin(true)
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback() }() // it fails only after a commit
	size := 0
	for _, l := range logs {
		size += entryHeads + len(l.Data) + len(l.Extensions)
	}
	buf := s.buf[:0]
	if cap(buf) < size {
		buf = make([]byte, 0, size+size/4)
	}
	if cap(buf) <= keptBufferBytes {
		s.buf = buf
	}
	bucket := tx.Bucket([]byte(logsBucket))
	bucket.FillPercent = 1 // nothing is ever inserted between entries
	for _, l := range logs {
		value, err := appendLog(buf, l)
		if err == nil {
			err = bucket.Put(binary.BigEndian.AppendUint64(nil, l.Index), value)
		}
		if err != nil {
			return err
		}
		buf = value[len(value):]
	}
	return tx.Commit()
}

// GetLog implements raft.LogStore. The library reads what parseLog cannot, and reports the errors.
func (s *leanBolt) GetLog(index uint64, l *raft.Log) error {
	parsed := false
	err := s.db.View(func(tx *bbolt.Tx) error {
		var found raft.Log
		parsed = parseLog(tx.Bucket([]byte(logsBucket)).Get(binary.BigEndian.AppendUint64(nil, index)), &found)
		if parsed {
			found.Data, found.Extensions = bytes.Clone(found.Data), bytes.Clone(found.Extensions)
			*l = found
		}
		return nil
	})
	if err != nil || parsed {
		return err
	}
	return s.BoltStore.GetLog(index, l)
}

// entryHeads bounds the bytes of an encoded entry besides its data and extensions.
const entryHeads = 128

// appendLog appends an entry as raft-boltdb stores it: a map in the first edition of MessagePack, sorted by name.
func appendLog(b []byte, l *raft.Log) ([]byte, error) {
	at, err := l.AppendedAt.MarshalBinary()
	name := func(name string) []byte { return appendRaw(b, []byte(name)) }
	b = append(b, 0x80|6)
	b = appendRaw(name("AppendedAt"), at)
	b = appendRaw(name("Data"), l.Data)
	b = appendRaw(name("Extensions"), l.Extensions)
	b = appendNumber(name("Index"), l.Index)
	b = appendNumber(name("Term"), l.Term)
	return appendNumber(name("Type"), uint64(l.Type)), err
}

func appendNumber(b []byte, n uint64) []byte {
	switch {
	case n <= math.MaxInt8:
		return append(b, byte(n))
	case n <= math.MaxUint8:
		return append(b, 0xcc, byte(n))
	case n <= math.MaxUint16:
		return binary.BigEndian.AppendUint16(append(b, 0xcd), uint16(n))
	case n <= math.MaxUint32:
		return binary.BigEndian.AppendUint32(append(b, 0xce), uint32(n))
	}
	return binary.BigEndian.AppendUint64(append(b, 0xcf), n)
}

func appendRaw(b, data []byte) []byte {
	switch n := len(data); {
	case data == nil:
		return append(b, 0xc0)
	case n < 32:
		b = append(b, 0xa0|byte(n))
	case n <= math.MaxUint16:
		b = binary.BigEndian.AppendUint16(append(b, 0xda), uint16(n))
	default:
		b = binary.BigEndian.AppendUint32(append(b, 0xdb), uint32(n))
	}
	return append(b, data...)
}

// parseLog reads what appendLog has made, and returns false for anything else. Data and Extensions are parts of value.
func parseLog(value []byte, l *raft.Log) bool {
	d := recordReader{rest: value}
	ok := d.byte() == 0x80|6
	field := func(name string) *recordReader {
		ok = string(d.packedRaw()) == name && ok
		return &d
	}
	at := field("AppendedAt").packedRaw()
	l.Data = field("Data").packedRaw()
	l.Extensions = field("Extensions").packedRaw()
	l.Index = field("Index").packedNumber()
	l.Term = field("Term").packedNumber()
	l.Type = raft.LogType(field("Type").packedNumber())
	return ok && !d.short && len(d.rest) == 0 && l.AppendedAt.UnmarshalBinary(at) == nil
}

func (d *recordReader) packedNumber() uint64 {
	head := d.byte()
	if head >= 0xcc && head <= 0xcf {
		return d.bigEndian(1 << (head - 0xcc))
	}
	d.short = d.short || head > math.MaxInt8
	return uint64(head)
}

func (d *recordReader) packedRaw() []byte {
	switch head := d.byte(); {
	case head&0xe0 == 0xa0:
		return d.take(int(head & 31))
	case head == 0xda || head == 0xdb:
		return d.take(int(d.bigEndian(2 << (head - 0xda))))
	case head != 0xc0:
		d.short = true
	}
	return nil
}

func (d *recordReader) bigEndian(size int) (n uint64) {
	for _, b := range d.take(size) {
		n = n<<8 | uint64(b)
	}
	return n
}
