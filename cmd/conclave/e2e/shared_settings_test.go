package e2e

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"conclave/client"
	"conclave/internal/tier"
)

// bodyOf returns the answer to a GET, "" if there is none.
func bodyOf(url string) string {
	answer, err := (&http.Client{Timeout: patience}).Get(url)
	if err != nil {
		return ""
	}
	defer answer.Body.Close()
	body, _ := io.ReadAll(answer.Body)
	return string(body)
}

func TestG13_nodes_compare_their_settings(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := prepareCluster(t, 3)
	n1, n3 := c.nodes[0], c.nodes[2]
	var keys string
	for _, n := range c.nodes {
		keys = testKeys(t)
		n.args = append(n.args, "--auth", "jwt", "--keys", keys)
		n.token = client.StaticToken(signed(t, keys, "test", "operator", time.Hour))
	}
	c.found("--timeout", "500ms")
	differs := func(want ...string) {
		t.Helper()
		eventually(t, "n3 alone differs, in "+strings.Join(want, ", "), func() bool {
			m := n1.member("n3")
			return m.ID != "" && m.Differs == strings.Join(want, ",") && n1.member("n2").Differs == ""
		})
	}
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(filepath.Dir(keys), name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("moved", readFile(t, filepath.Join(filepath.Dir(keys), "app.secret"))+"\n")
	write("app.secret", "another secret of the test, 32 bytes or more")
	differs("keys")
	write("keys.yaml", "# the same\nkeys: [{id: app, secret_file: moved, roles: [operator, host, guest, viewer, server]}]")
	differs()

	n3.kill()
	n3.args = append(n3.args[:slices.Index(n3.args, "--auth")], "--profile", "large")
	n3.start()
	differs("auth", "profile")
	for path, want := range map[string]string{
		"/readyz": "checks no tokens, unlike n1 and n2", "/v1/policy": "start it with --auth jwt",
		"/v1/rooms/r/socket": "start it with --auth jwt", "/metrics": `conclave_member_settings_differ{member="n3"} 1`,
	} {
		eventually(t, path+" has "+want, func() bool { return strings.Contains(bodyOf(n3.url()+path), want) })
	}
	eventually(t, "status and log name it", func() bool {
		out, _, _ := c.conclave([]string{n3.url()}, "cluster", "status")
		return strings.Contains(out, "n3: it differs from the others in --auth and --profile") &&
			strings.Contains(n1.log.String(), "member=n3 settings=auth,profile")
	})
}
