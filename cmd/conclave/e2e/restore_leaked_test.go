package e2e

import (
	"net/http"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"conclave/client/wire"
	"conclave/internal/tier"
)

func TestRestore_a_leaked_keys_peer_cannot_resume(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	g := prepareGuarded(t)
	g.restart("--policy", g.in("policy.yaml"))
	hello := func(field string, value any) (wire.Welcome, *wire.Error) {
		ws, response, err := new(websocket.Dialer).DialContext(t.Context(), "ws://"+g.http+"/v1/rooms/r/socket", nil)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		t.Cleanup(func() { ws.Close() })
		var frame struct {
			OK    wire.Welcome
			Error *wire.Error
		}
		_ = ws.SetReadDeadline(time.Now().Add(patience)) // the read reports a closed connection
		_ = ws.WriteJSON(map[string]any{"id": 1, "do": "hello", "v": 1, field: value})
		if err := ws.ReadJSON(&frame); err != nil {
			t.Fatal(err)
		}
		return frame.OK, frame.Error
	}
	peers := map[string]wire.Resume{}
	for _, key := range []string{"app", "app-2"} {
		w, err := hello("token", g.sign(key, "guest"))
		if err != nil {
			t.Fatal(err)
		}
		peers[key] = wire.Resume{Session: *w.Session, Peer: w.Peer, Key: w.ResumeKey}
	}
	g.says(g.sign("ops", "operator"), `peers +2`, "snapshot", "save", g.in("before.backup"))
	g.kill()
	saveFile(t, g.in("leaked-keys"), "\ufeffapp\r\n")
	g.args = append(g.args, "--data", g.in("restored"), "--restore", g.in("before.backup"))
	g.start()
	g.ready()
	if w, err := hello("resume", peers["app"]); err == nil {
		t.Errorf("the leaked key's peer got %+v", w)
	}
	if w, err := hello("resume", peers["app-2"]); !w.PeerResumed {
		t.Errorf("the other key's peer got %+v, %v", w, err)
	}
	if g.logged("revoked a key that is listed") {
		t.Error("the key was valid until the first check of the running node")
	}
}

func TestStatus_names_a_key_in_the_keys_file_that_is_revoked_for_good(t *testing.T) {
	t.Parallel()
	g := prepareGuarded(t)
	g.restart("--policy", g.in("policy.yaml"))
	operator := g.sign("ops", "operator")
	g.says(operator, "revoked", "policy", "revoke", "--key", "app-2", "--leaked")
	g.says(operator, "the key app-2 .*revoked for good.*policy unrevoke --key app-2", "cluster", "status")
	eventually(t, "/statusz is 200, because this is only advice", func() bool {
		request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, g.url()+"/statusz", nil)
		response, err := http.DefaultClient.Do(request)
		return err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusOK
	})
}
