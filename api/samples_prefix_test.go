package api

import (
	"fmt"
	"testing"

	"conclave/internal/memnet"
)

func TestHTTP_SpeaksTheSamplesOfPrefixesAndBatches(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newTestServer(t, Config{})
		const path = "/v1/events?prefix=acme%2F&key=price"
		s.write("acme/1", "price", "10")
		first := s.read(path, nil, 3, func(i int) {
			if i == 2 {
				s.write("acme/2", "price", "20")
			}
		})
		s.end("acme/2")
		s.overflow("acme/1")
		resumed := s.read(path, map[string]string{"Last-Event-ID": first.Events[2].ID}, 5, func(int) {})
		compareSamples(t, "sse_prefix.json", []streamed{first, resumed})

		x := &exchanges{s: s}
		x.ask("POST", "/v1/batch", `{"requests":[{"method":"GET","path":"/v1/rooms/acme%2F1/stores/default/keys/price"},`+
			`{"method":"PUT","path":"/v1/rooms/acme%2F1/stores/default/keys/price","headers":{"If-None-Match":"*"},"body":11}]}`)
		compareSamples(t, "http_batch.json", x.list)

		x = &exchanges{s: s}
		x.ask("POST", "/v1/renewals", fmt.Sprintf(`{"locks":[{"room":"acme","key":"agent","fence":%d,"owner":"o"},`+
			`{"room":"acme/2","key":"agent","fence":1,"owner":"o"}]}`, s.lockFor("acme", "agent").Fence))
		compareSamples(t, "http_renewals.json", x.list)

		x = &exchanges{s: s}
		x.ask("POST", "/v1/seals", `{"keys":["~a-random-name-of-a-client~2"]}`)
		compareSamples(t, "http_seals.json", x.list)
	})
}
