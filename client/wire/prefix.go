package wire

// PrefixFrame is one frame of GET /v1/events. A reset, a page of a snapshot and a frame of events have Room. A page of
// the list of live sessions has Live and More. The frame that ends the first copy has Synced and Rev, and a bookmark
// has only Rev.
type PrefixFrame struct {
	Room     string            `json:"room,omitempty"`
	Reset    string            `json:"reset,omitempty"`
	Snapshot *Snapshot         `json:"snapshot,omitempty"`
	Events   []Event           `json:"events,omitempty"`
	Live     map[string]string `json:"live,omitzero"` // the id of each room's session
	More     *bool             `json:"more,omitempty"`
	Missed   bool              `json:"missed,omitempty"` // the last page of Live: events of ended sessions may be missing
	Synced   bool              `json:"synced,omitempty"`
	Rev      uint64            `json:"rev,omitempty"`
}

// RoomEntries is a room in a list that has asked for keys, with those of them that exist, sorted by key.
type RoomEntries struct {
	RoomSummary
	Entries []Entry `json:"entries,omitzero"`
}

// RoomsEntries is a page of such a list. Next is as in Rooms.
type RoomsEntries struct {
	Rooms []RoomEntries `json:"rooms"`
	Next  string        `json:"next,omitempty"`
}
