package client

import (
	"encoding/json"
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"

	"conclave/client/wire"
)

// FuzzDecodeStreamed compares the frames of GET /v1/events with what the standard library makes of them.
func FuzzDecodeStreamed(f *testing.F) {
	var streams []struct {
		Events []struct{ Data json.RawMessage }
	}
	samples, err := os.ReadFile("../api/testdata/wire/sse_prefix.json")
	if err == nil {
		err = json.Unmarshal(samples, &streams)
	}
	if err != nil {
		f.Fatal(err)
	}
	if s := (scan{in: streams[0].Events[0].Data}); !s.roomFrame(new(wire.PrefixFrame)) {
		f.Error("the snapshot of a node is left to the standard library")
	}
	for _, stream := range streams {
		for _, e := range stream.Events {
			f.Add([]byte(e.Data))
			f.Add([]byte(e.Data[:len(e.Data)/2]))
		}
	}
	f.Add([]byte(`{"room":"ä\"","snapshot":{"session":null,"stores":{},"peers":[],"locks":[]},"rev":3,"more":false}`))
	f.Add([]byte(`{"room":"a","events":[{"type":"put","key":"k","value":[1],"rev":3}],"rev":3}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		var want, got wire.PrefixFrame
		wantErr, err := json.Unmarshal(data, &want), decodeStreamed(data, &got)
		if diff := cmp.Diff(want, got); (err == nil) != (wantErr == nil) || err == nil && diff != "" {
			t.Errorf("%s: got %v, want %v (-standard library +here)\n%s", data, err, wantErr, diff)
		}
	})
}
