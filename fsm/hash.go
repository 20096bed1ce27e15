package fsm

// HashVersion is the version of the hash. Increase it in a release that changes the records which
// HashRequest.Hash covers.
const HashVersion = 11

// HashParts is the number of parts into which rooms are divided by their names. Replicas compare some of the parts at a
// time, because a hash of all rooms may take seconds.
const HashParts = 60

// partOf returns the part of a room: the FNV-1a hash of its name.
func partOf(room string) uint64 {
	hash := uint32(2166136261)
	for i := range len(room) {
		hash = (hash ^ uint32(room[i])) * 16777619
	}
	return uint64(hash % HashParts)
}

// Hash returns a hash of the whole replicated state. Equal states have equal hashes. It is also the checksum at the end
// of a snapshot of this view.
func (v *View) Hash() [32]byte { return v.hash(false, func(string) bool { return true }) }

// Hash returns a hash of the state that belongs to no room, and of the rooms in the parts of the request. It covers
// what clients can read, and no bookkeeping: versions may store that differently, which must stop no node.
func (r HashRequest) Hash() [32]byte {
	return r.View.hash(true, func(room string) bool {
		return (partOf(room)+HashParts-r.Part%HashParts)%HashParts < r.Parts
	})
}

// withoutBookkeeping returns a record with only what clients can read. All records but peers are copies already.
func withoutBookkeeping(record any) any {
	switch r := record.(type) {
	case *headerRecord:
		r.InRoomsUntil = 0
	case *sessionRecord:
		r.LastEventRev, r.SweepAt, r.Opener, r.Churn = 0, 0, "", 0
	case *Peer:
		p := *r
		p.Key, p.Address, p.Since, p.Hello = "", "", 0, 0
		return &p
	case *noticeRecord:
		r.Notice.Holder, r.Notice.Tenant, r.Notice.Churn = "", "", 0
	case *KeptMessage:
		r.Address, r.Family = "", 0
	case *lastSendRecord:
		r.Send.Address = ""
	case *lockRecord:
		l := &r.Lock
		l.Untold, l.ToldNext = false, 0
		for i := range l.Holders {
			l.Holders[i].Name, l.Holders[i].Address = "", ""
		}
		for i := range l.Queue {
			l.Queue[i].Address = ""
		}
	}
	return record
}
