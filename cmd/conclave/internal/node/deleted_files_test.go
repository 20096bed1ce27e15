//go:build unix

package node

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"conclave/cluster"
	"conclave/cluster/disk"
)

func TestIsOnlyVoter_ignores_replicas(t *testing.T) {
	members := []cluster.Member{{ID: "voter", Voter: true}, {ID: "replica"}}
	for id, want := range map[string]bool{"voter": true, "replica": false} {
		if got := isOnlyVoter(cluster.Status{ID: id, Members: members}); got != want {
			t.Errorf("the %s: got %v, want %v", id, got, want)
		}
	}
}

func TestDataFiles_problem(t *testing.T) {
	remove := func(name string) func(string) error {
		return func(dir string) error { return os.RemoveAll(filepath.Join(dir, name)) }
	}
	for name, test := range map[string]struct {
		harm func(dir string) error
		want string // in the warning; "" if there is none
	}{
		"another file is deleted":  {remove("incoming"), ""},
		"the directory is deleted": {remove(""), "(raft.db, journal-0, journal-1)"},
		"the directory is renamed": {func(dir string) error { return os.Rename(dir, dir+".old") }, "(raft.db, journal-0, "},
		"raft.db is deleted":       {remove("raft.db"), "(raft.db)"},
		"a journal is deleted":     {remove("journal-1"), "(journal-1)"},
		"raft.db is replaced": {func(dir string) error {
			if err := os.WriteFile(filepath.Join(dir, "copy"), nil, 0o600); err != nil {
				return err
			}
			return os.Rename(filepath.Join(dir, "copy"), filepath.Join(dir, "raft.db"))
		}, "(raft.db)"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "n1")
			folder, err := disk.Open(dir, disk.Options{JournalBytes: 4096})
			if err != nil {
				t.Fatal(err)
			}
			defer folder.Close()
			files := findDataFiles(dir)
			if err := test.harm(dir); err != nil {
				t.Fatal(err)
			}
			for alone, step := range map[bool]string{true: "--restore", false: "can-stop"} {
				got := files.problem(alone)
				if strings.Contains(got, step) != (test.want != "") || !strings.Contains(got, test.want) {
					t.Errorf("got %q, want a warning with %q and %q", got, test.want, step)
				}
			}
		})
	}
}
