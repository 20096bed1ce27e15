package recent

import (
	"cmp"
	"hash/maphash"
	"maps"
	"slices"
	"strings"

	"conclave/api/internal/protocol"
	"conclave/client/wire"
	"conclave/fsm"
)

const (
	// usersOfSession is how many users of one session are listed.
	usersOfSession = 1000

	// unlistedUsers is how many further users a search finds at least: those who have left last.
	unlistedUsers = 20_000
)

var userSeed = maphash.MakeSeed()

// session is a session from which somebody has left, or that has ended.
type session struct {
	room, id  string
	holder    string // see fsm.RoomFrame
	startedAt int64
	touchedAt int64                // of its last departure, or of its end
	users     map[string]fsm.Visit // by userOf
	userBytes int

	// The hashes of further users. When unlisted is full, it replaces older.
	unlisted, older map[uint64]bool

	reason  string // of its end; "" while it is live
	endRev  uint64
	by      fsm.By
	results map[string]fsm.ResultFate // by webhook
}

func (s *session) bytes() int {
	return 600 + len(s.room) + s.userBytes + 40*(len(s.unlisted)+len(s.older)) + 300*len(s.results)
}

// userOf returns the name under which a peer is listed and found.
func userOf(p *fsm.Peer) string { return cmp.Or(p.User, p.Ref, p.Name, p.ID) }

func (s *session) visit(p *fsm.Peer, until int64) {
	v, known := s.users[userOf(p)]
	switch {
	case known:
	case len(s.users) >= usersOfSession:
		if s.unlisted == nil || len(s.unlisted) >= unlistedUsers {
			s.unlisted, s.older = map[uint64]bool{}, s.unlisted
		}
		s.unlisted[maphash.String(userSeed, userOf(p))] = true
		return
	default:
		v = fsm.Visit{User: userOf(p), Name: p.Name, First: p.JoinedAt}
		s.userBytes += 150 + len(v.User) + len(v.Name)
	}
	v.First, v.Last = min(v.First, p.JoinedAt), until
	s.users[v.User] = v
}

func (s *session) hadUser(user string) bool {
	_, listed := s.users[user]
	hash := maphash.String(userSeed, user)
	return listed || s.unlisted[hash] || s.older[hash]
}

func (r *Records) noteDepartures(f *fsm.RoomFrame) {
	s, ok := r.sessions.get(f.Session)
	if !ok {
		s = &session{room: f.Room, id: f.Session, holder: f.Holder, users: map[string]fsm.Visit{}}
	}
	for _, e := range f.Frame.Events {
		switch s.touchedAt = e.At; {
		case e.Type == fsm.EventPeer && e.State == "left":
			s.visit(e.Peer, e.At)
		case e.Type == fsm.EventSession && e.State == "ended":
			s.startedAt, s.reason, s.endRev, s.by = f.Last.StartedAt, e.Reason, e.Rev, e.By
			f.Last.Peers(func(p *fsm.Peer) bool {
				s.visit(p, e.At)
				return true
			})
		}
	}
	r.sessions.set(s.id, s.holder, s)
}

func (r *Records) noteResults(results []fsm.ResultFate) {
	for _, result := range results {
		if s, ok := r.sessions.get(result.Session); ok {
			if s.results == nil {
				s.results = map[string]fsm.ResultFate{}
			}
			s.results[result.Webhook] = result
			r.sessions.set(s.id, s.holder, s)
		}
	}
}

// Search chooses sessions. The zero value, with a Limit, chooses all that have ended.
type Search struct {
	Room     string // exactly this room
	Contains string // a part of the room's name, in lower case
	User     string // only sessions in which this user is or was, and also live ones
	Limit    int
	Covers   func(room string) bool // whether the caller may see a room
}

func (q *Search) matches(room string) bool {
	return (q.Room == "" || room == q.Room) && strings.Contains(strings.ToLower(room), q.Contains) && q.Covers(room)
}

// Sessions returns the live sessions that a search finds, and then those that have ended, the newest first. It also
// returns how many it has looked at.
func (r *Records) Sessions(v *fsm.View, q Search) (found wire.Sessions, scanned int) {
	found.Sessions = []wire.SessionRecord{}
	add := func(s wire.SessionRecord) bool {
		if found.More = len(found.Sessions) == q.Limit; !found.More {
			found.Sessions = append(found.Sessions, s)
		}
		return !found.More
	}
	if q.User != "" {
		v.Rooms(q.Room, "", func(s *fsm.Session) bool {
			scanned++
			return !s.HasUser(q.User) || !q.matches(s.Room) || add(liveRecord(s, true))
		})
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	var ended []*session
	for s := range r.sessions.all {
		scanned++
		if q.User != "" && !s.hadUser(q.User) || s.touchedAt <= v.Wall()-KeptFor || !q.matches(s.room) {
			continue
		}
		if live := v.Session(s.room); s.reason != "" {
			ended = append(ended, s)
		} else if q.User != "" && live != nil && live.ID == s.id && !live.HasUser(q.User) {
			add(liveRecord(live, false))
		}
	}
	slices.SortFunc(ended, func(a, b *session) int { return cmp.Compare(b.endRev, a.endRev) })
	for _, s := range ended {
		if !add(s.record(v, q.Room != "")) {
			break
		}
	}
	return found, scanned
}

func liveRecord(s *fsm.Session, present bool) wire.SessionRecord {
	return wire.SessionRecord{Room: s.Room, Session: s.ID, StartedAt: protocol.FormatTime(s.StartedAt), Present: present}
}

// record describes a session that has ended. Its users are listed only on request, since there may be many.
func (s *session) record(v *fsm.View, withUsers bool) wire.SessionRecord {
	out := wire.SessionRecord{
		Room: s.room, Session: s.id, StartedAt: protocol.FormatTime(s.startedAt), EndedAt: protocol.FormatTime(s.touchedAt),
		Reason: s.reason, EndedBy: cmp.Or(s.by.User, s.by.Ref, s.by.Peer), UserCount: len(s.users),
		MoreUsers: s.unlisted != nil,
	}
	if withUsers {
		for _, user := range slices.Sorted(maps.Keys(s.users)) {
			u := s.users[user]
			out.Users = append(out.Users, wire.Visit{
				User: u.User, Name: u.Name, FirstAt: protocol.FormatTime(u.First), LastAt: protocol.FormatTime(u.Last),
			})
		}
	}
	for _, w := range v.Webhooks() {
		if result, ok := s.result(w); ok {
			out.Webhooks = append(out.Webhooks, result)
		}
	}
	return out
}

var fateNames = map[fsm.Fate]string{
	fsm.FateWaits: "waiting", fsm.FateDelivered: "delivered", fsm.FateKept: "delivered", fsm.FateGone: "gone",
	fsm.FateExpired: "expired",
}

// result says what has become of the session's result at a webhook. ok is false if the webhook never had it.
func (s *session) result(w *fsm.Webhook) (out wire.ResultDelivery, ok bool) {
	known, ok := s.results[w.Name]
	out = wire.ResultDelivery{Webhook: w.Name, State: fateNames[known.Fate]}
	if known.Dropped {
		out.State = "dropped"
	}
	last := known.Last
	if !ok && w.WaitsWithEnd(s.endRev) {
		// The log has a failure only if it differs from the receiver's last one.
		if ok = true; !w.Last.OK() {
			last = w.Last
		}
	}
	if last.At != 0 {
		out.Last = &wire.WebhookAnswer{At: protocol.FormatTime(last.At), OK: last.OK(), Status: last.Status, Error: last.Error}
	}
	return out, ok
}
