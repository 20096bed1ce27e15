// The rules of the architecture, as tests. Each rule says in its failure why it is one.

package repotest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// pkg is what the rules look at: one package as `go list` describes it.
type pkg struct {
	ImportPath, Name, Doc, Dir string
	GoFiles, Imports, Deps     []string
	TestImports, XTestImports  []string
}

// allowed lists, for every package of ours, which packages of ours it may
// import. cmd ─► api ─► cluster ─► fsm ─► lock, access; client and api share the wire
// types. A package that is not in this table fails the test: add it on purpose.
var allowed = map[string][]string{
	"conclave":        {},
	"conclave/lock":   {},
	"conclave/access": {"conclave/internal/jsontext"},
	// Tokens need a clock, files and other people's keys, which replicated state must not.
	"conclave/access/token":       {"conclave/access", "conclave/internal/usertext"},
	"conclave/internal/usertext":  {},
	"conclave/access/policytext":  {"conclave/access", "conclave/internal/usertext", "conclave/internal/plainjson"},
	"conclave/internal/jsontext":  {},
	"conclave/internal/plainjson": {},
	"conclave/internal/defect":    {},
	"conclave/internal/ledger":    {},
	"conclave/internal/errno":     {},
	"conclave/internal/dialer":    {},
	"conclave/internal/rename":    {},
	"conclave/fsm":                {"conclave/internal/jsontext", "conclave/lock", "conclave/access", "conclave/internal/ledger"},
	// It decides by what it is told, without a clock.
	"conclave/internal/admission": {},
	// It judges what it is told, without raft or I/O.
	"conclave/cluster/internal/health": {},
	// It only chooses when raft holds an election.
	"conclave/cluster/internal/failover": {"conclave/cluster/internal/consensus", "conclave/cluster/internal/health"},
	// The core opens no sockets and no stores, so that a whole cluster runs in virtual time.
	"conclave/cluster": {
		"conclave/fsm", "conclave/lock", "conclave/cluster/internal/consensus", "conclave/cluster/internal/health",
		"conclave/cluster/internal/failover", "conclave/internal/errno", "conclave/internal/admission",
	},
	"conclave/cluster/internal/consensus": {"conclave/fsm", "conclave/internal/errno"},
	"conclave/cluster/disk":               {"conclave/internal/errno"},
	"conclave/cluster/cert":               {"conclave/internal/usertext"},
	"conclave/cluster/tcp":                {"conclave/cluster", "conclave/cluster/cert", "conclave/cluster/internal/consensus", "conclave/internal/errno", "conclave/internal/dialer"},
	"conclave/client/wire":                {},
	"conclave/client":                     {"conclave/client/wire", "conclave/internal/jsontext", "conclave/internal/plainjson", "conclave/internal/errno", "conclave/internal/dialer"},
	"conclave/api/internal/webhook":       {"conclave/fsm"},
	// The parts of api. Only service may verify a token, so that no handler can trust one that was refused.
	"conclave/api":                    partsOfAPI("rooms", "admin", "socket", "web", "watch", "handover", "service", "limit", "metrics", "protocol"),
	"conclave/api/internal/handover":  {},
	"conclave/api/internal/rooms":     append(partsOfAPI("web", "watch", "service", "recent", "limit", "metrics", "protocol"), "conclave/sdk/built"),
	"conclave/api/internal/socket":    partsOfAPI("web", "watch", "tally", "series", "service", "inflight", "limit", "metrics", "protocol"),
	"conclave/api/internal/series":    partsOfAPI("service", "limit", "metrics", "protocol"),
	"conclave/api/internal/inflight":  partsOfAPI("limit", "protocol"),
	"conclave/api/internal/web":       partsOfAPI("service", "limit", "metrics", "protocol"),
	"conclave/api/internal/delta":     {"conclave/internal/jsontext"},
	"conclave/api/internal/tally":     {"conclave/access", "conclave/fsm", "conclave/internal/jsontext"},
	"conclave/api/internal/watch":     append(partsOfAPI("delta", "tally", "presence", "service", "limit", "metrics", "protocol"), "conclave/internal/ledger"),
	"conclave/api/internal/service":   append(partsOfAPI("recent", "pacing", "limit", "metrics", "protocol"), "conclave/access/token", "conclave/internal/admission"),
	"conclave/api/internal/pacing":    {"conclave/fsm"},
	"conclave/api/internal/presence":  append(partsOfAPI("service"), "conclave/internal/ledger"),
	"conclave/api/internal/recent":    append(partsOfAPI("protocol"), "conclave/internal/ledger"),
	"conclave/api/internal/reference": {},
	"conclave/api/internal/limit":     partsOfAPI("metrics", "protocol"),
	"conclave/api/internal/metrics":   partsOfAPI("protocol"),
	"conclave/api/internal/protocol":  append(partsOfAPI(), "conclave/internal/plainjson", "conclave/access/token"), // the last for the type of its errors
	"conclave/api/internal/admin": append(partsOfAPI("web", "watch", "service", "limit", "metrics", "protocol"),
		"conclave/console", "conclave/access/policytext"),
	"conclave/cmd/conclave": {
		"conclave/cmd/conclave/internal/cli", "conclave/cmd/conclave/internal/commands", "conclave/cmd/conclave/internal/node",
	},
	"conclave/cmd/conclave/internal/commands": {
		"conclave/api", "conclave/cluster", "conclave/cluster/cert", "conclave/cluster/disk", "conclave/fsm", "conclave/client",
		"conclave/client/wire", "conclave/access", "conclave/access/token", "conclave/sdk/templates",
		"conclave/internal/usertext", "conclave/internal/errno", "conclave/internal/dialer", "conclave/internal/jsontext",
		"conclave/cmd/conclave/internal/cli", "conclave/cmd/conclave/internal/dev", "conclave/cmd/conclave/load",
		"conclave/cmd/conclave/internal/node", "conclave/cmd/conclave/internal/backupfile",
		"conclave/cmd/conclave/internal/exitcode", "conclave/cmd/conclave/internal/declared",
		"conclave/cmd/conclave/internal/roomfile", "conclave/internal/plainjson",
		"conclave/cmd/conclave/internal/job", "conclave/cmd/conclave/internal/setup", "conclave", "conclave/docs/site",
	},
	// Only this package runs a node.
	"conclave/cmd/conclave/internal/node": {
		"conclave/api", "conclave/cluster", "conclave/cluster/cert", "conclave/cluster/disk", "conclave/cluster/tcp",
		"conclave/fsm", "conclave/client", "conclave/client/wire", "conclave/access/token", "conclave/internal/usertext",
		"conclave/access", "conclave/internal/errno", "conclave/cmd/conclave/internal/cli", "conclave/cmd/conclave/internal/backupfile",
		"conclave/cmd/conclave/internal/exitcode", "conclave/cmd/conclave/internal/declared",
		"conclave/cmd/conclave/internal/logqueue",
		"conclave/cmd/conclave/internal/backups", "conclave/internal/dialer",
		"conclave/cmd/conclave/internal/balancer", "conclave/cmd/conclave/internal/autotls", "conclave", "conclave/docs/site",
	},
	"conclave/cmd/conclave/internal/backups": {"conclave/fsm", "conclave/cmd/conclave/internal/backupfile"},
	"conclave/cmd/conclave/internal/autotls": {"conclave/cmd/conclave/internal/cli"},
	"conclave/cmd/conclave/internal/setup": {
		"conclave/api", "conclave/access/token", "conclave/internal/usertext", "conclave/client/wire", "conclave/cluster/cert",
		"conclave/cmd/conclave/internal/cli", "conclave/cmd/conclave/internal/autotls", "conclave/cmd/conclave/internal/declared",
		"conclave/client", "conclave/cmd/conclave/internal/backupfile",
	},
	"conclave/cmd/conclave/internal/roomfile": {
		"conclave/internal/usertext", "conclave/client", "conclave/client/wire", "conclave/cmd/conclave/internal/cli", "conclave/fsm",
		"conclave/internal/jsontext", "conclave/internal/plainjson",
	},
	"conclave/cmd/conclave/internal/balancer": {},
	"conclave/cmd/conclave/internal/logqueue": {},
	"conclave/cmd/conclave/internal/job":      {"conclave/cmd/conclave/internal/cli"},
	"conclave/cmd/conclave/internal/declared": {
		"conclave/access", "conclave/internal/usertext", "conclave/client", "conclave/client/wire", "conclave/cmd/conclave/internal/cli",
	},
	"conclave/cmd/conclave/internal/backupfile": {
		"conclave/fsm", "conclave/cluster/disk", "conclave/internal/usertext", "conclave/cmd/conclave/internal/cli",
		"conclave/cmd/conclave/internal/exitcode",
	},
	"conclave/cmd/conclave/internal/exitcode": {
		"conclave/client/wire", "conclave/cluster", "conclave/cluster/disk", "conclave/cmd/conclave/internal/cli",
		"conclave/internal/errno",
	},
	"conclave/cmd/conclave/internal/cli": {
		"conclave", "conclave/api", "conclave/client", "conclave/client/wire", "conclave/access", "conclave/internal/usertext",
		"conclave/access/policytext", "conclave/access/token", "conclave/internal/errno", "conclave/internal/dialer",
		"conclave/internal/plainjson",
	},
	// These two reach nodes only as clients do.
	"conclave/cmd/conclave/internal/dev": {
		"conclave/cmd/conclave/internal/cli", "conclave/client", "conclave/client/wire", "conclave/access", "conclave/access/token",
		"conclave/internal/usertext", "conclave/sdk/demo",
	},
	"conclave/cmd/conclave/load": {
		"conclave/cmd/conclave/internal/cli", "conclave/client", "conclave/client/wire", "conclave/access/token",
	},
	"conclave/console":       {},
	"conclave/docs/site":     {},
	"conclave/sdk/built":     {},
	"conclave/sdk/demo":      {},
	"conclave/sdk/templates": {"conclave/sdk/built"},
	// What users read and run: it knows what their programs know.
	"conclave/docs/guides":          {"conclave/client", "conclave/client/wire"},
	"conclave/docs/guides/result":   {"conclave/client/wire"},
	"conclave/docs/guides/backends": {"conclave/client"},
	"conclave/docs/guides/replicas": {"conclave/client"},
	// Support for tests, never part of a binary (see testSupport).
	"conclave/cluster/sim":          {"conclave/cluster", "conclave/cluster/internal/consensus", "conclave/cluster/disk", "conclave/fsm", "conclave/lock"},
	"conclave/conclavetest":         {"conclave", "conclave/api", "conclave/client", "conclave/cluster/sim"},
	"conclave/internal/memnet":      {},
	"conclave/internal/tier":        {},
	"conclave/internal/tier/report": {},
	"conclave/api/stack": {
		"conclave/internal/memnet", "conclave/cluster/sim", "conclave/cluster", "conclave/api", "conclave/client",
		"conclave/client/wire", "conclave/access/token", "conclave/fsm",
	},
	// The conformance suite reaches nodes and clients only as their users do.
	"conclave/sdk/scenarios":                {"conclave/internal/jsontext"},
	"conclave/sdk/scenarios/drivers/go":     {"conclave/client"},
	"conclave/sdk/scenarios/drivers/gohttp": {"conclave/client"},

	"conclave/sdk/scenarios/drivers/goholder":  {"conclave/client"},
	"conclave/sdk/scenarios/drivers/goreplica": {"conclave/client"},
}

// partsOfAPI returns some packages in api/internal, and what all of them may import.
func partsOfAPI(names ...string) []string {
	paths := []string{
		"conclave/api/internal/webhook", "conclave/cluster", "conclave/fsm", "conclave/internal/jsontext", "conclave/lock",
		"conclave/client/wire", "conclave/access", "conclave/internal/usertext", "conclave/internal/defect",
	}
	for _, name := range names {
		paths = append(paths, "conclave/api/internal/"+name)
	}
	return paths
}

// ginUsers may know gin. So no rule about rights or rates can depend on it.
var ginUsers = []string{
	"conclave/api", "conclave/api/internal/web", "conclave/api/internal/rooms", "conclave/api/internal/admin",
	"conclave/api/internal/socket",
}

// testSupport are packages that exist for tests of other packages, and so may
// import testing: the simulated cluster fails the test that it serves.
var testSupport = []string{
	"conclave/cluster/sim", "conclave/internal/memnet", "conclave/api/stack", "conclave/internal/tier",
	"conclave/conclavetest",
}

// stdOnly may import nothing but the standard library and each other: lock and
// access are replicated state and must stay leaves, wire is shared with every client.
var stdOnly = []string{"conclave/lock", "conclave/access", "conclave/client/wire", "conclave/internal/jsontext"}

// pure are the packages whose answers are part of the replicated state.
var pure = []string{"conclave/lock", "conclave/access", "conclave/fsm", "conclave/internal/jsontext"}

// clientDeps is what the Go client may import besides: it is embedded in other
// people's servers, which should not inherit our dependencies.
var clientDeps = []string{"github.com/gorilla/websocket"}

// raftUsers are the packages that may know raft: fsm for its adapter (Machine).
var raftUsers = []string{
	"conclave/cluster/internal/consensus", "conclave/cluster/internal/failover",
	"conclave/cluster", "conclave/cluster/disk", "conclave/cluster/tcp", "conclave/cluster/sim", "conclave/fsm",
}

// impure are the files of the pure packages that touch the world, each with the reason.
var impure = map[string]string{
	"fsm/machine.go":  "the adapter to raft: streams snapshots, publishes views",
	"fsm/ring.go":     "outside the replicated state; read by other goroutines under a lock",
	"fsm/snapshot.go": "writes the snapshot's stream",
	"fsm/restore.go":  "reads the snapshot's stream",
	"fsm/of_room.go":  "caches the view of one room, once for all goroutines",
	"fsm/event.go":    "caches an event's encoding, once for all goroutines",
	"fsm/frame.go":    "makes the event of a put and the encoding of a frame, once for all goroutines",

	"fsm/ring_index.go":       "outside the replicated state; built by the ring's readers under a lock",
	"fsm/packed_entry.go":     "uses unsafe to keep an entry behind a single pointer",
	"fsm/restore_pipeline.go": "decodes a snapshot on several cores, and adds its records in their order",
}

// worldly are imports through which time, chance or the outside could reach
// replicated state, so that two replicas would differ.
var worldly = []string{
	"time", "math/rand", "math/rand/v2", "crypto/rand", "os", "io", "bufio", "net", "net/http", "syscall",
	"log", "log/slog", "sync", "sync/atomic", "runtime", "context", "unsafe",
}

func TestArch_imports_go_down(t *testing.T) {
	for _, p := range list(t) {
		for _, complaint := range checkImports(p) {
			t.Error(complaint)
		}
	}
}

func checkImports(p pkg) (complaints []string) {
	say := func(format string, args ...any) {
		complaints = append(complaints, p.ImportPath+" "+fmt.Sprintf(format, args...))
	}
	ours, known := allowed[p.ImportPath]
	if !known {
		say("is not in the table of packages: say in arch_test.go what it may import")
	}
	for _, path := range p.Imports {
		std := !strings.Contains(strings.SplitN(path, "/", 2)[0], ".") && !strings.HasPrefix(path, "conclave")
		switch {
		case strings.HasPrefix(path, "conclave/"):
			if !slices.Contains(ours, path) {
				say("imports %s: imports go down only (cmd, api, cluster, fsm, lock), so that each layer can be read and tested without those above it", path)
			}
		case path == "text/template" || path == "html/template":
			say("imports %s: with it the linker keeps every exported method, and the binary grows by a third", path)
		case path == "testing" || path == "testing/synctest" || path == "pgregory.net/rapid":
			if !slices.Contains(testSupport, p.ImportPath) {
				say("imports %s in production code: it would register test flags in the binary", path)
			}
		case std:
		case slices.Contains(stdOnly, p.ImportPath):
			say("imports %s: it may import the standard library only", path)
		case p.ImportPath == "conclave/client" && !slices.Contains(clientDeps, path):
			say("imports %s: programs that embed the client would inherit it", path)
		case path == "github.com/gin-gonic/gin" && !slices.Contains(ginUsers, p.ImportPath):
			say("imports %s: what HTTP and WebSocket share must not depend on a request of gin", path)
		case strings.HasPrefix(path, "github.com/hashicorp/raft") && !slices.Contains(raftUsers, p.ImportPath):
			say("imports %s: package cluster is the only one that knows raft, so that it can be replaced or run in a simulation", path)
		}
	}
	for _, banned := range []string{"util", "utils", "common", "helper", "helpers", "types", "models", "pkg", "misc"} {
		if p.Name == banned {
			say("has a name that says nothing: name a package after what it provides")
		}
	}
	if p.Doc == "" {
		say("has no package comment: say what it guarantees, what it must never do, who calls it")
	}
	return complaints
}

// A token is in a header or in a field of a request. Whoever could read it there could act on one that was refused.
func TestArch_only_service_reads_tokens(t *testing.T) {
	reads := regexp.MustCompile(`"Authorization"|\.(Str|Raw|Bounded)\("token"`)
	for _, p := range list(t) {
		if !strings.HasPrefix(p.ImportPath, "conclave/api") {
			continue
		}
		found := false
		for _, name := range p.GoFiles {
			text, err := os.ReadFile(filepath.Join(p.Dir, name))
			if err != nil {
				t.Fatal(err)
			}
			found = found || reads.Match(text)
		}
		if found != (p.ImportPath == "conclave/api/internal/service") {
			t.Errorf("%s reads a token: %v. Only service does, and makes a Principal of it", p.ImportPath, found)
		}
	}
}

// `go mod tidy` follows the tests of the packages that an app imports, so their imports end up in the app's go.sum.
func TestArch_the_clients_tests_import_no_server(t *testing.T) {
	light := append([]string{
		"conclave/client", "conclave/client/wire", "conclave/internal/memnet", "conclave/internal/dialer", "github.com/google/go-cmp/cmp",
	}, clientDeps...)
	for _, p := range list(t) {
		if !slices.Contains(light, p.ImportPath) || p.ImportPath == "conclave/internal/memnet" {
			continue
		}
		for _, path := range slices.Concat(p.TestImports, p.XTestImports) {
			first, _, _ := strings.Cut(path, "/")
			if (strings.HasPrefix(path, "conclave") || strings.Contains(first, ".")) && !slices.Contains(light, path) {
				t.Errorf("a test of %s imports %s: move it to client/integration", p.ImportPath, path)
			}
		}
	}
}

func TestArch_the_binary_holds_no_test_code(t *testing.T) {
	// Not testing itself: hashicorp/raft has a helper file that imports it.
	banned := append([]string{"pgregory.net/rapid", "github.com/anishathalye/porcupine", "github.com/google/go-cmp/cmp", "github.com/santhosh-tekuri/jsonschema/v6"}, testSupport...)
	for _, p := range list(t) {
		if p.Name != "main" {
			continue
		}
		for _, dep := range p.Deps {
			if slices.Contains(banned, dep) {
				t.Errorf("%s depends on %s: test code would be part of the product", p.ImportPath, dep)
			}
		}
	}
}

// Every module that we import ourselves has a line in docs/contributing/decisions.md, which says
// what for, and no line is left when the import goes.
func TestArch_dependencies_have_reasons(t *testing.T) {
	t.Chdir(root)
	page, err := os.ReadFile("docs/contributing/decisions.md")
	if err != nil {
		t.Fatal(err)
	}
	used := map[string]bool{} // modules of the page
	for _, m := range regexp.MustCompile(`(?m)^\| ([a-z]+(?:\.[a-z]+)+/\S+) \| `).FindAllSubmatch(page, -1) {
		used[string(m[1])] = false
	}
	for _, p := range listAll(t) {
		for _, path := range slices.Concat(p.Imports, p.TestImports, p.XTestImports) {
			if first, _, _ := strings.Cut(path, "/"); !strings.Contains(first, ".") || strings.HasPrefix(path, "conclave") {
				continue // the standard library, or ours
			}
			module := ""
			for m := range used {
				if (path == m || strings.HasPrefix(path, m+"/")) && len(m) > len(module) {
					module = m
				}
			}
			if module == "" {
				t.Errorf("%s imports %s: its module needs a line in docs/contributing/decisions.md that says why", p.ImportPath, path)
				continue
			}
			used[module] = true
		}
	}
	for module, ok := range used {
		if !ok {
			t.Errorf("docs/contributing/decisions.md gives a reason for %s, which nothing imports", module)
		}
	}
}

func TestArch_replicated_state_is_pure(t *testing.T) {
	for _, p := range list(t) {
		if !slices.Contains(pure, p.ImportPath) {
			continue
		}
		for _, name := range p.GoFiles {
			file := strings.TrimPrefix(p.ImportPath, "conclave/") + "/" + name
			if impure[file] != "" {
				continue
			}
			for _, complaint := range checkPure(t, file, filepath.Join(p.Dir, name), nil) {
				t.Error(complaint)
			}
		}
	}
}

// checkPure looks for whatever could make two replicas that apply the same
// entries differ. src may be given instead of the file on disk.
func checkPure(t *testing.T, name, path string, src any) (complaints []string) {
	t.Helper()
	fset := token.NewFileSet()
	file, err := parser.ParseFile(fset, path, src, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	say := func(pos token.Pos, format string, args ...any) {
		complaints = append(complaints, fmt.Sprintf("%s:%d %s: replicas that apply the same entries would differ, or a reader would wait",
			name, fset.Position(pos).Line, fmt.Sprintf(format, args...)))
	}
	for _, imp := range file.Imports {
		imported, _ := strconv.Unquote(imp.Path.Value)
		if slices.Contains(worldly, imported) {
			say(imp.Pos(), "imports %s", imported)
		}
	}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.GoStmt:
			say(n.Pos(), "starts a goroutine")
		case *ast.SelectStmt, *ast.SendStmt, *ast.ChanType:
			say(n.Pos(), "uses a channel")
		case *ast.BasicLit, nil:
			return false
		}
		return true
	})
	return complaints
}

// A rule that cannot fail is no rule: each is shown to complain.
func TestArch_rules_can_fail(t *testing.T) {
	bad := map[string]pkg{
		"imports conclave/api":            {ImportPath: "conclave/fsm", Doc: "d", Imports: []string{"conclave/api"}},
		"imports testing":                 {ImportPath: "conclave/api", Doc: "d", Imports: []string{"testing"}},
		"standard library only":           {ImportPath: "conclave/lock", Doc: "d", Imports: []string{"github.com/tidwall/btree"}},
		"would inherit it":                {ImportPath: "conclave/client", Doc: "d", Imports: []string{"github.com/gin-gonic/gin"}},
		"only one that knows raft":        {ImportPath: "conclave/api", Doc: "d", Imports: []string{"github.com/hashicorp/raft"}},
		"a request of gin":                {ImportPath: "conclave/api/internal/service", Doc: "d", Imports: []string{"github.com/gin-gonic/gin"}},
		"imports conclave/access/token":   {ImportPath: "conclave/api/internal/rooms", Doc: "d", Imports: []string{"conclave/access/token"}},
		"no package comment":              {ImportPath: "conclave/fsm"},
		"not in the table":                {ImportPath: "conclave/new", Doc: "d"},
		"a name that says nothing":        {ImportPath: "conclave/api", Name: "util", Doc: "d"},
		"imports conclave/client: import": {ImportPath: "conclave/api", Doc: "d", Imports: []string{"conclave/client"}},
	}
	for want, p := range bad {
		if got := checkImports(p); len(got) != 1 || !strings.Contains(got[0], want) {
			t.Errorf("a package that should be told %q got %q", want, got)
		}
	}
	good := pkg{ImportPath: "conclave/api", Doc: "d", Imports: []string{"io", "conclave/fsm", "github.com/gin-gonic/gin"}}
	if got := checkImports(good); got != nil {
		t.Errorf("a good package got %q", got)
	}

	for want, body := range map[string]string{
		"imports time":       `import "time"; var now = time.Now()`,
		"starts a goroutine": `func f() { go f() }`,
		"uses a channel":     `var c chan int`,
	} {
		if got := checkPure(t, "x.go", "x.go", "package fsm\n"+body); len(got) != 1 || !strings.Contains(got[0], want) {
			t.Errorf("code that should be told %q got %q", want, got)
		}
	}
}

// list describes every package of the module.
func list(t *testing.T) []pkg {
	t.Helper()
	return slices.DeleteFunc(listAll(t), func(p pkg) bool { return len(p.GoFiles) == 0 })
}

// listAll also returns the packages that have only tests.
func listAll(t *testing.T) (pkgs []pkg) {
	t.Helper()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), "go", "list", "-e", "-json", "./...")
	cmd.Dir, cmd.Stderr = root, &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go list: %v\n%s", err, &stderr)
	}
	dec := json.NewDecoder(bytes.NewReader(out))
	for {
		var p pkg
		err := dec.Decode(&p)
		if errors.Is(err, io.EOF) {
			return pkgs
		}
		if err != nil {
			t.Fatal(err)
		}
		pkgs = append(pkgs, p)
	}
}
