package client

import "conclave/client/wire"

// Update is what a Watch, a Stream or a Mirror delivers: either a Snapshot, or the Events of one
// revision, or Ephemeral messages.
//
// A program that keeps its own copy of the state replaces it when there is a Snapshot, and
// otherwise applies the Events in their order. After each Update it has the state as of Rev that
// its filters let through. A Mirror does this.
type Update struct {
	// Rev is the revision up to which everything was delivered.
	Rev uint64
	// Snapshot is the state to begin with. It comes first, and again after a Reset.
	Snapshot *Snapshot
	// Reset says why there is another Snapshot: one of the Reset… constants. It is empty for the
	// first one.
	Reset string
	// Events are all events of one revision, so a transaction is never split. With StreamOptions.Interval they are
	// those of several revisions.
	Events []Event
	// Ephemeral are messages that were sent with Ephemeral. They come alone, and do not change the
	// state.
	Ephemeral []EphemeralMessage
}

// Why a watch starts anew (Update.Reset). The state before the reset is not valid any more.
const (
	ResetCompacted = "compacted" // the servers do not remember all events since then
	ResetSession   = "session"   // the room has another session
	ResetRestored  = "restored"  // an operator has restored the cluster from a backup
	ResetPolicy    = "policy"    // the caller's rights have changed
	ResetSlow      = "slow"      // the program took the updates too slowly
)

// more reports whether more pages of a snapshot follow.
func more(f *wire.Frame) bool { return f.More != nil && *f.More }

// byRevision splits the events of a frame into one update for each revision.
func byRevision(events []wire.Event) []Update {
	var updates []Update
	for len(events) > 0 {
		n := 1
		for n < len(events) && events[n].Rev == events[0].Rev {
			n++
		}
		updates = append(updates, Update{Rev: events[0].Rev, Events: events[:n:n]})
		events = events[n:]
	}
	return updates
}

// pages collects the pages of a snapshot until its last one.
type pages struct{ snapshot *wire.Snapshot }

// add adds a page. The first page is kept, and the others are merged into it.
func (p *pages) add(page *wire.Snapshot) {
	if p.snapshot == nil {
		p.snapshot = page
		return
	}
	s := p.snapshot
	if page.Session != "" {
		s.Session = page.Session
	}
	for store, entries := range page.Stores {
		if s.Stores == nil {
			s.Stores = map[string][]wire.Entry{}
		}
		s.Stores[store] = append(s.Stores[store], entries...)
	}
	s.Peers = append(s.Peers, page.Peers...)
	s.Locks = append(s.Locks, page.Locks...)
	s.Messages = append(s.Messages, page.Messages...)
}

// take returns the collected snapshot, and empties the collection.
func (p *pages) take() *wire.Snapshot {
	s := p.snapshot
	p.snapshot = nil
	if s == nil {
		s = &wire.Snapshot{}
	}
	return s
}
