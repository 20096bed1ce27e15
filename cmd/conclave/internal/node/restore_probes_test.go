package node

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"
)

func TestRestoreProbes_respond_on_the_nodes_ports_and_give_them_back(t *testing.T) {
	o := &serveOptions{http: "127.0.0.1:0", peer: "127.0.0.1:0"}
	own, err := o.listen(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer own.close()
	expect := func(want int) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		req, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+own.http.Addr().String()+"/livez", nil)
		resp, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(req)
		if err != nil {
			t.Fatal(err)
		}
		if resp.Body.Close() != nil || resp.StatusCode != want {
			t.Errorf("got %d, want %d", resp.StatusCode, want)
		}
	}
	p := &restoreProbes{logger: slog.New(slog.DiscardHandler), stopSystemd: func() {}}
	p.borrow(own, o)
	expect(http.StatusOK)
	p.close()
	defer InBackground(func(context.Context) {
		_ = (&http.Server{Handler: http.NotFoundHandler(), ReadTimeout: time.Minute}).Serve(own.http)
	})()
	defer own.close()
	expect(http.StatusNotFound)
}

func TestRestoreProbes_extend_the_start_timeout_of_systemd(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has systemd")
	}
	t.Setenv("NOTIFY_SOCKET", "@"+filepath.Base(filepath.Dir(t.TempDir())))
	socket, err := new(net.ListenConfig).ListenPacket(t.Context(), "unixgram", os.Getenv("NOTIFY_SOCKET"))
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	p, err := new(serveOptions).answerProbes(t.Context(), certificates{}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer p.close()
	_ = socket.SetDeadline(time.Now().Add(time.Minute))
	message := make([]byte, 200)
	if n, _, err := socket.ReadFrom(message); !strings.HasPrefix(string(message[:n]), "EXTEND_TIMEOUT_USEC=") {
		t.Errorf("got %q and %v", message[:n], err)
	}
}

func TestBackupOptions_a_URL_without_slashes_is_no_directory(t *testing.T) {
	for dir, refused := range map[string]bool{"s3:bucket/path": true, "/srv/S3:bucket": true, "/srv/s3/backups": false} {
		if got := (&backupOptions{dir: dir}).checkSchedule(); strings.Contains(got.Error(), "looks like a URL") != refused {
			t.Errorf("%s: got %v", dir, got)
		}
	}
}
