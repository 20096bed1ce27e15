package inflight

import "sync"

// maxUnknown bounds the ids that a client may repeat on the same connection. It can repeat others on its next one.
const maxUnknown = 1024

// IDs knows the ids that a client may send again: those without a response, and those whose outcome it was told is
// unknown. The checksum of a message tells a repeat from another request with the same id. The zero value is ready.
type IDs struct {
	mu      sync.Mutex
	pending map[uint64]uint32 // checksums
	unknown map[uint64]struct{}
}

// Begin notes a request that has no response yet.
func (s *IDs) Begin(id uint64, sum uint32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pending == nil {
		s.pending = make(map[uint64]uint32)
	}
	s.pending[id] = sum
}

// End notes that a request has its last response. It leaves another request with the same id alone.
func (s *IDs) End(id uint64, sum uint32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pending[id] == sum {
		delete(s.pending, id)
	}
}

// IsPending reports whether the same message has come before and has no response yet.
func (s *IDs) IsPending(id uint64, sum uint32) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	first, ok := s.pending[id]
	return ok && first == sum
}

// Pending returns the number of requests without a response.
func (s *IDs) Pending() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.pending)
}

// AllowRepeat notes that a request is answered with unknown_outcome.
func (s *IDs) AllowRepeat(id uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.unknown == nil {
		s.unknown = make(map[uint64]struct{})
	}
	if len(s.unknown) < maxUnknown {
		s.unknown[id] = struct{}{}
	}
}

// TakeRepeat reports whether AllowRepeat was called for an id. That allows one repeat.
func (s *IDs) TakeRepeat(id uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, ok := s.unknown[id]
	delete(s.unknown, id)
	return ok
}
