package client

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"strconv"
	"sync"
)

// sequence numbers the idempotency keys of one call after another. So the newest number is also the lowest unanswered
// one, the floor, and the servers keep a single response for each sequence.
type sequence struct {
	name string
	next uint64
}

// number gives a request the next key. The servers will refuse late copies of all earlier ones.
func (s *sequence) number(h http.Header) {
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
		return &sequence{name: rand.Text()}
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
