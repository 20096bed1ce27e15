package commands

import (
	"encoding/base64"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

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
