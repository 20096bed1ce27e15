package api

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"conclave/client/wire"
	"conclave/internal/memnet"
	"conclave/internal/tier"
)

const liveKitPath = "/v1/livekit/webhook"

// fromLiveKit is the header with which LiveKit sends a body.
func (f *keyFile) fromLiveKit(body string) []string {
	f.t.Helper()
	sum := sha256.Sum256([]byte(body))
	text, err := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{
		"iss": "APIcall", "exp": f.now().Add(5 * time.Minute).Unix(), "sha256": base64.StdEncoding.EncodeToString(sum[:]),
	}).SignedString([]byte(liveKitSecret))
	if err != nil {
		f.t.Fatal(err)
	}
	return []string{"Authorization", text}
}

// recordedCall returns the webhooks of testdata/livekit by their second, moved to the room r and the tests' clock.
func recordedCall(t *testing.T) map[int][]string {
	text, err := os.ReadFile("testdata/livekit/call.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	var first struct{ CreatedAt json.Number }
	if err := json.NewDecoder(strings.NewReader(string(text))).Decode(&first); err != nil {
		t.Fatal(err)
	}
	begin, _ := first.CreatedAt.Int64()
	seconds, call := regexp.MustCompile(`"\d{10}`), map[int][]string{} // milliseconds have three more digits
	for line := range strings.Lines(strings.ReplaceAll(string(text), "Team Standup", "r")) {
		var at int64
		line = seconds.ReplaceAllStringFunc(line, func(found string) string {
			at, _ = strconv.ParseInt(found[1:], 10, 64)
			return fmt.Sprint(`"`, at-begin+wallStart.Unix())
		})
		call[int(at-begin)] = append(call[int(at-begin)], line) // createdAt comes last
	}
	return call
}

// Seed 0 is the call as it was. With the others, webhooks are late by up to a minute and doubled, and from the middle
// on also dropped. A second call begins in the same room while they still arrive.
func TestLiveKit_ARecordedCallInAnyOrderHarmsNobody(t *testing.T) {
	tier.LongWithRace(t)
	const seeds, end = 40, 101
	call := recordedCall(t)
	for seed := range uint64(seeds) {
		memnet.Run(t, fmt.Sprint(seed), func(t *testing.T) {
			random, drops, arrivals := rand.New(rand.NewPCG(seed, 0)), seed > seeds/2, call
			if seed > 0 {
				arrivals = map[int][]string{}
				for second := range end {
					for _, body := range call[second] {
						for range 1 + random.IntN(2) {
							if at := second + random.IntN(1+random.IntN(60)); !drops || random.IntN(3) > 0 {
								arrivals[at] = append(arrivals[at], body)
							}
						}
					}
				}
			}
			keys := newKeyFile(t)
			s := newTestServer(t, Config{Auth: keys.Verifier, Logger: slog.New(slog.DiscardHandler)})
			sockets := s.sockets()
			var ada, bob *wsClient
			mayWrite := func(user string) bool { return s.do("PUT", keys0, "1", keys.as(user, "guest")...).status != 403 }
			leave := func(c *wsClient) {
				c.ws.Close()
				waitFor(t, "the peer is away", func() bool { return !s.store.View().Session("r").Peer(c.hello.Peer).Attached })
			}
			for second := range end {
				switch second {
				case 0, 50:
					ada = sockets.join("r", keys.hello("ada", "guest"))
				case 3:
					sockets.join("r", keys.hello("bob", "guest")).must(nil, "put", `"key":"votes","value":2`)
				case 32:
					if mayWrite("bob") {
						bob = sockets.join("r", keys.hello("bob", "guest"))
					}
				case 36, end - 1:
					ada.must(nil, "put", `"key":"k","value":3`)
					if second == 36 {
						ada.must(nil, "get", `"key":"votes"`)
						leave(ada)
					}
					if second == 36 && bob != nil {
						bob.must(nil, "put", `"key":"k","value":4`)
						leave(bob)
					}
				}
				for _, body := range arrivals[second] {
					s.do("POST", liveKitPath, body, keys.fromLiveKit(body)...).want(200)
				}
				if seed == 0 && second < 36 && mayWrite("bob") == (second >= 22 && second < 31) {
					t.Errorf("second %d: Bob is out from his removal until he is back, and only then", second)
				}
				if seed == 0 && (s.store.View().Session("r") == nil) != (second >= 40 && second < 50) {
					t.Errorf("second %d: the session ends with the call, and only then", second)
				}
				s.store.advance(time.Second)
			}
			if !drops && !mayWrite("bob") {
				t.Error("Bob is out, although LiveKit has said that he is back")
			}
		})
	}
}

func TestLiveKit_OnlyItsOwnWebhooksCountAndNoBodyIsLogged(t *testing.T) {
	memnet.Bubble(t, testLiveKit_OnlyItsOwnWebhooksCountAndNoBodyIsLogged)
}

func testLiveKit_OnlyItsOwnWebhooksCountAndNoBodyIsLogged(t *testing.T) {
	keys, log := newKeyFile(t), &lockedBuffer{}
	logger := slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	s := newTestServer(t, Config{Auth: keys.Verifier, Logger: logger})
	s.sockets().join("r", keys.hello("bob", "guest"))
	removal, before := recordedCall(t)[22][1], s.store.View().Rev()
	said := ""
	for _, header := range [][]string{nil, keys.operator(), keys.fromLiveKit(removal + " ")} {
		r := s.do("POST", liveKitPath, removal, header...)
		r.refused(wire.Unauthenticated)
		said += r.body
	}
	for _, body := range []string{removal[:900], strings.Replace(removal, "createdAt", "sentAt", 1)} {
		r := s.do("POST", liveKitPath, body, keys.fromLiveKit(body)...)
		r.refused(wire.BadRequest)
		said += r.body
	}
	elsewhere := strings.Replace(removal, `"name":"r"`, `"name":"no session"`, 1)
	s.do("POST", liveKitPath, elsewhere, keys.fromLiveKit(elsewhere)...).want(200)
	if s.store.View().Rev() != before {
		t.Error("something has changed")
	}
	s.do("GET", "/v1/rooms/r", "", "Authorization", "Bearer "+keys.fromLiveKit(removal)[1]).refused(wire.Forbidden)

	s.do("POST", liveKitPath, removal, keys.fromLiveKit(removal)...).want(200)
	details := s.do("PUT", keys0, "1", keys.as("bob", "guest")...).refused(wire.Forbidden)
	if details["reason"] != "barred" || details["action"] != "call" {
		t.Errorf("got %v", details)
	}
	said += log.String()
	if strings.Contains(said, "a-secret-of-the-call") || !strings.Contains(said, "action=livekit_removed") {
		t.Errorf("want a line in the audit log, and no secret:\n%s", said)
	}
	newTestServer(t, Config{}).do("POST", liveKitPath, removal, keys.fromLiveKit(removal)...).refused(wire.BadRequest)
}
