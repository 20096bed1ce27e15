package rooms

import (
	"conclave/api/internal/protocol"
	"conclave/api/internal/web"
	"conclave/fsm"
)

// maxRoomEntriesBytes bounds the entries of one room in a list, which are never divided between pages.
const maxRoomEntriesBytes = 4 << 20

// chosenEntries are the entries that a list of rooms returns of each room.
type chosenEntries struct {
	store string
	match *protocol.Matcher
}

// entriesOf takes ?key= and ?store=. It returns nil if the request has neither.
func entriesOf(in *web.Input) *chosenEntries {
	f := keyFilter(in)
	if f.Store == "" && f.Keys == nil {
		return nil
	}
	f.Complete()
	fs := protocol.Filters{f}
	if bad := fs.Fits(); bad != nil && in.Fault.Err == nil {
		in.Fault.Err = bad
	}
	return &chosenEntries{f.Store, fs.Matcher()}
}

// size returns about how many bytes the entries of a session have on the wire. It stops counting beyond the limit.
func (c *chosenEntries) size(sess *fsm.Session) (bytes int) {
	const fields = 256
	c.match.Entries(sess, c.store, func(e *fsm.Entry) bool {
		bytes += fields + len(e.Key) + len(e.Value) + len(e.By.User) + len(e.By.Ref) + len(e.By.Role)
		return bytes <= maxRoomEntriesBytes
	})
	return bytes
}

// answerWithEntries answers with a page of the visible rooms and their entries, all from one view.
func answerWithEntries(in *web.Input, visible *VisibleRooms, p protocol.Page, chosen *chosenEntries) error {
	var page []*fsm.Session
	var next string
	var err error
	bytes := 0
	visible.Scan(p.Prefix, p.After, func(sess *fsm.Session) bool {
		size := chosen.size(sess)
		switch {
		case len(page) == p.Limit || len(page) > 0 && bytes+size > protocol.MaxPageBytes:
			next = page[len(page)-1].Room
			return false
		case size > maxRoomEntriesBytes:
			bad := protocol.OverLimit("room_entries_bytes", maxRoomEntriesBytes, int64(size))
			bad.Message += "; ask for fewer keys, or read the store of this room in pages: " + sess.Room
			err = bad
			return false
		}
		page, bytes = append(page, sess), bytes+size+len(sess.Room)
		return true
	})
	in.Remote.Charge(roomScanBytes * visible.Scanned)
	if err != nil {
		return err
	}
	return in.AnswerLarge(visible.View.Rev(), bytes+protocol.MaxRoomInfo*len(page), func(b []byte) []byte {
		b = append(b, `{"rooms":[`...)
		for i, sess := range page {
			if i > 0 {
				b = append(b, ',')
			}
			b = chosen.appendRoom(b, sess)
		}
		return append(protocol.AppendText(append(b, ']'), "next", next), '}')
	})
}

func (c *chosenEntries) appendRoom(b []byte, sess *fsm.Session) []byte {
	summary := protocol.Marshal(summaryOf(sess))
	b = append(append(b, summary[:len(summary)-1]...), `,"entries":[`...)
	c.match.Entries(sess, c.store, func(e *fsm.Entry) bool {
		if b[len(b)-1] != '[' {
			b = append(b, ',')
		}
		b = protocol.AppendEntry(b, e)
		return true
	})
	return append(b, "]}"...)
}
