package cli

import (
	"slices"
	"testing"
)

func TestShellSafe(t *testing.T) {
	plain := []string{"poll/1", "acme:room-1", "ada@example.com", "größe", "p1\tAda L."}
	names := append([]string{"--server=x", "=ls", "~root", "%1", "_activeHelp_ x", "x\n"}, plain...)
	for _, c := range " !\"#$&'()*;<>?[\\]^`{|}\n\x1b\u202e" {
		names = append(names, "x"+string(c)+"y")
	}
	got, want := shellSafe(append(names, "p2\t$(id)\n")), append(plain, "p2\t\ufffd\ufffdid\ufffd\ufffd")
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
