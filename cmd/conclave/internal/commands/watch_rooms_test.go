package commands

import (
	"strings"
	"testing"

	"conclave/client"
)

func TestWatch_prints_a_gap_in_the_rooms_of_a_prefix(t *testing.T) {
	t.Parallel()
	for asJSON, want := range map[bool]string{false: " missed ", true: `"missed":true`} {
		var out strings.Builder
		err := printRoomUpdate(&out, &client.RoomUpdate{Missed: true}, asJSON)
		if err != nil || !strings.Contains(out.String(), want) {
			t.Errorf("got %q and %v, want %q", out.String(), err, want)
		}
	}
}
