package job

import (
	"context"
	"os"
	"os/exec"
	"testing"
)

func TestRun_starts_no_command_after_its_context_has_ended(t *testing.T) {
	held, lose := context.WithCancel(t.Context())
	lose()
	child, reported := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^$"), false
	_, err := Run(held, Config{Command: child, Warnings: t.Output(), OnCancel: func() { reported = true }})
	if child.Process != nil || !reported || err == nil {
		t.Errorf("got process %v, reported %t, error %v; want only the loss", child.Process, reported, err)
	}
}
