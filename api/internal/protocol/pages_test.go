package protocol

import (
	"strings"
	"testing"
)

// A page ends after a megabyte, however many items it may have.
func TestPages_endByBytes(t *testing.T) {
	g := Page{Limit: 10}.Begin(nil)
	big := strings.Repeat("x", MaxPageBytes)
	item := func(b []byte) []byte { return AppendString(b, big) }
	if !g.Add("a", item) || g.Add("b", item) || g.items != 1 {
		t.Errorf("%d items", g.items)
	}
	if got := string(g.End()); !strings.HasSuffix(got, `"],"next":"a"`) {
		t.Errorf("ends in %s", got[len(got)-20:])
	}
}
