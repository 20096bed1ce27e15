package e2e

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"conclave/client"
	"conclave/cmd/conclave/internal/backupfile"
	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/tier"
)

// A cluster is lost with all its disks. A new one begins with the backup that a node has written by itself. The flag
// may stay: neither a restart nor a lost disk brings the old data back.
func TestServe_begins_a_new_cluster_with_a_backup(t *testing.T) {
	t.Parallel()
	backups := t.TempDir()
	c, old := one(t, "--backup-dir", backups, "--backup-every", "1s", "--backup-keep", "2")
	old.start()
	old.ready()
	h := c.http(0)
	if _, err := h.Put(t.Context(), "demo", "x", "before", client.OpenSession(time.Hour)); err != nil {
		t.Fatal(err)
	}
	if _, err := h.Put(t.Context(), "demo", "soon gone", 1, client.InStore("notes"), client.TTL(time.Hour)); err != nil {
		t.Fatal(err)
	}
	if _, err := c.join("demo", 0).Put(t.Context(), "bound", 1, client.Bound()); err != nil {
		t.Fatal(err)
	}
	l, err := h.Lock(t.Context(), "demo", "stage")
	if err != nil {
		t.Fatal(err)
	}
	saved := ""
	eventually(t, "a backup has the entry", func() bool {
		files, err := filepath.Glob(filepath.Join(backups, "conclave-n1-*.backup"))
		if err != nil || len(files) == 0 {
			return false
		}
		saved = files[len(files)-1]
		info, err := backupfile.Find(t.Context(), saved, nil)
		return err == nil && info.Entries == 3
	})
	kept := filepath.Join(t.TempDir(), "kept")
	if err := os.Link(saved, kept); err != nil {
		t.Fatal(err)
	}

	// Somebody overwrites a room by mistake.
	if _, err := h.Put(t.Context(), "demo", "x", "mistake"); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		flags []string
		code  int
		x     string
		says  []string
	}{
		{nil, cli.ExitRefused, `"mistake"`, []string{"--replace"}},
		{[]string{"--replace"}, 0, `"before"`, []string{"1 rooms with 2 entries", "1 peers, 1 entries bound to peers"}},
	} {
		args := append([]string{"snapshot", "restore", kept, "demo"}, test.flags...)
		out, errs, code := c.conclave(c.urls(0), args...)
		if code != test.code {
			t.Errorf("exit code %d: %s", code, errs)
		}
		for _, want := range test.says {
			if !strings.Contains(out+errs, want) {
				t.Errorf("restored with %v: got %s, want %q", test.flags, out, want)
			}
		}
		if e, err := h.Get(t.Context(), "demo", "x"); err != nil || string(e.Value) != test.x {
			t.Errorf("restored with %v: %+v, %v", test.flags, e, err)
		}
	}
	if e, err := h.Get(t.Context(), "demo", "soon gone", client.InStore("notes")); err != nil || e.ExpiresAt == "" || string(e.Value) != "1" {
		t.Errorf("%+v, %v", e, err)
	}
	old.kill()

	damaged := filepath.Join(t.TempDir(), "damaged")
	text, err := os.ReadFile(kept)
	if err != nil {
		t.Fatal(err)
	}
	text[len(text)/2] ^= 1
	if err := os.WriteFile(damaged, text, 0o600); err != nil {
		t.Fatal(err)
	}
	fresh := prepareCluster(t, 3)
	first, others := fresh.nodes[0], fresh.nodes[1:]
	code, out := serveAgain(t, "--id", "n1", "--data", first.data, "--bootstrap-expect", "1", "--restore", damaged)
	if code != cli.ExitUsage || !strings.Contains(out, "checksum") {
		t.Errorf("a damaged backup: exit code %d: %s", code, out)
	}

	join := []string{"--bootstrap-expect", "3", "--join", strings.Join([]string{first.peer, others[0].peer, others[1].peer}, ",")}
	for _, n := range fresh.nodes {
		n.args = append(n.args, join...)
	}
	first.args = append(first.args, "--restore", kept)
	first.start()
	eventually(t, "the node waits for the others", func() bool {
		return strings.Contains(first.since(), others[1].peer+" does not respond")
	})
	for path, want := range map[string]string{"/livez": `"live":true`, "/readyz": others[1].peer + " does not respond"} {
		res, err := http.Get(first.url() + path)
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(res.Body)
		res.Body.Close()
		alive := res.StatusCode == http.StatusOK
		if err != nil || !strings.Contains(string(text), want) || alive != (path == "/livez") {
			t.Errorf("%s answers %s %s while the node waits, want %s", path, res.Status, text, want)
		}
	}
	for _, n := range others {
		n.start()
	}
	for _, n := range fresh.nodes {
		n.ready()
	}
	restored := fresh.http(0)
	if e, err := restored.Get(t.Context(), "demo", "x"); err != nil || string(e.Value) != `"before"` {
		t.Errorf("%+v, %v", e, err)
	}
	if again, err := restored.Lock(t.Context(), "demo", "stage"); err != nil || again.Fence() <= l.Fence() {
		t.Errorf("fence %v after %d, %v", again, l.Fence(), err)
	}
	if _, err := restored.Put(t.Context(), "demo", "x", "after"); err != nil {
		t.Fatal(err)
	}

	for _, n := range fresh.nodes {
		eventually(t, n.id+" votes", func() bool { return others[0].member(n.id).Voter })
	}
	for _, lost := range []bool{false, true} {
		first.stop()
		if lost {
			first.wipe()
		}
		first.start()
		first.ready()
		if log := first.since(); !strings.Contains(log, "--restore is ignored") && !strings.Contains(log, "--restore are ignored") {
			t.Errorf("no warning: %s", log)
		}
		if e, err := first.http1().Get(t.Context(), "demo", "x"); err != nil || string(e.Value) != `"after"` {
			t.Errorf("with a lost disk %v: %+v, %v", lost, e, err)
		}
	}
}

func TestRestore_without_a_usable_backup_waits_for_the_other_nodes(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := prepareCluster(t, 3)
	c.found("--timeout", "500ms")
	for _, n := range c.nodes {
		n.kill()
		n.args = append(n.args, "--restore", t.TempDir())
	}
	first := c.nodes[0]
	noError(t, os.RemoveAll(first.data))
	first.start()
	eventually(t, "the node has looked for a backup", func() bool { return strings.Contains(first.since(), "no complete backup") })
	c.nodes[1].start()
	c.nodes[2].start()
	first.ready()

	for _, n := range c.nodes {
		n.kill()
		noError(t, os.RemoveAll(n.data))
	}
	for _, n := range c.nodes {
		n.start()
	}
	for _, n := range c.nodes {
		if code := n.wait(); code != cli.ExitUsage {
			t.Errorf("when all nodes are empty, %s exits with %d", n.id, code)
		}
	}
}
