package commands

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"conclave/access/token"
	"conclave/cmd/conclave/internal/cli"
)

func TestTokenNew_prints_a_token_that_the_keys_file_takes(t *testing.T) {
	dir := t.TempDir()
	keys := filepath.Join(dir, "keys.yaml")
	for name, text := range map[string]string{
		"keys.yaml":   `keys: [{id: acme, secret_file: acme.secret, roles: [guest, host]}]`,
		"acme.secret": "a secret of the test, 32 bytes or more",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	conclave := func(args ...string) (code int, stdout, stderr string) {
		var out, errs strings.Builder
		code = Run(t.Context(), append([]string{"token", "new", "--keys", keys, "--key", "acme"}, args...), strings.NewReader(""), &out, &errs)
		return code, out.String(), errs.String()
	}
	code, out, errs := conclave("--user", "ada", "--role", "guest", "--room", "demo", "--room", "class/*", "--var", "group=a=b")
	if code != cli.ExitDone || errs != "" {
		t.Fatalf("exit code %d: %s", code, errs)
	}
	v, err := token.Open(keys, token.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer v.Close()
	id, err := v.Verify(t.Context(), strings.TrimSuffix(out, "\n"))
	if err != nil {
		t.Fatal(err)
	}
	if id.Who.User != "ada" || id.Who.Role != "guest" || id.Who.Vars["group"] != "a=b" || !id.Covers("demo") ||
		!id.Covers("class/1") || id.Covers("x") {
		t.Errorf("got %+v", id)
	}
	for _, c := range []struct{ args, want string }{
		{"--role guest", "--user is missing"},
		{"--user ada --var group", "--var: want NAME=VALUE"},
		{"--user ada --role operator", "must not sign tokens with the role"},
		{"--user ada --ttl 25h", "more than 24 hours ahead"},
	} {
		if code, out, errs := conclave(strings.Fields(c.args)...); code != cli.ExitUsage || out != "" ||
			!strings.Contains(errs, c.want) {
			t.Errorf("%s: exit code %d, %q, %q; want %s", c.args, code, out, errs, c.want)
		}
	}
}
