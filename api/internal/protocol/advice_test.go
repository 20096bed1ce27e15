package protocol

import (
	"strings"
	"testing"

	"conclave/fsm"
)

func TestHowToRaise_AdvisesTheLargeProfileOnlyIfThatHelps(t *testing.T) {
	for actual, helps := range map[int64]bool{0: true, 1001: true, 20_000: true, 20_001: false} {
		got := howToRaise(&fsm.Details{Limit: "keys_per_store", Max: 1000, Actual: actual})
		if strings.Contains(got, "--raise") != helps {
			t.Errorf("%d keys: got %q", actual, got)
		}
	}
}

func TestRefusal_RequestMemoryNamesAFullCluster(t *testing.T) {
	for most, blamesKeys := range map[int64]bool{0: false, 1 << 20: true} {
		got := Refusal(&fsm.Refusal{
			Code: "limit_exceeded", Message: "over", Details: fsm.Details{Limit: "request_memory", Max: most},
		}).Message
		if strings.Contains(got, "Idempotency-Key") != blamesKeys || !strings.Contains(got, "conclave cluster limits") {
			t.Errorf("a share of %d bytes: got %q", most, got)
		}
	}
}
