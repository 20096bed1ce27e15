package e2e

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"conclave/internal/tier"
)

// A web page whose name has been pointed to 127.0.0.1 can neither read, write nor
// change the cluster. The proxy of --http-advertise and --cors-origin can.
func TestRegression_DNSRebinding_of_a_running_node(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := prepareCluster(t, 1)
	c.found("--http-advertise", "rooms.example:443", "--cors-origin", "https://app.example")
	c.open("room")
	const member = `{"id":"n2","peer_addr":"127.0.0.1:1"}`
	ask := func(host, method, path, body string, headers ...string) (status int, answer string) {
		t.Helper()
		r, err := http.NewRequestWithContext(t.Context(), method, c.nodes[0].url()+path, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		r.Host = host
		r.Header.Set("Origin", "http://"+host)
		for i := 0; i < len(headers); i += 2 {
			r.Header.Set(headers[i], headers[i+1])
		}
		res, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer res.Body.Close()
		data, err := io.ReadAll(res.Body)
		if err != nil {
			t.Fatal(err)
		}
		return res.StatusCode, string(data)
	}
	const key = "/v1/rooms/room/stores/default/keys/k"
	for _, r := range []struct{ method, path, body string }{
		{"GET", "/metrics", ""}, {"PUT", key, "1"}, {"POST", "/v1/cluster/members", member}, {"GET", "/v1/rooms/room/events", ""},
	} {
		if status, answer := ask("evil.example:7400", r.method, r.path, r.body); status != 403 || !strings.Contains(answer, "--http-advertise") {
			t.Errorf("%s %s: got %d %s", r.method, r.path, status, answer)
		}
	}
	socket := []string{"Connection", "Upgrade", "Upgrade", "websocket", "Sec-WebSocket-Version", "13", "Sec-WebSocket-Key", "dGhlIHNhbXBsZSBub25jZQ=="}
	if status, answer := ask("evil.example:7400", "GET", "/v1/rooms/room/socket", "", socket...); status != 403 {
		t.Errorf("socket: got %d %s", status, answer)
	}
	for _, host := range []string{"rooms.example", "app.example", c.nodes[0].http} {
		if status, answer := ask(host, "PUT", key, "1"); status/100 != 2 {
			t.Errorf("%s: got %d %s", host, status, answer)
		}
	}
}
