package api

import (
	"testing"

	"conclave/client/wire"
	"conclave/internal/memnet"
)

func TestHTTP_SpeaksTheSamplesOfFit(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		x := &exchanges{s: newTestServer(t, Config{wall: wallStart.UnixMilli})}
		room := x.openStudio()
		x.s.do("PUT", "/v1/cluster/limits", `{"bytes":1000000}`).want(200)
		const content = "/fit?keys=10&bytes=200000&growing_keys=10&growing_bytes=200000"
		x.ask("GET", room+content, "").want(200)
		x.ask("GET", room+content+"&lasting=true", "").refused(wire.LimitExceeded)
		compareSamples(t, "http_fit.json", x.list)
	})
}
