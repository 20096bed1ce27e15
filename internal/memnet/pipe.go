package memnet

import (
	"bytes"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// Window is how many bytes one direction of a connection buffers. With it, two ends can both write before they read,
// and a reader that stops makes the writer block.
const Window = 256 << 10

// pipe is one direction of a connection.
type pipe struct {
	mu      sync.Mutex    // guards all fields; never held while waiting
	changed chan struct{} // closed at the next change; nil while nobody waits
	chunks  []chunk       // what has not been read, in order
	size    int           // of the chunks

	readBy, writeBy time.Time // the deadlines
	writing         bool      // a write is under way; others wait, so that their bytes do not mix
	ended           bool      // the writer has ended its stream
	endAt           time.Time // when the reader learns that
	writerClosed    bool
	readerClosed    bool
	refused         bool // bytes have reached a closed reader, so further writes fail

	delay                  time.Duration
	held, reset, abandoned bool
	stalled                bool // writes block, as if the window were full
}

// chunk is bytes that can be read from some time on.
type chunk struct {
	data []byte
	at   time.Time
}

func (p *pipe) read(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for {
		var next time.Time
		switch {
		case p.readerClosed:
			return 0, net.ErrClosed
		case passed(p.readBy):
			return 0, os.ErrDeadlineExceeded
		case p.reset:
			return 0, os.NewSyscallError("read", syscall.ECONNRESET)
		case len(b) == 0:
			return 0, nil
		case p.held:
		case len(p.chunks) > 0:
			if next = p.chunks[0].at; passed(next) {
				return p.take(b), nil
			}
		case p.ended && !p.abandoned:
			if next = p.endAt; passed(next) {
				return 0, io.EOF
			}
		}
		p.wait(earlier(next, p.readBy))
	}
}

// take moves the bytes that have arrived into b.
func (p *pipe) take(b []byte) (n int) {
	for n < len(b) && len(p.chunks) > 0 && passed(p.chunks[0].at) {
		first := &p.chunks[0]
		copied := copy(b[n:], first.data)
		n += copied
		if first.data = first.data[copied:]; len(first.data) == 0 {
			first.data, p.chunks = nil, p.chunks[1:]
		}
	}
	p.size -= n
	p.wake()
	return n
}

func (p *pipe) write(b []byte) (n int, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.writing {
		p.wait(time.Time{}) // the other write has the same deadline
	}
	p.writing = true
	defer func() { p.writing = false; p.wake() }()
	for {
		noticed := p.readerClosed && !p.held && !p.abandoned
		switch {
		case p.writerClosed:
			return n, net.ErrClosed
		case passed(p.writeBy):
			return n, os.ErrDeadlineExceeded
		case p.ended || p.reset || noticed && p.refused:
			return n, os.NewSyscallError("write", syscall.EPIPE)
		}
		if fits := min(len(b)-n, Window-p.size); fits > 0 && (!p.stalled || noticed) {
			p.chunks = append(p.chunks, chunk{bytes.Clone(b[n : n+fits]), time.Now().Add(p.delay)})
			p.size, n, p.refused = p.size+fits, n+fits, p.readerClosed
			p.wake()
		}
		if n == len(b) {
			return n, nil
		}
		if !noticed {
			p.wait(p.writeBy)
		}
	}
}

func (p *pipe) endWriting() {
	if !p.ended {
		p.ended, p.endAt = true, time.Now().Add(p.delay)
	}
}

func (p *pipe) endReading() { p.readerClosed, p.refused, p.chunks = true, p.size > 0, nil }

// change calls f with the lock held, and wakes those who wait.
func (p *pipe) change(f func(*pipe)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f(p)
	p.wake()
}

func (p *pipe) wake() {
	if p.changed != nil {
		close(p.changed)
		p.changed = nil
	}
}

// wait releases the lock until something changes, or until a time that is not zero.
func (p *pipe) wait(until time.Time) {
	if p.changed == nil {
		p.changed = make(chan struct{})
	}
	changed := p.changed
	p.mu.Unlock()
	defer p.mu.Lock()
	if until.IsZero() {
		<-changed
		return
	}
	timer := time.NewTimer(time.Until(until))
	defer timer.Stop()
	select {
	case <-changed:
	case <-timer.C:
	}
}

func passed(t time.Time) bool { return !t.IsZero() && !time.Now().Before(t) }

// earlier returns the earlier of two times, where zero means never.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
