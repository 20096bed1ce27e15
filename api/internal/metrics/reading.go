package metrics

import (
	"math"
	"slices"
	"strings"
	"time"

	dto "github.com/prometheus/client_model/go"

	"conclave/api/internal/protocol"
	"conclave/client/wire"
	"conclave/fsm"
)

// writeVerbs are the requests of a socket whose time counts as that of a write, as in the alert ConclaveSlowWrites.
// Locks do not count, because an acquire takes as long as it waits.
var writeVerbs = func() []string {
	names := []string{"put", "delete", "merge", "replace", "txn", "writes"}
	for verb := range fsm.ComputingVerbs() {
		names = append(names, verb.Name)
	}
	return names
}()

// Reading has the metrics from which the charts are made, at one moment. So the charts show what Prometheus would, and
// cost a write nothing.
type Reading struct {
	At                   time.Time
	rev                  uint64
	Commands             float64
	Writes               []uint64 // how many have taken at most each of RequestBuckets, and then how many there were
	sockets              int
	memory, UsableMemory int64 // 0 where the system does not tell
}

// NewReading returns the reading of a node that has just started.
func NewReading(at time.Time) Reading {
	return Reading{At: at, Writes: make([]uint64, len(RequestBuckets)+1)}
}

func (m *Set) Read(now time.Time) Reading {
	r := NewReading(now)
	families, _ := m.Registry.Gather() // after an error it still returns all that it has
	for _, family := range families {
		for _, metric := range family.GetMetric() {
			switch family.GetName() {
			case "conclave_commands_total":
				r.Commands = metric.GetCounter().GetValue()
			case "conclave_rev":
				r.rev = uint64(metric.GetGauge().GetValue())
			case "conclave_sockets":
				r.sockets = int(metric.GetGauge().GetValue())
			case "process_resident_memory_bytes":
				r.memory = int64(metric.GetGauge().GetValue())
			case "conclave_memory_usable_bytes":
				r.UsableMemory = int64(metric.GetGauge().GetValue())
			case "conclave_http_request_seconds", "conclave_socket_request_seconds":
				if isOfWrites(metric.GetLabel()) {
					r.addWrites(metric.GetHistogram())
				}
			}
		}
	}
	return r
}

func isOfWrites(labels []*dto.LabelPair) bool {
	of := map[string]string{}
	for _, label := range labels {
		of[label.GetName()] = label.GetValue()
	}
	route := strings.TrimPrefix(of["route"], "/v1/rooms/:room/")
	return slices.Contains(writeVerbs, of["do"]) ||
		of["method"] != "GET" && of["method"] != "HEAD" && (route == "txn" || strings.HasPrefix(route, "stores/"))
}

func (r *Reading) addWrites(h *dto.Histogram) {
	for i, bucket := range h.GetBucket() {
		r.Writes[i] += bucket.GetCumulativeCount()
	}
	r.Writes[len(RequestBuckets)] += h.GetSampleCount()
}

// since returns the point for the time between an earlier reading and this one.
func (r Reading) since(earlier Reading) wire.Point {
	p := wire.Point{At: protocol.FormatTime(r.At.UnixMilli()), Sockets: r.sockets, MemoryBytes: r.memory}
	if seconds := r.At.Sub(earlier.At).Seconds(); seconds > 0 {
		p.WritesPerS = hundredths((r.Commands - earlier.Commands) / seconds)
	}
	writes := slices.Clone(r.Writes)
	for i := range writes {
		writes[i] -= min(writes[i], earlier.Writes[i])
	}
	p.WriteP50Ms, p.WriteP99Ms = hundredths(1000*quantile(writes, .5)), hundredths(1000*quantile(writes, .99))
	return p
}

// quantile estimates as Prometheus's histogram_quantile does: the times are spread evenly within a bucket, and those
// above the last bound count as that bound. It is 0 if there were no writes.
func quantile(atMost []uint64, q float64) float64 {
	rank := q * float64(atMost[len(RequestBuckets)])
	if rank == 0 {
		return 0
	}
	lower, below := 0.0, 0.0
	for i, upper := range RequestBuckets {
		n := float64(atMost[i])
		if n >= rank {
			return lower + (upper-lower)*(rank-below)/(n-below)
		}
		lower, below = upper, n
	}
	return lower
}

func hundredths(x float64) float64 { return math.Round(x*100) / 100 }
