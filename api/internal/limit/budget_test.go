package limit

import (
	"context"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"conclave/api/internal/protocol"
)

func TestBudget_Take(t *testing.T) {
	ada, bob := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")
	const all = 2 * protocol.MaxBodyBytes // of the node, and of each caller
	smallest := func() *Budget {
		return newBudget(newAccounts(), answerMemory, "answer_bytes", all)
	}
	t.Run("a caller that has gone gets no place, so that nobody makes its answer", func(t *testing.T) {
		b := smallest()
		gone, cancel := context.WithCancel(t.Context())
		cancel()
		if b.Take(gone, ada, 1) == nil {
			t.Error("it got a place")
		}
		if bad := b.Take(t.Context(), ada, all); bad != nil {
			t.Errorf("the refusal has kept a place: %v", bad)
		}
	})
	t.Run("a caller that waits in vain for the node gives its share back", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			b, begun := smallest(), time.Now()
			if b.Take(t.Context(), bob, all) != nil || b.Take(t.Context(), ada, all) == nil {
				t.Fatal("want a place for the first caller, and none for the second")
			}
			b.Give(bob, all)
			if bad := b.Take(t.Context(), ada, all); bad != nil || time.Since(begun) != b.Wait {
				t.Errorf("got %v after %v, want a place after one wait", bad, time.Since(begun))
			}
		})
	})
}
