package api

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"conclave/client/wire"
	"conclave/internal/memnet"
)

func TestHistory_HasThePreviousValuesOfRandomTransactions(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newTestServer(t, unhurried())
		c, rng := s.sockets().join("r", ""), rand.New(rand.NewPCG(1, 2))
		verbs := []string{
			`"put","key":"k%d","value":%d`, `"put","key":"k%d","value":%d,"bind":true`, `"add","key":"k%d","by":%d`,
			`"delete","key":"k%[1]d"`, `"merge","set":{"k%d":%d,"other":%[2]d}`, `"replace","data":{"k%d":%d}`,
		}
		for range 100 {
			ops := make([]string, 1+rng.IntN(4))
			for i := range ops {
				verb := fmt.Sprintf(verbs[rng.IntN(len(verbs))], rng.IntN(3), rng.IntN(1000))
				ops[i] = fmt.Sprintf(`{"do":%s,"store":"s%d"}`, verb, rng.IntN(2))
			}
			c.must(nil, "txn", `"then":[`+strings.Join(ops, ",")+`]`)
		}
		s.sockets().join("r", "") // keeps the session open
		c.must(nil, "leave", "")
		h, values := answerAs[wire.History](t, s.do("GET", "/v1/rooms/r/history?all=true&limit=1000", "")), map[string]string{}
		for _, e := range h.Events {
			if want := values[e.Store+e.Key]; string(e.Previous) != want {
				t.Errorf("%s of %s at %d: the previous value is %s, want %s", e.Type, e.Key, e.Rev, e.Previous, want)
			}
			values[e.Store+e.Key] = string(e.Value)
		}
		if !h.Whole || len(h.Events) < 200 {
			t.Errorf("got only %d events", len(h.Events))
		}
	})
}
