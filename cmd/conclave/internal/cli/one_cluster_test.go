package cli

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"testing"
	"testing/synctest"
	"time"

	"conclave/client"
)

// link has the times that a server needs to accept a connection and to respond.
type link struct{ connect, respond time.Duration }

// dial connects to a server that is a cluster of its own.
func (l link) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	time.Sleep(l.connect)
	httptrace.ContextClientTrace(ctx).ConnectDone(network, addr, nil) // as net.Dialer does
	near, far := net.Pipe()
	go func() {
		defer far.Close()
		_ = far.SetReadDeadline(time.Now().Add(time.Second))
		if _, err := http.ReadRequest(bufio.NewReader(far)); err == nil {
			time.Sleep(l.respond)
			_, _ = io.WriteString(far, "HTTP/1.0 200 OK\r\nContent-Type: application/json\r\n\r\n"+
				fmt.Sprintf(`{"cluster":%q}`, addr))
		}
	}()
	return near, nil
}

func TestCensus_WaitsForADistantServerButNotForASilentOne(t *testing.T) {
	const trip = 300 * time.Millisecond
	for name, test := range map[string]struct {
		other link
		found bool
		takes time.Duration
	}{
		"near":                 {link{}, true, 0},
		"on another continent": {link{trip, trip}, true, 2 * trip},
		"behind a tunnel":      {link{0, trip}, true, trip},
		"without power":        {link{time.Minute, 0}, false, silentAfter},
		"paused":               {link{0, time.Minute}, false, silentAfter},
	} {
		synctest.Test(t, func(t *testing.T) {
			defer time.Sleep(time.Hour) // until the servers have ended
			cfg := client.Config{Servers: []string{"http://127.0.0.1:1", "http://127.0.0.1:2"}}
			cfg.DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
				return map[string]link{"127.0.0.1:2": test.other}[addr].dial(ctx, network, addr)
			}
			began := time.Now()
			err := CheckOneCluster(t.Context(), cfg)
			if took := time.Since(began); took != test.takes || (err != nil) != test.found {
				t.Errorf("%s: got %v after %v", name, err, took)
			}
		})
	}
}
