package e2e

import (
	"os"
	"path/filepath"
	"testing"

	"conclave/internal/tier"
)

func TestServe_a_waiting_founder_starts_when_its_backup_directory_is_moved(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	backups := filepath.Join(t.TempDir(), "backups")
	n := startCluster(t, 1, append(inProduction, "--backup-dir", backups, "--backup-every", "1s")...).nodes[0]
	n.logs("wrote a backup")
	n.kill()
	noError(t, os.RemoveAll(n.data))
	n.start()
	n.logs("move the backups away")
	noError(t, os.Rename(backups, backups+".old"))
	n.ready()
}
