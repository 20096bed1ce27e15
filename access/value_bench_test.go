package access_test

import (
	"strings"
	"testing"

	"conclave/access"
)

// meter counts the work that checks are charged.
type meter struct {
	access.State
	work int
}

func (m *meter) Spend(bytes int) bool {
	m.work += bytes
	return true
}

// The work budgets assume about 4 ns for each byte of work.
func BenchmarkNestedValues(b *testing.B) {
	for name, c := range map[string][2]string{
		"numbers": {`{"min":0,"max":9}`, `1.5`},
		"digits":  {`{"min":0,"max":9}`, `1`},
		"words":   {`["a","b"]`, `"a"`},
		"escapes": {`{"max_length":9}`, `"\n"`},
		"long":    {`{"max_length":999}`, `"` + strings.Repeat(`ä\n`, 99) + `"`},
		"objects": {`{"fields":{"a":true}}`, `{"a":true}`},
	} {
		b.Run(name, func(b *testing.B) {
			p, err := access.Parse([]byte(`{"roles":{"guest":{"write":{"value":{"items":` + c[0] + `}}}}}`))
			data, m := []byte("["+strings.Repeat(c[1]+",", 999)+c[1]+"]"), &meter{}
			for b.Loop() {
				if err != nil || !p.MayStore(author, access.Create, "default", "k", data, m) {
					b.Fatal("the value is refused: ", err)
				}
			}
			b.ReportMetric(float64(b.Elapsed())/float64(m.work), "ns/work")
		})
	}
}
