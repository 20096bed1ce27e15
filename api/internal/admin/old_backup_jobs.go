package admin

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"
)

// `snapshot save` of the releases before 0.4.0 rejects a backup in a later format. A backup in their format would lack
// what later rules have stored, so the node cannot serve one, and warns instead.

const (
	oldJobsFor = 8 * 24 * time.Hour // long enough for a weekly job
	maxOldJobs = 8
)

// oldJobs are the addresses from which such a binary has last asked for a backup, and when.
type oldJobs struct {
	mu   sync.Mutex
	last map[netip.Addr]time.Duration
}

// noteBackupJob records who has asked for a backup.
func (s *Handlers) noteBackupJob(from netip.Addr, agent string) {
	version, isCLI := strings.CutPrefix(agent, "conclave-cli/")
	if !isCLI {
		return
	}
	var major, minor int
	_, _ = fmt.Sscanf(strings.TrimPrefix(version, "v"), "%d.%d", &major, &minor) // old builds say "dev", or their commit
	isCommit := !strings.Contains(version, ".")
	s.oldJobs.mu.Lock()
	defer s.oldJobs.mu.Unlock()
	if s.oldJobs.last == nil {
		s.oldJobs.last = map[netip.Addr]time.Duration{}
	}
	delete(s.oldJobs.last, from)
	if version != s.cfg.Version && (isCommit || major == 0 && minor < 4) && len(s.oldJobs.last) < maxOldJobs {
		s.oldJobs.last[from] = s.cfg.Clock()
	}
}

// OldBackupJobs returns a warning for each address whose last backup was requested by a binary from before 0.4.0.
func (s *Handlers) OldBackupJobs() (all []string) {
	s.oldJobs.mu.Lock()
	defer s.oldJobs.mu.Unlock()
	for addr, at := range s.oldJobs.last {
		if s.cfg.Clock()-at > oldJobsFor {
			delete(s.oldJobs.last, addr)
			continue
		}
		all = append(all, fmt.Sprintf("conclave snapshot save at %s is older than 0.4.0, and saves no backups under "+
			"rules 4 or later: upgrade the binary there, and run it again", addr))
	}
	slices.Sort(all)
	return all
}
