package repotest

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"conclave/internal/tier"
)

// The program that the manual shows builds in a module of its own, which uses the client from this
// checkout as the manual says.
func TestReadme_the_program_builds_outside_of_the_module(t *testing.T) {
	tier.Long(t)
	t.Chdir(root)
	readme, err := os.ReadFile("docs/client.md")
	if err != nil {
		t.Fatal(err)
	}
	program := regexp.MustCompile("(?ms)^```go\n(package main\n.*?)^```$").FindSubmatch(readme)
	sums, err := os.ReadFile("go.sum")
	if err != nil || program == nil {
		t.Fatalf("no program on the page, or no go.sum: %v", err)
	}
	dir := t.TempDir()
	for name, text := range map[string][]byte{"main.go": program[1], "go.sum": sums} {
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, args := range [][]string{
		{"mod", "init", "demo"},
		{"mod", "edit", "-replace", "conclave=" + root, "-require", "conclave@v0.0.0"},
		{"vet", "-mod=mod", "."}, // as after "go mod tidy", which could need the network
	} {
		cmd := exec.Command("go", args...)
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), "GOWORK=off", "GOPROXY=off")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("go %v: %v\n%s", args, err, out)
		}
	}
}
