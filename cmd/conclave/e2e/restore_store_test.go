package e2e

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/tier"
)

// flakyStore serves the files of a directory as a bucket. Each download takes one of downloads. When none is left, they
// break off.
type flakyStore struct {
	dir       string
	downloads atomic.Int64
}

func (s *flakyStore) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if strings.HasSuffix(r.URL.Path, ".backup") {
		data, _ := os.ReadFile(filepath.Join(s.dir, filepath.Base(r.URL.Path)))
		w.Header().Set("Last-Modified", "Thu, 02 Jan 2020 00:00:00 GMT")
		w.Header().Set("Content-Length", fmt.Sprint(len(data)))
		if s.downloads.Add(-1) < 0 {
			data = data[:len(data)-9]
		}
		_, _ = w.Write(data)
		return
	}
	files, _ := os.ReadDir(s.dir)
	fmt.Fprint(w, "<ListBucketResult>")
	for _, f := range files {
		fmt.Fprintf(w, "<Contents><Key>%s</Key><Size>123</Size></Contents>", f.Name())
	}
	fmt.Fprint(w, "</ListBucketResult>")
}

func TestRestore_waiting_nodes_look_at_the_store_again(t *testing.T) {
	tier.Long(t)
	t.Setenv("AWS_ACCESS_KEY_ID", storeKey)
	t.Setenv("AWS_SECRET_ACCESS_KEY", storeSecret)
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	store := &flakyStore{dir: t.TempDir()}
	store.downloads.Store(1000)
	server := httptest.NewServer(store)
	defer server.Close()
	url := "s3://backups?region=eu-1&endpoint=" + server.URL

	old, n := one(t, "--timeout", "200ms")
	n.start()
	n.ready()
	save := func(value string) {
		old.says(0, "", "put", "r", "k", value, "--lasting")
		old.says(0, "", "snapshot", "save", filepath.Join(store.dir, value+".backup"))
	}
	save("1111")

	c := prepareCluster(t, 3)
	c.found("--timeout", "500ms")
	for _, n := range c.nodes {
		n.kill()
		n.args = append(n.args, "--restore", url)
	}
	start := func(says string, nodes ...*testNode) {
		for _, n := range nodes {
			noError(t, os.RemoveAll(n.data))
			n.start()
			eventually(t, n.id+" says "+says, func() bool { return strings.Contains(n.since(), says) })
		}
	}
	serves := func(value string) {
		for _, n := range c.nodes {
			n.ready()
		}
		c.says(0, value, "get", "r", "k")
		for _, n := range c.nodes {
			n.kill()
		}
	}

	t.Log("the store gains a backup between two starts")
	start("--restore waits", c.nodes[0])
	save("2222")
	start("", c.nodes[1:]...)
	serves("2222")

	t.Log("the store fails during the download of the chosen node, and then of the others")
	start("--restore waits", c.nodes[:2]...)
	store.downloads.Store(3) // the last node reads two heads, and verifies one backup
	start("until it can read the backup", c.nodes[2])
	store.downloads.Store(1000)
	serves("2222")

	t.Log("snapshot list")
	out, errs, code := old.conclave(old.urls(0), "snapshot", "list", url)
	lines := bytes.Split([]byte(out), []byte("\n"))
	if code != 0 || len(lines) != 4 || !bytes.Contains(lines[1], []byte("/2222.backup")) || !strings.Contains(out, " 123 ") {
		t.Errorf("exit code %d:\n%s%s", code, out, errs)
	}
	old.says(0, `1111.backup","bytes":`, "snapshot", "list", store.dir, "--json")
	old.says(cli.ExitUsage, "does not exist", "snapshot", "list", "s3:backups/rooms")
	old.says(cli.ExitUsage, "would be a local file", "snapshot", "save", "s3:backups")
}
