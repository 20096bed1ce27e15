package consensus

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"conclave/internal/errno"
)

// watchdog measures every write to the log and the stable store. It stops the node when a write fails or takes longer
// than the limit, and when the log is damaged or unreadable.
//
// Raft alone would go on. It keeps a leader whose disk no longer answers (hashicorp/raft#503). After a failed fsync,
// another attempt may seem to succeed although the data is lost; so after the first failure all further writes fail.
// Raft would read a damaged entry again for ever, or panic.
type watchdog struct {
	limit time.Duration
	fatal func(error)
	wrote func(kind string, took time.Duration) // called after each write; may be nil

	mu      sync.Mutex
	failed  error
	latency time.Duration
	ended   time.Time            // of the last of those in recent
	recent  [5]time.Duration     // of the last writes, the newest first
	writing map[uint64]diskWrite // those under way
	next    uint64
	stalls  stalls
}

type diskWrite struct {
	start      time.Time
	background bool // raft does not wait for it
}

// newWatchdog returns a watchdog. It calls fatal at most once: from the goroutine that writes or, if a write hangs,
// from another one.
func newWatchdog(limit time.Duration, fatal func(error)) *watchdog {
	return &watchdog{limit: limit, fatal: fatal, writing: make(map[uint64]diskWrite)}
}

// writeTime returns how long a write takes: a moving average or, if that is longer, the age of the oldest write under
// way.
func (w *watchdog) writeTime() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	return max(w.latency, w.longest())
}

// lastWrite returns how long the latest completed write took.
func (w *watchdog) lastWrite() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.recent[0]
}

// slowFor returns how long the latest series of slow writes has lasted, including one in progress.
func (w *watchdog) slowFor() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stalls.extend(time.Now(), w.longest())
	return w.stalls.until.Sub(w.stalls.since)
}

// times returns how long a write usually waits, the age of the oldest one under way, and for how long there has been
// none.
func (w *watchdog) times() (typical, pending, idle time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	sorted := w.recent
	slices.Sort(sorted[:])
	if pending = w.longest(); pending == 0 {
		idle = time.Since(w.ended)
	}
	return max(sorted[len(sorted)/2], w.stalls.wait(time.Now())), pending, idle
}

// longest returns the age of the oldest write under way for which raft waits, 0 if there is none. The caller holds mu.
func (w *watchdog) longest() (age time.Duration) {
	for _, write := range w.writing {
		if !write.background {
			age = max(age, time.Since(write.start))
		}
	}
	return age
}

// write runs and measures one write. what begins with its kind, such as "append".
func (w *watchdog) write(what string, f func() error) error { return w.run(what, false, f) }

// background is write for one that raft does not wait for. While it takes long, the node serves as before, so it counts
// neither for writeTime nor for times. But it must end within the limit too: otherwise the journal is full some time
// later.
func (w *watchdog) background(what string, f func() error) error { return w.run(what, true, f) }

func (w *watchdog) run(what string, background bool, f func() error) error {
	w.mu.Lock()
	if w.failed != nil {
		defer w.mu.Unlock()
		return fmt.Errorf("%s: not tried after an earlier failure: %w", what, w.failed)
	}
	start := time.Now()
	w.next++
	id := w.next
	w.writing[id] = diskWrite{start, background}
	hung := w.watch(id, what)
	w.mu.Unlock()

	err := f()
	hung.Stop()
	took := time.Since(start)
	if w.wrote != nil {
		kind, _, _ := strings.Cut(what, " ")
		w.wrote(kind, took)
	}
	if err != nil {
		w.fail(fmt.Errorf("disk: %s failed after %s: %w", what, took.Round(time.Microsecond), err))
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.writing, id)
	if !background {
		if w.latency == 0 {
			w.latency = took
		}
		w.latency += (took - w.latency) / 8
		copy(w.recent[1:], w.recent[:])
		w.recent[0], w.ended = took, time.Now()
		w.stalls.add(w.ended, took)
	}
	if err == nil {
		err = w.failed // the write took too long: it must not count as done
	}
	return err
}

// hangSteps is how many times a write must be found unfinished, at equal distances within the limit, before it counts
// as hanging. If the process or its machine is paused for long, the write only loses one of these steps.
const hangSteps = 4

// watch stops the node if the write has not returned after the limit. The caller holds mu.
func (w *watchdog) watch(id uint64, what string) (timer *time.Timer) {
	left := hangSteps
	timer = time.AfterFunc(w.limit/hangSteps, func() {
		w.mu.Lock()
		_, writing := w.writing[id]
		left--
		over := left == 0
		if writing && !over {
			timer.Reset(w.limit / hangSteps)
		}
		w.mu.Unlock()
		if writing && over {
			w.fail(fmt.Errorf("disk: %s has not returned for %s", what, w.limit))
		}
	})
	return timer
}

func (w *watchdog) fail(err error) {
	w.mu.Lock()
	first := w.failed == nil
	if first {
		w.failed = err
	}
	w.mu.Unlock()
	if first {
		w.fatal(err)
	}
}

// read returns the error of a read, and stops the node if a file is damaged or cannot be read.
func (w *watchdog) read(err error) error {
	if isDamage(err) || errno.IsSystemFault(err) {
		w.fail(fmt.Errorf("disk: %w", err))
	}
	return err
}

func isDamage(err error) bool {
	var damage interface {
		error
		Damaged() string
	}
	return errors.As(err, &damage)
}

// stableStore wraps a stable store.
func (w *watchdog) stableStore(inner raft.StableStore) raft.StableStore {
	return &watchedStable{inner, w}
}

type watchedStable struct {
	raft.StableStore
	dog *watchdog
}

func (s *watchedStable) Get(key []byte) ([]byte, error) {
	value, err := s.StableStore.Get(key)
	return value, s.dog.read(err)
}

func (s *watchedStable) GetUint64(key []byte) (uint64, error) {
	n, err := s.StableStore.GetUint64(key)
	return n, s.dog.read(err)
}

func (s *watchedStable) Set(key, value []byte) error {
	return s.dog.write("set "+string(key), func() error { return s.StableStore.Set(key, value) })
}

func (s *watchedStable) SetUint64(key []byte, n uint64) error {
	return s.dog.write("set "+string(key), func() error { return s.StableStore.SetUint64(key, n) })
}
