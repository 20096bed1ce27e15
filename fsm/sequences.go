package fsm

import (
	"bytes"
	"strconv"
	"strings"
)

// A client library numbers its idempotency keys: ~NAME~NUMBER. The keys of one name are a sequence, in which the client
// uses a number only when it is done with the one before. So the cluster needs one record for each subject and name,
// whichever rooms the sequence writes: the last number, and the response to that request. Lower numbers are refused.
// These are the client sessions of the Raft dissertation, section 6.3.
//
// Under earlier rules such a key is an ordinary one, so a retry is safe across an upgrade.

const (
	maxSequenceName = 64

	// recordReserve is the least that a record takes of its shares. Up to this size it can grow without asking, so a full
	// share refuses new clients, and lets the others go on.
	recordReserve = 1000
)

// sequences are the records of all sequences.
type sequences struct {
	records tree[*sequence] // by subject and name
	checks  tree[struct{}]  // the keys of records, by checkAt: see sequence_expiry.go

	// Until this cluster time, rooms may still hold responses that earlier rules have stored under such keys.
	inRoomsUntil int64
}

// sequence is the record of a sequence. Immutable.
type sequence struct {
	idem           // the response to the last request; without a hash after a seal
	number  uint64 // of that request
	checkAt int64  // cluster time; not after expires
}

// splitSequenceKey returns the name and the number of a sequence's key. The number is 0 for any other key.
func splitSequenceKey(key string) (name string, number uint64) {
	rest, marked := strings.CutPrefix(key, "~")
	name, digits, _ := strings.Cut(rest, "~")
	if !marked || len(name) < minClientName || len(name) > maxSequenceName || strings.HasPrefix(digits, "0") ||
		strings.ContainsFunc(name, isNotOfName) {
		return "", 0
	}
	number, err := strconv.ParseUint(digits, 10, 64)
	if err != nil {
		return "", 0
	}
	return name, number
}

func isNotOfName(r rune) bool {
	isAlphanumeric := 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || '0' <= r && r <= '9'
	return !isAlphanumeric && r != '-' && r != '_'
}

// IsSequenceKey reports whether an idempotency key has the form ~NAME~NUMBER.
func IsSequenceKey(key string) bool {
	_, number := splitSequenceKey(key)
	return number != 0
}

// sequenceUse is a key of a sequence, with what the state had for it when it was looked up.
type sequenceUse struct {
	key    string    // in sequences.records
	number uint64    // 0 if the key is of no sequence
	record *sequence // nil if there is none; it may have expired
}

// sequenceOf looks up the sequence of a subject's idempotency key.
func (s *State) sequenceOf(user, key string) sequenceUse {
	name, number := splitSequenceKey(key)
	if number == 0 || !s.has(sequencesHaveRecords) {
		return sequenceUse{}
	}
	u := sequenceUse{key: place(user, name), number: number}
	u.record, _ = s.sequences.records.get(u.key)
	return u
}

// inSequence reports whether the key of the command is of a sequence.
func (c *change) inSequence() bool { return c.sequence.number != 0 }

// last returns the number that the sequence has used last, or 0 if that is not remembered.
func (u *sequenceUse) last(now int64) uint64 {
	if u.record == nil || u.record.expires <= now {
		return 0
	}
	return u.record.number
}

// responseInSequence returns the response to a command whose key is of a sequence, nil if there is none.
func (s *State) responseInSequence(cmd *Command, u *sequenceUse) *idem {
	if u.last(s.now) == u.number {
		return &u.record.idem
	}
	if s.now >= s.sequences.inRoomsUntil {
		return nil
	}
	room, key := cmd.memoryRoom()
	return s.holderOfResponses(room).response(key, s.now)
}

// recallInSequence is recall for a command whose key is of a sequence.
func (c *change) recallInSequence(cmd *Command) (*Result, *Refusal) {
	if r, no := c.recallEnding(cmd); r != nil || no != nil {
		return r, no
	}
	m := c.s.responseInSequence(cmd, &c.sequence)
	switch {
	case m == nil && c.sequence.number < c.sequence.last(c.s.now):
		return nil, forgotten()
	case m == nil:
		return nil, nil
	case !bytes.Equal(m.hash, cmd.Hash):
		return nil, otherRequest("Idempotency-Key", keyUsed)
	case cmd.Kind == CommandAcquire && c.isOfEndedSession(m):
		return nil, grantEndedWithSession(cmd.Acquire)
	}
	return m.result(m.session), nil
}

// admitSequence refuses a sequence that has no record yet, if its caller's share is full.
func (c *change) admitSequence(cmd *Command, u *sequenceUse) *Refusal {
	if u.record != nil {
		return nil
	}
	return c.roomForRecord(c.payer(cmd))
}

// mayOutgrowShare reports whether the response to a command could be larger than recordReserve, while its caller's share
// is full. Only the results of several operations take much memory.
func (c *change) mayOutgrowShare(cmd *Command) bool {
	t := cmd.Txn
	return c.sequence.record != nil && t != nil && max(len(t.Then), len(t.Else)) > 1 && c.roomForRecord(c.payer(cmd)) != nil
}

// applyUnlessRecordGrows applies a command, and undoes it if its record then takes more of its share than before.
func (c *change) applyUnlessRecordGrows(cmd *Command) Result {
	u, before := c.sequence, c.save()
	no := c.roomForRecord(c.payer(cmd))
	r := c.applyAdmitted(cmd, false, true)
	if record, _ := c.s.sequences.records.get(u.key); record.share(u.key) <= u.record.share(u.key) {
		return r
	}
	cost := c.cost()
	c.revert(before)
	c.begin(cmd.Room, cmd.Caller)
	c.touched = cost
	return c.refused(no)
}

// keepInSequence replaces the record of a sequence. m has the response to the request with the number of u.
func (c *change) keepInSequence(u *sequenceUse, m idem) {
	if u.number < u.last(c.s.now) { // a late copy of an acquire, which earlier rules have answered, has run again
		return
	}
	record := &sequence{idem: m, number: u.number, checkAt: m.expires}
	if u.record != nil {
		record.checkAt = u.record.checkAt
	} else {
		c.scheduleCheck(u.key, record)
	}
	c.s.setSequence(u.key, record)
}

// rememberWaitEndInSequence replaces the response to an acquire whose wait is over, unless its sequence has gone on.
func (c *change) rememberWaitEndInSequence(user, key string, r *Result) {
	if u := c.s.sequenceOf(user, key); u.record != nil && u.record.number == u.number {
		c.keepInSequence(&u, idem{newAnswer(0, r), u.record.hash, u.record.expires, u.record.payer, r.Session})
	}
}

// setSequence stores a record that nobody else has seen yet, and counts it in place of the one before.
func (s *State) setSequence(key string, record *sequence) {
	record.flag(answerInFull, record.full != nil)
	old, replaced := writable(&s.sequences.records, s.gen).Set(key, record)
	if replaced && old.payer == record.payer {
		s.countRecord(record.payer, record.size(key)-old.size(key), record.share(key)-old.share(key))
		return
	}
	if replaced {
		s.countRecord(old.payer, -old.size(key), -old.share(key))
	}
	s.countRecord(record.payer, record.size(key), record.share(key))
}

// share returns how much the record takes of its payer's shares.
func (m *sequence) share(key string) int { return max(recordReserve, m.size(key)) }

// countRecord adds bytes to the cluster's totals, and share to the shares of a payer's records.
func (s *State) countRecord(payer string, bytes, share int) {
	if bytes != 0 {
		address, _ := splitPlace(payer)
		s.count(charge{address, Totals{Bytes: bytes}})
	}
	if share != 0 {
		s.countResponse(recordAccount(payer), share)
	}
}

// sequenceRecord is the record of a sequence in a snapshot.
type sequenceRecord struct {
	Response idemRecord `cbor:"1,keyasint"`
	Number   uint64     `cbor:"2,keyasint"`
	CheckAt  int64      `cbor:"3,keyasint"`
}

// sequences writes the records of all sequences.
func (w *recordWriter) sequences(s *State) {
	if w.readable {
		return
	}
	s.sequences.records.scan("", "", func(key string, m *sequence) bool {
		response := idemRecord{key, m.hash, *m.result(m.session), m.expires, m.payer}
		w.record(recordSequence, &sequenceRecord{response, m.number, m.checkAt})
		return w.err == nil
	})
}

func (r *recordReader) sequence(data []byte) error {
	var saved sequenceRecord
	if err := decMode.Unmarshal(data, &saved); err != nil {
		return err
	}
	x, s := &saved.Response, r.state
	if s.sequences.records.has(x.Key) {
		return errOrder
	}
	m := idem{newAnswer(0, &x.Result), x.Hash, r.backup.later(x.Expires), x.Payer, x.Result.Session}
	record := &sequence{m, saved.Number, r.backup.later(saved.CheckAt)}
	s.setSequence(x.Key, record)
	s.indexCheck(x.Key, record)
	return nil
}
