// Command rename gives the Go module in a directory another path. `make rename` runs it.
//
// It rewrites what depends on that path: go.mod files, imports, and the package paths in tests, scripts and the manual.
// It must leave every other use of the name alone, such as the binary, the npm packages and recorded test data.
package main

import (
	"bytes"
	"errors"
	"fmt"
	"go/format"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "usage: rename DIRECTORY MODULE")
		os.Exit(2)
	}
	changed, err := rename(os.Args[1], os.Args[2])
	if err != nil {
		fmt.Fprintln(os.Stderr, "rename:", err)
		os.Exit(1)
	}
	fmt.Printf("the module is %s; %d files have changed\n", os.Args[2], changed)
}

var (
	publicPath   = regexp.MustCompile(`^[a-z0-9][a-z0-9-]*(\.[a-z0-9-]+)+(/\w([\w.-]*\w)?)+$`)
	majorVersion = regexp.MustCompile(`/v\d+$`)
	moduleLine   = regexp.MustCompile(`(?m)^module (\S+)`)
)

// rename returns how many files it has changed. It writes none before all have been rewritten in memory.
func rename(dir, module string) (int, error) {
	if !publicPath.MatchString(module) || majorVersion.MatchString(module) {
		return 0, fmt.Errorf("want MODULE=host/owner/conclave, without https:// or a version, got %q", module)
	}
	tree := os.DirFS(dir)
	rules, err := rulesFor(tree)
	if err != nil {
		return 0, err
	}
	changed := map[string][]byte{}
	err = fs.WalkDir(tree, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && slices.Contains([]string{".git", "node_modules", "testdata", "bin", "dist"}, d.Name()):
			return fs.SkipDir
		case !d.Type().IsRegular() || !mayNameModule(name):
			return nil
		}
		before, err := fs.ReadFile(tree, name)
		if err != nil {
			return err
		}
		after, err := rewrite(name, before, rules, module)
		if !bytes.Equal(before, after) {
			changed[name] = after
		}
		return err
	})
	if err != nil {
		return 0, err
	}
	for name, text := range changed {
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o644); err != nil { // the file keeps its mode
			return 0, err
		}
	}
	return len(changed), nil
}

// mayNameModule leaves out the changelog, which describes earlier releases.
func mayNameModule(name string) bool {
	return name != "CHANGELOG.md" && (slices.Contains([]string{".go", ".mod", ".md"}, path.Ext(name)) ||
		name == "Makefile" || name == ".golangci.yml" || path.Dir(name) == ".ci")
}

// rule finds the module's path in the files whose names end in suffix. Its two groups are what stands around the path.
type rule struct {
	suffix string
	finds  *regexp.Regexp
}

// rulesFor returns the rules that find the present path of a tree's module.
func rulesFor(tree fs.FS) ([]rule, error) {
	goMod, err := fs.ReadFile(tree, "go.mod")
	if err != nil {
		return nil, err
	}
	line := moduleLine.FindSubmatch(goMod)
	if line == nil {
		return nil, errors.New("go.mod names no module")
	}
	entries, err := fs.ReadDir(tree, ".")
	if err != nil {
		return nil, err
	}
	var dirs []string
	for _, e := range entries {
		if e.IsDir() {
			dirs = append(dirs, regexp.QuoteMeta(e.Name()))
		}
	}
	between := func(suffix, before, after string) rule {
		old := regexp.QuoteMeta(string(line[1]))
		return rule{suffix, regexp.MustCompile(`(?m)(` + before + `)` + old + `(` + after + `)`)}
	}
	return []rule{
		between("", `^|[^\w/@.$-]`, `/(?:`+strings.Join(dirs, "|")+`)\b`), // a package; not @conclave/client
		between(".go", `^(?:import |\t)"`, `"\r?$`),                       // an import of the root package
		between("go.mod", `^(?:module |replace |\t)`, `\s`),
		between("", `-replace |"-replace", "`, `=`),
		between(".go", `"-require", "`, `@`),
		between(".md", "module `", "`"),
		between("internal/repotest/arch_test.go", `"`, `/?"`), // it names nothing but packages
	}, nil
}

func rewrite(name string, text []byte, rules []rule, module string) ([]byte, error) {
	// A mark stands for the new path until all rules have run, because that path may begin with the old one.
	const mark = "\x00"
	marked := text
	for _, r := range rules {
		if strings.HasSuffix(name, r.suffix) {
			marked = r.finds.ReplaceAll(marked, []byte("${1}"+mark+"${2}"))
		}
	}
	if bytes.Equal(marked, text) {
		return text, nil
	}
	renamed := bytes.ReplaceAll(marked, []byte(mark), []byte(module))
	if path.Ext(name) != ".go" {
		return renamed, nil
	}
	formatted, err := format.Source(renamed) // the order of imports and the alignment of tables may have changed
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return formatted, nil
}
