package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestRename_ChangesOnlyWhatDependsOnThePath(t *testing.T) {
	// M stands for the module's path, and N for other uses of the name, so that `make rename` leaves this test alone.
	files := map[string]string{
		"go.mod":       "module {M}\n",
		"bench/go.mod": "module {M}/bench\n\nreplace {M} => ../\n\nrequire (\n\t{M} v0.0.0\n)\n",
		"client/a.go": "package client\n\nimport (\n\t\"{M}\"\n\t\"{M}/client/wire\"\n)\n\n" +
			"var agent, binary, dir = \"{N}/\" + version, \"{N}\", \"cmd/{N}/client\"\n",
		"client/testdata/old.go": "package old\n\nimport \"{N}/client\"\n",
		"README.md":              "The module `{M}` has `{M}/client`: -replace {M}=../{N}. Run `{N}`, import `@{N}/client`.\n",
		"CHANGELOG.md":           "`{N}/client`\n",
		"Makefile":               "test: bin/{N}\n\tgo test {M}/client\n",
	}
	named := func(text, module string) string {
		return strings.NewReplacer("{M}", module, "{N}", "conclave").Replace(text)
	}
	dir := t.TempDir()
	for name, text := range files {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(named(text, "conclave")), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, wrong := range []string{"", "conclave", "owner/conclave", "https://example.com/a", "example.com/a/", "example.com/a/v2"} {
		if _, err := rename(dir, wrong); err == nil {
			t.Fatalf("%q was accepted", wrong)
		}
	}
	for _, module := range []string{"example.com/ada/conclave", "example.com/ada/conclave/client", "example.org/b"} {
		if _, err := rename(dir, module); err != nil {
			t.Fatal(err)
		}
		for name, text := range files {
			if got, err := os.ReadFile(filepath.Join(dir, name)); string(got) != named(text, module) {
				t.Errorf("%s: got %q, %v, want %q", name, got, err, named(text, module))
			}
		}
	}
}
