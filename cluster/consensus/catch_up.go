package consensus

import "github.com/hashicorp/raft"

const (
	// maxAppendEntries is how many entries raft puts into a request. It counts no bytes, and an entry may be large.
	maxAppendEntries = 16

	// A full request is extended until it has so many entries or bytes.
	extendedEntries = 512
	extendedBytes   = 1 << 20
)

// extend adds entries from the log to a full request, and reports whether more are left. A distant leader makes up to
// eight entries in a round trip, so with raft's requests a follower would take long to catch up.
//
// Raft takes the follower's next index from the request after it was sent, so it goes on after the added entries.
func (t *transport) extend(req *raft.AppendEntriesRequest) (more bool) {
	r := t.raft.Load()
	if t.oneAtATime || t.log == nil || r == nil || len(req.Entries) < maxAppendEntries {
		return false
	}
	entries, size := req.Entries, 0
	for _, e := range entries {
		size += len(e.Data)
	}
	next, last := lastCovered(req)+1, r.LastIndex()
	for ; next <= last && size < extendedBytes && len(entries) < extendedEntries; next++ {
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
