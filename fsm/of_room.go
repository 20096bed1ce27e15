package fsm

import "sync/atomic"

// roomCache holds the last result of OfRoom, because all watchers of a room ask for it after each change.
type roomCache = atomic.Pointer[View]

// OfRoom returns a view that has only one room, the revision and the policies. A reader that may block keeps this one,
// because a whole view keeps the old state of all rooms in memory.
func (v *View) OfRoom(room string) *View {
	if last := v.lastRoom.Load(); last != nil && last.only.Room == room {
		return last
	}
	one := &View{s: v.roomless, roomless: v.roomless, only: v.Session(room).forReaders()}
	if one.only != nil {
		v.lastRoom.Store(one)
	}
	return one
}

// forReaders returns the session without the records that only Apply needs. Remembered responses can take more memory
// than the session's content, and change without events, so no bound on a slow reader would cover them. s may be nil.
func (s *Session) forReaders() *Session {
	if s == nil {
		return nil
	}
	lean := *s
	lean.remembered, lean.attendance = remembered{}, attendance{}
	return &lean
}
