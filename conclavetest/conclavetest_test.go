package conclavetest_test

import (
	"errors"
	"testing"

	"conclave/client"
	"conclave/conclavetest"
)

func TestStart_GivesEachTestItsOwnNodeAndStopsIt(t *testing.T) {
	var last *client.HTTP
	for range 2 {
		t.Run("a test that closes nothing", func(test *testing.T) {
			cfg := conclavetest.Start(test)
			cfg.LastingRooms, cfg.Patience = []string{"flags"}, -1 // the first request must succeed
			h, err := client.NewHTTP(cfg)
			if err != nil {
				test.Fatal(err)
			}
			t.Cleanup(func() { h.Close() })
			last = h
			if _, err := h.Put(t.Context(), "flags", "checkout", true, client.IfAbsent()); err != nil {
				test.Fatal(err)
			}
			if _, err := h.Mirror(t.Context(), "flags"); err != nil {
				test.Fatal(err)
			}
			c, err := client.Dial(t.Context(), cfg)
			if err != nil {
				test.Fatal(err)
			}
			t.Cleanup(func() { c.Close() })
			if _, err := c.Observe(t.Context(), "flags", nil); err != nil {
				test.Fatal(err)
			}
		})
	}
	if _, err := last.Info(t.Context()); !errors.Is(err, client.ErrUnavailable) {
		t.Errorf("after its test, the node responds with %v", err)
	}
}
