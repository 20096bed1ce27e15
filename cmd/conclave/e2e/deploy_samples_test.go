package e2e

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"conclave/internal/tier"
)

// Each sample's settings about access are given to a node on loopback, with the files that deploy/README.md creates.
func TestDeploy_the_samples_require_tokens_and_their_keys(t *testing.T) {
	tier.Long(t)
	tier.OnlyGo(t)
	t.Parallel()
	if _, err := exec.LookPath("openssl"); err != nil {
		t.Skip("this test needs openssl")
	}
	dir := t.TempDir()
	script := commandsUnder(t, "../../../deploy/README.md", "Keys and policy")[0]
	steps := exec.CommandContext(t.Context(), "sh", "-ec", script)
	steps.Dir = dir
	if out, err := steps.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	setting := regexp.MustCompile(`(?m)^ *CONCLAVE_(AUTH|KEYS|POLICY)(?:=|: )(?:/etc/conclave|/access)?(\S+)$`)
	for _, sample := range []string{"systemd/n1.env", "systemd/n2.env", "systemd/n3.env", "docker/compose.yaml"} {
		start := func(files string) (*testCluster, *testNode) {
			c, n := one(t, "--timeout", "200ms")
			for _, m := range setting.FindAllStringSubmatch(readFile(t, "../../../deploy/"+sample), -1) {
				n.args = append(n.args, "--"+strings.ToLower(m[1]), strings.Replace(m[2], "/", files+"/", 1))
			}
			n.start()
			return c, n
		}
		if _, n := start(dir); n.wait() != 2 || !strings.Contains(n.log.String(), "keys.yaml") {
			t.Errorf("%s: without a keys file, want exit code 2 and its name, got: %s", sample, n.log.String())
		}
		c, n := start(filepath.Join(dir, "conclave-access"))
		eventually(t, "the node is ready", func() bool { return strings.Contains(n.log.String(), " ready\n") })
		if body := bodyOf(n.url() + "/v1/rooms"); !strings.Contains(body, http.StatusText(http.StatusUnauthorized)) {
			t.Errorf("%s: a request without a token got %s", sample, body)
		}
		if _, errs, code := c.conclave(c.urls(0), "health"); code != 0 {
			t.Errorf("%s: the health check fails without a token: %s", sample, errs)
		}
		out, errs, _ := c.conclave(c.urls(0), "policy", "get", "--operator-key", filepath.Join(dir, "operator.key"))
		if !strings.Contains(out, "guest") {
			t.Errorf("%s: the operator does not see the policy: %s%s", sample, out, errs)
		}
		n.kill()
	}
}

// commandsUnder returns the fenced blocks of a section of a page.
func commandsUnder(t *testing.T, page, heading string) (blocks []string) {
	t.Helper()
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(text), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for _, m := range regexp.MustCompile("(?s)```\\w*\n(.*?)```").FindAllStringSubmatch(section, -1) {
		blocks = append(blocks, m[1])
	}
	if blocks == nil {
		t.Fatalf("%s has no commands under %q", page, heading)
	}
	return blocks
}
