//go:build unix

package scenarios

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"
)

// journal collects what happens to one client: the notifications of its driver and the observations of its proxy.
type journal struct {
	name  string
	trace *trace

	mu      sync.Mutex
	entries []object      // guarded by mu
	taken   map[int]bool  // indexes of the entries that await has returned; guarded by mu
	grown   chan struct{} // closed and replaced with each entry; guarded by mu
}

func newJournal(name string, t *trace) *journal {
	return &journal{name: name, trace: t, taken: map[int]bool{}, grown: make(chan struct{})}
}

func (j *journal) add(entry object) {
	j.trace.printf("%s: %s", j.name, encode(entry))
	j.mu.Lock()
	defer j.mu.Unlock()
	j.entries = append(j.entries, entry)
	close(j.grown)
	j.grown = make(chan struct{})
}

// await waits for an entry that matches. Each entry satisfies only one call.
func (j *journal) await(ctx context.Context, pattern object) error {
	for {
		j.mu.Lock()
		grown := j.grown
		for i, entry := range j.entries {
			if !j.taken[i] && matchesFields(pattern, entry) {
				j.taken[i] = true
				j.mu.Unlock()
				return nil
			}
		}
		j.mu.Unlock()
		select {
		case <-grown:
		case <-ctx.Done():
			return fmt.Errorf("it did not happen: %w", context.Cause(ctx))
		}
	}
}

// find returns all entries that match, including those that await has returned.
func (j *journal) find(pattern object) (found []object) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, entry := range j.entries {
		if matchesFields(pattern, entry) {
			found = append(found, entry)
		}
	}
	return found
}

func (j *journal) forget() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.entries, j.taken = nil, map[int]bool{}
}

// trace is the timeline of a run, which is printed if the run fails.
type trace struct {
	begun time.Time

	mu    sync.Mutex
	lines []string // guarded by mu
}

func (t *trace) printf(format string, args ...any) {
	line := fmt.Sprintf("%7.3f %.300s", time.Since(t.begun).Seconds(), fmt.Sprintf(format, args...))
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lines = append(t.lines, line)
}

// tail returns the last lines.
func (t *trace) tail() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return strings.Join(t.lines[max(0, len(t.lines)-80):], "\n")
}
