package service

import (
	"sync"
	"time"

	"conclave/fsm"
)

// The work budgets are fixed rates, which a slow or busy machine may not keep up with. The bulk writes of one backend
// would then queue up until everybody's writes time out. So those that are not applied yet are bounded too.
const (
	bulkWork     = 32 << 10 // from which a write counts
	maxBacklog   = 8 << 20
	backlogPause = 100 * time.Millisecond
)

// backlog has the work of the bulk writes in flight, by the key that has signed their backend's token.
type backlog struct {
	mu   sync.Mutex
	work map[string]int
}

func isBulk(c *fsm.Command, payer *fsm.Caller, work int) bool {
	return work >= bulkWork && c.Txn != nil && payer.Token != nil && payer.IsBackend()
}

// take adds work of any size, unless the key's backlog is full.
func (b *backlog) take(key string, work int) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.work[key] >= maxBacklog {
		return false
	}
	if b.work == nil {
		b.work = map[string]int{}
	}
	b.work[key] += work
	return true
}

func (b *backlog) give(key string, work int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.work[key] -= work
	if b.work[key] <= 0 {
		delete(b.work, key)
	}
}
