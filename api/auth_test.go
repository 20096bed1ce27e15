package api

import (
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"conclave/access/token"
	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/api/internal/watch"
	"conclave/client/wire"
	"conclave/fsm"
	"conclave/internal/memnet"
)

// keyFile is a keys file with a Verifier, whose clock the test sets, and makes tokens.
type keyFile struct {
	*token.Verifier
	t     testing.TB
	path  string
	later atomic.Int64 // a time.Duration
}

const (
	acmeSecret  = "the secret of acme, 32 bytes or more"
	otherSecret = "the secret of somebody else, who has no key"

	liveKitSecret = "the secret of LiveKit, 32 bytes or more"
)

func newKeyFile(t testing.TB) *keyFile {
	t.Helper()
	f := &keyFile{t: t, path: writeKeys(t, acmeSecret)}
	var err error
	if f.Verifier, err = token.Open(f.path, token.Options{Now: f.now}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(f.Close)
	return f
}

// now begins with the clock of a testStore.
func (f *keyFile) now() time.Time { return wallStart.Add(time.Duration(f.later.Load())) }

// writeKeys writes a keys file with the keys acme and ops, one of LiveKit, and one for webhooks.
func writeKeys(t testing.TB, secret string) (path string) {
	t.Helper()
	dir := t.TempDir()
	path = filepath.Join(dir, "keys.yaml")
	for name, text := range map[string]string{
		"acme.secret": secret, "ops.secret": "the secret of the operators, 32 bytes or more",
		"livekit.secret": liveKitSecret, "results.secret": token.WebhookPrefix + strings.Repeat("A", 32),
		"keys.yaml": `keys:
  - {id: acme, secret_file: acme.secret}
  - {id: ops, secret_file: ops.secret, roles: [operator]}
  - {id: APIcall, secret_file: livekit.secret, format: livekit}
  - {id: results, secret_file: results.secret}
`,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return path
}

// token signs a token with the key acme, or with the operators' key for one of them. It is valid for an hour.
func (f *keyFile) token(c token.Claims) string { return f.signedWith(f.path, c) }

func (f *keyFile) signedWith(path string, c token.Claims) string {
	f.t.Helper()
	key := "acme"
	if c.Role == "operator" {
		key = "ops"
	}
	if c.Lifetime == 0 {
		c.Lifetime = time.Hour
	}
	text, err := token.Sign(path, key, "", c, token.Options{Now: f.now})
	if err != nil {
		f.t.Fatal(err)
	}
	return text
}

// of makes a token for a user with a role, in the room r.
func (f *keyFile) of(user, role string) string {
	f.t.Helper()
	return f.token(token.Claims{User: user, Role: role, Rooms: []string{"r"}})
}

// as is the header with such a token, for testServer.do.
func (f *keyFile) as(user, role string) []string {
	f.t.Helper()
	return []string{"Authorization", "Bearer " + f.of(user, role)}
}

// operator is the header of an operator.
func (f *keyFile) operator() []string {
	f.t.Helper()
	return []string{"Authorization", "Bearer " + f.token(token.Claims{User: "eve", Role: "operator", Rooms: []string{"*"}})}
}

// hello are the members of a hello with a token.
func (f *keyFile) hello(user, role string) string {
	f.t.Helper()
	return fmt.Sprintf(`"token":%q`, f.of(user, role))
}

// newGuarded starts a server that wants tokens.
func newGuarded(t testing.TB) (*testServer, *keyFile) {
	t.Helper()
	keys := newKeyFile(t)
	cfg := unhurried()
	cfg.Auth, cfg.WebhookSecret = keys.Verifier, keys.WebhookSecret
	return newTestServer(t, cfg), keys
}

func (s *testServer) setPolicy(keys *keyFile, policy string) {
	s.t.Helper()
	s.do("PUT", "/v1/policy?rooms=*", policy, keys.operator()...).want(200)
}

// The end of a token bounds joining, not staying.
func TestG13_ATokenCountsForJoining(t *testing.T) {
	memnet.Bubble(t, testG13_ATokenCountsForJoining)
}

func testG13_ATokenCountsForJoining(t *testing.T) {
	s, keys := newGuarded(t)
	sockets := s.sockets()
	short := fmt.Sprintf(`"token":%q`, keys.token(token.Claims{User: "ada", Role: "guest", Rooms: []string{"r"}, Lifetime: 5 * time.Second}))
	c := sockets.join("r", short)
	keys.later.Store(int64(2 * time.Minute))
	c.must(nil, "put", `"key":"k","value":1`)
	for name, members := range map[string]string{"no token": "", "an expired token": short + ","} {
		c = sockets.join("r", members+c.resuming())
		if !c.hello.PeerResumed {
			t.Errorf("with %s the peer was not resumed", name)
		}
		c.must(nil, "put", `"key":"k","value":2`)
	}
	late := sockets.dial("r")
	if e := late.fails(wire.Unauthenticated, "hello", `"v":1,`+short); e.Details["reason"] != "expired" {
		t.Errorf("got %v, want the reason expired", e)
	}
	late.sendHello(keys.hello("ada", "guest")) // on the same connection
	late.must(nil, "put", `"key":"k","value":3`)
}

// Without a valid token, hello says nothing about a room, and the socket is closed soon.
func TestG13_StrangersLearnNothing(t *testing.T) { memnet.Bubble(t, testG13_StrangersLearnNothing) }

func testG13_StrangersLearnNothing(t *testing.T) {
	keys := newKeyFile(t)
	s := newSocketServer(t, Config{Auth: keys.Verifier, Pace: protocol.Pace{Greeting: 2 * time.Second}})
	c := s.join("r", keys.hello("ada", "guest"))
	for room, resume := range map[string]string{
		"r":    fmt.Sprintf(`"resume":{"session":%q,"peer":%q,"key":"wrong"}`, c.hello.Session, c.hello.Peer),
		"none": fmt.Sprintf(`"resume":{"session":%q,"peer":%q,"key":"wrong"}`, c.hello.Session, c.hello.Peer),
		"r2":   `"observe":true`,
	} {
		stranger := s.dial(room)
		first := stranger.fails(wire.Unauthenticated, "hello", `"v":1,`+resume)
		if first.Details["reason"] != "missing" || len(first.Details) != 1 {
			t.Errorf("%s: got %+v", room, first)
		}
		stranger.fails(wire.BadRequest, "get", `"key":"k"`)
		if room == "r2" {
			s.wantClose(stranger, wire.CloseUnauthenticated)
		} else {
			s.wantClose(stranger, wire.CloseSlow) // it may be a client that is still fetching its token
		}
	}
	if e := s.dial("other").fails(wire.Forbidden, "hello", `"v":1,`+keys.hello("ada", "guest")); e.Details["action"] != "room" {
		t.Errorf("a token for another room: %+v", e)
	}
	web := s.overHTTP()
	for _, room := range []string{"r", "none"} {
		got := web.do("GET", "/v1/rooms/"+room+"/peers", "", "Conclave-Peer", c.hello.Peer, "Conclave-Peer-Key", "wrong")
		if got.refused("unauthenticated")["reason"] != "missing" || got.header.Get("WWW-Authenticate") == "" {
			t.Errorf("%s: got %s", room, got.body)
		}
	}
}

// A peer is who its token says, and nobody can change that.
func TestG13_TheTokenSaysWhoAPeerIs(t *testing.T) {
	memnet.Bubble(t, testG13_TheTokenSaysWhoAPeerIs)
}

func testG13_TheTokenSaysWhoAPeerIs(t *testing.T) {
	s, keys := newGuarded(t)
	c := s.sockets().join("r", fmt.Sprintf(`"token":%q,"name":"Eve","ref":"boss","data":1`, keys.token(token.Claims{
		User: "ada", Role: "guest", Rooms: []string{"r*"}, Name: "Ada", Ref: "u7",
	})))
	p := s.store.View().Session("r").Peer(c.hello.Peer)
	if p.User != "ada" || p.Role != "guest" || p.Name != "Ada" || p.Ref != "u7" {
		t.Errorf("got %+v", p)
	}
	c.fails(wire.Forbidden, "set_self", `"ref":"boss"`)
	c.fails(wire.Forbidden, "set_self", `"name":"Eve"`)
	c.must(nil, "set_self", `"data":2`)

	// Over HTTP, the peer's key is enough.
	as := []string{"Conclave-Peer", c.hello.Peer, "Conclave-Peer-Key", c.hello.ResumeKey}
	s.do("PUT", keys0, "1", as...).want(201)
	s.do("DELETE", "/v1/rooms/r", "", as...).refused("forbidden")
	made := s.do("POST", "/v1/rooms/r/peers", `{"ttl_ms":60000,"ref":"boss"}`, as...).want(201)
	if p := s.store.View().Session("r").Peer(made.text("peer")); p.User != "ada" || p.Role != "guest" || p.Ref != "u7" {
		t.Errorf("a peer has made %+v", p)
	}
	s.do("DELETE", "/v1/rooms/r", "", "Conclave-Peer", made.text("peer"), "Conclave-Peer-Key", made.text("resume_key")).refused("forbidden")
	if got := s.do("GET", keys0, "", as...).want(200).members()["by"].(map[string]any); got["user"] != "ada" || got["ref"] != "u7" {
		t.Errorf("the author is %v", got)
	}

	// Messages find users.
	bob := s.sockets().join("r", keys.hello("bob", "guest")+`,"watch":[{"types":["message"]}]`)
	bob.snapshot(1)
	c.must(nil, "send", `"topic":"chat","data":"for others","to":{"users":["eve"]}`)
	c.must(nil, "send", `"topic":"chat","data":"for bob","to":{"users":["bob"]}`)
	if f := bob.nextEvents(); len(f.Events) != 1 || string(f.Events[0].Data) != `"for bob"` {
		t.Errorf("bob got %s", f.raw)
	}
}

const keys0 = "/v1/rooms/r/stores/default/keys/k"

// auth replaces role and variables in place; it cannot make somebody else of a peer.
func TestG13_AnotherTokenOfTheSameUser(t *testing.T) {
	memnet.Bubble(t, testG13_AnotherTokenOfTheSameUser)
}

func testG13_AnotherTokenOfTheSameUser(t *testing.T) {
	s, keys := newGuarded(t)
	c := s.sockets().join("r", keys.hello("ada", "guest"))
	host := s.sockets().join("r", keys.hello("eve", "host")+`,"watch":[{"types":["peer"]}]`)
	host.snapshot(1)
	c.fails(wire.Forbidden, "remove_peer", fmt.Sprintf(`"peer":%q`, host.hello.Peer))
	c.fails(wire.Forbidden, "auth", keys.hello("eve", "host"))
	c.fails(wire.Unauthenticated, "auth", `"token":"x"`)
	var got struct{ Role string }
	if c.must(&got, "auth", keys.hello("ada", "host")); got.Role != "host" {
		t.Errorf("the role is %q", got.Role)
	}
	if f := host.nextEvents(); f.Events[0].State != "updated" || f.Events[0].Peer.Role != "host" {
		t.Errorf("others see %s", f.raw)
	}
	c.must(nil, "remove_peer", fmt.Sprintf(`"peer":%q`, host.hello.Peer))
	s.sockets().wantClose(host, wire.CloseRemoved)
}

// A removed user cannot come back with the same token until somebody allows it.
func TestG13_ARemovedUserStaysOut(t *testing.T) { memnet.Bubble(t, testG13_ARemovedUserStaysOut) }

func testG13_ARemovedUserStaysOut(t *testing.T) {
	s, keys := newGuarded(t)
	sockets := s.sockets()
	host := sockets.join("r", keys.hello("eve", "host"))
	first, second := sockets.join("r", keys.hello("ada", "guest")), sockets.join("r", keys.hello("ada", "guest")+`,"watch":[{}]`)
	host.must(nil, "remove_peer", fmt.Sprintf(`"peer":%q`, first.hello.Peer))
	sockets.wantClose(first, wire.CloseRemoved)
	sockets.wantClose(second, wire.CloseRemoved)
	again := sockets.dial("r")
	if e := again.fails(wire.Forbidden, "hello", `"v":1,`+keys.hello("ada", "guest")); e.Details["reason"] != "barred" {
		t.Errorf("got %+v", e)
	}
	sockets.wantClose(again, wire.CloseRemoved)
	s.do("GET", keys0, "", keys.as("ada", "guest")...).refused("forbidden")
	s.do("DELETE", "/v1/rooms/r/barred/ada", "", keys.as("bob", "guest")...).refused("forbidden")
	s.do("DELETE", "/v1/rooms/r/barred/ada", "", keys.as("eve", "host")...).want(200)
	ada := sockets.join("r", keys.hello("ada", "guest"))
	host.must(nil, "remove_peer", fmt.Sprintf(`"peer":%q,"bar":false`, ada.hello.Peer)) // only disconnects
	sockets.wantClose(ada, wire.CloseRemoved)
	sockets.join("r", keys.hello("ada", "guest"))
}

// Revoked tokens count for nothing, and the connections that came with them are closed. Newer ones are valid.
func TestG13_RevokedTokens(t *testing.T) { memnet.Bubble(t, testG13_RevokedTokens) }

func testG13_RevokedTokens(t *testing.T) {
	s, keys := newGuarded(t)
	sockets := s.sockets()
	old := keys.hello("ada", "guest")
	idle, bob := sockets.join("r", old), sockets.join("r", keys.hello("bob", "guest"))
	observer := sockets.join("r", fmt.Sprintf(`"observe":true,"token":%q,"watch":[{}]`, keys.of("ada", "viewer")))
	s.do("POST", "/v1/policy/revoke", `{"user":"ada"}`, keys.as("eve", "host")...).refused("forbidden")
	s.do("POST", "/v1/policy/revoke", `{"user":"ada","key":"acme","leaked":true}`, keys.operator()...).refused("bad_request")
	s.do("POST", "/v1/policy/revoke", `{"user":"ada"}`, keys.operator()...).want(200)
	sockets.wantClose(idle, wire.CloseUnauthenticated)
	sockets.wantClose(observer, wire.CloseUnauthenticated)
	bob.must(nil, "put", `"key":"k","value":1`)
	for _, members := range []string{old, idle.resuming()} {
		if e := sockets.dial("r").fails(wire.Unauthenticated, "hello", `"v":1,`+members); e.Details["reason"] != "revoked" {
			t.Errorf("got %+v", e)
		}
	}
	keys.later.Store(int64(5 * time.Second))
	sockets.join("r", keys.hello("ada", "guest"))
}

// An observer that reads slowly does not see what was written after its user got another role.
func TestG13_ASlowObserverLosesItsRightsAtOnce(t *testing.T) {
	memnet.Bubble(t, testG13_ASlowObserverLosesItsRightsAtOnce)
}

func testG13_ASlowObserverLosesItsRightsAtOnce(t *testing.T) {
	s, keys := newGuarded(t)
	s.setPolicy(keys, `{"roles":{"host":{"all":true},"guest":{"join":true,"observe":true,"read":true},"out":{"join":true,"observe":true}}}`)
	host, ada := s.sockets().join("r", keys.hello("eve", "host")), s.sockets().join("r", keys.hello("ada", "guest"))
	host.must(nil, "put", `"key":"k","value":"open"`)
	id, err := keys.Verify(t.Context(), keys.of("ada", "guest"))
	if err != nil {
		t.Fatal(err)
	}
	var got frames
	st := s.hub.NewStream("r", &got, new(watch.Inbox), s.limits.RemoteOf(new(http.Request)), service.CallerWith(id, netip.Addr{}))
	defer st.Watch(nil)
	fs, bad := parseFilters(t, `[{}]`)
	if bad != nil {
		t.Fatal(bad)
	}
	if err := st.Add(fs, 1, func(*fsm.View, *fsm.Session) error { return nil }); err != nil {
		t.Fatal(err)
	}
	s.do("PATCH", "/v1/rooms/r/peers/"+ada.hello.Peer, `{"role":"out"}`, keys.as("eve", "host")...).want(200)
	host.must(nil, "put", `"key":"k","value":"secret"`)
	if _, _, err := st.Follow(); err != nil {
		t.Fatal(err)
	}
	if all := strings.Join(got, "\n"); !strings.Contains(all, "open") || !strings.Contains(all, `{"reset":"policy"}`) ||
		strings.Contains(all, "secret") {
		t.Errorf("got %s", all)
	}
}

// An observer that comes back may see more than before: then the events since are not enough.
func TestG13_AnObserverWithANewRoleGetsASnapshot(t *testing.T) {
	memnet.Bubble(t, testG13_AnObserverWithANewRoleGetsASnapshot)
}

func testG13_AnObserverWithANewRoleGetsASnapshot(t *testing.T) {
	s, keys := newGuarded(t)
	s.setPolicy(keys, `{"roles":{"host":{"all":true},"guest":{"join":true,"observe":true,"read":true},"out":{"join":true,"observe":true}}}`)
	host, ada := s.sockets().join("r", keys.hello("eve", "host")), s.sockets().join("r", keys.hello("ada", "out"))
	host.must(nil, "put", `"key":"k","value":"open"`)
	watch := `"observe":true,"watch":[{}],` + keys.hello("ada", "out")
	first := s.sockets().join("r", watch)
	again := fmt.Sprintf(`%s,"resume":{"session":%q,"rev":%d}`, watch, host.hello.Session, first.hello.Rev)
	if c := s.sockets().join("r", again); !c.hello.StreamResumed {
		t.Error("with the same role, the stream was not resumed")
	}
	s.do("PATCH", "/v1/rooms/r/peers/"+ada.hello.Peer, `{"role":"guest"}`, keys.as("eve", "host")...).want(200)
	if c := s.sockets().join("r", again); c.hello.StreamResumed {
		t.Error("the stream was resumed, without what the observer could not see before")
	}
}

// A watcher gets the events of a key as long as it may read it. Then it gets a reset, and what is left.
func TestG13_WatchersSeeWhatTheyMayRead(t *testing.T) {
	memnet.Bubble(t, testG13_WatchersSeeWhatTheyMayRead)
}

func testG13_WatchersSeeWhatTheyMayRead(t *testing.T) {
	s, keys := newGuarded(t)
	sockets := s.sockets()
	const policy = `{"roles":{"host":{"all":true},"guest":{"join":true,"read":["chat/*"%s],"write":"hand/$peer","receive":"news"},"viewer":{"observe":true,"read":"chat/*"},"nobody":{"read":true}}}`
	s.setPolicy(keys, fmt.Sprintf(policy, `,"board"`))
	host := sockets.join("r", keys.hello("eve", "host"))
	host.must(nil, "put", `"key":"board","value":1`)
	host.must(nil, "put", `"key":"secret","value":1`)
	host.must(nil, "put", `"store":"hidden","key":"secret","value":1`)
	host.must(nil, "acquire", `"key":"vault"`)

	c := sockets.join("r", keys.hello("ada", "guest")+`,"watch":[{}]`)
	snap, _ := c.snapshot(1)
	if len(snap.Stores) != 1 || len(snap.Stores["default"]) != 1 || len(snap.Peers) != 1 || snap.Peers[0].Peer != c.hello.Peer || len(snap.Locks) != 0 {
		t.Errorf("the snapshot shows %+v", snap)
	}
	sockets.dial("r").fails(wire.Forbidden, "hello", `"v":1,`+keys.hello("ada", "guest")+`,"watch":[{"keys":["secret"]}]`)
	c.fails(wire.Forbidden, "watch", `"watch":[{"keys":["secret"]}]`)
	c.fails(wire.Forbidden, "watch", `"watch":[{"topics":["chat"]}]`)
	c.fails(wire.Forbidden, "get", `"key":"secret"`)
	c.fails(wire.Forbidden, "locks", `"key":"vault"`)
	c.fails(wire.Forbidden, "validate", `"key":"secret","fence":1`)
	for do, want := range map[string]int{"list": 1, "locks": 0, "peers": 1} {
		var got struct{ Entries, Locks, Peers []any }
		if c.must(&got, do, ""); len(got.Entries)+len(got.Locks)+len(got.Peers) != want {
			t.Errorf("%s shows %+v", do, got)
		}
	}
	host.must(nil, "put", `"key":"secret","value":2`)
	host.must(nil, "put", `"key":"board","value":2`)
	host.must(nil, "send", `"topic":"chat","data":1`)
	host.must(nil, "send", `"topic":"news","data":2`)
	if seen := fmt.Sprint(eventsOf(c, 2)); seen != "[put board message news]" {
		t.Errorf("the guest sees %s", seen)
	}

	s.setPolicy(keys, fmt.Sprintf(policy, ""))
	host.must(nil, "put", `"key":"board","value":3`)
	if f := c.next(); f.Reset != "policy" {
		t.Fatalf("got %s, want a reset", f.raw)
	}
	if snap, _ := c.snapshot(0); len(snap.Stores["default"]) != 0 {
		t.Errorf("after the reset, the guest sees %+v", snap)
	}
	host.must(nil, "put", `"key":"chat/1","value":"hello"`)
	if seen := fmt.Sprint(eventsOf(c, 1)); seen != "[put chat/1]" {
		t.Errorf("the guest sees %s", seen)
	}

	// A role that is given counts at once, and one that may not join ends the connection.
	role := func(name string) {
		s.do("PATCH", "/v1/rooms/r/peers/"+c.hello.Peer, fmt.Sprintf(`{"role":%q}`, name), keys.as("eve", "host")...).want(200)
	}
	role("host")
	if f := c.nextEvents(); f.Events[0].Peer == nil || f.Events[0].Peer.Role != "host" {
		t.Errorf("got %s", f.raw)
	}
	if f := c.next(); f.Reset != "policy" {
		t.Fatalf("got %s, want a reset", f.raw)
	}
	if snap, _ := c.snapshot(0); len(snap.Stores) != 2 || len(snap.Stores["default"]) != 3 || len(snap.Peers) != 2 {
		t.Errorf("as a host, it sees %+v", snap)
	}
	role("nobody")
	sockets.wantClose(c, wire.CloseForbidden)
}

// eventsOf reads so many events.
func eventsOf(c *wsClient, n int) (seen []string) {
	c.t.Helper()
	for len(seen) < 2*n {
		for _, e := range c.nextEvents().Events {
			seen = append(seen, string(e.Type), e.Key+e.Topic)
		}
	}
	return seen
}

// Only the token, or a backend, chooses the limits of a session.
func TestG13_TheTokenChoosesTheProfile(t *testing.T) {
	memnet.Bubble(t, testG13_TheTokenChoosesTheProfile)
}

func testG13_TheTokenChoosesTheProfile(t *testing.T) {
	s, keys := newGuarded(t)
	sockets := s.sockets()
	s.do("PUT", "/v1/rooms/r", `{"profile":"large"}`, keys.as("eve", "host")...).refused("forbidden")
	sockets.dial("r").fails(wire.Forbidden, "hello", `"v":1,"profile":"large",`+keys.hello("ada", "guest"))
	openID := keys.token(token.Claims{User: "ada", Role: "guest", Rooms: []string{"r"}, Profile: "https://a.example/ada"})
	refusal := sockets.dial("r").fails(wire.BadRequest, "hello", fmt.Sprintf(`"v":1,"token":%q`, openID))
	if !strings.Contains(refusal.Message, `claims: {profile: ""}`) {
		t.Errorf("the refusal of OpenID's profile does not name the setting: %s", refusal.Message)
	}
	sockets.join("r", fmt.Sprintf(`"token":%q`, keys.token(token.Claims{User: "ada", Role: "guest", Rooms: []string{"r"}, Profile: "large"})))
	if got := s.store.View().Session("r").Profile; got != "large" {
		t.Errorf("the profile is %q", got)
	}
	s.do("PUT", "/v1/rooms/r2", `{"profile":"daily"}`, "Authorization",
		"Bearer "+keys.token(token.Claims{User: "backend", Role: "server", Rooms: []string{"r*"}})).want(201)
}

// The header is refused as hello's token is: a browser sees no HTTP status of a failed upgrade.
func TestG13_ASocketTakesTheHeader(t *testing.T) { memnet.Bubble(t, testG13_ASocketTakesTheHeader) }

func testG13_ASocketTakesTheHeader(t *testing.T) {
	s, keys := newGuarded(t)
	c := s.sockets().dialWith("r", map[string][]string{"Authorization": {"Bearer " + keys.of("ada", "guest")}}, nil)
	c.sendHello("")
	c.must(nil, "put", `"key":"k","value":1`)
}

// Server-Sent Events show what the token, or the peer, may see. They end with the peer.
func TestG13_EventStreamsSeeWhatTheyMayRead(t *testing.T) {
	memnet.Bubble(t, testG13_EventStreamsSeeWhatTheyMayRead)
}

func testG13_EventStreamsSeeWhatTheyMayRead(t *testing.T) {
	s, keys := newGuarded(t)
	sockets := s.sockets()
	const policy = `{"roles":{"host":{"all":true},"guest":{"join":true,"read":"a"},"viewer":{"observe":true,"read":[%s]}}}`
	s.setPolicy(keys, fmt.Sprintf(policy, `"a","b"`))
	host := sockets.join("r", keys.hello("eve", "host"))
	put := func(key string) { t.Helper(); host.must(nil, "put", fmt.Sprintf(`"key":%q,"value":1`, key)) }
	put("a")
	ada := s.do("POST", "/v1/rooms/r/peers", `{"ttl_ms":60000}`, keys.as("ada", "guest")...).want(201)
	viewer := sockets.eventsWith("r", "", keys.as("bob", "viewer")...)
	peer := sockets.eventsWith("r", "", "Conclave-Peer", ada.text("peer"), "Conclave-Peer-Key", ada.text("resume_key"))
	for name, r := range map[string]*eventReader{"a viewer": viewer, "a peer": peer} {
		if snap := r.next().Snapshot; len(snap.Stores["default"]) != 1 || len(snap.Peers) > 1 {
			t.Errorf("%s sees %+v", name, snap)
		}
	}
	put("b")
	put("c")
	s.setPolicy(keys, fmt.Sprintf(policy, `"a"`))
	put("b")
	put("a")
	if e := viewer.next(); len(e.Events) != 1 || e.Events[0].Key != "b" {
		t.Errorf("a viewer sees %s", e.raw)
	}
	e := viewer.next()
	if len(e.Events) == 1 && e.Events[0].Key == "a" { // both policies let it through, so it may come before the reset
		e = viewer.next()
	}
	if e.Reset != "policy" {
		t.Fatalf("a viewer sees %s, want a reset", e.raw)
	}
	if e := viewer.next(); len(e.Snapshot.Stores["default"]) != 1 {
		t.Errorf("a viewer sees %s", e.raw)
	}
	if e := peer.next(); len(e.Events) != 1 || e.Events[0].Key != "a" {
		t.Errorf("a peer sees %s", e.raw)
	}
	host.must(nil, "remove_peer", fmt.Sprintf(`"peer":%q`, ada.text("peer")))
	if e := peer.next(); len(e.Events) != 1 || e.Events[0].State != "left" {
		t.Errorf("a peer sees %s", e.raw)
	}
	if rest, err := io.ReadAll(peer.lines); len(rest) > 0 || err != nil {
		t.Errorf("after its end, a peer gets %q, %v", rest, err)
	}
}
