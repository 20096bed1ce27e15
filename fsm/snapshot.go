package fsm

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash"
	"hash/crc32"
	"io"
	"strings"

	"conclave/lock"
)

// A snapshot begins with snapshotMagic. Then come records: a byte for the kind, the length, and that many bytes of
// CBOR. The first record is the header, which has the version of the format. The last one has the SHA-256 of all bytes
// before it, or their CRC-32C if the header says so. The contents of a session follow its record. Equal states have
// equal bytes.
const snapshotMagic = "conclave snapshot\n"

const (
	recordHeader  = 1
	recordNode    = 2
	recordBatch   = 3 // of the last node
	recordEnding  = 4
	recordSession = 5
	recordPeer    = 6 // from here on: of the last session
	recordEntry   = 7
	recordLock    = 8
	recordClient  = 9
	recordIdem    = 10
	recordPolicy  = 11 // before the sessions
	recordRevoked = 12 // likewise
	recordUser    = 13 // of the session before

	recordWebhook     = 14 // before the sessions
	recordNotice      = 15 // of the last webhook
	recordNoticeEntry = 16 // of the last notice
	recordAttendance  = 17 // of the last session
	recordKept        = 18 // a message, likewise
	recordLastSend    = 19 // likewise
	recordEndedKey    = 20 // of the last notice
	recordNoticeGone  = 21 // likewise

	recordMemory   = 22 // before the sessions; records of the kind recordIdem follow
	recordSequence = 23 // before the sessions

	recordEnd = 255
)

// The numbers of members never change, and are not used again. Older files may lack a new member.

// headerRecord has the state that belongs to no room. V is its first member, and is read first.
type headerRecord struct {
	V        int      `cbor:"1,keyasint"`
	Rev      uint64   `cbor:"2,keyasint"`
	Index    uint64   `cbor:"3,keyasint"`
	Now      int64    `cbor:"4,keyasint"`
	Cluster  string   `cbor:"5,keyasint,omitempty"`
	Replicas []string `cbor:"6,keyasint,omitempty"`
	Limits   Totals   `cbor:"7,keyasint,omitempty"`
	Wall     int64    `cbor:"8,keyasint,omitempty"`
	Former   []string `cbor:"9,keyasint,omitempty"`
	Restored uint64   `cbor:"10,keyasint,omitempty"`

	PoliciesRev uint64 `cbor:"11,keyasint,omitempty"`
	RevokedRev  uint64 `cbor:"12,keyasint,omitempty"`

	DeletedWebhooks   []string `cbor:"20,keyasint,omitempty"`
	InheritedOutboxes int      `cbor:"21,keyasint,omitempty"`

	CRC bool `cbor:"22,keyasint,omitempty"` // see WriteRaftSnapshot

	InRoomsUntil int64 `cbor:"23,keyasint,omitempty"` // see sequences
}

type savedPolicy struct {
	Rooms string `cbor:"1,keyasint"`
	Rev   uint64 `cbor:"2,keyasint"`
	Text  []byte `cbor:"3,keyasint"`
}

type savedRevocation struct {
	Name       string     `cbor:"1,keyasint"` // see revokedUser
	Revocation revocation `cbor:"2,keyasint"`
}

type savedUser struct {
	User   string     `cbor:"1,keyasint"`
	Record userRecord `cbor:"2,keyasint"`
}

// nodeRecord has the registration of a node and the number of its last batch. The results of its last batches follow as
// records of their own, because eight of them together would be large.
type nodeRecord struct {
	ID          string   `cbor:"1,keyasint"`
	Incarnation uint64   `cbor:"2,keyasint"`
	Register    Register `cbor:"3,keyasint"`
	Last        uint64   `cbor:"4,keyasint"`
}

// endingRecord is a request that has ended a session, with its answer.
type endingRecord struct {
	Rev     uint64 `cbor:"1,keyasint"`
	Request string `cbor:"2,keyasint"`
	Hash    []byte `cbor:"3,keyasint,omitempty"`
	Result  Result `cbor:"4,keyasint"`
	Expires int64  `cbor:"5,keyasint"`
}

// sessionRecord is a session without its contents. Sums and indices are not stored: they are computed from the records
// that follow.
type sessionRecord struct {
	Room         string `cbor:"1,keyasint"`
	ID           string `cbor:"2,keyasint"`
	StartedAt    int64  `cbor:"3,keyasint"`
	StartedRev   uint64 `cbor:"4,keyasint"`
	Profile      string `cbor:"5,keyasint,omitempty"`
	Limits       Limits `cbor:"6,keyasint"`
	Grace        int64  `cbor:"7,keyasint,omitempty"`
	Linger       int64  `cbor:"8,keyasint,omitempty"`
	Idle         int64  `cbor:"9,keyasint,omitempty"`
	LastEventRev uint64 `cbor:"10,keyasint"`
	Joined       bool   `cbor:"11,keyasint,omitempty"`
	EmptySince   uint64 `cbor:"12,keyasint,omitempty"`
	EmptyUntil   int64  `cbor:"13,keyasint,omitempty"`
	UsedRev      uint64 `cbor:"14,keyasint,omitempty"`
	IdleUntil    int64  `cbor:"15,keyasint,omitempty"`
	SweepAt      int64  `cbor:"16,keyasint,omitempty"`
	Opener       string `cbor:"17,keyasint,omitempty"`
	Salt         []byte `cbor:"18,keyasint,omitempty"`
	Lasting      bool   `cbor:"19,keyasint,omitempty"`
	UsedAt       int64  `cbor:"20,keyasint,omitempty"`
	TidyAt       int64  `cbor:"21,keyasint,omitempty"`
	UserEndedRev uint64 `cbor:"22,keyasint,omitempty"`

	Keep   []Keep  `cbor:"23,keyasint,omitempty"`
	Untold *untold `cbor:"24,keyasint,omitempty"`
	Churn  uint64  `cbor:"25,keyasint,omitempty"`

	LeasesUntil int64 `cbor:"26,keyasint,omitempty"`
}

type lockRecord struct {
	Store string      `cbor:"1,keyasint"`
	Key   string      `cbor:"2,keyasint"`
	Lock  lock.Record `cbor:"3,keyasint"`
}

// clientRecord is the memory of a client. client.trim and maxClientWaits limit its size, far below maxRecordBytes and
// maxElements.
type clientRecord struct {
	Key       string         `cbor:"1,keyasint"`
	Peer      string         `cbor:"2,keyasint,omitempty"`
	Used      int64          `cbor:"3,keyasint,omitempty"`
	Forgotten uint64         `cbor:"4,keyasint,omitempty"`
	Answers   []answerRecord `cbor:"5,keyasint,omitempty"`
	Address   string         `cbor:"6,keyasint,omitempty"`
	Departed  bool           `cbor:"7,keyasint,omitempty"`
	Reserved  int32          `cbor:"8,keyasint,omitempty"`
}

// answerRecord is an answer.
type answerRecord struct {
	ID      uint64  `cbor:"1,keyasint"`
	Rev     uint64  `cbor:"2,keyasint,omitempty"`
	Version uint64  `cbor:"3,keyasint,omitempty"`
	Flags   uint8   `cbor:"4,keyasint,omitempty"`
	Full    *Result `cbor:"5,keyasint,omitempty"`
	Asked   uint32  `cbor:"6,keyasint,omitempty"`
	By      uint64  `cbor:"7,keyasint,omitempty"`
}

func (a *answer) record() answerRecord {
	return answerRecord{a.id, a.rev, a.version, a.flags, a.full, a.asked, a.by}
}

// idemRecord is the memory of an idempotency key.
type idemRecord struct {
	Key     string `cbor:"1,keyasint"`
	Hash    []byte `cbor:"2,keyasint,omitempty"`
	Result  Result `cbor:"3,keyasint"`
	Expires int64  `cbor:"4,keyasint"`
	Payer   string `cbor:"5,keyasint,omitempty"`
}

// WriteSnapshot writes the state. Other goroutines do not wait for it.
func (v *View) WriteSnapshot(to io.Writer) error { return v.write(to, &recordWriter{}) }

// WriteRaftSnapshot is like WriteSnapshot, for a file that only nodes of this cluster read. From rules 7 on, its
// checksum is a CRC-32C: on many CPUs, SHA-256 takes longer than all the rest.
func (v *View) WriteRaftSnapshot(to io.Writer) error {
	return v.write(to, &recordWriter{crc: v.s.has(snapshotsHaveACRC)})
}

// WriteBackup writes the state like WriteSnapshot, but without nodes and locks, which end when the backup is restored.
// So a backup has no names of lock owners, which are secret.
func (v *View) WriteBackup(to io.Writer) error { return v.write(to, &recordWriter{backup: true}) }

func (v *View) write(to io.Writer, w *recordWriter) error {
	w.begin(to)
	w.state(v, func(string) bool { return true })
	w.end()
	if w.err != nil {
		return fmt.Errorf("write snapshot: %w", w.err)
	}
	return nil
}

// hash returns the checksum of a snapshot with the wanted rooms.
func (v *View) hash(readable bool, wanted func(room string) bool) [32]byte {
	w := &recordWriter{readable: readable}
	w.begin(io.Discard)
	w.state(v, wanted)
	w.flush()
	if w.err != nil {
		panic(w.err) // cannot happen: all of it was decoded before
	}
	return [32]byte(w.sum.Sum(nil))
}

func newChecksum(crc bool) hash.Hash {
	if crc {
		return crc32.New(crc32.MakeTable(crc32.Castagnoli))
	}
	return sha256.New()
}

// flushBytes is about how much of a snapshot is written at a time.
const flushBytes = 64 << 10

// recordWriter writes records until the first error.
type recordWriter struct {
	to  io.Writer
	sum hash.Hash
	err error

	crc      bool // see WriteRaftSnapshot
	backup   bool // see WriteBackup
	readable bool // see HashRequest.Hash

	pending []byte // not yet in to and sum

	// The record under way is in one of these. They are used again for the next.
	body   bytes.Buffer
	byHand writeEncoder
}

func (w *recordWriter) begin(to io.Writer) {
	w.to, w.sum, w.pending = to, newChecksum(w.crc), []byte(snapshotMagic)
}

func (w *recordWriter) record(kind byte, v any) {
	if w.err != nil {
		return
	}
	if w.readable {
		v = withoutBookkeeping(v)
	}
	w.body.Reset()
	if w.err = encMode.MarshalToBuffer(v, &w.body); w.err == nil {
		w.frame(kind, w.body.Bytes())
	}
}

func (w *recordWriter) frame(kind byte, data []byte) {
	w.pending = append(appendRecordHead(w.pending, kind, len(data)), data...)
	if len(w.pending) >= flushBytes {
		w.flush()
	}
}

func (w *recordWriter) flush() {
	if w.err == nil {
		w.sum.Write(w.pending)
		_, w.err = w.to.Write(w.pending)
	}
	w.pending = w.pending[:0]
}

// appendRecordHead appends the kind and the length of a record.
func appendRecordHead(b []byte, kind byte, size int) []byte {
	return binary.AppendUvarint(append(b, kind), uint64(size))
}

// end writes the checksum of all bytes before it.
func (w *recordWriter) end() {
	w.flush()
	w.frame(recordEnd, w.sum.Sum(nil))
	w.flush()
}

// state writes a view with the rooms for which wanted returns true. Every tree is sorted, so equal states give equal
// bytes, and replicas can compare their hashes.
func (w *recordWriter) state(v *View, wanted func(room string) bool) {
	s := v.s
	h := headerRecord{
		V: Format(s.rules), Rev: s.rev, Index: s.index, Now: s.now, Cluster: s.cluster, Limits: s.chosen,
		Wall: s.wall, Former: s.former, Restored: s.restored, PoliciesRev: s.policiesRev, RevokedRev: s.revokedRev,
		DeletedWebhooks: s.deletedWebhooks, CRC: w.crc, InRoomsUntil: s.sequences.inRoomsUntil,
	}
	if !w.backup { // it has no notices
		h.InheritedOutboxes = s.inheritedOutboxes
	}
	if s.rules == FirstRules {
		h.Wall = 0 // see recordReader.header
	}
	s.replicas.scan("", "", func(id string, _ struct{}) bool {
		h.Replicas = append(h.Replicas, id)
		return true
	})
	w.record(recordHeader, &h)
	s.nodes.scan("", "", func(_ string, n *node) bool {
		if w.backup || w.readable {
			return false
		}
		w.record(recordNode, &nodeRecord{n.ID, n.Incarnation, n.Register, n.last})
		for i := range n.results {
			w.record(recordBatch, &n.results[i])
		}
		return w.err == nil
	})
	s.policies.scan("", "", func(_ string, r *policyRecord) bool {
		w.record(recordPolicy, &savedPolicy{r.rooms, r.rev, r.policy.JSON()})
		return w.err == nil
	})
	s.revocations.scan("", "", func(name string, r revocation) bool {
		w.record(recordRevoked, &savedRevocation{name, r})
		return w.err == nil
	})
	s.webhooks.scan("", "", func(_ string, hook *Webhook) bool {
		w.webhook(hook, wanted)
		return w.err == nil
	})
	s.endings.order.scan("", "", func(_ string, e *ending) bool {
		if room, _, _ := strings.Cut(e.request, "\x00"); wanted(room) && !w.readable {
			w.record(recordEnding, &endingRecord{e.rev, e.request, e.hash, e.result, e.expires})
		}
		return w.err == nil
	})
	w.sequences(s)
	w.memories(s)
	s.rooms.scan("", "", func(room string, ses *Session) bool {
		if wanted(room) {
			w.session(ses)
		}
		return w.err == nil
	})
}

// session writes a session and its contents.
func (w *recordWriter) session(s *Session) {
	salt := s.salt
	if w.backup {
		salt = nil
	}
	var untold *untold
	if s.untold.Next != 0 {
		untold = &s.untold
	}
	w.record(recordSession, &sessionRecord{
		Keep: s.kept.savedRules(), Untold: untold, Churn: s.churn,
		Room: s.Room, ID: s.ID, StartedAt: s.StartedAt, StartedRev: s.StartedRev, Profile: s.Profile, Limits: s.Limits,
		Grace: s.Grace, Linger: s.Linger, Idle: s.Idle, LastEventRev: s.LastEventRev, Joined: s.joined,
		Lasting: s.Lasting, UsedAt: s.usedAt, TidyAt: s.tidyAt, UserEndedRev: s.userEndedRev,
		EmptySince: s.emptySince, EmptyUntil: s.emptyUntil, UsedRev: s.usedRev, IdleUntil: s.idleUntil,
		SweepAt: s.remembered.sweepAt, Opener: s.Opener, Salt: salt, LeasesUntil: s.leasesUntil,
	})
	s.Peers(func(p *Peer) bool {
		w.record(recordPeer, p)
		return true
	})
	s.users.scan("", "", func(user string, u userRecord) bool {
		w.record(recordUser, &savedUser{user, u})
		return true
	})
	if s.attendance.peers > 0 {
		w.record(recordAttendance, new(s.attendance.record()))
	}
	w.entries(recordEntry, s.storesNamed(nil)...)
	s.kept.messages.scan("", "", func(_ string, m *KeptMessage) bool {
		w.record(recordKept, new(*m))
		return w.err == nil
	})
	w.lastSends(s)
	s.Locks(func(store, key string, l *lock.Lock) bool {
		if w.backup {
			return false
		}
		w.record(recordLock, &lockRecord{store, key, l.Record()})
		return true
	})
	if w.readable {
		return
	}
	s.remembered.clients.scan("", "", func(key string, m *client) bool {
		r := &clientRecord{
			Key: key, Peer: m.peer, Used: m.used, Forgotten: m.forgotten, Address: m.address, Departed: m.departed,
			Reserved: m.reserved,
		}
		for i := range m.answers {
			r.Answers = append(r.Answers, m.answers[i].record())
		}
		m.waits.scan("", "", func(_ string, w *wait) bool {
			r.Answers = append(r.Answers, w.record())
			return true
		})
		w.record(recordClient, r)
		return w.err == nil
	})
	w.idems(s)
}

// idems writes the idempotency keys of a session.
func (w *recordWriter) idems(s *Session) {
	for _, m := range s.remembered.idemsByExpiry() {
		w.record(recordIdem, &idemRecord{m.key, m.hash, *m.result(m.session), m.expires, m.payer})
		if w.err != nil {
			return
		}
	}
}

// entries writes the entries of stores, as records of one kind.
func (w *recordWriter) entries(kind byte, stores ...*store) {
	for _, st := range stores {
		st.entries.scan("", "", func(_ string, p packedEntry) bool {
			w.entry(kind, p)
			return w.err == nil
		})
	}
}
