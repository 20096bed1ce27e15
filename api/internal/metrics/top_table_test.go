package metrics

import (
	"fmt"
	"testing"
	"time"
)

func TestLoadTable_FindsTheHeaviestInACrowd(t *testing.T) {
	var table LoadTable
	table.Wrote(0, Source{Room: "large"}, 1<<20)
	for i := range 5 * maxTally {
		if table.Wrote(0, Source{Room: fmt.Sprint(i)}, 10); i%128 == 0 {
			table.Wrote(0, Source{Room: "busy"}, 0)
		}
	}
	rooms := table.LastMinute(59 * time.Second)[0]
	got := fmt.Sprint(rooms.Heaviest("writes", 1), rooms.Heaviest("bytes", 1))
	if want := "[{busy  80 0 0}] [{large  1 1048576 0}]"; got != want || len(rooms) > maxTally {
		t.Errorf("got %s of %d, want %s", got, len(rooms), want)
	}
	if rooms := table.LastMinute(time.Minute)[0]; len(rooms) > 0 {
		t.Errorf("%d rooms after a minute", len(rooms))
	}
}
