package client

import (
	"crypto/rand"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// sequence numbers idempotency keys. Within a room, only one call uses it at a time. The newest number that a room has
// seen is therefore also the lowest unanswered one (the floor), so the room keeps one response per sequence.
type sequence struct {
	mu     sync.Mutex // writes to different rooms draw numbers at the same time
	name   string
	next   uint64
	usedAt time.Time
}

// longestPause is how long a sequence keeps its name without use. A process that is restored from a snapshot, as on
// serverless platforms, must not share names with its clones.
const longestPause = time.Minute

// number gives a request the next key. Its room will refuse late copies of all earlier ones.
func (s *sequence) number(h http.Header) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.name == "" || requestAge(s.usedAt) > longestPause {
		s.name, s.next = rand.Text(), 0
	}
	s.usedAt = time.Now()
	digits := strconv.FormatUint(s.next, 10)
	h.Set("Idempotency-Key", s.name+"."+"0000000000000000"[len(digits):]+digits)
	h.Set("Idempotency-Floor", digits)
	s.next++
}

// sequences gives each write the first sequence that no other write in flight to the same room is using. A room stores
// a floor for every sequence that it has seen, so it should see no more sequences than it has concurrent writes. One
// shared sequence would not do, because a long wait for a lock would keep its floor from advancing.
type sequences struct {
	mu    sync.Mutex
	all   []*sequence
	rooms map[string]*lentSequences // only the rooms with running writes
}

// lentSequences records which sequences the running writes to one room use.
type lentSequences struct {
	lent  []bool // by index in sequences.all
	count int    // how many of them are true
}

// take reserves a sequence in the room that the path names, until giveBack is called.
func (p *sequences) take(path string) (s *sequence, giveBack func()) {
	name, _, _ := strings.Cut(strings.TrimPrefix(path, "/v1/rooms/"), "/")
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.rooms == nil {
		p.rooms = map[string]*lentSequences{}
	}
	room := p.rooms[name]
	if room == nil {
		room = new(lentSequences)
		p.rooms[name] = room
	}
	if room.count == len(room.lent) {
		room.lent = append(room.lent, false)
	}
	i := slices.Index(room.lent, false)
	room.lent[i] = true
	room.count++
	if i == len(p.all) {
		p.all = append(p.all, new(sequence))
	}
	return p.all[i], func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		room.lent[i] = false
		room.count--
		if room.count == 0 {
			delete(p.rooms, name)
		}
	}
}
