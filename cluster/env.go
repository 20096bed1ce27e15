package cluster

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"conclave/internal/admission"
)

// env is what every job of a node has: the node's settings, identity and lifetime. It leads to no other job.
type env struct {
	cfg         *Config // its Logger, Timeout and Deadline lack their defaults: use the fields below
	log         *slog.Logger
	timeout     time.Duration
	deadline    time.Duration
	self        Identity
	incarnation uint64
	process     uint64 // random; see fsm.Register

	gate admission.Gate // the batcher keeps it up to date

	ctx  context.Context // ends when the node closes
	done <-chan struct{} // ctx.Done()

	spawnMu   sync.Mutex
	closing   bool // guarded by spawnMu
	spawned   sync.WaitGroup
	fatalOnce sync.Once
}

// spawn runs f in a goroutine that Close waits for. It returns false if the node is closing.
func (e *env) spawn(f func()) bool {
	e.spawnMu.Lock()
	defer e.spawnMu.Unlock()
	if e.closing {
		return false
	}
	e.spawned.Go(f)
	return true
}

// beginClosing makes spawn refuse from now on. It returns false if it was called before.
func (e *env) beginClosing() bool {
	e.spawnMu.Lock()
	defer e.spawnMu.Unlock()
	first := !e.closing
	e.closing = true
	return first
}

func (e *env) isClosing() bool {
	e.spawnMu.Lock()
	defer e.spawnMu.Unlock()
	return e.closing
}

// sleep waits. It returns false if the node closes meanwhile.
func (e *env) sleep(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-e.done:
		return false
	}
}

// fatal stops the process: to continue could lose acknowledged writes.
func (e *env) fatal(err error) {
	e.fatalOnce.Do(func() {
		e.log.Error("the node stops", "error", err)
		if e.cfg.Fatal == nil {
			panic(err)
		}
		e.cfg.Fatal(err)
	})
}
