package memnet

import (
	"net"
	"net/netip"
	"os"
	"syscall"
	"testing"
	"time"
)

func withPair(t *testing.T, test func(t *testing.T, l *Listener, near, far *Conn)) {
	Bubble(t, func(t *testing.T) {
		l, near, far := inMemory().pair(t)
		test(t, l.(*Listener), near.(*Conn), far.(*Conn))
	})
}

func wantSilence(t *testing.T, c net.Conn) {
	t.Helper()
	must(t, c.SetReadDeadline(time.Now().Add(time.Hour)))
	wantError(t, readError(c), os.ErrDeadlineExceeded)
	must(t, c.SetReadDeadline(time.Time{}))
}

func TestDelay_KeepsTheOrder(t *testing.T) {
	withPair(t, func(t *testing.T, l *Listener, near, far *Conn) {
		began := time.Now()
		l.Delay(time.Second)
		send(t, near, "a")
		l.Delay(0)
		send(t, near, "b")
		near.Close()
		wantRest(t, far, "ab")
		if took := time.Since(began); took != time.Second {
			t.Errorf("it took %v", took)
		}
	})
}

func TestHold_AlsoHoldsNewConnectionsAndTheirEnd(t *testing.T) {
	withPair(t, func(t *testing.T, l *Listener, _, _ *Conn) {
		l.Hold(true)
		near, err := l.network.DialFrom(t.Context(), netip.MustParseAddr("10.1.2.3"), l.Addr().String())
		must(t, err)
		far, err := l.Accept()
		must(t, err)
		send(t, near, "a")
		near.Close()
		wantSilence(t, far)
		l.Hold(false)
		wantRest(t, far, "a")
		if from := far.RemoteAddr().(*net.TCPAddr).IP.String(); from != "10.1.2.3" {
			t.Errorf("accepted from %s", from)
		}
	})
}

func TestRefuse_ResetsAndRefuses(t *testing.T) {
	withPair(t, func(t *testing.T, l *Listener, near, far *Conn) {
		send(t, near, "lost")
		l.Refuse(true)
		wantError(t, readError(near), syscall.ECONNRESET)
		wantError(t, readError(far), syscall.ECONNRESET)
		_, err := far.Write([]byte("x"))
		wantError(t, err, syscall.EPIPE)
		_, err = l.network.DialContext(t.Context(), "tcp", l.Addr().String())
		wantError(t, err, syscall.ECONNREFUSED)
		l.Refuse(false)
		_, err = l.network.DialContext(t.Context(), "tcp", l.Addr().String())
		must(t, err)
	})
}

func TestAbandon_TheOtherEndDoesNotNotice(t *testing.T) {
	withPair(t, func(t *testing.T, _ *Listener, near, far *Conn) {
		send(t, near, "a")
		near.Abandon()
		must(t, readError(far))
		wantSilence(t, far)
		send(t, far, "b")
		must(t, far.SetWriteDeadline(time.Now().Add(time.Hour)))
		n, err := far.Write(make([]byte, Window))
		wantError(t, err, os.ErrDeadlineExceeded)
		if n != Window-1 {
			t.Errorf("wrote %d bytes", n)
		}
	})
}
