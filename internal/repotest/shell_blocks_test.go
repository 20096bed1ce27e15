package repotest

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// A block is pasted into a shell, which goes on after a command has refused.
func TestManual_blocks_that_change_machines_stop_at_the_first_failure(t *testing.T) {
	pages, _ := filepath.Glob("../../docs/*.md")
	blocks := regexp.MustCompile("(?ms)^```(\\w*)\n(.*?)^```")
	changes := regexp.MustCompile(`\b(ssh|scp|systemctl|helm|kubectl|docker|sudo) `)
	checked := 0
	for _, page := range append(pages, "../../deploy/README.md") {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range blocks.FindAllStringSubmatch(string(text), -1) {
			if m[1] != "" && m[1] != "sh" || !changes.MatchString(m[2]) {
				continue
			}
			checked++
			joined := strings.NewReplacer("\\\n", "", "&&\n", "").Replace(m[2])
			if !strings.HasPrefix(joined, "(set -e") && (strings.Count(joined, "\n") > 1 || strings.Contains(joined, "; do ")) {
				t.Errorf("%s: join the commands with &&, or put them into (set -e …):\n%s", page, m[2])
			}
		}
	}
	if checked < 20 {
		t.Errorf("only %d blocks were found", checked)
	}
}
