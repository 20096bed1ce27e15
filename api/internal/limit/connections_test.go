package limit

import (
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

// An answer may take longer than Pace.Stall in all, but not beyond a deadline, and not once its client reads no more.
func TestClientConn_AWriteGoesOnWhileItIsRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, client := net.Pipe()
		defer client.Close()
		conn := &clientConn{Conn: server, stall: 15 * time.Second}
		write := func(reads int) (int, error) {
			go func() {
				for range reads {
					time.Sleep(10 * time.Second)
					_, _ = client.Read(make([]byte, 10))
				}
			}()
			return conn.Write(make([]byte, 100))
		}
		if n, err := write(10); n != 100 || err != nil {
			t.Errorf("a slow reader: %d bytes, %v", n, err)
		}
		begun := time.Now()
		if n, err := write(3); n != 30 || !errors.Is(err, os.ErrDeadlineExceeded) || time.Since(begun) > time.Minute {
			t.Errorf("a reader that stops: %d bytes in %v, %v", n, time.Since(begun), err)
		}
		if err := conn.SetDeadline(time.Now().Add(25 * time.Second)); err != nil {
			t.Fatal(err)
		}
		if n, err := write(2); n != 20 || !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("a deadline: %d bytes, %v", n, err)
		}
	})
}

// A write ends soon after its client has read nothing for the whole time, whenever the write before it was. The first
// bytes of a write often fit into the kernel's buffer.
func TestClientConn_EachWriteHasTheWholeTime(t *testing.T) {
	const stall = 16 * time.Second
	for _, pause := range []time.Duration{0, time.Second / 2, time.Second, 2 * time.Second, time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			server, client := net.Pipe()
			defer client.Close()
			conn := &clientConn{Conn: server, stall: stall}
			go func() { _, _ = io.ReadFull(client, make([]byte, 2)) }()
			if _, err := conn.Write([]byte{1}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(pause)
			if pause == 0 { // net/http does so after each answer
				_ = conn.SetWriteDeadline(time.Time{})
			}
			begun := time.Now()
			_, err := conn.Write([]byte{2, 3})
			if took := time.Since(begun); !errors.Is(err, os.ErrDeadlineExceeded) || took < stall || took > stall*9/8 {
				t.Errorf("after a pause of %v, a write that is not read to its end took %v: %v", pause, took, err)
			}
		})
	}
}
