package commands

import (
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"conclave/internal/tier"
)

// The token must not be among the arguments of the browser, which everybody on the machine can read.
func TestOpenInBrowser_passes_the_address_by_a_redirect(t *testing.T) {
	tier.Long(t)
	if runtime.GOOS == "windows" {
		t.Skip("the browser of this test is a shell script")
	}
	script := filepath.Join(t.TempDir(), "browser")
	if err := os.WriteFile(script, []byte("#!/bin/sh\necho \"$@\" >$0.new && mv $0.new $0.got\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("BROWSER", script)
	const address = "http://127.0.0.1:1/console/#/?token=secret"
	opened := make(chan error, 1)
	go func() { opened <- openInBrowser(t.Context(), address) }()
	var argument []byte
	for argument == nil {
		select {
		case err := <-opened:
			t.Fatalf("before the browser has asked: %v", err)
		case <-time.After(10 * time.Millisecond):
			argument, _ = os.ReadFile(script + ".got")
		}
	}
	web := http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	for _, step := range []struct{ more, want string }{{"x", ""}, {"", address}} {
		answer, err := web.Get(strings.TrimSpace(string(argument)) + step.more)
		if err != nil {
			t.Fatal(err)
		}
		answer.Body.Close()
		if got := answer.Header.Get("Location"); got != step.want {
			t.Errorf("got %q, want %q", got, step.want)
		}
	}
	if err := <-opened; err != nil || strings.Contains(string(argument), "secret") {
		t.Errorf("the browser got %q: %v", argument, err)
	}
	t.Setenv("BROWSER", "false")
	if openInBrowser(t.Context(), address) == nil {
		t.Error("a browser that fails counts as opened")
	}
}
