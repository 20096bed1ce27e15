package node

import (
	"bytes"
	"path/filepath"
	"strings"
	"testing"

	"conclave/cmd/conclave/internal/backupfile"
	"conclave/fsm"
)

func TestWhyWait_does_not_choose_between_clusters(t *testing.T) {
	o := new(serveOptions)
	o.command()
	o.backups.dir = t.TempDir()
	if err := o.backups.check("n1", t.TempDir()); err != nil {
		t.Fatal(err)
	}
	save := func(cluster, name string) string {
		var empty bytes.Buffer
		_ = fsm.NewState().Publish().WriteBackup(&empty) // reading it reports an error
		view, err := fsm.ReadBackup(&empty, fsm.Continuation{Cluster: cluster, Secret: []byte("secret")})
		if name = filepath.Join(o.backups.dir, name); err == nil {
			_, err = backupfile.Write(name, view.WriteBackup)
		}
		if err != nil {
			t.Fatal(err)
		}
		return name
	}
	real := save("production", "conclave-n1-20200101T000000Z.backup")
	if why := o.whyWait(t.Context()); !strings.Contains(why, `"restore: `+real) {
		t.Errorf("with one cluster, got %s", why)
	}
	copied := save("copy", "conclave-n1-20200102T000000Z.backup")
	if why := o.whyWait(t.Context()); !strings.Contains(why, real) || !strings.Contains(why, copied) ||
		strings.Contains(why, "restore: "+copied) {
		t.Errorf("with two clusters, got %s", why)
	}
}
