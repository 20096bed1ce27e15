package main

import (
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"conclave/client"
	"conclave/cmd/conclave/cli"
	"conclave/internal/tier"
)

func TestConsole_routes_of_three_nodes_and_the_command_Both(t *testing.T) {
	tier.Long(t)
	tier.Both(t)
	t.Parallel()
	c := startCluster(t, 3)
	h, ctx := c.http(0), t.Context()
	if _, err := h.OpenRoom(ctx, "a b/c?", client.IdleTimeout(time.Hour)); err != nil {
		t.Fatal(err)
	}
	if page, err := h.SearchRooms(ctx, client.RoomSearch{Contains: "B/"}); err != nil || *page.Total != 1 {
		t.Errorf("search: %+v, %v", page, err)
	}
	charts, err := h.Charts(ctx)
	if err != nil || len(charts.Nodes) != 3 || charts.Limits.Used.Rooms != 1 {
		t.Fatalf("charts: %+v, %v", charts, err)
	}
	for i, n := range charts.Nodes {
		if n.Console != c.urls(i)[0]+"/console/" || len(n.Points) == 0 || n.MaxSockets == 0 {
			t.Errorf("the chart of %s: %+v", c.urls(i), n)
		}
	}

	c.nodes[0].kill()
	out, errs, code := c.conclave(append(c.urls(0), c.urls(1)...), "console", "a b/c?", "--print")
	if want := c.urls(1)[0] + "/console/#/rooms/a%20b%2Fc%3F\n"; out != want || code != 0 {
		t.Errorf("got %q, want %q; exit code %d: %s", out, want, code, errs)
	}
	if _, errs, code := c.conclave(c.urls(1), "console", "--key", "ops"); code != cli.ExitUsage {
		t.Errorf("a key without its file: exit code %d: %s", code, errs)
	}
}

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
