package webhook

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"conclave/fsm"
)

func TestLostStates_NamesRoomsAtABoundedRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		lost := newLostStates()
		lost.note([]fsm.ResultFate{{Room: "saved", Fate: fsm.FateDelivered}, {Room: "refused", Fate: fsm.FateGone}})
		for i := range maxLostWaiting + 9 {
			lost.note([]fsm.ResultFate{{Webhook: "h", Room: fmt.Sprint("call-", i), Dropped: true}})
		}
		ctx, cancel := context.WithTimeout(t.Context(), 1500*time.Millisecond)
		defer cancel()
		lost.run(ctx, slog.New(slog.NewTextHandler(&out, nil)))
		log := out.String()
		if named := strings.Count(log, " room="); named != 2*lostPerSecond || strings.Contains(log, "saved") {
			t.Errorf("the log names %d rooms, want %d that are lost", named, 2*lostPerSecond)
		}
		for _, want := range []string{
			`room=refused session="" reason=gone`, `webhook=h room=call-0 session="" reason=full`,
			"count=10\n", fmt.Sprintf("count=%d\n", maxLostWaiting-2*lostPerSecond),
		} {
			if !strings.Contains(log, want) {
				t.Errorf("the log lacks %q", want)
			}
		}
	})
}
