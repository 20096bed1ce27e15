package api

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"conclave/access/token"
	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/api/internal/web"
	"conclave/client/wire"
	"conclave/internal/memnet"
	"conclave/internal/tier"
)

// roomRequest is a request to a route of the room r. Its path and headers may have :peer.
type roomRequest struct {
	method, path, body string
	headers            []string
}

// roomRequests has a request for each route of a room, and for each option that only backends may use.
func roomRequests() []roomRequest {
	all := []roomRequest{
		{"GET", "/v1/rooms/r/peers?who=true", "", nil},
		{"GET", "/v1/rooms/r/peers/:peer?who=true", "", nil},
		{"GET", "/v1/rooms/r/locks?who=true", "", nil},
		{"GET", "/v1/rooms/r/history?all=true", "", nil},
		{"PUT", keys0, "1", []string{web.HeaderAudit, "note"}},
		{"POST", "/v1/rooms/r/messages", `{"topic":"t","data":1,"ephemeral":true}`, []string{web.HeaderAudit, "note"}},
		{"PUT", "/v1/rooms/r", `{"lasting":true,"silence_ms":0}`, nil},
		{"PUT", "/v1/rooms/r", `{"profile":"large"}`, nil},
		{"PATCH", "/v1/rooms/r/peers/:peer", `{"name":"x"}`, nil},
	}
	names := strings.NewReplacer(":room", "r", ":store", "default", ":key", "k", ":user", "nobody", ":id", "h_s1_1")
	for _, name := range slices.Sorted(maps.Keys(routeRules)) {
		rule := routeRules[name]
		method, path, _ := strings.Cut(name, " ")
		if path = names.Replace(cmp.Or(rule.path, path)); strings.HasPrefix(path+"/", "/v1/rooms/r/") && len(rule.who) > 0 {
			all = append(all, roomRequest{method, path, rule.body, nil})
		}
	}
	return all
}

// status sends a request, and returns its status with the body of an error. It does not read an event stream.
func status(t testing.TB, h *httptest.Server, a roomRequest, headers ...string) (int, string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, a.method, h.URL+a.path, strings.NewReader(a.body))
	if err != nil {
		t.Fatal(err)
	}
	for pair := range slices.Chunk(slices.Concat(a.headers, headers), 2) {
		if req.Header.Add(pair[0], pair[1]); pair[0] == "Host" {
			req.Host = pair[1]
		}
	}
	res, err := h.Client().Do(req)
	if err != nil {
		t.Errorf("%v: %v", a, err)
		return 0, ""
	}
	defer res.Body.Close()
	if res.StatusCode < 400 {
		return res.StatusCode, ""
	}
	body, _ := io.ReadAll(res.Body)
	return res.StatusCode, string(body)
}

// joinOverHTTP makes a peer of the room r, and returns the headers with which it acts.
func (s *testServer) joinOverHTTP(headers ...string) []string {
	s.t.Helper()
	r := s.do("POST", "/v1/rooms/r/peers", `{"ttl_ms":3600000}`, headers...).want(201)
	return []string{protocol.HeaderPeer, r.text("peer"), protocol.HeaderPeerKey, r.text("resume_key")}
}

// A valid peer key decides alone: each route answers as it does without the token, whatever the token is. With a wrong
// key nothing succeeds.
func TestG13_EachPairOfTokenAndPeer(t *testing.T) {
	tier.LongWithRace(t)
	memnet.Bubble(t, testG13_EachPairOfTokenAndPeer)
}

func testG13_EachPairOfTokenAndPeer(t *testing.T) {
	keys := newKeyFile(t)
	cfg := unhurried()
	cfg.Auth, cfg.TokenWritesBurst = keys.Verifier, limit.MaxTokenWrites
	s := newTestServer(t, cfg)
	tokens := strangers(keys)
	for _, role := range roles {
		tokens[role] = keys.of("bob", role)
		tokens[role+" of another tenant"] = keys.token(token.Claims{User: "bob", Role: role, Rooms: []string{"other"}})
	}
	tokens["revoked server"] = keys.of("gone", "server")
	s.do("POST", "/v1/policy/revoke", `{"user":"gone"}`, keys.operator()...).want(200)
	backend := keys.as("app", "server")
	for _, role := range peersOnly {
		own := keys.as("ada", role)
		for _, a := range roomRequests() {
			a.body = strings.Replace(a.body, `,"owner":"o"`, "", 1) // a peer names no owner
			var peer []string
			var other string
			ask := func(wrongKey bool, text string) (int, string) {
				if peer == nil { // the same state for each request
					s.do("DELETE", "/v1/rooms/r", "", backend...)
					other, peer = s.furnish(), s.joinOverHTTP(own...)
				}
				now, headers, before := a, slices.Clone(peer), s.store.View().Rev()
				if now.path = strings.Replace(a.path, ":peer", other, 1); wrongKey {
					headers[3] = "wrong"
				}
				got, body := status(t, s.http, now, append(headers, "Authorization", "Bearer "+text)...)
				if s.store.View().Rev() != before {
					peer = nil
				}
				return got, body
			}
			want, _ := ask(false, "")
			for name, text := range tokens {
				if got, body := ask(false, text); got != want {
					t.Errorf("%v by a %s with the token %q: %d %s, but %d without it", a, role, name, got, body, want)
				}
				if role != "guest" {
					continue
				}
				if got, body := ask(true, text); got != http.StatusUnauthorized && got != http.StatusForbidden {
					t.Errorf("%v with a wrong key and the token %q: %d %s", a, name, got, body)
				}
			}
			forBackends := len(a.headers) > 0 || strings.Contains(a.path+a.body, "who=") ||
				strings.Contains(a.path, "/history") || strings.Contains(a.path, "/results") || strings.Contains(a.body, "silence")
			if forBackends && (want == http.StatusForbidden) == (role == "server") {
				t.Errorf("%v by a %s: %d", a, role, want)
			}
		}
	}
}

func TestG13_ARevokedTokenIsIgnoredBesideAResumeKey(t *testing.T) {
	memnet.Bubble(t, testG13_ARevokedTokenIsIgnoredBesideAResumeKey)
}

func testG13_ARevokedTokenIsIgnoredBesideAResumeKey(t *testing.T) {
	s, keys := newGuarded(t)
	first := s.sockets().join("r", keys.hello("ada", "guest"))
	revoked := keys.hello("gone", "server")
	s.do("POST", "/v1/policy/revoke", `{"user":"gone"}`, keys.operator()...).want(200)
	if again := s.sockets().join("r", revoked+","+first.resuming()); again.hello.Peer != first.hello.Peer {
		t.Errorf("got %+v", again.hello)
	}
}

func TestAdminHandler_TrustsNoAddress(t *testing.T) {
	memnet.Bubble(t, testAdminHandler_TrustsNoAddress)
}

func testAdminHandler_TrustsNoAddress(t *testing.T) {
	const app = "https://app.example"
	admin := func(auth service.Authenticator) *httptest.Server {
		s := newTestServer(t, Config{Admin: true, Auth: auth, Origins: []string{app}, Dev: true, Hosts: []string{"n1.internal"}})
		h := s.startAdminHTTP()
		t.Cleanup(h.Close)
		return h
	}
	h := admin(strict{})
	asks := []roomRequest{
		{"GET", "/v1/cluster/snapshot", "", nil},
		{"GET", "/v1/webhooks", "", nil},
		{"PUT", "/v1/rooms/r", "{}", nil},
		{"GET", "/v1/rooms/r/history", "", nil},
		{"GET", "/v1/caller", "", nil},
	}
	for _, a := range asks {
		for _, headers := range [][]string{nil, {"Origin", h.URL}, {"Origin", app}, {"X-Forwarded-For", "192.0.2.1"}} {
			if got, body := status(t, h, a, headers...); got != http.StatusUnauthorized {
				t.Errorf("%v with %v: %d %s", a, headers, got, body)
			}
		}
	}
	page := &socketServer{t: t, http: h}
	page.dialWith("r", nil, nil).fails(wire.Unauthenticated, "hello", `"v":1`)

	h = admin(nil) // without tokens, pages get the rooms and nothing else
	for i, want := range []int{403, 403, 201} {
		if got, body := status(t, h, asks[i], "Origin", app); got != want {
			t.Errorf("%v without tokens: %d %s", asks[i], got, body)
		}
	}
	if got, body := status(t, h, asks[1], "Origin", app, "Sec-Fetch-Site", "same-origin"); got != http.StatusOK {
		t.Errorf("the console behind a proxy: %d %s", got, body)
	}
}

func TestBy_TellsAGuestOverHTTPFromABackend(t *testing.T) {
	memnet.Bubble(t, testBy_TellsAGuestOverHTTPFromABackend)
}

func testBy_TellsAGuestOverHTTPFromABackend(t *testing.T) {
	s, keys := newGuarded(t)
	host := s.sockets().join("r", keys.hello("eve", "host")+`,"watch":[{}]`)
	host.snapshot(1)
	for _, role := range []string{"guest", "server"} {
		want := fmt.Sprintf(`"by":{"kind":"server","user":"ada","role":%q}`, role)
		s.do("PUT", keys0, "1", keys.as("ada", role)...)
		if got := s.do("GET", keys0, "", keys.as("ada", role)...).body; !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
		host.nextEvents()
		s.do("POST", "/v1/rooms/r/messages", `{"topic":"t","data":1}`, keys.as("ada", role)...).want(200)
		if e := host.nextEvents().Events[0]; e.From == nil || e.From.Role != role {
			t.Errorf("a message of a %s: got %+v", role, e.From)
		}
		s.do("POST", "/v1/rooms/r/messages", `{"topic":"t","data":1,"ephemeral":true}`, keys.as("ada", role)...).want(200)
		if f := host.next(); len(f.Ephemeral) != 1 || f.Ephemeral[0].From.Role != role {
			t.Errorf("an ephemeral message of a %s: got %+v", role, f)
		}
	}
}
