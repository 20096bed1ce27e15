package disk

import (
	"encoding/binary"
	"fmt"
)

// journalFormat is the number of the form of sectors and records. Increase it with any change of them, and go on
// reading the lower ones. The form of the journalMark never changes.
const journalFormat = 1

// keyJournalFormat has the id of a journal (8 bytes) and its format (8). It is a value of its own in raft.db, because
// version 41fff5e ignores unknown values, but refuses a longer mark or sector. That version leaves the value as it is
// when it begins a journal. So a journal with another id has format 1.
var keyJournalFormat = []byte("JournalFormat")

// FormatError says that a newer version has left a journal that this one cannot read. Nothing was changed.
type FormatError struct{ Format uint64 }

func (e *FormatError) Error() string {
	return fmt.Sprintf("the journal has format %d, this program knows up to %d: "+
		"start the newer version, and stop it in order; the directory is whole", e.Format, journalFormat)
}

// setJournalFormat notes the format of a journal. Call it before the journal gets its mark.
func (s *checksummedStore) setJournalFormat(id, format uint64) error {
	return s.Set(keyJournalFormat, binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, id), format))
}

// checkJournalFormat returns a *FormatError if this program cannot read the journal with this id.
func (s *checksummedStore) checkJournalFormat(id uint64) error {
	value, err := s.Get(keyJournalFormat)
	switch {
	case isNotFound(err):
		return nil
	case err != nil:
		return err
	case len(value) != 16:
		return damaged(s.path, "%q has %d bytes, not 16", keyJournalFormat, len(value))
	}
	if format := binary.BigEndian.Uint64(value[8:]); binary.BigEndian.Uint64(value) == id && format > journalFormat {
		return &FormatError{format}
	}
	return nil
}
