package e2e

import (
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"conclave/internal/tier"
)

// A power cut loses a new, replaced or deleted name until its directory is synced.
func TestInit_and_its_kin_sync_every_directory_that_they_change(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	mount := filepath.Join(t.TempDir(), "disk")
	disk, out := mountBad(t, mount), filepath.Join(mount, "new", "cluster")
	syncsAll := func(dir string, args ...string) {
		changes, unsynced := 0, map[string]string{} // a changed name, by its directory
		disk.set(func() {
			disk.observe = func(what, name string) syscall.Errno {
				switch what {
				case "name":
					changes++
					unsynced[path.Dir(name)] = name
				case "fsync":
					delete(unsynced, name)
				}
				return 0
			}
		})
		// The shell changes the directory. In Cmd.Dir, this process could wait for its own file system.
		shell := []string{"-c", `cd "$0" && exec "$@"`, dir, binary}
		cmd := exec.CommandContext(t.Context(), "sh", slices.Concat(shell, args)...)
		if output, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %v: %s", args, err, output)
		}
		disk.set(func() {
			if changes == 0 || len(unsynced) > 0 {
				t.Errorf("%v: of %d changes, a power cut would lose %v", args, changes, unsynced)
			}
		})
	}
	syncsAll(mount, "init", "--domain", "rooms.example.com", "--out", out)
	syncsAll(filepath.Join(out, "rooms.example.com"), "init", "rotate-key", "app", "--leaked")
	syncsAll(mount, "cert", "new", "--nodes", "n1", "--out", filepath.Join("more", "certs"))
}
