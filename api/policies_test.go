package api

import (
	"bytes"
	"fmt"
	"log/slog"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/goccy/go-yaml"

	"conclave/access/token"
	"conclave/client/wire"
	"conclave/internal/memnet"
)

// The policies of docs/guides/access.md do what their titles say. Each line is a request of a caller, user/role, and
// whether it is allowed. PEER is the caller's peer, OTHER that of the caller before it.
var policySteps = map[string]string{
	"meeting": `
		eve/host   put "key":"title","value":"x"                   yes
		ada/guest  get "key":"title"                               yes
		ada/guest  put "key":"title","value":"y"                   no
		ada/guest  put "key":"hand/PEER","value":true              yes
		ada/guest  put "key":"hand/OTHER","value":true             no
		ada/guest  delete "prefix":"hand/"                         yes
		ada/guest  send "topic":"chat","data":"x"                  yes
		ada/guest  send "topic":"mute","data":"x"                  no
		ada/guest  acquire "key":"hand/ada"                        no
		ada/guest  remove_peer "peer":"OTHER"                      no
		eve/host   delete "prefix":""                              yes`,
	"classroom": `
		eve/teacher  put "key":"board","value":[1]                 yes
		ada/student  put "key":"board","value":[2]                 no
		eve/teacher  put "key":"pen","value":"ada"                 yes
		ada/student  put "key":"board","value":[2]                 yes
		bob/student  put "key":"board","value":[3]                 no
		ada/student  put "key":"pen","value":"bob"                 no
		ada/student  txn "then":[{"do":"put","key":"answer/ada/1","value":"x"},{"do":"put","key":"answer/bob/1","value":"x"}] no
		ada/student  put "key":"answer/ada/1","value":"x"          yes
		bob/student  get "key":"answer/ada/1"                      no
		ada/student  put "key":"group/red/1","value":"x"           yes
		ada/student  put "key":"group/blue/1","value":"x"          no`,
	"poll": `
		ada/guest  put "key":"vote/ada","value":"yes"              no
		eve/host   put "key":"poll/state","value":"open"           yes
		ada/guest  put "key":"vote/ada","value":"yes"              yes
		ada/guest  put "key":"vote/ada","value":"no"               no
		ada/guest  delete "key":"vote/ada"                         no
		bob/guest  get "key":"vote/ada"                            no
		bob/guest  put "key":"vote/ada","value":"no"               no
		eve/host   put "key":"poll/state","value":"closed"         yes
		bob/guest  put "key":"vote/bob","value":"yes"              no`,
	"hands": `
		ada/guest  put "key":"hand/PEER","value":true              yes
		bob/guest  put "key":"hand/OTHER","value":true             no
		bob/guest  put "key":"hand/PEER","value":true              yes
		bob/guest  get "key":"hand/OTHER"                          yes`,
	"seats": `
		ada/guest  put "key":"seat/1","value":"ada"                no
		ada/guest  put "key":"seat/1","value":"ada","bind":true    yes
		bob/guest  put "key":"seat/1","value":"bob","bind":true    no
		bob/guest  put "key":"seat/2","value":"bob","bind":"OTHER" no
		bob/guest  delete "key":"seat/1"                           no
		ada/guest  delete "key":"seat/1"                           yes
		bob/guest  put "key":"talk/1","value":"ada"                no
		bob/guest  put "key":"talk/1","value":"bob"                yes`,
	"moderation": `
		ada/guest      put "key":"chat/1","value":"hi"             yes
		ada/guest      put "key":"chat/1","value":"hello"          no
		ada/guest      put "key":"mod/muted/bob","value":true      no
		eve/moderator  put "key":"mod/muted/ada","value":true      yes
		ada/guest      put "key":"chat/2","value":"hi"             no
		ada/guest      get "key":"mod/muted/ada"                   yes
		bob/guest      put "key":"chat/2","value":"hi"             yes
		eve/moderator  delete "key":"mod/muted/ada"                yes
		ada/guest      put "key":"chat/3","value":"hi"             yes`,
	"tenant": `
		ada/member  put "store":"docs","key":"a","value":"x"       yes
		ada/member  put "key":"a","value":1                        no
		ada/member  put "key":"cursor/ada","value":1               yes
		ada/member  acquire "store":"docs","key":"a"               yes
		eve/owner   put "key":"a","value":1                        yes
		bob/viewer  get "store":"docs","key":"a"                   yes
		bob/viewer  get "key":"a"                                  no
		bob/viewer  put "store":"docs","key":"b","value":"x"       no`,
}

func TestG13_ThePoliciesOfTheGuide(t *testing.T) { memnet.Bubble(t, testG13_ThePoliciesOfTheGuide) }

func testG13_ThePoliciesOfTheGuide(t *testing.T) {
	s, keys := newGuarded(t)
	files, err := filepath.Glob("../access/testdata/*.yaml")
	if err != nil || len(files) != len(policySteps) {
		t.Fatalf("%d policies, and steps for %d, %v", len(files), len(policySteps), err)
	}
	for _, file := range files {
		name := strings.TrimSuffix(filepath.Base(file), ".yaml")
		memnet.Step(t, name, func(t *testing.T) {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			policy, err := yaml.YAMLToJSON(text)
			if err != nil {
				t.Fatal(err)
			}
			room := "acme:" + name
			s.do("PUT", "/v1/policy?rooms="+url.QueryEscape(room), string(policy), keys.operator()...).want(200)
			s.do("PUT", "/v1/rooms/"+room, "", "Authorization", "Bearer "+keys.token(token.Claims{User: "app", Role: "server", Rooms: []string{"*"}})).want(201)
			clients := map[string]*wsClient{}
			other, last := "", ""
			for line := range strings.SplitSeq(strings.TrimSpace(policySteps[name]), "\n") {
				fields := strings.Fields(line)
				who, do, want := fields[0], fields[1], fields[len(fields)-1]
				user, role, _ := strings.Cut(who, "/")
				c := clients[who]
				if c == nil {
					hello := fmt.Sprintf(`"observe":%t,"token":%q`, role == "viewer", keys.token(token.Claims{
						User: user, Role: role, Rooms: []string{room}, Vars: map[string]string{"group": "red"},
					}))
					c = s.sockets().join(room, hello)
					clients[who] = c
				}
				if who != last && last != "" {
					other = clients[last].hello.Peer
				}
				last = who
				request := strings.NewReplacer("PEER", c.hello.Peer, "OTHER", other).Replace(strings.Join(fields[2:len(fields)-1], " "))
				f := c.do(do, request)
				if forbidden := f.Error != nil && f.Error.Code == wire.Forbidden; forbidden != (want == "no") || !forbidden && f.Error != nil {
					t.Errorf("%s: %s", strings.Join(fields, " "), f.raw)
				}
			}
		})
	}
}

// lockedBuffer is a log that several goroutines write.
type lockedBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *lockedBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *lockedBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

// No secret is in a log, an error, a metric, or what others see: planted ones are looked for.
func TestG13_SecretsStaySecret(t *testing.T) { memnet.Bubble(t, testG13_SecretsStaySecret) }

func testG13_SecretsStaySecret(t *testing.T) {
	log := &lockedBuffer{}
	keys := newKeyFile(t)
	cfg := unhurried()
	cfg.Auth, cfg.Logger = keys.Verifier, slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	s := newTestServer(t, cfg)
	sockets := s.sockets()
	watcher := sockets.join("r", keys.hello("eve", "host")+`,"watch":[{}]`)
	good, forged := keys.of("ada", "guest"), keys.signedWith(writeKeys(t, otherSecret), token.Claims{User: "ada", Rooms: []string{"r"}})
	c := sockets.join("r", fmt.Sprintf(`"token":%q`, good))
	secrets := map[string]string{
		"a key's secret": acmeSecret, "a token": good[len(good)-20:], "a forged token": forged[len(forged)-20:],
		"a resume key": c.hello.ResumeKey, "a lock's owner": "the-owner-is-a-secret", "a password": "not-a-token-but-a-password",
	}
	var seen []string
	ask := func(method, path, body string, headers ...string) {
		seen = append(seen, s.do(method, path, body, headers...).body)
	}
	bearer := []string{"Authorization", "Bearer " + good}
	for _, text := range []string{forged, secrets["a password"], "a.b." + secrets["a password"]} {
		ask("GET", keys0, "", "Authorization", "Bearer "+text)
		seen = append(seen, sockets.dial("r").do("hello", fmt.Sprintf(`"v":1,"token":%q`, text)).raw)
		seen = append(seen, c.do("auth", fmt.Sprintf(`"token":%q`, text)).raw)
	}
	as := []string{"Conclave-Peer", c.hello.Peer, "Conclave-Peer-Key", c.hello.ResumeKey}
	ask("PUT", keys0, "{", as...)
	ask("PUT", keys0, "1", as...)
	ask("GET", "/v1/rooms/r/peers", "", bearer...)
	s.do("POST", "/v1/rooms/r/locks/default/pen", fmt.Sprintf(`{"ttl_ms":60000,"owner":%q}`, secrets["a lock's owner"]), bearer...).want(200)
	ask("PUT", "/v1/rooms/r/stores/default/keys/pen", "1", as...)
	ask("GET", "/v1/rooms/r/locks", "", bearer...)
	ask("POST", "/v1/policy/test", fmt.Sprintf(`{"token":%q,"room":"other","action":"join"}`, good), keys.operator()...)
	s.store.breakWith(fmt.Errorf("a bug"))
	ask("PUT", keys0, "2", bearer...)
	s.store.breakWith(nil)
	ask("GET", "/metrics", "", keys.operator()...)
	watcher.must(nil, "ping", "")
	for _, f := range watcher.other {
		seen = append(seen, f.raw)
	}
	if !strings.Contains(log.String(), "a bug") {
		t.Error("the log is not the one of the server")
	}
	for name, secret := range secrets {
		if strings.Contains(log.String(), secret) {
			t.Errorf("%s is in the log", name)
		}
		for _, text := range seen {
			if strings.Contains(text, secret) {
				t.Errorf("%s is in %.300s", name, text)
			}
		}
	}
}
