package commands

import (
	"context"
	"crypto/rand"
	"errors"
	"net"
	"net/http"
	"os"
	"os/exec"
	"runtime"
	"sync/atomic"
	"time"

	"conclave/cmd/conclave/internal/node"
)

// browserPatience is how long a browser may take to start.
const browserPatience = 20 * time.Second

// openInBrowser has the user's browser open an address that may hold a secret. Everybody on the machine can read the
// arguments of a process. So the browser gets another address, on loopback, which redirects to the real one once.
func openInBrowser(ctx context.Context, address string) error {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	path, opened := "/"+rand.Text(), make(chan struct{})
	var used atomic.Bool
	server := &http.Server{ReadHeaderTimeout: browserPatience}
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet || r.URL.Path != path || used.Swap(true) {
			http.Error(w, "this address works once: run conclave console again", http.StatusGone)
			return
		}
		w.Header().Set("Location", address)
		w.Header().Set("Cache-Control", "no-store")
		w.Header().Set("Content-Length", "0")
		w.WriteHeader(http.StatusFound)
		_ = http.NewResponseController(w).Flush() // the browser may be gone
		close(opened)
	})
	defer node.InBackground(func(context.Context) { _ = server.Serve(l) })()
	defer server.Close()

	browser := browserCommand("http://" + l.Addr().String() + path)
	if err := browser.Start(); err != nil {
		return err
	}
	failed := make(chan error, 1)
	go func() { // the command may be the browser itself, which outlives this program
		if err := browser.Wait(); err != nil {
			failed <- err
		}
	}()
	select {
	case <-opened:
		return nil
	case err := <-failed:
		return err
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(browserPatience):
		return errors.New("none has asked for the page")
	}
}

// browserCommand opens an address with the program in BROWSER, or with the system's.
func browserCommand(address string) *exec.Cmd {
	switch program := os.Getenv("BROWSER"); {
	case program != "":
		return exec.Command(program, address)
	case runtime.GOOS == "darwin":
		return exec.Command("open", address)
	case runtime.GOOS == "windows":
		return exec.Command("rundll32", "url.dll,FileProtocolHandler", address)
	}
	return exec.Command("xdg-open", address)
}
