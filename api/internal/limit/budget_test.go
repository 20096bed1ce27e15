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
	t.Run("callers that take all they can leave room for one that wants little", func(t *testing.T) {
		const mib = 1 << 20
		b := newBudget(newAccounts(), answerMemory, "answer_bytes", 128*mib)
		for round := range 2 { // the second one finds all that the first has given back
			var places []netip.Addr
			for i := range byte(20) {
				for who := netip.AddrFrom4([4]byte{10, 0, 0, i}); b.TryTake(who, mib); {
					places = append(places, who)
				}
			}
			if len(places) != 96+20 || !b.TryTake(ada, mib) {
				t.Fatalf("round %d: 20 addresses have %d MiB, want 116 and a place for another", round, len(places))
			}
			for _, who := range append(places, ada) {
				b.Give(who, mib)
			}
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
