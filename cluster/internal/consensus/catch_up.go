package consensus

import (
	"cmp"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// maxAppendEntries is how many entries raft puts into a request. It counts no bytes, and an entry may be large.
	maxAppendEntries = 16

	// A full request is extended until it has so many entries or bytes.
	extendedEntries = 512
	extendedBytes   = 1 << 20

	// minRequestBytes is the lowest limit of requestLimits: about what a new TCP connection sends at once.
	minRequestBytes = 16 << 10
)

// resize adapts a request to a follower that is behind, and reports whether more entries are left. It adds entries from
// the log to a full request: a distant leader makes up to eight in a round trip, so with raft's requests a follower
// would take long to catch up. It removes entries if the follower's link is too slow for them.
//
// Raft takes the follower's next index from the request after it was sent, so it goes on after the last entry.
func (t *transport) resize(to raft.ServerID, req *raft.AppendEntriesRequest) (more bool) {
	r := t.raft.Load()
	if t.log == nil || r == nil {
		return false
	}
	entries, size, limit := req.Entries, 0, t.limits.of(to)
	for i, e := range entries {
		if limit > 0 && size >= limit {
			req.Entries = entries[:i]
			return true
		}
		size += len(e.Data)
	}
	if len(entries) < maxAppendEntries {
		return false
	}
	next, last := lastCovered(req)+1, r.LastIndex()
	for ; next <= last && size < cmp.Or(limit, extendedBytes) && len(entries) < extendedEntries; next++ {
		e := new(raft.Log)
		if t.log.GetLog(next, e) != nil {
			break // raft meets the same error, and handles it
		}
		entries, size = append(entries, e), size+len(e.Data)
	}
	// A leader never replaces its entries. So if it still leads, those that were read belong to the request's log.
	if !t.leadsTerm(req.Term) {
		return false
	}
	req.Entries = entries
	return next <= last
}

// requestLimits limits the bytes in the requests to followers for which one has timed out. A request must arrive within
// a timeout, and after a failure on a new connection, which starts slowly. Raft would repeat one that is too large for
// ever. The zero value is ready for use.
type requestLimits struct {
	mu    sync.Mutex
	bytes map[raft.ServerID]int // each is below extendedBytes
}

// of returns the limit for a follower, 0 if it has none. The last entry of a request may exceed it.
func (l *requestLimits) of(id raft.ServerID) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.bytes[id]
}

// record notes the outcome of a request outside a pipeline. A slow failure lowers the follower's limit to a quarter of
// the request. A response that was quick enough for twice the bytes doubles it.
func (l *requestLimits) record(id raft.ServerID, sent []*raft.Log, took, timeout time.Duration, err error) {
	if len(sent) == 0 {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	limit := cmp.Or(l.bytes[id], extendedBytes)
	switch slow := took >= timeout/2; {
	case slow && err != nil:
		size := 0
		for _, e := range sent {
			size += len(e.Data)
		}
		limit = max(min(limit, size)/4, minRequestBytes)
	case !slow && err == nil:
		limit *= 2
	}
	if limit >= extendedBytes {
		delete(l.bytes, id)
		return
	}
	if l.bytes == nil {
		l.bytes = map[raft.ServerID]int{}
	}
	l.bytes[id] = limit
}
