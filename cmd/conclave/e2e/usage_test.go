package e2e

import (
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/gorilla/websocket"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"conclave/client"
	"conclave/cmd/conclave/internal/cli"
	"conclave/conclavetest"
)

func visitCommands(cmd *cobra.Command, visit func(*cobra.Command)) {
	for _, sub := range cmd.Commands() {
		visit(sub)
		visitCommands(sub, visit)
	}
}

func TestUsage_shows_the_right_form(t *testing.T) {
	attempts := map[string]string{
		"put foo bar": "conclave put demo spotlight", "del a b": "conclave delete ROOM KEY", "ls": "conclave room list",
		"room ls": "conclave room list", "status": "conclave cluster status", "watch a --prefix b": "'poll/*'",
		"add a n;1 -1.5": "conclave add a 'n;1' -- -1.5", "lock a b -c x": "-- sh -c", "put a b @f.json": "- < FILE",
	}
	root, _ := newRoot()
	visitCommands(root, func(cmd *cobra.Command) {
		if cmd.ValidateArgs(nil) != nil {
			attempts[strings.TrimPrefix(cmd.CommandPath(), "conclave ")] = cmd.CommandPath() + " "
		}
	})
	for line, want := range attempts {
		out, code := inProcess(t, strings.Fields(line)...)
		if message, _, _ := strings.Cut(out, "\nsee "); code != cli.ExitUsage || !strings.Contains(message, want) {
			t.Errorf("%s: exit code %d, %s; want %s", line, code, out, want)
		}
	}
}

func TestAppKey_is_the_target_of_no_command(t *testing.T) {
	t.Setenv("CONCLAVE_KEY", "from-app.env")
	t.Setenv("CONCLAVE_SECRET", "from-app.env")
	root, _ := newRoot()
	var taken []string
	visitCommands(root, func(cmd *cobra.Command) {
		if err := cli.ApplySettings(cmd); err != nil {
			t.Fatal(err)
		}
		cmd.Flags().Visit(func(f *pflag.Flag) {
			if strings.Contains(f.Value.String(), "from-app.env") {
				taken = append(taken, cmd.CommandPath())
			}
		})
	})
	if got := strings.Join(taken, ", "); got != "conclave console, conclave token new" {
		t.Errorf("got %s, want only the commands that sign", got)
	}
}

func TestFirstAttempts_get_advice_that_works(t *testing.T) {
	t.Parallel()
	cfg := conclavetest.Start(t)
	h, server := newClient(t, cfg), cfg.Servers[0]
	if _, err := h.Put(t.Context(), "shop", "a/b", 1, client.OpenLasting()); err != nil {
		t.Fatal(err)
	}
	if _, err := h.Lock(t.Context(), "shop", "a/b", client.LockData("web-1")); err != nil {
		t.Fatal(err)
	}
	if out, _ := inProcess(t, "locks", "shop", "--server", server); !strings.Contains(out, `"web-1"`) {
		t.Errorf("locks hides the lock's data: %s", out)
	}
	if out, _ := inProcess(t, "get", "shop", "a/*", "--server", server); !strings.Contains(out, "get shop --prefix a/") {
		t.Errorf("a pattern as a key: %s", out)
	}
	if out, _ := inProcess(t, "lock", "--server", server, "shop", "k", "--", "a | b"); !strings.Contains(out, "sh -c 'a | b'") {
		t.Errorf("a shell line as a command: %s", out)
	}

	get := func(path string) string {
		request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, server+path, nil)
		resp, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		body, _ := io.ReadAll(resp.Body)
		return string(body)
	}
	for _, path := range []string{"/v1/rooms/shop/keys/a%2Fb", "/v1/rooms/shop/locks/a%2Fb"} {
		advice := regexp.MustCompile(`use (/v1/[^"]+)`).FindStringSubmatch(get(path))
		if advice == nil || !strings.Contains(get(advice[1]), `"key":"a/b"`) {
			t.Errorf("%s: %s", path, get(path))
		}
	}

	send := func(frame string) string {
		url := strings.Replace(server, "http", "ws", 1) + "/v1/rooms/shop/socket"
		socket, resp, err := websocket.DefaultDialer.DialContext(t.Context(), url, nil)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		defer socket.Close()
		_ = socket.WriteMessage(websocket.TextMessage, []byte(frame))
		_, reply, err := socket.ReadMessage()
		if err != nil {
			return err.Error()
		}
		return strings.ReplaceAll(string(reply), `\"`, `"`)
	}
	for _, frame := range []string{`hi`, `{}`, `{"id":1}`, `{"id":1,"do":"hello"}`, `{"id":1,"do":"hello","v":1,"watch":["k"]}`} {
		advice := regexp.MustCompile(`send (\{.*\]\})`).FindStringSubmatch(send(frame))
		if advice == nil || !strings.Contains(send(advice[1]), `"ok"`) {
			t.Errorf("%s: %s", frame, send(frame))
		}
	}
}
