package reference

import (
	"go/ast"
	"go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// source reads what packages do not export.
type source struct {
	t        *testing.T
	packages map[string]*checked
}

type checked struct {
	files []*ast.File
	scope *types.Scope
}

// check evaluates a package without its imports, which suffices for constants that do not depend on them.
func (s *source) check(dir string) *checked {
	if p := s.packages[dir]; p != nil {
		return p
	}
	p := &checked{}
	set := token.NewFileSet()
	names, _ := filepath.Glob(root + dir + "/*.go") // the pattern is valid
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(set, name, nil, parser.SkipObjectResolution)
		if err != nil {
			s.t.Fatal(err)
		}
		p.files = append(p.files, file)
	}
	config := types.Config{IgnoreFuncBodies: true, Error: func(error) {}}
	pkg, _ := config.Check(dir, set, p.files, nil) // each import is an error
	p.scope = pkg.Scope()
	if s.packages == nil {
		s.packages = map[string]*checked{}
	}
	s.packages[dir] = p
	return p
}

// constant returns the value of a name such as "api/internal/watch.maxTallies".
func (s *source) constant(name string) int {
	dir, identifier, _ := strings.Cut(name, ".")
	c, ok := s.check(dir).scope.Lookup(identifier).(*types.Const)
	if !ok || c.Val().Kind() != constant.Int {
		s.t.Fatalf("%s is not an integer constant", name)
	}
	n, _ := constant.Int64Val(c.Val())
	return int(n)
}

var metricName = regexp.MustCompile(`^conclave_\w+$`)

// metrics returns the help of each metric: the first string with a space among the arguments or fields beside its name.
func (s *source) metrics(dirs ...string) map[string]string {
	helps := map[string]string{}
	for _, dir := range dirs {
		for _, file := range s.check(dir).files {
			for node := range ast.Preorder(file) {
				var name, help string
				for _, text := range stringsIn(node) {
					if metricName.MatchString(text) {
						name = text
					} else if help == "" && strings.Contains(text, " ") {
						help = text
					}
				}
				if name != "" && help != "" {
					helps[name] = help
				}
			}
		}
	}
	return helps
}

// stringsIn returns the constant strings among the arguments of a call, or the fields of a literal.
func stringsIn(node ast.Node) (texts []string) {
	var items []ast.Expr
	switch node := node.(type) {
	case *ast.CallExpr:
		items = node.Args
	case *ast.CompositeLit:
		items = node.Elts
	}
	for _, item := range items {
		if field, ok := item.(*ast.KeyValueExpr); ok {
			item = field.Value
		}
		info := types.Info{Types: map[ast.Expr]types.TypeAndValue{}}
		if types.CheckExpr(token.NewFileSet(), nil, token.NoPos, item, &info) != nil {
			continue // it names something
		}
		if value := info.Types[item].Value; value != nil && value.Kind() == constant.String {
			texts = append(texts, constant.StringVal(value))
		}
	}
	return texts
}
