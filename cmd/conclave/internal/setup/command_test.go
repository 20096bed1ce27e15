package setup

import (
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"

	"conclave/cmd/conclave/internal/declared"
)

// These tests only write files. The production tests of the command start what init writes.

func runInit(args string) (string, error) {
	var out strings.Builder
	cmd := Command()
	cmd.SetArgs(append(strings.Fields(args), "--acme-url", "https://127.0.0.1:1/dir"))
	cmd.SetIn(strings.NewReader(""))
	cmd.SetOut(&out)
	cmd.SetErr(io.Discard)
	err := cmd.Execute()
	return out.String(), err
}

func write(t *testing.T, path, text string) {
	t.Helper()
	if err := writeFile(".", path, []byte(text)); err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestInit_refuses_and_leaves_nothing_behind(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("LIVEKIT_API_KEY", "")
	write(t, "c.example.com/bad.yaml", "roles: {guest: {raed: true}}")
	const one = "--domain a.example.com "
	for args, want := range map[string]string{
		"":                                     "--domain rooms.example.com",
		"--domain https://a.example.com":       "without https://",
		"--domain a.example.com,b.example.com": "--nodes",
		"--nodes a.example.com,b.example.com":  "odd number",
		"--nodes a.example.com,A.example.com,b.example.com": "its own name",
		"--nodes a.example.com,b.example.com,c.example.com": "overwrites nothing",
		"--add b.example.com":                               "first machine",
		one + "--policy c.example.com/bad.yaml":             "raed",
		one + "--policy missing.yaml":                       "missing.yaml",
		one + "--webhook http://app.example":                "https://",
		one + "--cors-origin app":                           "--cors-origin",
		one + "--livekit":                                   "LIVEKIT_API_KEY",
		one + "--out 100%":                                  "--out",
	} {
		if _, err := runInit(args); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", args, err, want)
		}
		if left, _ := filepath.Glob("*/*"); !slices.Equal(left, []string{filepath.Join("c.example.com", "bad.yaml")}) {
			t.Fatalf("%s: left %v", args, left)
		}
	}
}

func TestInit_with_Compose_a_webhook_and_later_more_machines(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, "hook.yaml", "url: http://localhost/\nkey: dev\nevents: [session.started]")
	out, err := runInit("--domain a.example.com --compose --image registry.example/conclave:1 " +
		"--webhook-file hook.yaml --webhook https://app.example/hook")
	if err != nil || !strings.Contains(out, "docker compose") ||
		!strings.Contains(out, read(t, "a.example.com/app.env")) {
		t.Fatalf("got %v\n%s", err, out)
	}
	t.Chdir("a.example.com")
	if _, err := runInit("--add a.example.com"); err == nil || !strings.Contains(err.Error(), "already a node") {
		t.Errorf("adding the first machine again: got %v", err)
	}
	if _, err := runInit("--add b.example.com"); err != nil {
		t.Fatal(err)
	}
	t.Chdir("../b.example.com")

	var compose struct {
		Services map[string]struct{ Image string }
	}
	err = yaml.Unmarshal([]byte(read(t, composeFile)), &compose)
	if got := compose.Services["conclave"].Image; err != nil || got != "registry.example/conclave:1" {
		t.Errorf("the new machine's image is %q, %v", got, err)
	}
	got, err := declared.Read("node/policy.yaml", "node/webhooks", io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	if s := got.Webhooks[0].Settings; s.URL != "https://app.example/hook" || s.Key != "webhooks" ||
		!slices.Equal(s.Events, []string{"session.started"}) {
		t.Errorf("the webhook is %+v", s)
	}
	if read(t, nodeCertFile) == read(t, "../a.example.com/"+nodeCertFile) {
		t.Error("two nodes share a private key")
	}
	if _, err := os.Stat(authorityFile); err == nil {
		t.Error("the authority's key was copied")
	}
	for path, want := range map[string]fs.FileMode{".": 0o700, "operator.key": 0o600, backupsEnv: 0o600, "node": 0o755, nodeCertFile: 0o644} {
		if info, err := os.Stat(path); err != nil || info.Mode().Perm() != want && runtime.GOOS != "windows" {
			t.Errorf("%s: got %v, %v; want mode %o", path, info, err, want)
		}
	}
}

func TestInit_asks_for_what_is_missing(t *testing.T) {
	var o options
	o.ask(strings.NewReader("a.example.com, b.example.com c.example.com\nhttps://app.example\n\ncompose\n"), io.Discard)
	if len(o.nodes) != 3 || !slices.Equal(o.origins, []string{"https://app.example"}) || o.policy != "" || !o.compose {
		t.Errorf("got %+v", o)
	}
	o = options{}
	if o.ask(strings.NewReader("a.example.com"), io.Discard); o.domain != "a.example.com" || o.compose {
		t.Errorf("got %+v", o)
	}
}

func TestInit_add_changes_the_first_machine_however_its_settings_were_saved(t *testing.T) {
	for name, saved := range map[string]*strings.Replacer{
		"as written":      strings.NewReplacer(),
		"CRLF and a BOM":  strings.NewReplacer("# The node's", "\ufeff# The node's", "\n", "\r\n"),
		"trailing spaces": strings.NewReplacer("\n", "  \n"),
		"a list in lines": strings.NewReplacer("expect: 1\n", "expect: 1\njoin:\n# we\n- a.example.com:7500\nrestore: x"),
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			if _, err := runInit("--domain a.example.com --compose"); err != nil {
				t.Fatal(err)
			}
			t.Chdir("a.example.com")
			before := saved.Replace(read(t, settingsFile))
			write(t, settingsFile, before)
			if out, err := runInit("--add b.example.com,c.example.com"); err != nil || strings.Contains(out, "sed ") {
				t.Fatalf("got %v\n%s", err, out)
			}
			for _, host := range []string{"a.example.com", "c.example.com"} {
				d, err := readDirectory("../" + host)
				if err != nil {
					t.Fatal(err)
				}
				s, err := d.files.settings()
				if err != nil || s.Expect != 0 || len(itemsOf(s.Join)) != 3 || s.ID != nodeID(host) ||
					strings.Contains(string(d.files[settingsFile]), "restore:") {
					t.Errorf("%s: got %+v, %v", host, s, err)
				}
			}
			if read(t, replacedDir+"/"+settingsFile) != before {
				t.Error("the previous settings were not kept")
			}
		})
	}
}

func TestInit_gives_no_machine_of_a_cluster_the_key_of_the_CA(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, hosts := range []string{"0.x.com,1.x.com,2.x.com", "a.example.com,b.example.com,c.example.com"} {
		if _, err := runInit("--nodes " + hosts); err != nil {
			t.Fatal(err)
		}
	}
	if keys, _ := filepath.Glob("*.com/" + authorityFile); keys != nil {
		t.Errorf("%v would be copied to a machine", keys)
	}
	t.Chdir("b.example.com")
	if _, err := runInit("--add d.example.com --ca-key ../0.x.com.ca/ca.key"); err == nil {
		t.Error("the CA of another cluster is accepted")
	}
	if _, err := runInit("--add d.example.com"); err != nil {
		t.Errorf("the key beside the directory: %v", err)
	}
}

func TestRotateKey_keeps_the_restrictions_and_never_repeats_an_id(t *testing.T) {
	f := files{keysFile: []byte("keys:\r\n  - {id: app, secret_file: app.secret, roles: [guest]} # ours")}
	for _, step := range []struct {
		old    string
		leaked bool
	}{{"app", false}, {"app-2", true}, {"app", true}} {
		if _, err := f.rotateKey(step.old, step.leaked); err != nil {
			t.Fatal(err)
		}
	}
	const want = "keys:\n  - {id: app-3, secret_file: app-3.secret, roles: [guest]} # ours\n" +
		"  - {id: app-4, secret_file: app-4.secret, roles: [guest]} # ours\n"
	if got := string(f[keysFile]); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := string(f[leakedFile]); got != "app\napp-2\n" {
		t.Errorf("the leaked keys are %q", got)
	}
	if _, err := f.rotateKey("app", false); err == nil {
		t.Error("a key that is gone is rotated")
	}
}
