package fsm

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
)

// Work is counted, because times depend on the machine. What the state machine counts itself would miss just the work
// that it has forgotten. So a test builds itself again, with a counter in every function and loop of these packages.
var countedPackages = []string{"fsm", "internal/jsontext", "access", "lock"}

// stepCounters has one counter for each package in such a build, and none otherwise.
var stepCounters []*int

// countWork returns the steps of f, and one more for every 8 bytes that it allocates, which covers most of what
// libraries do. A step takes a nanosecond or two.
func countWork(f func()) int {
	count := func() int {
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		n := int(m.TotalAlloc / 8)
		for _, steps := range stepCounters {
			n += *steps
		}
		return n
	}
	before := count()
	f()
	return count() - before
}

// runCounted runs the test in a build with counters. No file of the repository changes.
func runCounted(t *testing.T, flags ...string) {
	dir, root, replace := t.TempDir(), must(filepath.Abs("..")), map[string]string{}
	write := func(name string, text []byte) string {
		name = filepath.Join(dir, name)
		if err := os.WriteFile(name, text, 0o600); err != nil {
			t.Fatal(err)
		}
		return name
	}
	overlay := func(file string, text []byte) { replace[file] = write(fmt.Sprint(len(replace), ".go"), text) }
	imports, counters := "", "&CountedSteps"
	for _, pkg := range countedPackages {
		for _, file := range must(filepath.Glob(filepath.Join(root, pkg, "*.go"))) {
			if !strings.HasSuffix(file, "_test.go") {
				overlay(file, withCounters(must(os.ReadFile(file))))
			}
		}
		overlay(filepath.Join(root, pkg, "counted.go"), []byte("package "+path.Base(pkg)+"; var CountedSteps int"))
		if pkg != "fsm" {
			imports += `import "conclave/` + pkg + `";`
			counters += ", &" + path.Base(pkg) + ".CountedSteps"
		}
	}
	overlay(filepath.Join(root, "fsm", "counted_test.go"),
		[]byte("package fsm;"+imports+"func init() { stepCounters = []*int{"+counters+"} }"))
	list := write("overlay.json", must(json.Marshal(map[string]any{"Replace": replace})))
	args := []string{"test", "-overlay", list, "-race=false", "-vet=off", "-count=1", "-v", "-run", "^" + t.Name() + "$", "."}
	out, err := exec.CommandContext(t.Context(), "go", append(args, flags...)...).CombinedOutput()
	if t.Logf("%s", out); err != nil {
		t.Fatal(err)
	}
}

// withCounters returns Go code in which each call of a function, and each round of a loop, counts a step.
func withCounters(code []byte) []byte {
	var bodies []*ast.BlockStmt
	file := must(parser.ParseFile(token.NewFileSet(), "", code, parser.SkipObjectResolution))
	for node := range ast.Preorder(file) {
		switch n := node.(type) {
		case *ast.FuncDecl:
			bodies = append(bodies, n.Body)
		case *ast.FuncLit:
			bodies = append(bodies, n.Body)
		case *ast.ForStmt:
			bodies = append(bodies, n.Body)
		case *ast.RangeStmt:
			bodies = append(bodies, n.Body)
		}
	}
	slices.SortFunc(bodies, func(a, b *ast.BlockStmt) int { return int(b.Lbrace - a.Lbrace) })
	for _, body := range bodies {
		code = slices.Insert(code, int(body.Lbrace-file.FileStart)+1, []byte("CountedSteps++;")...)
	}
	return code
}
