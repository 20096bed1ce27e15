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

func BenchmarkDecodeStreamed(b *testing.B) {
	const entry = `{"key":"price","value":100,"version":1,"rev":7,"created_rev":7,"by":{"kind":"server"},` +
		`"at":"2027-01-05T10:00:00.000Z"}`
	frame := []byte(`{"room":"acme/1","snapshot":{"session":"s1-4f0b1e","stores":{"default":[` + entry +
		`]},"peers":[],"locks":[]},"rev":7,"more":false}`)
	for name, decode := range map[string]func([]byte, any) error{"here": decodeStreamed, "standard": json.Unmarshal} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if err := decode(frame, new(wire.PrefixFrame)); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
