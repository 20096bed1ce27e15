package api

import (
	"compress/gzip"
	"io"
	"log/slog"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"conclave/access/token"
	"conclave/client/wire"
	"conclave/internal/memnet"
)

// atAdminPort is the same server, asked at its port for operators.
func (s *testServer) atAdminPort() *testServer {
	h := s.startAdminHTTP()
	s.t.Cleanup(h.Close)
	return &testServer{Server: s.Server, t: s.t, store: s.store, http: h}
}

func TestConsole_Files(t *testing.T) { memnet.Bubble(t, testConsole_Files) }

func testConsole_Files(t *testing.T) {
	s := newTestServer(t, Config{Auth: strict{}})
	page := s.do("GET", "/console/", "", "Accept-Encoding", "identity").want(200)
	for _, want := range []string{"default-src 'none'", "connect-src 'self'", "frame-ancestors 'none'"} {
		if got := page.header.Get("Content-Security-Policy"); !strings.Contains(got, want) {
			t.Errorf("the policy %q lacks %s", got, want)
		}
	}
	packed := s.do("GET", "/console/", "", "Accept-Encoding", "br, gzip").want(200)
	r, err := gzip.NewReader(strings.NewReader(packed.body))
	if err != nil {
		t.Fatal(err)
	}
	if plain, _ := io.ReadAll(r); string(plain) != page.body {
		t.Errorf("unpacked, the page is %q", plain)
	}
	s.do("GET", "/console/", "", "If-None-Match", page.header.Get("ETag")).want(304)
	if to := s.do("GET", "/console", "").want(302).header.Get("Location"); to != "console/" {
		t.Errorf("without the slash, the way leads to %q", to)
	}
	s.do("GET", "/console/console.go", "").refused(wire.NotFound)
	loaded := regexp.MustCompile(`(?:src|href)="([^"]+)"`).FindAllStringSubmatch(page.body, -1)
	if len(loaded) < 3 {
		t.Errorf("the page loads only %q", loaded)
	}
	for _, file := range loaded {
		s.do("GET", "/console/"+file[1], "").want(200)
	}
}

func TestConsole_IsOnThePortForOperators(t *testing.T) {
	memnet.Bubble(t, testConsole_IsOnThePortForOperators)
}

func testConsole_IsOnThePortForOperators(t *testing.T) {
	s := newTestServer(t, Config{Admin: true})
	if got := s.do("GET", "/console/", "").want(404); !strings.Contains(got.body, "--admin") {
		t.Errorf("the port for clients says %s", got.body)
	}
	admin := s.atAdminPort()
	admin.do("GET", "/console/", "").want(200)
	if home := admin.do("GET", "/", "").want(200).body; !strings.Contains(home, `href="console/"`) {
		t.Errorf("the home page of the admin port does not link to the console: %s", home)
	}
	if home := s.do("GET", "/", "").want(200).body; !strings.Contains(home, "--admin") ||
		strings.Contains(home, `href="docs/"`) {
		t.Errorf("the home page of the client port does not lead to the console and the manual: %s", home)
	}
	if got := answerAs[wire.Caller](t, s.do("GET", "/v1/caller", "")).May; !slices.Equal(got, []string{"inspect"}) {
		t.Errorf("at the port for clients, a caller may %v", got)
	}
	if got := answerAs[wire.Caller](t, admin.do("GET", "/v1/caller", "")).May; len(got) != 3 {
		t.Errorf("at the port for operators, a caller may %v", got)
	}
}

func TestG13_TheCallerLearnsWhatIsOpenToIt(t *testing.T) {
	memnet.Bubble(t, testG13_TheCallerLearnsWhatIsOpenToIt)
}

func testG13_TheCallerLearnsWhatIsOpenToIt(t *testing.T) {
	keys := newKeyFile(t)
	s := newTestServer(t, Config{Auth: keys.Verifier, MonitorSecrets: []string{"secret"}})
	for shown, want := range map[string]string{
		keys.of("eve", "operator"): "eve operator monitor,inspect,operate",
		keys.of("app", "server"):   "app server inspect",
		keys.of("ada", "host"):     "ada host ",
		"secret":                   "  monitor",
	} {
		c := answerAs[wire.Caller](t, s.do("GET", "/v1/caller", "", "Authorization", "Bearer "+shown))
		got := c.User + " " + c.Role + " " + strings.Join(c.May, ",")
		if got != want || !c.Tokens || (c.ExpiresAt == "") != (shown == "secret") {
			t.Errorf("got %+v, want %s", c, want)
		}
		if told := c.Profiles["large"].Peers > 0; told != slices.Contains(c.May, wire.MayInspect) {
			t.Errorf("%s: got the profiles %v", want, c.Profiles)
		}
	}
	tenant := keys.token(token.Claims{User: "app", Role: "server", Rooms: []string{"acme:*"}})
	rooms := answerAs[wire.Caller](t, s.do("GET", "/v1/caller", "", "Authorization", "Bearer "+tenant)).Rooms
	if !slices.Equal(rooms, []string{"acme:*"}) {
		t.Errorf("got the rooms %q, want those of the token", rooms)
	}
	olga := []string{"Authorization", "Bearer " + keys.token(token.Claims{User: "olga", Role: "operator"})}
	s.do("POST", "/v1/policy/revoke", `{"user":"olga"}`, keys.operator()...).want(200)
	s.do("GET", "/v1/caller", "", olga...).refused(wire.Unauthenticated)
}

func TestG13_AChangeIsAuditedOnRequest(t *testing.T) {
	memnet.Bubble(t, testG13_AChangeIsAuditedOnRequest)
}

func testG13_AChangeIsAuditedOnRequest(t *testing.T) {
	log, keys := &lockedBuffer{}, newKeyFile(t)
	s := newTestServer(t, Config{Auth: keys.Verifier, Logger: slog.New(slog.NewTextHandler(log, nil))})
	noted := append(keys.as("eve", "operator"), "Conclave-Audit", `ticket "7"`)
	s.do("PUT", "/v1/rooms/r", "", keys.as("eve", "operator")...).want(201)
	s.do("PUT", keys0, "1", keys.as("eve", "operator")...).want(201)
	s.do("PUT", keys0, "2", append(keys.as("ada", "host"), "Conclave-Audit", "x")...).refused(wire.Forbidden)
	s.do("PUT", keys0, "2", append(noted, "If-None-Match", "*")...).refused(wire.Conflict)
	s.do("PUT", keys0, "2", append(keys.as("eve", "operator"), "Conclave-Audit", "a\tb")...).refused(wire.BadRequest)
	if text := log.String(); text != "" {
		t.Errorf("lines without the header, or for a refusal:\n%s", text)
	}
	for _, c := range []struct {
		at                       *testServer
		method, path, body, want string
	}{
		{s, "PUT", keys0, `"private"`, "action=write_key"},
		{s, "DELETE", keys0, "", "action=delete_key"},
		{s, "POST", "/v1/rooms/r/messages", `{"topic":"t","data":"private"}`, "action=send_message"},
		{s, "POST", "/v1/rooms/r/messages", `{"topic":"t","data":"private","ephemeral":true}`, "action=send_message"},
		{s, "POST", "/v1/rooms/r/txn?owner=private", `{"then":[{"do":"put","key":"k","value":1}]}`, "action=change_room"},
		{s.atAdminPort(), "DELETE", "/v1/rooms/r", "", "action=end_session"},
	} {
		before := len(log.String())
		c.at.do(c.method, c.path, c.body, noted...)
		line := log.String()[before:]
		for _, want := range []string{c.want, "user=eve role=operator", "room=r", `note="ticket \"7\""`} {
			if !strings.Contains(line, want) || strings.Count(line, "\n") != 1 || strings.Contains(line, "private") {
				t.Errorf("%s %s: want one line with %s and no value, got %q", c.method, c.path, want, line)
			}
		}
	}
}

func TestManual_IsServedWithoutATokenUnlessItIsSwitchedOff(t *testing.T) {
	memnet.Bubble(t, testManual_IsServedWithoutATokenUnlessItIsSwitchedOff)
}

func testManual_IsServedWithoutATokenUnlessItIsSwitchedOff(t *testing.T) {
	manual := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, r.URL.Path) })
	for _, test := range []struct {
		manual     http.Handler
		path, want string
	}{
		{manual, "/", `href="docs/"`},
		{manual, "/docs", "/"},
		{manual, "/docs/guides/", "/guides/"},
		{nil, "/docs/api.html", "no such route"},
	} {
		s := newTestServer(t, Config{Auth: tokens{}, Manual: test.manual})
		r, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, s.http.URL+test.path, nil)
		got, err := s.http.Client().Do(r)
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(got.Body)
		if got.Body.Close(); !strings.Contains(string(body), test.want) {
			t.Errorf("%s: %d %s", test.path, got.StatusCode, body)
		}
	}
}
