package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"conclave/cmd/conclave/internal/cli"
)

// Pasted text has U+2028. Escaped, this value would be too large, and an import would take it for a changed one.
func TestRegression_ValuesWithLineSeparatorsKeepTheirBytes(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1)
	run := func(args ...string) string {
		t.Helper()
		out, errs, code := c.conclave(c.urls(0), args...)
		if code != cli.ExitDone {
			t.Fatalf("%.40q ended with %d: %s", args, code, errs)
		}
		return out
	}
	text := strings.Repeat("<\u2028\u2029", 9000)
	value := `"` + text + `"`
	run("put", "r", "json", value, "--lasting")
	run("put", "r", "string", "--string", text)
	file := filepath.Join(t.TempDir(), "room.json")
	exported := run("room", "export", "r")
	noError(t, os.WriteFile(file, []byte(exported), 0o600))
	before := run("get", "r", "--json")
	for name, out := range map[string]string{"get": before, "export": exported} {
		if n := strings.Count(out, value); n != 2 {
			t.Errorf("%s shows %d of 2 values unchanged: %.300s", name, n, out)
		}
	}
	run("room", "import", "r", file)
	entries := func(out string) string { return out[strings.Index(out, `"entries"`):] }
	if after := run("get", "r", "--json"); entries(after) != entries(before) {
		t.Errorf("the import has changed the room to %.300s", after)
	}
}
