package service

import (
	"sync"
	"time"

	"conclave/fsm"
)

// The work budgets are fixed rates, which a slow or busy machine may not keep up with. The writes of one backend would
// then queue up until they exhaust the memory, or everybody's writes time out. So those that are not applied yet are
// bounded too.
const (
	bulkWork     = 32 << 10 // from which a write is a bulk write
	maxBacklog   = 8 << 20
	longBacklog  = 2 << 20 // from which sockets stop pipelining
	backlogPause = 100 * time.Millisecond
)

// backlog has the work of the backends' writes in flight.
type backlog struct {
	mu   sync.Mutex
	work map[backlogKey]int
}

// backlogKey names the key that has signed a backend's token. Its bulk writes count separately, so that an import does
// not stop its other writes.
type backlogKey struct {
	signer string
	bulk   bool
}

// backlogOf returns the backlog that a command counts for, and the size from which that refuses it. The size is 0 if
// the command does not count. A small write counts only behind others of its socket, because connections are limited.
func backlogOf(c *fsm.Command, payer *fsm.Caller, work int, pipelined, hasSlack bool) (key backlogKey, most int) {
	if payer.Token == nil || !payer.IsBackend() || c.Kind == fsm.CommandCancel { // a cancel is never settled
		return key, 0
	}
	key = backlogKey{signer: payer.Token.Key, bulk: work >= bulkWork && c.Txn != nil}
	switch {
	case key.bulk && hasSlack, !key.bulk && !pipelined:
		return key, 0
	case hasSlack:
		return key, 2 * maxBacklog
	}
	return key, maxBacklog
}

// HasLongBacklog reports whether the caller of a command is a backend with many small writes in flight. Its socket
// should then wait for its earlier requests. Refusals would only make it send faster, and starve Raft of CPU time.
func (s *Service) HasLongBacklog(c *fsm.Command) bool {
	v := s.node.View()
	payer := payerOf(&c.Caller, v.BackendPeer(v.Session(c.Room), &c.Caller))
	s.backlog.mu.Lock()
	defer s.backlog.mu.Unlock()
	return payer.Token != nil && s.backlog.work[backlogKey{signer: payer.Token.Key}] >= longBacklog
}

// take adds work of any size, unless the backlog is full.
func (b *backlog) take(key backlogKey, work, most int) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.work[key] >= most {
		return false
	}
	if b.work == nil {
		b.work = map[backlogKey]int{}
	}
	b.work[key] += work
	return true
}

func (b *backlog) give(key backlogKey, work int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.work[key] -= work
	if b.work[key] <= 0 {
		delete(b.work, key)
	}
}
