package repotest

import (
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// A row of the map begins with a directory. The other names in its backticks are relative to that directory.
func TestArch_the_map_has_every_package(t *testing.T) {
	_, section, _ := strings.Cut(textOf(t, filepath.Join(root, "CONTRIBUTING.md")), "## Where things are")
	section, _, _ = strings.Cut(section, "\n## ")
	var mapped []string
	for _, row := range regexp.MustCompile("(?m)^\\| `(.+?)` \\|(.*)$").FindAllStringSubmatch(section, -1) {
		mapped = append(mapped, row[1])
		for _, name := range regexp.MustCompile("`(.+?)`").FindAllStringSubmatch(row[2], -1) {
			mapped = append(mapped, path.Join(row[1], name[1]))
		}
	}
	for _, pattern := range mapped {
		if found, _ := filepath.Glob(filepath.Join(root, pattern)); len(found) == 0 {
			t.Errorf("the map in CONTRIBUTING.md names %s, which does not exist", pattern)
		}
	}
	module := regexp.MustCompile(`(?m)^module (\S+)`).FindStringSubmatch(textOf(t, filepath.Join(root, "go.mod")))[1]
	for _, p := range listAll(t) {
		dir := path.Clean("./" + strings.TrimPrefix(p.ImportPath, module))
		names := func(pattern string) bool {
			matches, _ := path.Match(pattern, dir)
			return matches
		}
		if !slices.ContainsFunc(mapped, names) {
			t.Errorf("%s is missing from the map in CONTRIBUTING.md, where maintainers look for it", dir)
		}
	}
}
