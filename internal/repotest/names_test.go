package repotest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	markedName = regexp.MustCompile("`([^`\n]+)`|\\*\\*([^*\n]+)\\*\\*")
	fileName   = regexp.MustCompile(`^[\w./-]+(\.(go|tsx?|mjs|md|txt|yaml)|/[\w.-]+)$`)
	goName     = regexp.MustCompile(`^(\w+\.[A-Za-z]\w*|[a-z]+[A-Z]\w*|[A-Z][a-z]\w*)$`)
)

// notOurs look like names of the source tree, and are those of other things.
var notOurs = []string{"Host", "raft.db", "errors.Is"}

// sourceNames returns all paths, each with a leading slash, and what the Go files declare. A method is listed both
// alone and after its type, and any other declaration both alone and after its package.
func sourceNames(t *testing.T) (paths []string, declared map[string]bool) {
	t.Helper()
	declared = map[string]bool{}
	add := func(scope, name string) { declared[name], declared[scope+"."+name] = true, true }
	err := filepath.WalkDir(".", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return nil // other parts of the suite make and remove directories meanwhile
		} else if d.Name() == "node_modules" || d.Name() == ".git" {
			return fs.SkipDir
		}
		paths = append(paths, "/"+filepath.ToSlash(path))
		if filepath.Ext(path) != ".go" {
			return nil
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		ast.Inspect(file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.FuncDecl:
				add(scopeOf(file, n), n.Name.Name)
				return false
			case *ast.TypeSpec:
				add(file.Name.Name, n.Name.Name)
			case *ast.ValueSpec:
				for _, name := range n.Names {
					add(file.Name.Name, name.Name)
				}
			}
			return true
		})
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return paths, declared
}

// scopeOf returns the type of a method, or the package of a function.
func scopeOf(file *ast.File, f *ast.FuncDecl) string {
	if f.Recv != nil {
		for n := range ast.Preorder(f.Recv.List[0].Type) {
			if name, ok := n.(*ast.Ident); ok {
				return name.Name
			}
		}
	}
	return file.Name.Name
}

func TestManual_names_of_functions_and_files_exist(t *testing.T) {
	t.Chdir(root)
	paths, declared := sourceNames(t)
	for _, page := range []string{"docs/contributing/design.md", "CONTRIBUTING.md"} {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		var files, identifiers []string
		for _, m := range markedName.FindAllStringSubmatch(string(text), -1) {
			if name := m[1] + m[2]; fileName.MatchString(name) {
				files = append(files, name)
			} else if goName.MatchString(m[1]) && !slices.Contains(notOurs, name) {
				identifiers = append(identifiers, name)
			}
		}
		if len(files) < 3 || len(identifiers) < 2 {
			t.Errorf("%s names only %v and %v: this test does not read it any more", page, files, identifiers)
		}
		for _, name := range files {
			if !slices.ContainsFunc(paths, func(path string) bool { return strings.HasSuffix(path, "/"+name) }) {
				t.Errorf("%s names the file %s, which does not exist", page, name)
			}
		}
		for _, name := range identifiers {
			if !declared[name] {
				t.Errorf("%s names %s, which no Go file declares", page, name)
			}
		}
	}
}
