package commands

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/tier"
)

func TestConnection_token(t *testing.T) {
	tier.Long(t)
	var got string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		got = r.Header.Get("Authorization")
		fmt.Fprint(w, `{"rooms":[]}`)
	}))
	defer server.Close()
	dir := t.TempDir()
	file := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	list := func(tokenFile string) (code int, errs string) {
		got = ""
		var out, stderr strings.Builder
		args := []string{"room", "list", "--server", server.URL}
		if tokenFile != "" {
			args = append(args, "--token-file", tokenFile)
		}
		return Run(t.Context(), args, strings.NewReader(""), &out, &stderr), stderr.String()
	}
	pipe := filepath.Join(dir, "pipe")
	if err := exec.CommandContext(t.Context(), "mkfifo", pipe).Run(); err != nil {
		t.Fatal(err)
	}
	good := file("good", "of.a.file\n")
	for _, c := range []struct{ env, path, want string }{
		{"", "", ""},
		{"of.the.environment\n", "", "Bearer of.the.environment"},
		{"of.the.environment", good, "Bearer of.a.file"},
		{"", pipe, "Bearer of.a.pipe"},
	} {
		t.Setenv("CONCLAVE_TOKEN", c.env)
		if c.path == pipe {
			go os.WriteFile(pipe, []byte("of.a.pipe\n"), 0) // as <(conclave token new …) does
		}
		if code, errs := list(c.path); code != cli.ExitDone || got != c.want {
			t.Errorf("%+v: exit code %d, sent %q, %s", c, code, got, errs)
		}
	}
	for _, c := range []struct{ env, path, want string }{
		{"hunter2", "", "CONCLAVE_TOKEN: want a JSON Web Token"},
		{"", file("two", "hunter2.a.b hunter2.a.b"), "--token-file: "},
		{"", file("keys", "keys: [{id: hunter2}]"), "want a JSON Web Token and nothing else"},
		{"", file("empty", ""), "want a JSON Web Token and nothing else"},
		{"", filepath.Join(dir, "absent"), "--token-file: open "},
	} {
		t.Setenv("CONCLAVE_TOKEN", c.env)
		code, errs := list(c.path)
		if code != cli.ExitUsage || got != "" || !strings.Contains(errs, c.want) || strings.Contains(errs, "hunter2") {
			t.Errorf("%+v: exit code %d, sent %q, %s", c, code, got, errs)
		}
	}
}
