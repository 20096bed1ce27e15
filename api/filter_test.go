package api

import (
	"fmt"
	"testing"

	"conclave/api/internal/protocol"
	"conclave/client/wire"
	"conclave/fsm"
)

// parseFilters reads the items of a watch.
func parseFilters(t testing.TB, items string) (protocol.Filters, *wire.Error) {
	t.Helper()
	o, err := protocol.ParseObject([]byte(`{"watch":`+items+`}`), "message")
	if err != nil {
		t.Fatal(err)
	}
	fs := o.Filters(1)
	return fs, o.Done()
}

func BenchmarkFilters_ManyPatterns(b *testing.B) {
	m, e := manyFilters(protocol.MaxFilters).Matcher(), &fsm.Event{Type: fsm.EventPut, Store: protocol.DefaultStore, Key: "other"}
	for b.Loop() {
		m.Passes(e)
	}
}

// manyFilters returns n filters with MaxPatterns patterns together. No key in the tests matches them.
func manyFilters(n int) protocol.Filters {
	fs := make(protocol.Filters, n)
	for i := range protocol.MaxPatterns {
		f := &fs[i%n]
		f.Keys = append(f.Keys, fmt.Sprint("!", i, "*"))
	}
	for i := range fs {
		fs[i].Complete()
	}
	return fs
}
