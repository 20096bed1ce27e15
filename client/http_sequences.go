package client

import (
	"crypto/rand"
	"errors"
	"slices"
	"strconv"
	"sync"
	"time"

	"conclave/client/wire"
)

// sequence numbers idempotency keys, by the rule H14 of writing-a-client.md. Only one call uses it at a time, so the
// cluster keeps only its last response, whichever rooms it writes.
type sequence struct {
	name   string
	last   uint64
	usedAt time.Time
}

// longestPause is how long a sequence keeps its name without use. A process that is restored from a snapshot, as on
// serverless platforms, must not share names with its clones.
const longestPause = time.Minute

// nextKey returns the key for a new request.
func (s *sequence) nextKey() string {
	if s.name == "" || requestAge(s.usedAt) > longestPause {
		s.name, s.last = rand.Text(), 0
	}
	return s.successor()
}

// successor returns the key after the last one. Once the cluster has seen it, it refuses late copies of all earlier ones.
func (s *sequence) successor() string {
	s.usedAt = time.Now()
	s.last++
	return "~" + s.name + "~" + strconv.FormatUint(s.last, 10)
}

// sequences lends each call a sequence of its own. The one that was given back last is lent first, so a client uses no
// more of them than it has calls in flight. The zero value is ready for use.
type sequences struct {
	mu   sync.Mutex
	free []*sequence
}

func (p *sequences) take() *sequence {
	p.mu.Lock()
	defer p.mu.Unlock()
	last := len(p.free) - 1
	if last < 0 {
		return new(sequence)
	}
	s := p.free[last]
	p.free = p.free[:last]
	return s
}

// giveBack takes the error of the sequence's call. One for which the cluster has no memory is lent last, so that the next
// calls use those that have a record.
func (p *sequences) giveBack(s *sequence, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if e, ok := errors.AsType[*wire.Error](err); ok && e.Details["limit"] == "request_memory" {
		p.free = slices.Insert(p.free, 0, s)
		return
	}
	p.free = append(p.free, s)
}
