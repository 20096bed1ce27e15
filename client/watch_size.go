package client

import "conclave/client/wire"

const (
	// eventBytes is about how much memory an event or an entry takes besides its key and value.
	eventBytes = 400
	// maxWatchBytes is more than a snapshot of a backend's largest room takes.
	maxWatchBytes = 128 << 20
)

// stateSize estimates how much memory a snapshot of a watch would take now.
type stateSize struct{ entries, bytes int }

func sizeOfSnapshot(s *wire.Snapshot) (size stateSize) {
	for _, entries := range s.Stores {
		for i := range entries {
			size.add(entries[i].Key, entries[i].Value)
		}
	}
	return size
}

func (s *stateSize) add(key string, value []byte) {
	s.entries++
	s.bytes += eventBytes + len(key) + len(value)
}

// follow counts the keys that events create and delete. A deleted entry is assumed to have had the average size.
func (s *stateSize) follow(events []wire.Event) {
	for i := range events {
		switch e := &events[i]; {
		case e.Type == EventPut && e.Version == 1:
			s.add(e.Key, e.Value)
		case e.Type == EventDelete && s.entries > 0:
			s.bytes -= s.bytes / s.entries
			s.entries--
		}
	}
}

// maxBytes returns the size of the queue from which a new snapshot is cheaper.
func (w *Watch) maxBytes() int { return min(max(watchBytes, w.known.bytes), maxWatchBytes) }
