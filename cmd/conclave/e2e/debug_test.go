package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"conclave/client"
	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/tier"
)

// unpackReport returns the files of an archive of `conclave debug`, without their common folder.
func unpackReport(t *testing.T, archive string) map[string]string {
	t.Helper()
	packed, err := os.ReadFile(archive)
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	if err := eachFile(packed, func(name string, content []byte) error {
		_, name, _ = strings.Cut(name, "/")
		files[name] = string(content)
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	return files
}

// The archive has all nodes, and says why one is missing, also without a leader. Nobody can do anything with it that
// the one who reads it could not do before.
func TestDebug_collects_all_but_secrets(t *testing.T) {
	tier.Long(t)
	t.Parallel() // it waits most of the time
	keys, certs := testKeys(t), newCertificates(t, "n1,n2,n3")
	operator := signed(t, keys, "test", "operator", time.Hour)
	tokenFile := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(tokenFile, []byte(operator), 0o600); err != nil {
		t.Fatal(err)
	}
	c := prepareCluster(t, 3)
	secrets := map[string]string{
		"a token": operator, "a variable": "hunter2", "the key of the tokens": "a secret of the test, 32 bytes or more",
	}
	for _, n := range c.nodes {
		pem := filepath.Join(certs, n.id+".pem")
		n.ca, n.token = filepath.Join(certs, trustedFile), client.StaticToken(operator)
		n.args = append(n.args, "--cert", pem, "--auth", "jwt", "--keys", keys, "--log-level", "debug")
		n.within = []string{"env", "CONCLAVE_TOKEN=" + operator, "CONCLAVE_PASSWORD=hunter2", "GOGC=90"}
		text, err := os.ReadFile(pem)
		if err != nil {
			t.Fatal(err)
		}
		_, private, found := strings.Cut(string(text), "PRIVATE KEY-----\n")
		if !found {
			t.Fatal("the file of a node has no private key")
		}
		secrets["the private key of "+n.id], _, _ = strings.Cut(private, "\n")
	}
	c.found()
	collect := func() (files map[string]string, errs string) {
		t.Helper()
		archive := filepath.Join(t.TempDir(), "debug.tar.gz")
		out, errs, code := c.conclave(c.urls(0)[:1], "debug", archive, "--duration", "1s",
			"--ca", c.nodes[0].ca, "--token-file", tokenFile)
		if code != cli.ExitDone || strings.TrimSpace(out) != archive {
			t.Fatalf("exit code %d: %s%s", code, out, errs)
		}
		return unpackReport(t, archive), errs
	}

	c.nodes[2].kill()
	files, errs := collect()
	for _, node := range []string{"n1", "n2"} {
		for name, want := range map[string]string{
			"node.json": `"version":"e2e"`, "status.json": `"members":[`, "metrics.txt": "\nconclave_ready 1\n",
			"settings.txt": "--data=" + c.node(node).data + "\n", "log.txt": "level=DEBUG",
			"goroutines.txt": "goroutine profile",
			"cpu.pprof":      "\x1f\x8b", "heap.pprof": "\x1f\x8b", "mutex.pprof": "\x1f\x8b",
		} {
			if content := files[node+"/"+name]; !strings.Contains(content, want) {
				t.Errorf("%s of %s lacks %q: %.2000s", name, node, want, content)
			}
		}
	}
	if text := files["n1/settings.txt"]; !strings.Contains(text, "\nCONCLAVE_PASSWORD is set\n") ||
		!strings.Contains(text, "\nGOGC=90\n") {
		t.Errorf("the settings lack the environment: %s", text)
	}
	if why := files["n3/no-report.txt"]; !strings.Contains(why, "refused") || !strings.Contains(errs, "n3: no report: ") {
		t.Errorf("it does not say why n3 is missing: %q, %s", why, errs)
	}
	for name, content := range files {
		for what, secret := range secrets {
			if strings.Contains(content, secret) {
				t.Errorf("%s has %s", name, what)
			}
		}
	}

	c.nodes[1].kill()
	files, _ = collect()
	var about struct{ Nodes map[string]string }
	if err := json.Unmarshal([]byte(files["cluster.json"]), &about); err != nil {
		t.Fatal(err)
	}
	if about.Nodes["n1"] != "ok" || about.Nodes["n2"] == "ok" || about.Nodes["n3"] == "ok" || files["n1/metrics.txt"] == "" {
		t.Errorf("without a leader it has %v", about.Nodes)
	}
}

func TestDebug_reports_on_a_node_that_has_had_no_leader_since_its_start(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := prepareCluster(t, 2)
	c.found()
	for _, n := range c.nodes {
		n.kill()
	}
	member, newcomer := c.nodes[0], c.add("n3", "--join", c.nodes[1].peer)
	for _, n := range []*testNode{member, newcomer} {
		n.start()
		eventually(t, n.id+" listens", func() bool { return strings.Contains(bodyOf(n.url()+"/livez"), "true") })
		archive := filepath.Join(t.TempDir(), "debug.tar.gz")
		out, errs, code := c.conclave([]string{n.url()}, "debug", archive, "--duration", "1s")
		if code != cli.ExitDone || !strings.Contains(unpackReport(t, archive)[n.id+"/node.json"], `"ready":false`) {
			t.Errorf("there is no report of %s: exit code %d: %s%s", n.id, code, out, errs)
		}
	}
}
