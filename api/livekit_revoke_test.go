package api

import (
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"conclave/client/wire"
	"conclave/internal/memnet"
)

// renewed is the header with a token such as LiveKit's server gives to a participant every five minutes.
func (f *keyFile) renewed(user string) []string {
	f.t.Helper()
	text, err := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{
		"iss": "APIcall", "sub": user, "iat": f.now().Unix(), "exp": f.now().Add(10 * time.Minute).Unix(),
		"video": map[string]any{"roomJoin": true, "room": "r"},
	}).SignedString([]byte(liveKitSecret))
	if err != nil {
		f.t.Fatal(err)
	}
	return []string{"Authorization", "Bearer " + text}
}

func TestLiveKit_OnlyUnrevokeLiftsTheRevocationOfAUser(t *testing.T) {
	memnet.Bubble(t, testLiveKit_OnlyUnrevokeLiftsTheRevocationOfAUser)
}

func testLiveKit_OnlyUnrevokeLiftsTheRevocationOfAUser(t *testing.T) {
	c := newLiveCall(t)
	c.do("PUT", keys0, "1", c.keys.renewed("bob")...).want(201)
	c.do("POST", "/v1/policy/revoke", `{"user":"bob"}`, c.keys.operator()...).want(200)
	c.wait(5)
	c.do("PUT", keys0, "1", c.keys.renewed("bob")...).refused(wire.Unauthenticated)
	c.do("GET", keys0, "", c.keys.renewed("bob")...).refused(wire.Unauthenticated)
	c.do("PUT", keys0, "1", c.keys.as("bob", "guest")...).want(200) // only the backend can have signed this one
	for _, want := range []string{`"lifted":true`, `"lifted":false`} {
		r := c.do("POST", "/v1/policy/unrevoke", `{"user":"bob"}`, c.keys.operator()...)
		if r.want(200); !strings.Contains(r.body, want) {
			t.Errorf("got %s, want %s", r.body, want)
		}
	}
	c.do("PUT", keys0, "1", c.keys.renewed("bob")...).want(200)
}
