package memnet

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"testing"
	"time"

	"conclave/internal/errno"
)

// sockets is what the tests need of a network, real or in memory.
type sockets struct {
	listen func(addr string) (net.Listener, error)
	dial   func(ctx context.Context, network, addr string) (net.Conn, error)
}

// onBoth runs a test on real TCP, which shows that it expects the right thing, and then in memory.
func onBoth(t *testing.T, test func(*testing.T, sockets)) {
	t.Run("TCP", func(t *testing.T) {
		listen := func(addr string) (net.Listener, error) { return new(net.ListenConfig).Listen(t.Context(), "tcp", addr) }
		test(t, sockets{listen, new(net.Dialer).DialContext})
	})
	t.Run("memory", func(t *testing.T) { Bubble(t, func(t *testing.T) { test(t, inMemory()) }) })
}

func inMemory() sockets {
	n := new(Network)
	return sockets{func(addr string) (net.Listener, error) { return n.Listen(addr) }, n.DialContext}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (s sockets) pair(t *testing.T) (l net.Listener, near, far net.Conn) {
	t.Helper()
	l, err := s.listen("127.0.0.1:0")
	must(t, err)
	near, err = s.dial(t.Context(), "tcp", l.Addr().String())
	must(t, err)
	far, err = l.Accept()
	must(t, err)
	t.Cleanup(func() { l.Close(); near.Close(); far.Close() })
	return l, near, far
}

func send(t *testing.T, c net.Conn, text string) {
	t.Helper()
	_, err := io.WriteString(c, text)
	must(t, err)
}

func wantRest(t *testing.T, c net.Conn, want string) {
	t.Helper()
	if got, err := io.ReadAll(c); string(got) != want || err != nil {
		t.Errorf("read %q, %v; want %q", got, err, want)
	}
}

func wantError(t *testing.T, got, want error) {
	t.Helper()
	var op *net.OpError
	if !errors.As(got, &op) || !errors.Is(got, want) {
		t.Errorf("got %v, want a *net.OpError with %v", got, want)
	}
}

func readError(c net.Conn) error {
	_, err := c.Read(make([]byte, 1))
	return err
}

func TestConn_BothEndsWriteBeforeTheyRead(t *testing.T) {
	onBoth(t, func(t *testing.T, s sockets) {
		_, near, far := s.pair(t)
		send(t, near, "question")
		must(t, near.(interface{ CloseWrite() error }).CloseWrite())
		send(t, far, "an")
		wantRest(t, far, "question")
		send(t, far, "swer")
		must(t, far.Close())
		wantRest(t, near, "answer")
		if a, b := near.LocalAddr().(*net.TCPAddr), far.RemoteAddr().(*net.TCPAddr); a.String() != b.String() {
			t.Errorf("dialled from %v, but accepted from %v", a, b)
		}
	})
}

func TestConn_AReaderThatStopsBlocksTheWriter(t *testing.T) {
	onBoth(t, func(t *testing.T, s sockets) {
		_, near, far := s.pair(t)
		var sent int64
		var err error
		for block := make([]byte, 1<<20); err == nil; {
			must(t, near.SetWriteDeadline(time.Now().Add(50*time.Millisecond)))
			var n int
			n, err = near.Write(block)
			sent += int64(n)
		}
		wantError(t, err, os.ErrDeadlineExceeded)
		near.Close()
		if got, err := io.Copy(io.Discard, far); got != sent || err != nil {
			t.Errorf("read %d of %d bytes: %v", got, sent, err)
		}
	})
}

func TestConn_ADeadlineEndsAReadThatWaits(t *testing.T) {
	onBoth(t, func(t *testing.T, s sockets) {
		_, near, far := s.pair(t)
		time.AfterFunc(10*time.Millisecond, func() { _ = near.SetReadDeadline(time.Unix(1, 0)) })
		err := readError(near)
		wantError(t, err, os.ErrDeadlineExceeded)
		if !os.IsTimeout(err) {
			t.Errorf("%v is no timeout", err)
		}
		must(t, near.SetDeadline(time.Time{}))
		send(t, far, "x")
		must(t, readError(near))
	})
}

func TestConn_Close(t *testing.T) {
	onBoth(t, func(t *testing.T, s sockets) {
		_, near, far := s.pair(t)
		time.AfterFunc(10*time.Millisecond, func() { near.Close() })
		wantError(t, readError(near), net.ErrClosed)
		_, err := near.Write([]byte("x"))
		wantError(t, err, net.ErrClosed)
		wantError(t, near.Close(), net.ErrClosed)

		wantRest(t, far, "")
		send(t, far, "the first write does not know yet")
		for err = nil; err == nil; time.Sleep(time.Millisecond) {
			_, err = far.Write([]byte("x"))
		}
		if !errno.Is(err, syscall.EPIPE) && !errno.Is(err, syscall.ECONNRESET) {
			t.Errorf("a later write got %v", err)
		}
	})
}

func TestConn_ConcurrentWritesDoNotMix(t *testing.T) {
	onBoth(t, func(t *testing.T, s sockets) {
		_, near, far := s.pair(t)
		a, b := bytes.Repeat([]byte("a"), 4*Window), bytes.Repeat([]byte("b"), 4*Window)
		var writers sync.WaitGroup
		writers.Go(func() { _, _ = near.Write(a) })
		writers.Go(func() { _, _ = near.Write(b) })
		got := make([]byte, 2*len(a))
		_, err := io.ReadFull(far, got)
		must(t, err)
		writers.Wait()
		if first := got[:len(a)]; !bytes.Equal(first, a) && !bytes.Equal(first, b) {
			t.Error("the bytes of two writes are mixed")
		}
	})
}

func TestListener_Close(t *testing.T) {
	onBoth(t, func(t *testing.T, s sockets) {
		l, near, far := s.pair(t)
		if _, err := s.listen(l.Addr().String()); !errno.Is(err, syscall.EADDRINUSE) {
			t.Errorf("a second listener got %v", err)
		}
		must(t, l.Close())
		_, err := l.Accept()
		wantError(t, err, net.ErrClosed)
		if _, err := s.dial(t.Context(), "tcp", l.Addr().String()); !errno.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("dialling got %v", err)
		}
		send(t, near, "x")
		must(t, readError(far))
	})
}
