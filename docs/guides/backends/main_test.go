package main

import (
	"testing"

	"conclave/conclavetest"
)

func TestNoLeaderAtFirst(t *testing.T) {
	h, err := connect(conclavetest.Start(t))
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	if leader, err := holders(t.Context(), h, "leader"); err != nil || len(leader) != 0 {
		t.Errorf("got %v, %v", leader, err)
	}
}
