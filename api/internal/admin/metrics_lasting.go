package admin

import (
	"github.com/prometheus/client_golang/prometheus"

	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/fsm"
)

var (
	descLastingRooms = prometheus.NewDesc("conclave_lasting_rooms",
		"Rooms that last. They may be half of the limit of rooms.", nil, nil)
	descLastingBytes = prometheus.NewDesc("conclave_lasting_bytes",
		"Bytes that lasting rooms hold. They may be half of the limit of bytes.", nil, nil)
	descLastingSilence = prometheus.NewDesc("conclave_lasting_longest_silence_seconds",
		"The longest time for which a lasting room has had no peer and no write.", nil, nil)
)

// lastingCollector reports the lasting rooms of the node's state.
type lastingCollector struct{ node service.Node }

// Describe implements prometheus.Collector.
func (lastingCollector) Describe(ch chan<- *prometheus.Desc) {
	ch <- descLastingRooms
	ch <- descLastingBytes
	ch <- descLastingSilence
}

// Collect implements prometheus.Collector.
func (l lastingCollector) Collect(ch chan<- prometheus.Metric) {
	v := l.node.View()
	held := v.Lasting()
	now, longest := protocol.WallNow(), int64(0)
	v.Rooms("", "", func(s *fsm.Session) bool {
		if since := s.SilentSince(); since != 0 {
			longest = max(longest, now-since)
		}
		return held.Rooms > 0
	})
	ch <- prometheus.MustNewConstMetric(descLastingRooms, prometheus.GaugeValue, float64(held.Rooms))
	ch <- prometheus.MustNewConstMetric(descLastingBytes, prometheus.GaugeValue, float64(held.Bytes))
	ch <- prometheus.MustNewConstMetric(descLastingSilence, prometheus.GaugeValue, float64(longest)/1000)
}
