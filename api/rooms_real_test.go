package api

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// TestRegression_ManyInitialStoresAreRefusedAtOnce: each store was looked up among all others, so a body of 600 kB with
// empty stores took ten seconds of a core.
func TestRegression_ManyInitialStoresAreRefusedAtOnce(t *testing.T) {
	useRealSockets(t)
	s := newTestServer(t, Config{})
	refuse := func(requests, each int) time.Duration {
		var stores strings.Builder
		for i := range each {
			fmt.Fprintf(&stores, `"s%d":{},`, i)
		}
		started := time.Now()
		for range requests {
			d := s.do("PUT", "/v1/rooms/r", `{"stores":{`+stores.String()+`"default":{}}}`).refused("limit_exceeded")
			if d["limit"] != "stores" || d["max"] != 32.0 || d["actual"] != float64(each+1) {
				t.Fatalf("got %v", d)
			}
		}
		return time.Since(started)
	}
	// The same number of stores in one request and in forty, so that the speed of the machine does not count.
	for range 5 {
		if refuse(1, 40_000) < 5*refuse(40, 1_000) {
			return
		}
	}
	t.Error("the time of a refusal grows faster than its stores")
}
