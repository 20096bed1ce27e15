package commands

import (
	"encoding/base64"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"conclave/cmd/conclave/internal/cli"
)

func TestAppKey_SignsOnlyWithoutAnotherCredential(t *testing.T) {
	shown := make(chan string, 1)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		shown <- r.Header.Get("Authorization")
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, `{"key":"k","value":1}`)
	}))
	defer server.Close()
	t.Chdir(t.TempDir())
	if err := os.WriteFile(cli.OperatorFile, []byte("server: "+server.URL), 0o600); err != nil {
		t.Fatal(err)
	}
	signed := "Bearer " + base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"HS256","kid":"app","typ":"JWT"}`)) + "."
	for _, tc := range []struct {
		name, variable, value, args, want string
	}{
		{"a server in the environment", "CONCLAVE_SERVER", server.URL, "", signed},
		{"a server on the command line", "", "", "--server " + server.URL, signed},
		{"a file that the caller names", "", "", "--config " + cli.OperatorFile, signed},
		{"a server that only the directory names", "", "", "", ""},
		{"a token", "CONCLAVE_TOKEN", "a.b.c", "--server " + server.URL, "Bearer a.b.c"},
		{"a password", "", "", "--server " + strings.Replace(server.URL, "//", "//u:p@", 1), "Basic "},
		{"no secret", "CONCLAVE_SECRET", "", "--server " + server.URL, ""},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Setenv("CONCLAVE_SERVER", "")
			os.Unsetenv("CONCLAVE_SERVER")
			t.Setenv("CONCLAVE_KEY", "\"app\"\r")
			t.Setenv("CONCLAVE_SECRET", strings.Repeat("s", 32))
			if tc.variable != "" {
				t.Setenv(tc.variable, tc.value)
			}
			if code := Run(t.Context(), strings.Fields("get r k --patience 0 "+tc.args), nil, io.Discard, t.Output()); code != 0 {
				t.Fatalf("exit code %d", code)
			}
			if got := <-shown; !strings.HasPrefix(got, tc.want) || tc.want == "" && got != "" {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}

func TestSettings_ACredentialsVariableSetsNoOtherFlag(t *testing.T) {
	credentials := []string{"key", "secret", "token", "token-file", "operator-key", "private-key", cli.MonitorSecretFlag}
	for _, name := range credentials {
		t.Setenv(cli.Variable(name), "credential")
	}
	// Each use is known by how its flag's help begins.
	uses := []string{
		"your token", "a `file` with your token", "if you have no token", "the `id` of the signing key",
		"sign a token with the key", "the PEM `file` with the private key", "a `file` with the nodes' monitoring secret",
		"a `file` with a secret that grants",
	}
	var check func(cmd *cobra.Command)
	check = func(cmd *cobra.Command) {
		if err := errors.Join(cmd.ParseFlags(nil), cli.ApplySettings(cmd)); err != nil {
			t.Errorf("%s: %v", cmd.CommandPath(), err)
		}
		for _, name := range credentials {
			f := cmd.Flag(name)
			if f != nil && f.Changed && !slices.ContainsFunc(uses, func(use string) bool { return strings.HasPrefix(f.Usage, use) }) {
				t.Errorf("%s sets --%s of %s, which is %q", cli.Variable(name), name, cmd.CommandPath(), f.Usage)
			}
		}
		for _, sub := range cmd.Commands() {
			check(sub)
		}
	}
	root, _ := NewRoot()
	check(root)
}
