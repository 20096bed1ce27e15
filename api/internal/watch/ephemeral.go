package watch

import (
	"slices"
	"sync/atomic"

	"conclave/api/internal/limit"
	"conclave/api/internal/metrics"
	"conclave/api/internal/presence"
	"conclave/api/internal/protocol"
	"conclave/cluster"
	"conclave/fsm"
)

// Ephemeral messages are not logged. The node that receives one from a client checks it against its own copy of the
// state, delivers it to its watchers and relays it to the other nodes, which deliver it to theirs.

// The bounds of the ephemeral messages that wait for one slow watcher.
const (
	maxWaiting      = 1024
	maxWaitingBytes = 256 << 10
)

// SendEphemeral delivers and relays an ephemeral message, if its session allows it as of v.
func (h *Hub) SendEphemeral(v *fsm.View, session *fsm.Session, by fsm.Caller, m *fsm.Message) error {
	author, no := v.Ephemeral(session, m, by)
	if no != nil {
		return no
	}
	// They have their own bucket, so that moving a cursor does not use up the peer's writes.
	var draws [limit.MaxDraws]limit.Draw
	list := limit.AppendWrites(draws[:0], &by, session.Room, session.ID, limit.QuotaOf(session), h.svc.TokenQuota, true)
	if bad := h.limits.Meter.Take(0, list...); bad != nil {
		return bad
	}
	h.Presence.Publish(cluster.NewEphemeral(session.Room, session.ID, v.Rev(), author, m))
	return nil
}

// Inbox has the ephemeral messages that wait for one watcher. It takes no memory while it is empty.
type Inbox struct {
	// Wants matches the messages that the watcher wants, nil when there can be none. The stream sets it; the hub's
	// shards read it.
	Wants   atomic.Pointer[protocol.Matcher]
	waiting cluster.Latest // guarded by mu of the watcher
	bytes   atomic.Int64   // of waiting, for the hub
	results atomic.Int64   // see AddResults
}

// AddResults counts the values in responses that wait for the watcher, and with negative bytes those that it has
// written. The state may have replaced them long ago. Any goroutine may call it.
func (b *Inbox) AddResults(bytes int) { b.results.Add(int64(bytes)) }

// want takes over what the watcher's present filters match.
func (b *Inbox) want(m *protocol.Matcher) {
	if !m.Messages() {
		m = nil
	}
	b.Wants.Store(m)
}

// Put adds the messages of a burst that the watcher wants, and reports whether there are any. self is the
// watcher's peer, "" for an observer. Callers hold mu of the watcher.
func (b *Inbox) Put(burst *cluster.Burst, self string, m *metrics.Set) bool {
	match := b.Wants.Load()
	if match == nil {
		return false
	}
	wanted := false
	// The stream resolves the names of recipients, since it knows the state that the watcher has reached.
	superseded, lost := b.waiting.Add(burst, func(e *cluster.Ephemeral) bool {
		own := self != "" && e.By.Peer == self
		public := e.Message.Named() == 0
		keep := (!own || e.Message.Echo) && (self != "" || public) && match.Passes(e.Event())
		wanted = wanted || keep
		return keep
	}, maxWaiting, maxWaitingBytes)
	b.bytes.Store(int64(b.waiting.Bytes()))
	m.Superseded.Add(float64(superseded))
	m.Lost.Add(float64(lost))
	return wanted
}

// Take removes and returns the waiting messages. Callers hold mu of the watcher.
func (b *Inbox) Take() []*cluster.Ephemeral {
	taken := b.waiting.Take(maxWaitingBytes)
	b.bytes.Store(int64(b.waiting.Bytes()))
	return taken
}

// Return puts messages that were taken back to the front. Callers hold mu of the watcher.
func (b *Inbox) Return(taken []*cluster.Ephemeral) {
	b.waiting.Return(taken)
	b.bytes.Store(int64(b.waiting.Bytes()))
}

// SendEphemeral sends those of the messages that are for the watcher, in one frame. The stream must have
// sent all events up to v, so that no message comes from a peer that the watcher has not seen join.
// Messages whose sender's node is ahead of this one are returned; try them again later.
func (s *Stream) SendEphemeral(
	es []*cluster.Ephemeral, v *fsm.View, session *fsm.Session,
) (early []*cluster.Ephemeral, err error) {
	if len(s.earlyPresence) > 0 {
		es, s.earlyPresence = append(s.earlyPresence, es...), nil
	}
	if len(es) == 0 || s.removedSince(v) {
		return nil, nil
	}
	var few [4][]byte
	encoded := few[:0]
	for _, e := range es {
		here := session != nil && session.ID == e.Session &&
			(e.By.Kind != fsm.CallerPeer || session.Peer(e.By.Peer) != nil)
		switch {
		case !here && e.Rev > v.Rev(), here && s.withholdsJoin(session.Peer(e.By.Peer)):
			early = append(early, e)
		case e.Rev < s.Rights.memberSince() && e.Message.Topic != presence.Topic: // it was sent while the user was out
		case here && s.passes(e.Event()) && s.seesPresence(e): // not here: the session has ended, or the sender has left
			encoded = append(encoded, e.Event().Encoded(encodeEphemeral))
			s.cause.note(e.By.Peer, e.Size())
		}
	}
	if len(encoded) == 0 {
		return early, nil
	}
	s.metrics.Ephemeral.Add(float64(len(encoded)))
	return early, s.sendList(0, len(encoded), ephemeralHead, slices.Values(encoded), []byte("]}"))
}

// seesPresence reports whether the watcher may see a message's sender, if the message is a presence value. It is true
// for all other messages.
func (s *Stream) seesPresence(e *cluster.Ephemeral) bool {
	sight := s.Rights.atView()
	return e.Message.Topic != presence.Topic || e.By.Peer == "" || sight.SeesPeer(e.By.Peer)
}

// withholdsJoin reports whether the watcher is yet to be sent the join of a peer, because of its interval.
// p may be nil.
func (s *Stream) withholdsJoin(p *fsm.Peer) bool {
	return s.options.Interval > 0 && p != nil && p.JoinedRev > s.Cursor &&
		s.match.Types&protocol.TypePeer != 0 && !s.options.PeerCount
}

// encodeEphemeral encodes an ephemeral message for all watchers.
func encodeEphemeral(e *fsm.Event) []byte {
	b := protocol.AppendString(append(make([]byte, 0, 160+len(e.Data)), `{"topic":`...), e.Topic)
	b = protocol.AppendRaw(b, "data", e.Data)
	return append(protocol.AppendBy(protocol.AppendName(b, "from"), e.By), '}')
}

// presenceFrameBytes is about how large a frame of remembered presence values is.
const presenceFrameBytes = 32 << 10

// sendPresence sends the watcher the current presence values, if match lets them through. The stream must have sent
// all events up to v.
func (s *Stream) sendPresence(v *fsm.View, session *fsm.Session, match *protocol.Matcher) error {
	if session == nil || !match.Passes(&fsm.Event{Type: fsm.EventMessage, Topic: presence.Topic}) {
		return nil
	}
	values, early := s.presence.Current(v, session)
	s.earlyPresence = nil
	for len(values) > 0 {
		n, size := 0, 0
		for ; n < len(values) && size < presenceFrameBytes; n++ {
			size += values[n].Size()
		}
		s.remote.Charge(size) // like a snapshot, a client can ask for them again and again
		if _, err := s.SendEphemeral(values[:n], v, session); err != nil {
			return err
		}
		values = values[n:]
	}
	s.earlyPresence = early
	return nil
}
