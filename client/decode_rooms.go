package client

import (
	"encoding/json"

	"conclave/client/wire"
)

// decodeStreamed decodes a frame of a stream of events. The first copy of many rooms is thousands of small snapshots,
// which are decoded without reflection. encoding/json takes 3.7 µs more for each (BenchmarkDecodeStreamed), which
// would add over a third to the benchmark's first copy of 10,000 rooms.
func decodeStreamed(data []byte, frame any) error {
	if f, ok := frame.(*wire.PrefixFrame); ok {
		if s := (scan{in: data}); s.roomFrame(f) && s.at == len(data) {
			return nil
		}
		*f = wire.PrefixFrame{}
	}
	return json.Unmarshal(data, frame)
}

// roomFrame reads the last page of a snapshot that has only entries.
func (s *scan) roomFrame(f *wire.PrefixFrame) bool {
	if !s.textField(`{"room":`, &f.Room) {
		return false
	}
	f.Snapshot, f.More = &Snapshot{Stores: map[string][]Entry{}, Peers: []Peer{}, Locks: []LockInfo{}}, new(false)
	return s.textField(`,"snapshot":{"session":`, &f.Snapshot.Session) && s.nextText(`,"stores":`) &&
		s.stores(f.Snapshot.Stores) && s.numberField(`,"peers":[],"locks":[]},"rev":`, &f.Rev) &&
		s.nextText(`,"more":false}`)
}

func (s *scan) stores(stores map[string][]Entry) bool {
	return s.object(func(name []byte) bool {
		entries := []Entry{}
		var e Entry
		if !s.next('[') {
			return false
		}
		for !s.next(']') {
			if len(entries) > 0 && !s.next(',') || !s.entry(&e) {
				return false
			}
			entries = append(entries, e)
		}
		stores[string(name)] = entries
		return true
	})
}
