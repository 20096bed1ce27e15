package stack

import (
	"testing"
	"time"

	"conclave/client"
	"conclave/internal/memnet"
	"conclave/internal/tier"
)

// The memory of a client's multi-room writes does not grow, however long it runs, and is freed once it has stopped.
func TestG9_OneClientOutlastsTheSharedMemory(t *testing.T) {
	tier.Long(t)
	tier.Exhaustive(t)
	memnet.Bubble(t, func(t *testing.T) {
		s := Start(t, Options{})
		h, err := client.NewHTTP(s.Config())
		if err != nil {
			t.Fatal(err)
		}
		defer h.Close()
		for _, room := range accounts[:2] {
			if _, err := h.Put(t.Context(), room, "balance", 1000, client.OpenLasting()); err != nil {
				t.Fatal(err)
			}
		}
		held := func() int {
			totals, _ := s.Node(s.Leader()).View().Totals()
			return totals.Bytes
		}
		move := client.Txn{Then: []client.Op{client.AddOp("balance", 1), in(accounts[1], client.AddOp("balance", 1))}}
		first := 0
		for n := range 70 {
			if _, err := h.Txn(t.Context(), accounts[0], move); err != nil {
				t.Fatal(err)
			}
			if n == 1 {
				first = held()
			}
			if n > 1 && held() > first {
				t.Fatalf("after %d transfers the cluster holds %d bytes, and held %d after two", n+1, held(), first)
			}
			time.Sleep(remembers / 60)
		}
		time.Sleep(2 * remembers)
		v := s.Node(s.Leader()).View()
		if entries := v.Session(accounts[0]).SnapshotBytes() + v.Session(accounts[1]).SnapshotBytes(); held() != entries {
			t.Errorf("in the end the cluster holds %d bytes, and its entries only %d", held(), entries)
		}
	})
}
