package e2e

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"conclave/client"
	"conclave/client/wire"
	"conclave/internal/tier"
)

// One request removes 1,000 members, each of whom has a peer that watches the posts. Every socket must close as
// removed. The latency of a quiet room in the next second is judged like that beside a hostile load: only with FACTOR.
// ROUNDS repeats it.
func TestG12_faults_of_removing_a_thousand_members(t *testing.T) {
	tier.Long(t)
	tier.Exhaustive(t)
	tier.Alone(t)
	const members = 1000
	c, keys := prepareCluster(t, 3), testKeys(t)
	for _, n := range c.nodes {
		n.token = client.StaticToken(signed(t, keys, "test", "operator", time.Hour))
	}
	c.found("--auth", "jwt", "--keys", keys, "--address-share", "100")
	ctx, config := t.Context(), client.Config{Servers: []string{c.nodes[0].url()}, Token: c.nodes[0].token}
	backend, err := client.NewHTTP(config)
	if err != nil {
		t.Fatal(err)
	}
	defer backend.Close()
	sockets, err := client.Dial(ctx, config)
	if err != nil {
		t.Fatal(err)
	}
	defer sockets.Close()
	honest, err := sockets.Join(ctx, "honest", client.JoinOptions{})
	if err != nil {
		t.Fatal(err)
	}
	policy := map[string]any{"profile": "large", "roles": map[string]any{
		"guest": map[string]any{"member": "member/$user", "join": true, "peers": true, "read": true},
	}}
	if _, err := backend.SetPolicy(ctx, "club", policy, nil); err != nil {
		t.Fatal(err)
	}
	list := map[string]any{}
	for i := range members {
		list[fmt.Sprint("member/user", i)] = 1
	}
	var quiet, loaded latencies
	for range rounds(t, 1) {
		if _, err := backend.OpenRoom(ctx, "club", client.Lasting(), client.Content("default", list)); err != nil {
			t.Fatal(err)
		}
		var closed sync.WaitGroup
		for i := range members {
			ws := joinClub(t, c.nodes[i%3], signed(t, keys, fmt.Sprint("user", i), "guest", time.Hour))
			closed.Go(func() {
				defer ws.Close()
				var err error
				for err == nil {
					_, _, err = ws.NextReader()
				}
				if !websocket.IsCloseError(err, wire.CloseRemoved) {
					t.Errorf("user%d: %v", i, err)
				}
			})
		}
		always := func() bool { return true }
		quiet = append(quiet, writesOf(t, honest, time.Second, always)...)
		before := cpuSeconds(c)
		closed.Go(func() {
			if _, err := backend.DeletePrefix(ctx, "club", "member/"); err != nil {
				t.Error(err)
			}
		})
		loaded = append(loaded, writesOf(t, honest, time.Second, always)...)
		closed.Wait()
		eventually(t, "all peers have left", func() bool {
			room, err := backend.Room(ctx, "club")
			return err == nil && room.Counts.Peers == 0
		})
		t.Logf("in that second, the three nodes took %.2f s of CPU time together", cpuSeconds(c)-before)
		if err := backend.EndRoom(ctx, "club"); err != nil {
			t.Fatal(err)
		}
	}
	slices.Sort(quiet)
	slices.Sort(loaded)
	ratio := float64(loaded.p(99)) / float64(quiet.p(99))
	t.Logf("p99 is %.1f times that of the quiet cluster\n  quiet:  %v\n  loaded: %v", ratio, quiet, loaded)
	if most := factor(t); most > 0 && ratio > most {
		t.Errorf("p99 is %v, more than %v times the quiet one", loaded.p(99), most)
	}
}

func cpuSeconds(c *testCluster) (sum float64) {
	for _, n := range c.nodes {
		sum += n.gauge("process_cpu_seconds_total")
	}
	return sum
}

// joinClub returns the socket of a new peer.
func joinClub(t *testing.T, n *testNode, token string) *websocket.Conn {
	t.Helper()
	ws, response, err := websocket.DefaultDialer.DialContext(t.Context(), "ws://"+n.http+"/v1/rooms/club/socket",
		http.Header{"Authorization": {"Bearer " + token}})
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	t.Cleanup(func() { ws.Close() })
	var welcome wire.Frame
	hello := wire.Hello{ID: 1, Do: "hello", V: wire.Version, Watch: []wire.Filter{{Keys: []string{"post/*"}}}}
	if err := cmp.Or(ws.SetReadDeadline(time.Now().Add(patience)), ws.WriteJSON(hello), ws.ReadJSON(&welcome)); err != nil || welcome.Error != nil {
		t.Fatalf("hello: %v, %v", err, welcome.Error)
	}
	return ws
}
