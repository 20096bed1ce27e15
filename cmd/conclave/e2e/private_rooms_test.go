package e2e

import (
	"crypto/rand"
	"crypto/rsa"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

const notAMember = "^forbidden: the user is not a member"

func startPrivate(g *guarded) {
	saveFile(g.t, g.in("policy.yaml"), "roles: {guest: {member: member/$user, join: true, read: true}}")
	g.restart("--policy", g.in("policy.yaml"))
}

func TestG13_ALoginServicesTokenOpensOnlyTheRoomsThatListItsUser(t *testing.T) {
	t.Parallel()
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	noError(t, err)
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		const keySet = `{"keys":[{"kid":"k","kty":"RSA","alg":"RS256","use":"sig","e":"AQAB","n":%q}]}`
		fmt.Fprintf(w, keySet, base64.RawURLEncoding.EncodeToString(key.N.Bytes()))
	}))
	defer service.Close()
	login := jwt.NewWithClaims(jwt.SigningMethodRS256, jwt.MapClaims{
		"iss": service.URL, "aud": "conclave", "sub": "auth0|ada", "exp": time.Now().Add(time.Hour).Unix(),
	})
	login.Header["kid"] = "k"
	ada, err := login.SignedString(key)
	noError(t, err)

	g := prepareGuarded(t)
	saveFile(t, g.in("keys.yaml"), fmt.Sprintf(`keys:
  - {id: app, secret_file: app.secret}
  - {id: ops, secret_file: ops.secret, roles: [operator]}
  - {issuer: %q, jwks: %[1]q, audience: conclave, roles: [guest], rooms: ["spaces/*"]}`, service.URL))
	startPrivate(g)
	backend := g.sign("app", "server")
	g.says(backend, "version +1", "put", "spaces/hers", "member/auth0|ada", "7", "--lasting")
	g.says(backend, "version +1", "put", "spaces/his", "member/auth0|bob", "8", "--lasting")

	g.says(ada, "^7", "get", "spaces/hers", "member/auth0|ada", "--raw")
	g.says(ada, notAMember, "get", "spaces/his", "member/auth0|bob")
	g.says(ada, notAMember, "get", "spaces/none", "member/auth0|bob")
	g.says(backend, `\d`, "delete", "spaces/hers", "member/auth0|ada")
	g.says(ada, notAMember, "get", "spaces/hers", "member/auth0|ada")
}

func TestG13_ARestoreBringsBackTheMembersOfTheBackup(t *testing.T) {
	t.Parallel()
	g := prepareGuarded(t)
	startPrivate(g)
	backend, guest, backup := g.sign("app", "server"), g.sign("app", "guest"), g.in("backup")
	g.says(backend, "version +1", "put", "left", "member/guest", "7", "--lasting")
	g.says(backend, "version +1", "put", "entered", "member/other", "7", "--lasting")
	g.says(g.sign("ops", "operator"), "rooms", "snapshot", "save", backup)
	changeMembers := func() {
		g.says(backend, `\d`, "delete", "left", "member/guest")
		g.says(backend, "version", "put", "entered", "member/guest", "8")
		g.says(guest, notAMember, "get", "left", "member/guest")
		g.says(guest, "^8", "get", "entered", "member/guest", "--raw")
	}
	wantMembersOfBackup := func() {
		g.says(guest, "^7", "get", "left", "member/guest", "--raw")
		g.says(guest, notAMember, "get", "entered", "member/guest")
	}

	changeMembers()
	for _, room := range []string{"left", "entered"} {
		g.says(backend, "restored +1 rooms", "snapshot", "restore", backup, room, "--replace")
	}
	wantMembersOfBackup()

	changeMembers()
	g.restart("--data", g.in("restored"), "--restore", backup)
	wantMembersOfBackup()
}
