package client

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"time"
)

// sequence numbers the idempotency keys of one call after another. So the newest number is also the lowest unanswered
// one, the floor, and the servers keep a single response for each sequence.
type sequence struct {
	name   string
	next   uint64
	usedAt time.Time
}

// longestPause is how long a sequence keeps its name without use. A process that is restored from a snapshot, as on
// serverless platforms, must not share names with its clones.
const longestPause = time.Minute

// number gives a request the next key. The servers will refuse late copies of all earlier ones.
func (s *sequence) number(h http.Header) {
	if s.name == "" || requestAge(s.usedAt) > longestPause {
		s.name, s.next = rand.Text(), 0
	}
	s.usedAt = time.Now()
	h.Set("Idempotency-Key", fmt.Sprintf("%s.%016d", s.name, s.next))
	h.Set("Idempotency-Floor", strconv.FormatUint(s.next, 10))
	s.next++
}

// sequences lends a sequence to each running write. With a single one, a long wait for a lock would hold the floor down.
type sequences struct {
	mu   sync.Mutex
	free []*sequence
}

func (p *sequences) take() *sequence {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.free) == 0 {
		return new(sequence)
	}
	s := p.free[len(p.free)-1]
	p.free = p.free[:len(p.free)-1]
	return s
}

func (p *sequences) give(s *sequence) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.free = append(p.free, s)
}
