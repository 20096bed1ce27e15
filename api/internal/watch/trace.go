package watch

import (
	"time"

	"conclave/cluster"
)

// fanOut is a traced change whose watchers are not woken yet.
type fanOut struct {
	span  string
	since time.Time
}

// noteFanOut notes the spans of a change for traceFanOut. Callers hold changesMu.
func (s *shard) noteFanOut(n *RoomChange) {
	for _, span := range n.Spans {
		s.traced = append(s.traced, fanOut{span, time.Now()})
	}
}

// traceFanOut records that the watchers of these changes are woken.
func (h *Hub) traceFanOut(traced []fanOut) {
	for _, f := range traced {
		h.cfg.Tracer.Step(cluster.Step{Span: f.span, Name: "fan-out", Start: f.since, End: time.Now()})
	}
}
