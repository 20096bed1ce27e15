package node

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"conclave/cmd/conclave/internal/cli"
)

// The examples under deploy set nothing that serve does not know.
func TestSettings_of_the_deployment_examples_exist(t *testing.T) {
	known := map[string]bool{}
	for name := range cli.FlagNames(ServeCommand()) {
		known[cli.Variable(name)] = true
	}
	var files []string
	for _, pattern := range []string{"systemd/*", "docker/*"} {
		found, err := filepath.Glob(filepath.Join("../../../../deploy", pattern))
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, found...)
	}
	seen := 0
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range regexp.MustCompile(`CONCLAVE_[A-Z_]+`).FindAllString(string(text), -1) {
			if seen++; !known[name] {
				t.Errorf("%s sets %s, which is no flag of serve", file, name)
			}
		}
	}
	if seen < 20 {
		t.Errorf("found %d settings in %v: this test does not read them any more", seen, files)
	}
}
