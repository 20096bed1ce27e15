package api

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"conclave/api/internal/service"
	"conclave/client/wire"
	"conclave/cluster"
	"conclave/cluster/sim"
	"conclave/fsm"
	"conclave/internal/memnet"
)

// serverOf serves a node of a simulated cluster.
func serverOf(t *testing.T, cfg Config, n *cluster.Node) *testServer {
	s := &testServer{Server: New(forTest(t, cfg), service.NodeOf(n)), t: t}
	s.http = startHTTP(t, s.Server)
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_ = s.Close(ctx) // a killed node detaches no peers
		s.http.Close()
	})
	return s
}

// A restarted node without a majority has an empty view. It must refuse nothing for good that the cluster would accept.
func TestG14_ANodeThatHasJustStartedRefusesNothingForGood(t *testing.T) {
	memnet.Bubble(t, testG14_ANodeThatHasJustStartedRefusesNothingForGood)
}

func testG14_ANodeThatHasJustStartedRefusesNothingForGood(t *testing.T) {
	keys := newKeyFile(t)
	cfg := unhurried()
	cfg.Auth, cfg.WebhookSecret = keys.Verifier, anyWebhookKey
	c := sim.NewCluster(t, 3)
	s := serverOf(t, cfg, c.Node(0))
	s.setPolicy(keys, `{"roles":{"teacher":{"all":true}}}`) // a role that the default policy does not have
	teacher := keys.as("ada", "teacher")
	peer := s.joinOverHTTP(teacher...)
	for i := range 3 {
		c.Kill(i)
	}
	c.Restart(0)
	s = serverOf(t, cfg, c.Node(0))
	if v := c.Node(0).View(); v.Session("r") != nil {
		t.Fatal("the node is not behind, so this test shows nothing")
	}

	var asking sync.WaitGroup
	ask := func(a roomRequest, headers ...string) {
		a.path = strings.Replace(a.path, ":peer", peer[1], 1)
		asking.Go(func() {
			if got, body := status(t, s.http, a, headers...); got >= 400 && got != 503 && got != 504 {
				t.Errorf("%v with %.30q: %d %s", a, headers, got, body)
			}
		})
	}
	for _, a := range roomRequests() {
		ask(a, keys.as("app", "server")...)
		ask(a, peer...)
		if rule, ok := routeRules[a.method+" "+strings.Replace(a.path, "/r/", "/:room/", 1)]; ok && a.headers == nil && slices.Contains(rule.who, "guest") {
			ask(a, teacher...)
		}
	}
	ask(roomRequest{"PUT", "/v1/rooms/r", `{"lasting":true}`, nil}, teacher...)
	ask(roomRequest{"PUT", "/v1/policy?rooms=x", `{"roles":{"guest":{"claim":"seat/*"}}}`, nil}, keys.operator()...)
	for name, rule := range routeRules {
		method, path, _ := strings.Cut(name, " ")
		if path = strings.Replace(cmp.Or(rule.path, path), ":id", "n1", 1); slices.Equal(rule.who, operators) && !strings.Contains(path, "/debug") {
			ask(roomRequest{method, path, rule.body, nil}, keys.operator()...)
		}
	}
	asking.Go(func() {
		if got, body := status(t, s.http, roomRequest{"GET", "/v1", "", nil}); got != http.StatusServiceUnavailable {
			t.Errorf("GET /v1: %d %s", got, body)
		}
	})
	asking.Go(func() { // as for a webhook of LiveKit
		system := fsm.Caller{Kind: fsm.CallerSystem}
		removal := &fsm.CallEvent{Kind: fsm.CallRemoved, At: 1, User: "ada", Connection: 1}
		r, err := c.Node(0).Do(t.Context(), &fsm.Command{Kind: fsm.CommandCall, Room: "r", Caller: system, Call: removal})
		if err == nil {
			t.Errorf("a removal: %+v", r.Refusal)
		}
	})
	s.sockets().dial("r").fails(wire.Unavailable, "hello", `"v":1,"lasting":true,`+keys.hello("app", "server"))
	asking.Wait()

	c.Restart(1)
	c.Await("a leader", func() bool { return len(c.Node(0).WhyNotReady()) == 0 })
	s.do("PUT", "/v1/rooms/r", `{"lasting":true}`, peer...).want(200)
	if got := s.do("GET", "/v1", "").want(200).body; !strings.Contains(got, `"lasting"`) {
		t.Errorf("got %s", got)
	}
}
