package e2e

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/gorilla/websocket"

	"conclave/cmd/conclave/internal/cli"
	"conclave/cmd/conclave/internal/dev"
	"conclave/internal/tier"
)

// stop ends dev in order, so that no node writes into a folder that the test removes.
func (d *devRun) stop() {
	if d.cmd.Process.Signal(os.Interrupt) == nil {
		<-d.done
	}
}

// A second loopback address stands for that in the network, so the test opens nothing to other machines.
func TestDev_lan_serves_phones_and_emulators(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has the address 127.0.0.2 without setup")
	}
	dir := t.TempDir()
	for name, text := range map[string]string{"index.html": "my page", ".env": "secret"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink(t.TempDir(), filepath.Join(dir, "outside")); err != nil {
		t.Fatal(err)
	}
	d := startDev(t, "--lan-address", "127.0.0.2", "--static", dir)
	defer d.stop()
	d.expect(`(?s)everybody in your network.*no token.*read the files.*█ ▄▄▄▄▄ █`)
	node := d.expect(`servers, on a phone: +http://(127\.0\.0\.2:\d+)`)[1]
	page := d.expect(`the page, on a phone: +http://(127\.0\.0\.2:\d+)/\n`)[1]
	emulator := d.expect(`emulator: +http://(10\.0\.2\.2:\d+)`)[1]
	local := dev.LoopbackAddr(d.httpPort)
	for _, test := range []struct{ url, host, origin, want string }{
		{node + "/v1", node, "", "200"},
		{local + "/v1", emulator, "http://" + emulator, "200"},
		{local + "/v1", emulator, "http://10.0.2.2:5173", "200"},
		{local + "/v1", emulator, "http://10.0.2.3:5173", "403"},
		{node + "/v1", node, "http://other.example", "403"},
		{node + "/v1", "other.example", "", "403"},
		{page + "/", page, "", "200 my page"},
		{page + "/", "other.example", "", "403"},
		{page + "/.env", page, "", "404"},
		{page + "/outside/", page, "", "404"},
		{page + "/sdk/client.js?v=2", page, "", "200"},
		{page + "/demo/nodes", page, "", `200 [{"id":"n1","url":"http://` + node},
	} {
		r, err := http.NewRequestWithContext(t.Context(), "GET", "http://"+test.url, nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Host = test.host
		r.Header.Set("Origin", test.origin)
		res, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(res.Body)
		res.Body.Close()
		if got := fmt.Sprintf("%d %s", res.StatusCode, body); !strings.HasPrefix(got, test.want) {
			t.Errorf("%+v: got %.200s", test, got)
		}
	}
	ws, _, err := websocket.DefaultDialer.DialContext(t.Context(), "ws://"+node+"/v1/rooms/r/socket", nil)
	if err != nil {
		t.Fatal(err)
	}
	ws.Close()
}

func TestDev_applies_the_policy_when_it_is_saved(t *testing.T) {
	tier.Long(t)
	path := filepath.Join(t.TempDir(), "policy.yaml")
	save := func(rights string) {
		if err := os.WriteFile(path, []byte("roles: {guest: {"+rights+"}}"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	save("join: true")
	d := startDev(t, "--auth", "--policy", path)
	defer d.stop()
	t.Setenv(cli.TokenVariable, d.expect(`export BOB=(\S+)`)[1])
	forbidden := func() bool {
		var out strings.Builder
		run(t.Context(), []string{"get", "demo", "k", "--server", d.http[0]}, nil, &out, &out)
		return strings.HasPrefix(out.String(), "forbidden")
	}
	eventually(t, "a guest may not read", forbidden)
	save("raed: true")
	d.expect(`is not applied: .*policy.yaml.*raed`)
	save("read: true")
	eventually(t, "a guest may read", func() bool { return !forbidden() })
}

func TestDev_refuses_flags_that_cannot_work(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("LIVEKIT_API_KEY", "")
	common := []string{
		"dev", "--http-port", strconv.Itoa(freeDevPort(t)), "--peer-port", strconv.Itoa(freePorts(t, dev.Nodes)),
	}
	for want, args := range map[string][]string{
		"need --auth":             {"--policy", "policy.yaml"},
		"no such file":            {"--auth", "--policy", filepath.Join(dir, "none")},
		"LIVEKIT_API_KEY":         {"--auth", "--livekit"},
		"the directory of a page": {"--static", filepath.Join(dir, "none")},
		"serve the nodes' data":   {"--static", dir, "--data", filepath.Join(dir, "data")},
		"want 1 or 3":             {"--nodes", "2"},
		"0 for free ports":        {"--http-port", "-1"},
		"use --webhook-file":      {"--webhook", "results.yaml"},
		"an IPv4 address":         {"--lan-address", "my phone"},
	} {
		var out strings.Builder
		code := run(t.Context(), append(common, args...), nil, &out, &out)
		if code != cli.ExitUsage || !strings.Contains(out.String(), want) {
			t.Errorf("%q: exit %d, %s; want %s", args, code, &out, want)
		}
	}
}
