package api

import (
	"context"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"
)

func TestBudget_Take(t *testing.T) {
	ada, bob := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")
	const all = 2 * maxBodyBytes // of the node, and of each caller
	smallest := func() *budget {
		return newBudget(newAccounts(func() time.Duration { return 0 }), answerMemory, "answer_bytes", all)
	}
	t.Run("a caller that has gone gets no place, so that nobody makes its answer", func(t *testing.T) {
		b := smallest()
		gone, cancel := context.WithCancel(t.Context())
		cancel()
		if b.take(gone, ada, 1) == nil {
			t.Error("it got a place")
		}
		if bad := b.take(t.Context(), ada, all); bad != nil {
			t.Errorf("the refusal has kept a place: %v", bad)
		}
	})
	t.Run("a caller that waits in vain for the node gives its share back", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			b, begun := smallest(), time.Now()
			if b.take(t.Context(), bob, all) != nil || b.take(t.Context(), ada, all) == nil {
				t.Fatal("want a place for the first caller, and none for the second")
			}
			b.give(bob, all)
			if bad := b.take(t.Context(), ada, all); bad != nil || time.Since(begun) != b.wait {
				t.Errorf("got %v after %v, want a place after one wait", bad, time.Since(begun))
			}
		})
	})
}
