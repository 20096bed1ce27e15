package repotest

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// sourcesIn returns the Go files of a directory that are no tests.
func sourcesIn(t *testing.T, dir string) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil || len(files) == 0 {
		t.Fatalf("%s has no Go files: %v", dir, err)
	}
	return slices.DeleteFunc(files, func(name string) bool { return strings.HasSuffix(name, "_test.go") })
}

func textOf(t *testing.T, files ...string) string {
	t.Helper()
	var all strings.Builder
	for _, name := range files {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		all.Write(text)
	}
	return all.String()
}

// A line of a path has a directory, unless that stays the same, then Type.method, and then what it does.
func TestDesign_the_functions_of_the_main_paths_exist(t *testing.T) {
	t.Chdir(root)
	paths := regexp.MustCompile("(?s)these functions:\n\n```text\n(.*?)```").FindAllStringSubmatch(textOf(t, "docs/contributing/design.md"), -1)
	if len(paths) != 4 {
		t.Fatalf("found %d paths, want 4", len(paths))
	}
	step := regexp.MustCompile(`^(\S*) +(\w+)\.(\w+)  `)
	for _, path := range paths {
		var source string
		for line := range strings.Lines(path[1]) {
			m := step.FindStringSubmatch(line)
			if m == nil {
				t.Fatalf("%q names no method", line)
			}
			if m[1] != "" {
				source = textOf(t, sourcesIn(t, m[1])...)
			}
			if !regexp.MustCompile(`\nfunc \(\w+ \*?` + m[2] + `\) ` + m[3] + `\(`).MatchString(source) {
				t.Errorf("there is no %s.%s in its package", m[2], m[3])
			}
		}
	}
}

func TestDesign_the_comment_of_fsm_maps_all_its_files(t *testing.T) {
	t.Chdir(filepath.Join(root, "fsm"))
	mapped := []string{"doc.go"}
	for _, pattern := range regexp.MustCompile(`[a-z_*]+\.go`).FindAllString(textOf(t, "doc.go"), -1) {
		files, _ := filepath.Glob(pattern)
		if len(files) == 0 {
			t.Errorf("there is no %s", pattern)
		}
		mapped = append(mapped, files...)
	}
	for _, name := range sourcesIn(t, ".") {
		if !slices.Contains(mapped, name) {
			t.Errorf("doc.go does not name %s", name)
		}
	}
}
