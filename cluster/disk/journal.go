package disk

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
)

// journal is a pair of files for records that are not in raft.db yet. A record is on the disk after one synced write,
// because the files have their size already: they are prefilled with zeros, which avoids inode updates. O_DIRECT
// brings no measurable gain.
//
// Records have numbers without gaps. They fill one file from its start, then the other one. A file is used again when
// none of its records counts any more; see journalMark.
//
// A record fills whole sectors, which a disk writes completely or not at all. Each sector begins with the journal's id
// (8 bytes), the record's number (8), the length of its content (4), and a CRC-32C of these (4). In the first sector of
// a record, the CRC-32C of the content (4) follows. What is older in the files has smaller numbers or another id.
type journal struct {
	id     uint64 // each start of a folder has a new one
	size   int64  // of each file
	files  [2]journalFile
	active int       // the file that is being written
	end    int64     // where the next record begins in it
	next   uint64    // number of the next record; the first one has 1
	last   [2]uint64 // number of the last record in each file, 0 if it has none
	buf    []byte
}

// journalFile is what the journal needs of a file. Tests cut the power in it.
type journalFile interface {
	io.WriterAt
	io.Closer
	Sync() error
}

const (
	sectorSize = 512
	sectorHead = 8 + 8 + 4 + 4
	recordHead = 4

	defaultJournalBytes = 4 << 20
)

func journalPaths(dir string) [2]string {
	return [2]string{filepath.Join(dir, "journal-0"), filepath.Join(dir, "journal-1")}
}

// openJournal begins a journal with files of the given size. It uses the files of an earlier one if they fit. The first
// record is empty, so a journal that has no record has lost it.
func openJournal(dir string, size int64) (_ *journal, err error) {
	j := &journal{id: rand.Uint64() | 1, size: size, next: 1}
	defer func() {
		if err != nil {
			j.close()
		}
	}()
	for i, path := range journalPaths(dir) {
		if info, err := os.Stat(path); err != nil || info.Size() != size {
			if err := writeZeros(path, size); err != nil {
				return nil, fmt.Errorf("make %s: %w", path, err)
			}
			if err := giveToOwner(path, filepath.Join(dir, dbName)); err != nil {
				return nil, err
			}
		}
		file, err := os.OpenFile(path, os.O_RDWR|syncedWrites, 0o600)
		if err != nil {
			return nil, err
		}
		j.files[i] = file
	}
	if err := syncDir(dir); err != nil {
		return nil, err
	}
	_, err = j.append((&record{}).encode(nil))
	return j, err
}

// writeZeros makes a file that has its blocks. Writing to existing blocks takes one write on the disk. Writing to new
// blocks or to a hole takes a second one, for the inode.
func writeZeros(path string, size int64) error {
	draft := path + ".new"
	file, err := os.OpenFile(draft, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	zeros := make([]byte, min(size, 1<<20))
	for left := size; left > 0 && err == nil; left -= int64(len(zeros)) {
		_, err = file.Write(zeros[:min(left, int64(len(zeros)))])
	}
	if err := errors.Join(err, file.Sync(), file.Close()); err != nil {
		return err
	}
	return os.Rename(draft, path)
}

func (j *journal) close() error {
	var errs []error
	for _, file := range j.files {
		if file != nil {
			errs = append(errs, file.Close())
		}
	}
	return errors.Join(errs...)
}

// recordSize returns how many bytes of a file a record takes.
func recordSize(content int) int64 {
	const room = sectorSize - sectorHead
	return int64((recordHead+content+room-1)/room) * sectorSize
}

// fits reports whether the active file has room for a record with so many bytes of content.
func (j *journal) fits(content int) bool { return j.end+recordSize(content) <= j.size }

// turn continues at the start of the other file.
func (j *journal) turn() {
	j.active, j.end = 1-j.active, 0
	j.last[j.active] = 0
}

// append writes a record and returns when it is on the disk. It must fit.
func (j *journal) append(content []byte) (number uint64, err error) {
	number = j.next
	j.buf = appendRecord(j.buf[:0], j.id, number, content)
	file := j.files[j.active]
	if _, err := file.WriteAt(j.buf, j.end); err != nil {
		return 0, err
	}
	if syncedWrites == 0 {
		if err := file.Sync(); err != nil {
			return 0, err
		}
	}
	j.end += int64(len(j.buf))
	j.last[j.active] = number
	j.next++
	return number, nil
}

// appendRecord appends the sectors of a record.
func appendRecord(buf []byte, id, number uint64, content []byte) []byte {
	var head [sectorHead]byte
	binary.BigEndian.PutUint64(head[:], id)
	binary.BigEndian.PutUint64(head[8:], number)
	binary.BigEndian.PutUint32(head[16:], uint32(len(content)))
	binary.BigEndian.PutUint32(head[20:], crc32.Checksum(head[:20], castagnoli))
	start := len(buf)
	buf = append(buf, head[:]...)
	buf = binary.BigEndian.AppendUint32(buf, crc32.Checksum(content, castagnoli))
	for {
		n := min(len(content), sectorSize-(len(buf)-start)%sectorSize)
		buf, content = append(buf, content[:n]...), content[n:]
		if len(content) == 0 {
			break
		}
		buf = append(buf, head[:]...)
	}
	if over := (len(buf) - start) % sectorSize; over > 0 {
		buf = append(buf, make([]byte, sectorSize-over)...)
	}
	return buf
}

// readJournal returns the contents of all records that count after a crash, in order.
//
// The last record may be torn: some of its sectors were written and some were not. Its write never returned, so nobody
// relies on it, and it is left out. Anything else that is missing or changed is damage.
func readJournal(dir string, mark journalMark) (contents [][]byte, err error) {
	var newest uint64 // the highest number in any sector
	records := map[uint64][]byte{}
	paths := journalPaths(dir)
	for _, path := range paths {
		data, err := os.ReadFile(path)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			return nil, damaged(path, "the file is missing, and %s needs it", dbName)
		case err != nil:
			return nil, err
		case int64(len(data)) != mark.size:
			return nil, damaged(path, "%d bytes, not %d", len(data), mark.size)
		}
		for at := 0; at < len(data); at += sectorSize {
			number, err := readSectorHead(data[at:], mark.id)
			if err == nil { // an unreadable one counts only where a record begins or goes on
				newest = max(newest, number)
			}
		}
		if err := readRecords(data, mark, records); err != nil {
			return nil, &DamagedError{path, err}
		}
	}
	if newest+1 < mark.from {
		return nil, damaged(paths[0], "record %d of the journal is missing, the last one is %d", mark.from-1, newest)
	}
	next := mark.from
	for ; records[next] != nil; next++ {
		contents = append(contents, records[next])
	}
	if newest > next {
		return nil, damaged(paths[0], "record %d of the journal is missing, though there is record %d", next, newest)
	}
	return contents, nil
}

// readSectorHead returns the record's number of a sector, or 0 if the sector does not belong to the journal with this
// id.
func readSectorHead(sector []byte, id uint64) (number uint64, err error) {
	head := sector[:sectorHead]
	if binary.BigEndian.Uint32(head[20:]) != crc32.Checksum(head[:20], castagnoli) {
		if [sectorHead]byte(head) == ([sectorHead]byte{}) { // never written
			return 0, nil
		}
		return 0, errors.New("a sector has a wrong head")
	}
	if binary.BigEndian.Uint64(head) != id {
		return 0, nil
	}
	return binary.BigEndian.Uint64(head[8:]), nil
}

// readRecords adds the complete records at the start of a file. They end where the numbers do, or at a torn record.
func readRecords(data []byte, mark journalMark, records map[uint64][]byte) error {
	var last uint64
	for at := 0; at < len(data); {
		number, err := readSectorHead(data[at:], mark.id)
		if err != nil {
			return fmt.Errorf("at byte %d: %w", at, err)
		}
		if number == 0 || last > 0 && number != last+1 {
			return nil
		}
		content, torn, err := readRecord(data[at:], mark.id, number)
		switch {
		case err != nil && number >= mark.from:
			return fmt.Errorf("record %d at byte %d: %w", number, at, err)
		case err != nil || torn:
			return nil
		case number >= mark.from:
			records[number] = content
		}
		last = number
		at += int(recordSize(len(content)))
	}
	return nil
}

// readRecord returns the content of the record at the start of data.
func readRecord(data []byte, id, number uint64) (content []byte, torn bool, err error) {
	length := int(binary.BigEndian.Uint32(data[16:]))
	sum := binary.BigEndian.Uint32(data[sectorHead:])
	if recordSize(length) > int64(len(data)) {
		return nil, false, fmt.Errorf("a length of %d", length)
	}
	content = make([]byte, 0, length)
	for at := 0; at < int(recordSize(length)); at += sectorSize {
		got, err := readSectorHead(data[at:], id)
		if err != nil {
			return nil, false, err
		}
		if got != number {
			return nil, true, nil
		}
		begin := at + sectorHead
		if at == 0 {
			begin += recordHead
		}
		content = append(content, data[begin:min(at+sectorSize, begin+length-len(content))]...)
	}
	if crc32.Checksum(content, castagnoli) != sum {
		return nil, false, errors.New("a wrong checksum")
	}
	return content, false, nil
}

// journalMark says in raft.db which records of which journal count after a crash. Without a mark, raft.db has
// everything, and the journal's files mean nothing. That is so after an orderly stop.
type journalMark struct {
	id   uint64 // of the journal, 0 if there is no mark
	from uint64 // number of the first record that counts
	size int64  // of each file
}

var keyJournal = []byte("Journal")

// seal returns the mark with a checksum that is wrong for versions without a journal, so that they refuse the folder.
func (m journalMark) seal() []byte {
	value := binary.BigEndian.AppendUint64(make([]byte, 0, 28), m.id)
	value = binary.BigEndian.AppendUint64(value, m.from)
	value = binary.BigEndian.AppendUint64(value, uint64(m.size))
	return binary.BigEndian.AppendUint32(value, ^binary.BigEndian.Uint32(valueChecksum(keyJournal, value)))
}

// unsealMark reads what seal has made, or the empty value of a folder without a mark.
func unsealMark(stored []byte) (m journalMark, err error) {
	if len(stored) != 28 {
		value, err := unsealValue(keyJournal, stored)
		if err == nil && len(value) > 0 {
			err = fmt.Errorf("%q has %d bytes", keyJournal, len(value))
		}
		return m, err
	}
	m.id = binary.BigEndian.Uint64(stored)
	m.from = binary.BigEndian.Uint64(stored[8:])
	m.size = int64(binary.BigEndian.Uint64(stored[16:]))
	if string(m.seal()) != string(stored) {
		return m, fmt.Errorf("%q has a wrong checksum", keyJournal)
	}
	return m, nil
}

// replayJournal writes the records that count to raft.db. If the process dies meanwhile, the next one does it again.
func replayJournal(dir string, db *checksummedStore) error {
	mark, err := db.journalMark()
	if err != nil || mark.id == 0 {
		return err
	}
	if err := db.checkJournalFormat(mark.id); err != nil {
		return err
	}
	contents, err := readJournal(dir, mark)
	if err != nil {
		return err
	}
	var records []*record
	for i, content := range contents {
		r, err := decodeRecord(content)
		if err != nil {
			return damaged(journalPaths(dir)[0], "record %d: %w", mark.from+uint64(i), err)
		}
		records = append(records, r)
		for _, l := range r.entries {
			db.found(l.Index)
		}
	}
	if err := db.store(records); err != nil {
		return err
	}
	return db.setJournalMark(journalMark{})
}
