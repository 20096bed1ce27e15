// Package logqueue keeps a node running while its log cannot be written, as when stderr is a full pipe or a file on a
// disk that hangs.
//
// It guarantees that lines keep their order, that their memory is bounded, and that each lost line is counted. Only
// lines of the audit log wait, and those are never dropped. Package node calls it. A Queue owns one goroutine while it
// has lines. Nobody waits for that without a limit, because its write may never return.
package logqueue

import (
	"bytes"
	"io"
	"sync"
	"time"
)

// maxBytes is the size of the waiting lines above which further ones are dropped.
const maxBytes = 1 << 20

// Queue is a writer that never blocks. Each Write is one line.
type Queue struct {
	// Resumed is called with the number of dropped lines when the queue has emptied again. Set it before the first Write.
	Resumed func(dropped uint64)

	to       io.Writer
	released chan struct{}
	release  sync.Once

	mu                sync.Mutex
	lines             []line // the first is being written; drain runs unless there is none
	bytes             int
	dropped, reported uint64
}

type line struct {
	text    []byte
	written chan struct{}
}

// New returns a queue in front of a writer.
func New(to io.Writer) *Queue { return &Queue{to: to, released: make(chan struct{})} }

// Write queues a line, or drops it if the queue is full.
func (q *Queue) Write(text []byte) (int, error) {
	q.add(text, false)
	return len(text), nil
}

// Waiting returns a writer whose lines are never dropped. Until Release, it returns only when they are written.
func (q *Queue) Waiting() io.Writer { return waiting{q} }

type waiting struct{ q *Queue }

func (w waiting) Write(text []byte) (int, error) {
	select {
	case <-w.q.add(text, true):
	case <-w.q.released:
	}
	return len(text), nil
}

// Release ends all waits of Waiting, now and later, so that the node can stop.
func (q *Queue) Release() { q.release.Do(func() { close(q.released) }) }

// Flush waits until the queued lines are written, but no longer than limit.
func (q *Queue) Flush(limit time.Duration) {
	select {
	case <-q.add(nil, true):
	case <-time.After(limit):
	}
}

// Dropped returns how many lines were lost, because the queue was full or their write failed.
func (q *Queue) Dropped() uint64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.dropped
}

func (q *Queue) add(text []byte, keep bool) (written chan struct{}) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.bytes >= maxBytes && !keep {
		q.dropped++
		return nil
	}
	written = make(chan struct{})
	q.lines, q.bytes = append(q.lines, line{bytes.Clone(text), written}), q.bytes+len(text)
	if len(q.lines) == 1 {
		go q.drain(q.lines[0])
	}
	return written
}

func (q *Queue) drain(next line) {
	for more := true; more; {
		var err error
		if len(next.text) > 0 {
			_, err = q.to.Write(next.text)
		}
		var unreported uint64
		q.mu.Lock()
		close(next.written)
		q.lines[0] = line{}
		q.lines, q.bytes = q.lines[1:], q.bytes-len(next.text)
		if more = len(q.lines) > 0; more {
			next = q.lines[0]
		}
		if err != nil {
			q.dropped++
		} else if !more {
			unreported, q.reported = q.dropped-q.reported, q.dropped
		}
		q.mu.Unlock()
		if unreported > 0 && q.Resumed != nil {
			q.Resumed(unreported)
		}
	}
}
