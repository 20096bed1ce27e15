package service

import (
	"net/netip"
	"testing"
	"time"

	"conclave/api/internal/limit"
	"conclave/api/internal/metrics"
	"conclave/internal/admission"
)

func TestNoteStrain_MakesOnlyACrowdedNodeBusy(t *testing.T) {
	limits := limit.New(limit.Config{AddressShare: 100, Clock: limit.MonotonicClock()}, metrics.New(nil))
	s, sockets := &Service{gate: new(admission.Gate)}, limits.NewPlaces(limit.OpenSockets, "socket", 10_000, 100)
	for open := 1; open <= 1000; open++ {
		sockets.Take(netip.Addr{})
		s.NoteStrain(sockets)
		if busy := s.gate.Starved(time.Now()); busy != (open == 1000) {
			t.Fatalf("with %d sockets, busy is %v", open, busy)
		}
	}
	if pause := s.PauseFor("room"); pause != 0 {
		t.Errorf("a write has to wait for %v", pause)
	}
}
