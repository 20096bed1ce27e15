package e2e

import (
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"conclave/client/wire"
)

func TestServe_tells_clients_its_ping_interval(t *testing.T) {
	t.Parallel()
	_, n := one(t, "--ping-interval", "30s", "--timeout", "200ms", "--tls", "off")
	n.start()
	eventually(t, "the node is ready", func() bool { return strings.Contains(n.log.String(), " ready\n") })
	ws, response, err := new(websocket.Dialer).DialContext(t.Context(), "ws://"+n.http+"/v1/rooms/quiz/socket", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	defer ws.Close()
	if err := ws.SetReadDeadline(time.Now().Add(patience)); err != nil {
		t.Fatal(err)
	}
	if err := ws.WriteMessage(websocket.TextMessage, []byte(`{"id":1,"do":"hello","v":1,"observe":true}`)); err != nil {
		t.Fatal(err)
	}
	var frame struct{ OK wire.Welcome }
	if err := ws.ReadJSON(&frame); err != nil || frame.OK.PingMs != 30_000 {
		t.Errorf("got ping_ms %d, %v; want 30000", frame.OK.PingMs, err)
	}
}
