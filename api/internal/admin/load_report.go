package admin

import (
	"encoding/json"

	"conclave/api/internal/metrics"
	"conclave/api/internal/protocol"
	"conclave/client/wire"
)

// A load report is a JSON array. New parts go to its end, which nodes of the previous release ignore.
const (
	chartInReport = 3
	reportParts   = 5
)

// tallyInReport has the position of each tally.
var tallyInReport = [...]int{metrics.Rooms: 0, metrics.Users: 1, metrics.Addresses: 2, metrics.Tenants: 4}

// LoadReport is what this node tells the others: its tallies and its chart.
func (s *Handlers) LoadReport() []byte {
	parts := [reportParts]any{chartInReport: s.ownChart()}
	for i, tally := range s.ownLoad() {
		parts[tallyInReport[i]] = tally
	}
	return protocol.Marshal(parts)
}

// LoadIn returns the tallies in the report of another node.
func LoadIn(report []byte) (load metrics.Tallies, err error) {
	var parts [reportParts]json.RawMessage
	err = json.Unmarshal(report, &parts)
	for i, at := range tallyInReport {
		if err == nil && parts[at] != nil {
			err = json.Unmarshal(parts[at], &load[i])
		}
	}
	return load, err
}

// ChartIn returns the chart in the report of another node, nil if it has none.
func ChartIn(report []byte) (chart *wire.NodeChart) {
	var parts [reportParts]json.RawMessage
	if json.Unmarshal(report, &parts) != nil || json.Unmarshal(parts[chartInReport], &chart) != nil {
		return nil
	}
	return chart
}
