//go:build unix

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"conclave/client"
	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/tier"
)

// The test follows the steps in the warning.
func TestServe_the_only_node_takes_no_writes_after_its_directory_was_deleted(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := startCluster(t, 1)
	node, h := c.nodes[0], c.http(0)
	_, err := h.OpenRoom(t.Context(), "r", client.Lasting())
	noError(t, err)
	_, err = h.Put(t.Context(), "r", "k", 1)
	noError(t, err)
	node.warns("")
	noError(t, os.Rename(node.data, node.data+".gone")) // at once, whatever the node is writing
	noError(t, os.RemoveAll(node.data+".gone"))
	node.warns("conclave snapshot save FILE")
	if _, errs, _ := c.conclave(c.urls(0), "put", "r", "k", "2", "--patience", "0"); !strings.Contains(errs, "takes no writes") {
		t.Errorf("a later write got %q", errs)
	}

	backup := filepath.Join(t.TempDir(), "backup")
	if _, errs, code := c.conclave(c.urls(0), "snapshot", "save", backup); code != cli.ExitDone {
		t.Fatalf("snapshot save exits with %d: %s", code, errs)
	}
	node.stop()
	noError(t, os.RemoveAll(node.data))
	node.args = append(node.args, "--restore", backup)
	node.start()
	node.ready()
	_, err = node.http1().Get(t.Context(), "r", "k")
	noError(t, err)
}
