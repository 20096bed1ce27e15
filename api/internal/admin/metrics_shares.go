package admin

import (
	"github.com/prometheus/client_golang/prometheus"

	"conclave/api/internal/service"
)

var descShare = newDesc("conclave_caller_share_ratio",
	"How much of its share of a limit the caller with the most holds; at 1 it is refused more.", "limit")

// shareCollector tells how near a single caller is to its share of the cluster. That is reached long before the limit.
type shareCollector struct {
	node   service.Node
	tokens bool // the server checks them
}

func (shareCollector) Describe(ch chan<- *prometheus.Desc) { ch <- descShare }

func (c shareCollector) Collect(ch chan<- prometheus.Metric) {
	rooms, bytes, peers := c.node.View().FullestShares()
	lastingRooms, lastingBytes := c.node.View().FullestLastingShares()
	ch <- prometheus.MustNewConstMetric(descShare, prometheus.GaugeValue, lastingBytes, "lasting_bytes")
	ch <- prometheus.MustNewConstMetric(descShare, prometheus.GaugeValue, bytes, "bytes")
	ch <- prometheus.MustNewConstMetric(descShare, prometheus.GaugeValue, peers, "peers")
	responses := c.node.View().FullestResponseShare().Ratio
	ch <- prometheus.MustNewConstMetric(descShare, prometheus.GaugeValue, responses, "request_memory")
	if c.tokens { // callers without a token have no share of the rooms
		ch <- prometheus.MustNewConstMetric(descShare, prometheus.GaugeValue, rooms, "rooms")
		ch <- prometheus.MustNewConstMetric(descShare, prometheus.GaugeValue, lastingRooms, "lasting_rooms")
	}
}
