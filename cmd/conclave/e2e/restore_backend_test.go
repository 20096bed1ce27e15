package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"conclave/client"
	"conclave/internal/tier"
)

func TestRestore_ReplacesARoomThatHasOutgrownItsProfile(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := startCluster(t, 1)
	const keys = 25_000
	c.fillBackendRoom(keys)
	backup := c.savedBackup()
	restore := func() (string, error) {
		return c.runWith(binary, "snapshot", "restore", backup, "big", "--replace")
	}
	if out, err := restore(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	c.wantBackendRoom(keys)

	_, err := c.http(0).SetPolicy(t.Context(), "big", json.RawMessage(`{"profile":"standard","roles":{"guest":{"read":true}}}`), nil)
	noError(t, err)
	if out, err := restore(); err == nil || !strings.Contains(out, "was not replaced") {
		t.Errorf("under a policy with a profile: got %v, %s", err, out)
	}
	c.wantBackendRoom(keys)
}

func TestRestore_RefusesTheBackupOfAnotherCluster(t *testing.T) {
	t.Parallel()
	old, fresh := startCluster(t, 1), startCluster(t, 1)
	h := old.http(0)
	for i := range 40 {
		_, err := h.Put(t.Context(), fmt.Sprint("room-", i%2), "k", i, client.OpenLasting())
		noError(t, err)
	}
	backup := old.savedBackup()
	out, err := fresh.runWith(binary, "snapshot", "restore", backup, "--all")
	if err == nil || !strings.Contains(out, "conclave serve --restore") {
		t.Errorf("into a new cluster: got %v: %s", err, out)
	}
	if _, err := fresh.http(0).Room(t.Context(), "room-1"); !errors.Is(err, client.ErrNoSession) {
		t.Errorf("the refused restore has left a room: %v", err)
	}
	if out, err := fresh.runWith(binary, "snapshot", "restore", backup, "--all", "--other-cluster"); err != nil {
		t.Errorf("on request: got %v: %s", err, out)
	}
	if out, err := old.runWith(binary, "snapshot", "restore", backup, "--all", "--replace"); err != nil {
		t.Errorf("into its own cluster: got %v: %s", err, out)
	}
}

// keepsBackendRoom checks that the command line of a release loses no room that has outgrown its profile. It must either
// restore all of it, or refuse the newer backup before it ends the room.
func (c *testCluster) keepsBackendRoom(release string) {
	const keys = 5000
	c.fillBackendRoom(keys)
	out, err := c.runWith(release, "snapshot", "restore", c.savedBackup(), "big", "--replace")
	c.t.Logf("the release's snapshot restore: %v, %s", err, out)
	c.wantBackendRoom(keys)
}

func (c *testCluster) fillBackendRoom(keys int) {
	h := c.http(0)
	for first := 0; first < keys; first += 5000 {
		set := map[string]any{}
		for i := range 5000 {
			set[fmt.Sprint("key-", first+i)] = strings.Repeat("x", 50)
		}
		_, err := h.Txn(c.t.Context(), "big", client.Txn{Then: []client.Op{client.MergeOp(set)}}, client.OpenLasting())
		noError(c.t, err)
	}
}

func (c *testCluster) wantBackendRoom(keys int) {
	c.t.Helper()
	room, err := c.http(0).Room(c.t.Context(), "big")
	if err != nil || room.Counts.Keys != keys || !room.Lasting || room.SilenceMs != 0 {
		c.t.Fatalf("got %+v, %v", room, err)
	}
}

func (c *testCluster) savedBackup() (backup string) {
	backup = filepath.Join(c.t.TempDir(), "backup")
	if out, err := c.runWith(binary, "snapshot", "save", backup); err != nil {
		c.t.Fatalf("%v: %s", err, out)
	}
	return backup
}

func (c *testCluster) runWith(program string, args ...string) (string, error) {
	args = append(args, "--server", c.nodes[0].url())
	if allCertificates != "" {
		args = append(args, "--ca", filepath.Join(allCertificates, trustedFile))
	}
	out, err := exec.CommandContext(c.t.Context(), program, args...).CombinedOutput()
	return string(out), err
}
