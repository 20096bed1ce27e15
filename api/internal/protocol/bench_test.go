package protocol

import (
	"strings"
	"testing"

	"conclave/fsm"
)

// BenchmarkDecode_verbs reads a request of a socket down to the state machine's
// operation: what happens to each before it is handed to the log.
func BenchmarkDecode_verbs(b *testing.B) {
	value := `{"question":"` + strings.Repeat("x", 200) + `","options":[1,2,3]}`
	by := fsm.Caller{Kind: fsm.CallerPeer, Peer: "p1", Gen: 1}
	for _, c := range []struct{ verb, members string }{
		{"get", `"key":"poll/7"`},
		{"put", `"key":"poll/7","value":` + value},
		{"put-if", `"key":"poll/7","value":` + value + `,"if":{"rev":1042},"fence":977`},
		{"add", `"key":"votes","by":1`},
		{"append", `"key":"hands","values":["p1"],"unique":true`},
		{"txn", `"if":[{"key":"host","rev":1004}],"then":[{"do":"put","key":"poll/7","value":` + value + `},{"do":"put","key":"host","value":"p1"}]`},
	} {
		do, _, _ := strings.Cut(c.verb, "-")
		frame := []byte(`{"id":12,"do":"` + do + `",` + c.members + `}`)
		b.Run(c.verb, func(b *testing.B) {
			b.SetBytes(int64(len(frame)))
			b.ReportAllocs()
			for b.Loop() {
				o, err := ParseObject(frame, "message")
				if err != nil {
					b.Fatal(err)
				}
				o.Counter("id", 1)
				do, _ := o.Str("do")
				if do == "txn" {
					o.Transaction(by)
				} else {
					o.Operation(do, by)
				}
				if err := o.Done(); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
