package main

import (
	"context"
	"os"
	"os/exec"
	"testing"
)

func TestSupervise_starts_no_child_under_a_lost_lock(t *testing.T) {
	held, lose := context.WithCancel(t.Context())
	lose()
	child, reported := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^$"), false
	err := supervise(held, child, newJobMark(), nil, nil, 0, func() { reported = true })
	if child.Process != nil || !reported || err == nil {
		t.Errorf("got process %v, reported %t, error %v; want only the loss", child.Process, reported, err)
	}
}
