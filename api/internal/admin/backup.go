package admin

import (
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/web"
	"conclave/client/wire"
)

// MaxBackups is how many backups this node sends at the same time. Each one keeps the state as it was when it began,
// and so every entry that is changed meanwhile twice.
const MaxBackups = 2

// GetBackup answers GET /v1/cluster/snapshot: it streams the whole state. Nobody waits for it, and the node's memory
// does not grow with the state. It does not count as reading (remote.charge): an operator who makes a backup can go on.
func (s *Handlers) GetBackup(c *gin.Context) {
	in := s.front.NewInput(c)
	q := in.Consistency()
	err := s.requireOperator(c, in)
	if err != nil {
		s.front.Fail(c, err)
		return
	}
	s.noteBackupJob(in.Remote.Addr, c.Request.UserAgent())
	select {
	case s.Backups <- struct{}{}:
		defer func() { <-s.Backups }()
	default:
		s.front.Fail(c, wire.Errorf(wire.Unavailable, "this node sends %d backups already; use another one", MaxBackups))
		return
	}
	v, err := s.svc.View(c.Request.Context(), q)
	if err != nil {
		s.front.Fail(c, err)
		return
	}
	s.front.AuditHTTP(in, "download_backup", new(s.front.OperatorOf(c, in)), v.Rev())
	c.Header(web.HeaderRev, strconv.FormatUint(v.Rev(), 10))
	c.Header("Content-Type", "application/octet-stream")
	c.Header("Cache-Control", "no-store")
	c.Status(http.StatusOK)
	if err := v.WriteBackup(c.Writer); err != nil {
		// The client must not take what it has for the whole: end the connection, not the answer.
		panic(http.ErrAbortHandler)
	}
}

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
