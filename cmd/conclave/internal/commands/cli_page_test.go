package commands

import (
	"os"
	"regexp"
	"testing"

	"conclave/cmd/conclave/internal/cli"
)

// docs/cli.md names no flag that does not exist.
func TestRoot_the_page_names_only_flags_that_exist(t *testing.T) {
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
}
