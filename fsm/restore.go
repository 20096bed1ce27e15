package fsm

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"io"
	"slices"
)

// maxRecordBytes is the maximum size of one record of a snapshot. The largest are locks with their queues, and clients
// with their answers.
const maxRecordBytes = 64 << 20

// ReadSnapshot reads a state and verifies its checksum. It reads the source to its end.
func ReadSnapshot(source io.Reader) (*State, error) {
	r := newRecordReader(source)
	if err := r.read(); err != nil {
		return nil, fmt.Errorf("read snapshot: %w", err)
	}
	r.state.updateTotals()
	r.state.countPolicies()
	return r.state, nil
}

// ReadBackup reads a backup, or a snapshot, as the state of a cluster that goes on with it.
func ReadBackup(source io.Reader, as Continuation) (*View, error) {
	r := newRecordReader(source)
	r.backup = &backupReader{Continuation: as}
	if err := r.read(); err != nil {
		return nil, fmt.Errorf("read backup: %w", err)
	}
	for _, key := range as.Leaked {
		writable(&r.state.revocations, r.state.gen).Set(revokedKey(key), revocation{At: forever, Until: forever})
		r.state.revokedRev = r.state.rev
	}
	r.state.returnPeers(nil)
	r.state.updateTotals()
	r.state.countPolicies()
	return r.state.Publish(), nil
}

// BackupInfo says what a backup holds.
type BackupInfo struct {
	Cluster               string
	Rev                   uint64
	Wall                  int64 // when the last log entry before it was made, Unix ms
	Rooms, Peers, Entries int
	Bytes                 int64 // of the file
	Format                int   // above FormatVersion if a later version has written the backup
}

// CheckBackup reads a backup to its end and verifies its checksum. Its memory does not grow with the backup.
func CheckBackup(source io.Reader) (info BackupInfo, err error) { return checkBackup(source, false) }

// CheckAnyBackup is like CheckBackup, but also accepts the format of a later version. It can do so because the framing
// of records, the checksum, and the numbers of kinds and fields never change. Only that version can restore the backup.
func CheckAnyBackup(source io.Reader) (info BackupInfo, err error) { return checkBackup(source, true) }

// BackupHead returns the Cluster, Rev and Wall of a backup of any format. It reads only the beginning, so it does not
// verify the checksum.
func BackupHead(source io.Reader) (BackupInfo, error) {
	var h laterHeader
	enough := errors.New("the header has been read")
	err := newRecordReader(source).scan(func(_ byte, data []byte) error {
		return cmp.Or(versionMode.Unmarshal(data, &h), enough)
	})
	if !errors.Is(err, enough) {
		return BackupInfo{}, fmt.Errorf("read backup: %w", err)
	}
	return BackupInfo{Cluster: h.Cluster, Rev: h.Rev, Wall: h.Wall}, nil
}

// laterHeader is what can be read of the headerRecord of any format.
type laterHeader struct {
	Rev     uint64 `cbor:"2,keyasint"`
	Cluster string `cbor:"5,keyasint"`
	Wall    int64  `cbor:"8,keyasint"`
}

func checkBackup(source io.Reader, anyFormat bool) (info BackupInfo, err error) {
	counted := &countingReader{from: source}
	r := newRecordReader(counted)
	err = r.scan(func(kind byte, data []byte) error {
		switch kind {
		case recordHeader:
			info.Format, _ = formatOf(data) // header reports the error
			if anyFormat && info.Format > FormatVersion {
				var h laterHeader
				_ = versionMode.Unmarshal(data, &h) // for display only
				info.Cluster, info.Rev, info.Wall = h.Cluster, h.Rev, h.Wall
				return nil
			}
			err := r.header(data)
			info.Cluster, info.Rev, info.Wall = r.state.cluster, r.state.rev, r.state.wall
			return err
		case recordSession:
			info.Rooms++
		case recordPeer:
			info.Peers++
		case recordEntry:
			info.Entries++
		}
		return nil
	})
	if err != nil {
		return BackupInfo{}, fmt.Errorf("read backup: %w", err)
	}
	info.Bytes = counted.n
	return info, nil
}

// countingReader counts what was read.
type countingReader struct {
	from io.Reader
	n    int64
}

func (c *countingReader) Read(b []byte) (int, error) {
	n, err := c.from.Read(b)
	c.n += int64(n)
	return n, err
}

// recordReader makes a state from records. Sums and indices are not in the records. They are computed by the same
// functions as when commands are applied, so they always agree with the contents.
type recordReader struct {
	from  *bufio.Reader
	state *State
	in    change // the session whose contents are read; its ses is nil before the first one
	node  *node  // the node whose batches are read; nil before the first one
	hooks webhookReader
	data  []byte // of the present record; used again for the next one

	backup *backupReader // nil for a snapshot

	waits map[requestID]string // the places of the session's locks, by the requests that wait for them
}

// requestID is a client's key in the memory of its session, with the id of a request.
type requestID struct {
	client string
	id     uint64
}

func newRecordReader(source io.Reader) *recordReader {
	return &recordReader{
		from: bufio.NewReaderSize(source, 64<<10), state: NewState(),
		hooks: webhookReader{entries: map[entryID]packedEntry{}},
	}
}

var errOrder = errors.New("a record is out of order, comes twice, or is of an unknown kind")

// scan calls f for each record. It returns an error if the checksum is wrong, so the caller must not use anything
// before scan has returned.
func (r *recordReader) scan(f func(kind byte, data []byte) error) error {
	magic := make([]byte, len(snapshotMagic))
	if _, err := io.ReadFull(r.from, magic); err != nil {
		return err
	}
	if string(magic) != snapshotMagic {
		return errors.New("this is not a snapshot")
	}
	var sum hash.Hash
	var head []byte
	for first := true; ; first = false {
		kind, data, err := r.next()
		if err != nil {
			return err
		}
		if first {
			var h struct {
				CRC bool `cbor:"22,keyasint"`
			}
			_ = versionMode.Unmarshal(data, &h) // whoever reads the header reports the error
			sum = newChecksum(h.CRC)
			sum.Write(magic)
		}
		if kind == recordEnd {
			if !bytes.Equal(data, sum.Sum(nil)) {
				return errors.New("the checksum does not match")
			}
			if first {
				return errOrder
			}
			switch _, err := r.from.ReadByte(); {
			case err == nil:
				return errors.New("something follows the checksum")
			case !errors.Is(err, io.EOF):
				return err
			}
			return nil
		}
		if first != (kind == recordHeader) {
			return errOrder
		}
		head = appendRecordHead(head[:0], kind, len(data))
		sum.Write(head)
		sum.Write(data)
		if err := f(kind, data); err != nil {
			return fmt.Errorf("record of kind %d: %w", kind, err)
		}
	}
}

// next reads one record. data is valid until the next call. Memory is allocated as data arrives, and not for the length
// that the record names.
func (r *recordReader) next() (kind byte, data []byte, err error) {
	if kind, err = r.from.ReadByte(); err != nil {
		return 0, nil, noEOF(err)
	}
	n, err := binary.ReadUvarint(r.from)
	if err != nil {
		return 0, nil, noEOF(err)
	}
	if n > maxRecordBytes {
		return 0, nil, fmt.Errorf("a record of %d bytes", n)
	}
	data = r.data[:0]
	for left := int(n); left > 0; {
		piece := min(left, readBytes)
		data = slices.Grow(data, piece)[:len(data)+piece]
		if _, err := io.ReadFull(r.from, data[len(data)-piece:]); err != nil {
			return 0, nil, noEOF(err)
		}
		left -= piece
	}
	r.data = data
	return kind, data, nil
}

// readBytes is how much of a record is read before more memory is allocated.
const readBytes = 1 << 20

// noEOF replaces io.EOF by io.ErrUnexpectedEOF, because io.EOF would mean a proper end.
func noEOF(err error) error {
	if err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return err
}
