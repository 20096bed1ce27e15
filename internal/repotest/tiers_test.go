package repotest

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Only the call decides when a test runs, so a name without it would mislead.
func TestTiers_names_agree_with_calls(t *testing.T) {
	t.Chdir(root)
	named := 0
	err := filepath.WalkDir(".", func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() && d.Name() == "node_modules" {
			return fs.SkipDir
		}
		if err != nil || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		text, err := os.ReadFile(path)
		for function := range strings.SplitSeq(string(text), "\nfunc ") {
			name, _, _ := strings.Cut(function, "(")
			for _, tier := range []string{"NoRace", "Both"} {
				want := strings.HasPrefix(name, "Test") && strings.HasSuffix(name, "_"+tier)
				if want {
					named++
				}
				if strings.Contains(function, "\ttier."+tier+"(") != want {
					t.Errorf("%s: %s: a test calls tier.%s if and only if its name ends in _%[3]s", path, name, tier)
				}
			}
		}
		return err
	})
	if err != nil || named == 0 {
		t.Errorf("found %d such names: %v", named, err)
	}
}
