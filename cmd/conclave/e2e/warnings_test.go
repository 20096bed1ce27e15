package e2e

import (
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"conclave/cluster/cert"
	"conclave/internal/tier"
)

// warns waits until status and /statusz agree that there is a warning with a text, or with "" that there is none.
func (n *testNode) warns(text string) {
	n.t.Helper()
	web := &http.Client{Transport: &http.Transport{TLSClientConfig: n.trusted(), DisableKeepAlives: true}}
	statusOf := func(path string) int {
		request, _ := http.NewRequestWithContext(n.t.Context(), http.MethodGet, n.url()+path, nil)
		response, err := web.Do(request)
		if err != nil {
			return 0
		}
		response.Body.Close()
		return response.StatusCode
	}
	var got string
	if !within(patience, func() bool {
		s := n.status()
		if s == nil {
			return false
		}
		got = strings.Join(s.Warnings, "\n")
		return strings.Contains(got, text) && (got == "") == (text == "") && statusOf("/readyz") == http.StatusOK &&
			statusOf("/statusz") == map[bool]int{true: http.StatusOK, false: http.StatusServiceUnavailable}[text == ""]
	}) {
		n.t.Fatalf("want the warning %q, got %q; /statusz: %d", text, got, statusOf("/statusz"))
	}
}

func TestStatus_warns_of_what_would_stop_the_next_start(t *testing.T) {
	t.Parallel()
	g := prepareGuarded(t)
	ca, err := cert.NewAuthority("conclave", time.Now().AddDate(-2, 0, 0))
	if err != nil {
		t.Fatal(err)
	}
	issued := func(daysAgo int) string {
		text, err := ca.Issue(g.id, nil, nil, time.Now().AddDate(0, 0, -daysAgo))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	saveFile(t, g.in("node.pem"), issued(0))
	saveFile(t, g.in("monitor.secret"), strings.Repeat("m", 32))
	saveFile(t, g.in("conclave.yaml"), "log-format: text\nserver: for another command\n")
	g.ca = g.in("node.pem")
	g.restart("--config", g.in("conclave.yaml"), "--policy", g.in("policy.yaml"), "--cert", g.in("node.pem"),
		"--monitor-secret-file", g.in("monitor.secret"), "--backup-dir", g.in("backups"), "--backup-every", "1s")
	g.warns("")

	before := map[string]string{}
	faults := []struct{ file, text, want string }{
		{"keys.yaml", "keys: [{id: app, secret_file: gone}]", "the keys file cannot be used"},
		{"conclave.yaml", "log-fromat: text", `no command has a flag "log-fromat"`},
		{"conclave.yaml", "stop-wait: -1s", "--stop-wait: want 0 or more"},
		{"monitor.secret", "short", "you fix this: --monitor-secret-file: line 1"},
		{"node.pem", issued(350), "expires on"},
	}
	for _, fault := range faults {
		if _, saved := before[fault.file]; !saved {
			before[fault.file] = readFile(t, g.in(fault.file))
		}
		saveFile(t, g.in(fault.file), fault.text)
		g.warns(fault.want)
	}
	if err := os.Rename(g.in("backups"), g.in("moved")); err != nil {
		t.Fatal(err)
	}
	g.warns("the last backup failed")
	if out, errs, code := g.c.conclave(g.c.urls(0), "health", "--ca", g.ca); code != 0 || out != "ready\n" {
		t.Errorf("health: got %d, %s%s", code, out, errs)
	}

	before["conclave.yaml"] += "stop-wait: 1s\n" // a valid change
	for file, text := range before {
		saveFile(t, g.in(file), text)
	}
	if err := os.Mkdir(g.in("backups"), 0o700); err != nil {
		t.Fatal(err)
	}
	g.warns("")
}

func TestStatus_warns_of_settings_that_would_spoil_a_recovery(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := prepareCluster(t, 3)
	first, gone, config := c.nodes[0], freeAddr(t), t.TempDir()+"/conclave.yaml"
	saveFile(t, config, "bootstrap-expect: 1\njoin: "+gone)
	first.args = append(first.args, "--config", config, "--timeout", "300ms")
	first.start()
	for _, n := range c.nodes[1:] {
		n.args = append(n.args, "--join", strings.Replace(first.peer, "127.0.0.1", "localhost", 1), "--timeout", "300ms")
		n.start()
	}
	c.nodes[1].warns("n1: this member is set to bootstrap a cluster alone")
	c.nodes[1].warns("n1: the join list is out of date, which can block a recovery. It names " + gone)
	saveFile(t, config, "join: "+c.nodes[1].peer)
	c.nodes[1].warns("")
}
