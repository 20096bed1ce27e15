package commands

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"conclave/cmd/conclave/cli"
)

// docs/cli.md names each command, and no flag that does not exist.
func TestRoot_every_command_is_in_the_page(t *testing.T) {
	text, err := os.ReadFile("../../../../docs/cli.md")
	if err != nil {
		t.Fatal(err)
	}
	mentioned := regexp.MustCompile(`\B--([a-z][a-z-]*)`) // not the dashes within an anchor
	root, _ := NewRoot()
	known := cli.FlagNames(root)
	for _, m := range mentioned.FindAllStringSubmatch(string(text), -1) {
		if known[m[1]] == nil && m[1] != "help" && m[1] != "version" {
			t.Errorf("docs/cli.md speaks of --%s, which no command has", m[1])
		}
	}

	commands := 0
	var visit func(cmd *cobra.Command)
	visit = func(cmd *cobra.Command) {
		subs := cmd.Commands()
		for _, sub := range subs {
			visit(sub)
		}
		if len(subs) > 0 || cmd == root {
			return
		}
		commands++
		name := strings.TrimPrefix(cmd.CommandPath(), "conclave ")
		if !strings.Contains(string(text), "`"+name+"`") {
			t.Errorf("docs/cli.md does not list %s", name)
		}
	}
	visit(root)
	if commands < 15 {
		t.Errorf("found %d commands: this test does not read them any more", commands)
	}
}
