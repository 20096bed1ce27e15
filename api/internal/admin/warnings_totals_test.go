package admin

import (
	"strings"
	"testing"

	"conclave/fsm"
)

func TestNearlyFull_WarnsBeforeGuestsAreRefused(t *testing.T) {
	held, most := fsm.Totals{Rooms: 7, Bytes: 75, Peers: 5}, fsm.Totals{Bytes: 100, Peers: 100}
	if got := nearlyFull("", held, most, 0); got != nil {
		t.Errorf("without a reserve: %q", got)
	}
	got := nearlyFull("", held, most, 20)
	if len(got) != 1 || !strings.Contains(got[0], "75 of its limit of 100 bytes") {
		t.Errorf("with a reserve: %q", got)
	}
}
