package metrics

import (
	"testing"
	"time"

	"conclave/api/internal/protocol"
	"conclave/client/wire"
)

func TestChart_KeepsThePointsOfTheLastHour(t *testing.T) {
	start := time.Date(2026, 7, 1, 12, 0, 0, 0, time.UTC)
	var log chartLog
	at := func(d time.Duration) Reading { // 2 writes a second; 9 of 10 take up to 0.5 ms, the others 2 to 5 ms
		r := Reading{At: start.Add(d), Commands: 2 * d.Seconds(), Writes: make([]uint64, len(RequestBuckets)+1)}
		for i := range r.Writes {
			if r.Writes[i] = uint64(r.Commands); i < 3 {
				r.Writes[i] = uint64(r.Commands) * 9 / 10
			}
		}
		return r
	}
	for i := range 100 {
		log.Add(at(time.Duration(i) * time.Minute))
	}
	points := log.UpTo(at(99*time.Minute + 5*time.Second))
	first := wire.Point{
		At: protocol.FormatTime(start.Add(40 * time.Minute).UnixMilli()), WritesPerS: 2, WriteP50Ms: 0.28, WriteP99Ms: 4.7,
	}
	if len(points) != pointsKept+1 || points[0] != first || points[pointsKept].WritesPerS != 2 {
		t.Errorf("got %d points, from %+v to %+v", len(points), points[0], points[len(points)-1])
	}
}
