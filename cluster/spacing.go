package cluster

import (
	"time"

	"conclave/fsm"
)

// Between distant nodes, a load below both of these is so light that spacing would save hardly any entries.
const (
	fewInFlight = 5
	fewCommands = 8
)

// spacing decides when the leader may propose the next log entry, and when a node may send it the next batch. The
// comments below say entry for both.
//
// Between near nodes, this is group commit: a node sends what it has, and the leader proposes the next entry when the
// last one is done, with all that has arrived. Nothing waits for commands that may still come.
//
// Between distant nodes, most of an entry's time is travel, and other entries can travel meanwhile. There an entry
// waits only for the part of the previous entry's time that is work: see gap.
//
// The mutex of its owner, leadership or batcher, guards it.
type spacing struct {
	ofLeader         bool // it spaces log entries, and not the batches of a node
	inFlight         int  // entries
	inFlightCommands int  // commands in these entries

	roundTrip func() time.Duration // see leaderWatch.roundTrip; nil means no distance
	took      time.Duration        // by an entry, smoothed
	lastSent  time.Time
}

func (w *leaderWatch) newSpacing(ofLeader bool) spacing {
	return spacing{ofLeader: ofLeader, roundTrip: w.roundTrip}
}

// gap reports whether much of an entry's time is distance, and if so, how long after one entry the next may go.
func (s *spacing) gap() (gap time.Duration, distant bool) {
	if s.roundTrip == nil {
		return 0, false
	}
	trip := s.roundTrip()
	if s.ofLeader {
		return max(s.took-trip, s.took/perRoundTrip), trip >= minDistance && 3*trip >= s.took
	}
	// A batch costs no write to a disk, so only the window limits it. Its time includes the wait for an entry.
	return s.took / (fsm.BatchWindow - 1), trip >= minDistance && 4*trip >= s.took
}

// isFull reports whether the leader has so many entries in flight that even an urgent one must wait.
func (s *spacing) isFull() bool {
	_, distant := s.gap()
	return !distant && s.inFlight >= maxEntriesInFlight
}

// sent records that an entry was sent.
func (s *spacing) sent(commands int) {
	s.inFlight++
	s.lastSent = time.Now()
	s.inFlightCommands += commands
}

// done records that an entry is committed, or has failed.
func (s *spacing) done(commands int, took time.Duration) {
	s.inFlight--
	s.inFlightCommands -= commands
	if s.took == 0 {
		s.took = took
	}
	s.took += (min(took, 4*s.took) - s.took) / 4 // one stall, or an election, changes it little
}

// wait returns how long an entry with the queued commands should wait. A negative time means: until an entry in flight
// is done. With oneAtATime, near nodes have only one in flight.
func (s *spacing) wait(now time.Time, queued int, oneAtATime bool) time.Duration {
	switch gap, distant := s.gap(); {
	case s.inFlight == 0:
		return 0
	case !distant && oneAtATime:
		return -1
	case !distant, s.inFlight < fewInFlight && s.inFlightCommands+queued < fewCommands:
		return 0
	default:
		return max(s.lastSent.Add(gap).Sub(now), 0)
	}
}
