package token_test

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"conclave/access"
	"conclave/access/token"
)

const acme = "keys: [{id: acme, secret_file: acme.secret}]"

func TestVerifier_reads_our_own_tokens(t *testing.T) {
	v := newFolder(t).open(acme)
	got, err := v.Verify(t.Context(), sign(t, func(m *made) {
		m.claims = jwt.MapClaims{
			"sub": "ada", "role": "student", "room": []string{"demo", "class/*"}, "vars": map[string]string{"group": "red"},
			"name": "Ada", "ref": "u-17", "profile": "large", "peer": "p1",
			"iat": start.Unix(), "nbf": start.Unix(), "exp": start.Add(24 * time.Hour).Unix(), "aud": "conclave", "iss": "our backend",
		}
	}))
	if err != nil {
		t.Fatal(err)
	}
	want := &token.Identity{
		Who: access.Who{User: "ada", Peer: "p1", Role: "student", Vars: map[string]string{"group": "red"}},
		Key: "acme", Name: "Ada", Ref: "u-17", Profile: "large", IssuedAt: start, Expires: start.Add(24 * time.Hour),
	}
	if diff := cmp.Diff(want, got, cmpopts.IgnoreUnexported(token.Identity{})); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	for room, want := range map[string]bool{"demo": true, "class/1": true, "class/": true, "class": false, "demo2": false, "": false} {
		if got.Covers(room) != want {
			t.Errorf("covers %q: %v, want %v", room, !want, want)
		}
	}
}

// TestVerifier_refuses tokens with one fault each, and says which.
func TestVerifier_refuses(t *testing.T) {
	f := newFolder(t)
	private, other := newRSA(t, 2048), newRSA(t, 2048)
	f.writePublic("ops", private)
	v := f.open(`keys:
  - {id: acme, secret_file: acme.secret}
  - {id: ops, public_file: ops.pem, roles: [operator]}`)
	public, err := os.ReadFile(f.path("ops.pem"))
	if err != nil {
		t.Fatal(err)
	}
	claim := func(name string, value any) func(*made) { return func(m *made) { m.claims[name] = value } }
	ops := func(method jwt.SigningMethod, key any) func(*made) {
		return func(m *made) {
			m.method, m.key, m.header["kid"], m.claims["role"] = method, key, "ops", "operator"
		}
	}
	if got := reasonOf(t, v, sign(t, ops(jwt.SigningMethodRS256, private))); got != "" {
		t.Fatalf("a good token is refused: %s", got)
	}
	valid := sign(t, nil)
	parts := strings.Split(valid, ".")
	foreign := strings.Split(sign(t, claim("role", "host")), ".")
	for _, c := range []struct {
		name, token string
		want        token.Reason
	}{
		{"none", "", token.Missing},
		{"no JWT", "let me in", token.Malformed},
		{"two dots and nothing", "..", token.Malformed},
		{"four parts", valid + ".x", token.Malformed},
		{"with its scheme", "Bearer " + valid, token.Malformed},
		{"a line break", parts[0] + "\n." + parts[1] + "." + parts[2], token.Malformed},
		{"claims of another token", parts[0] + "." + foreign[1] + "." + parts[2], token.Signature},
		{"no signature", parts[0] + "." + parts[1] + ".", token.Signature},
		{"more than 8 KiB, though signed", sign(t, claim("more", strings.Repeat("A", 8<<10))), token.Malformed},
		{"another secret", sign(t, func(m *made) { m.key = []byte(strings.ToUpper(secret)) }), token.Signature},
		{"unknown key", sign(t, func(m *made) { m.header["kid"] = "acme2" }), token.UnknownKey},
		{"no key named", sign(t, func(m *made) { delete(m.header, "kid") }), token.UnknownKey},
		{"a key id that is no string", sign(t, func(m *made) { m.header["kid"] = []string{"acme"} }), token.Malformed},
		{"an extension", sign(t, func(m *made) { m.header["crit"] = []string{"b64"} }), token.Malformed},

		// The algorithm is the key's, whatever the token says.
		{"algorithm none", sign(t, func(m *made) { m.method, m.key = jwt.SigningMethodNone, jwt.UnsafeAllowNoneSignatureType }), token.Signature},
		{"HS384 with the right secret", sign(t, func(m *made) { m.method = jwt.SigningMethodHS384 }), token.Signature},
		{"a public key as a secret", sign(t, ops(jwt.SigningMethodHS256, public)), token.Signature},
		{"PS256 with the right RSA key", sign(t, ops(jwt.SigningMethodPS256, private)), token.Signature},
		{"another RSA key", sign(t, ops(jwt.SigningMethodRS256, other)), token.Signature},
		{"RSA for a secret", sign(t, func(m *made) { m.method, m.key = jwt.SigningMethodRS256, private }), token.Signature},

		{"expired", sign(t, claim("exp", start.Add(-time.Minute).Unix())), token.Expired},
		{"no expiry", sign(t, func(m *made) { delete(m.claims, "exp") }), token.Malformed},
		{"an expiry that is no number", sign(t, claim("exp", "tomorrow")), token.Malformed},
		{"valid for too long", sign(t, claim("exp", start.Add(24*time.Hour+2*time.Minute).Unix())), token.Malformed},
		{"not valid yet", sign(t, claim("nbf", start.Add(2*time.Minute).Unix())), token.NotYet},
		{"from the future, so that no revocation would reach it", sign(t, claim("iat", start.Add(2*time.Minute).Unix())), token.NotYet},
		{"for another service", sign(t, claim("aud", "billing")), token.Audience},

		{"no user", sign(t, func(m *made) { delete(m.claims, "sub") }), token.Malformed},
		{"a long user", sign(t, claim("sub", strings.Repeat("x", 257))), token.Malformed},
		{"a user with a line break", sign(t, claim("sub", "ada\nroot")), token.Malformed},
		{"a number for a user", sign(t, claim("sub", 7)), token.Malformed},
		{"two roles", sign(t, claim("role", []string{"guest", "host"})), token.Malformed},
		{"a strange role", sign(t, claim("role", "a b")), token.Malformed},
		{"a number for a room", sign(t, claim("room", 7)), token.Malformed},
		{"a room with a * inside", sign(t, claim("room", "a*b")), token.Malformed},
		{"17 rooms", sign(t, claim("room", slices.Repeat([]string{"x"}, 17))), token.Malformed},
		{"a variable user", sign(t, claim("vars", map[string]string{"user": "bob"})), token.Malformed},
		{"a variable with a strange name", sign(t, claim("vars", map[string]string{"a/b": "x"})), token.Malformed},
		{"nine variables", sign(t, claim("vars", map[string]string{"a": "", "b": "", "c": "", "d": "", "e": "", "f": "", "g": "", "h": "", "i": ""})), token.Malformed},
		{"a long name", sign(t, claim("name", strings.Repeat("x", 257))), token.Malformed},

		// What the keys may sign.
		{"an operator by a key that does not list it", sign(t, claim("role", "operator")), token.Role},
		{"a guest by a key for operators", sign(t, func(m *made) { ops(jwt.SigningMethodRS256, private)(m); m.claims["role"] = "guest" }), token.Role},
	} {
		if got := reasonOf(t, v, c.token); got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
		if _, err := v.Verify(t.Context(), c.token); strings.Contains(err.Error(), secret) || len(err.Error()) > 300 {
			t.Errorf("%s: the error shows too much: %s", c.name, err)
		}
	}
}

// A signer may pass on members that a user chose. Their names in other cases must not count.
func TestVerifier_takes_claims_by_their_exact_names(t *testing.T) {
	v := newFolder(t).open(acme)
	text := sign(t, func(m *made) {
		m.claims["Role"], m.claims["ROOM"], m.claims["Sub"], m.claims["roLe"] = "host", "*", "eve", "host"
	})
	id, err := v.Verify(t.Context(), text)
	if err != nil {
		t.Fatal(err)
	}
	if id.Who.Role != "guest" || id.Who.User != "ada" || id.Covers("other") {
		t.Errorf("got %+v", id)
	}

	v = newFolder(t).open("keys: [{id: acme, secret_file: acme.secret, format: livekit}]")
	text = sign(t, func(m *made) {
		m.claims["video"] = map[string]any{"roomJoin": true, "room": "demo", "RoomAdmin": true, "rooM": "other"}
	})
	if id, err = v.Verify(t.Context(), text); err != nil {
		t.Fatal(err)
	}
	if id.Who.Role != "guest" || !id.Covers("demo") {
		t.Errorf("LiveKit's grant: got %+v", id)
	}
}

// TestVerifier_a_tenants_key_reaches_that_tenant_only: a stolen key does no harm elsewhere.
func TestVerifier_a_tenants_key_reaches_that_tenant_only(t *testing.T) {
	v := newFolder(t).open(`keys: [{id: acme, secret_file: acme.secret, rooms: ["acme:*"], roles: [guest, server]}]`)
	for _, room := range []any{"*", "acme:*", "a*", []string{"acme:1", "globex:1"}, "globex:1"} {
		id, err := v.Verify(t.Context(), sign(t, func(m *made) { m.claims["role"], m.claims["room"] = "server", room }))
		if err != nil {
			t.Fatal(err)
		}
		if id.Covers("globex:1") || id.Covers("acme") || id.Covers("acme:1") != (room != "globex:1") {
			t.Errorf("a token for %v covers globex:1 %v, acme %v, acme:1 %v", room, id.Covers("globex:1"), id.Covers("acme"), id.Covers("acme:1"))
		}
	}
	if got := reasonOf(t, v, sign(t, func(m *made) { m.claims["role"] = "host" })); got != token.Role {
		t.Errorf("a role that the key must not give: %q", got)
	}
}

// The bound on a token's rooms is not one on its key's.
func TestVerifier_a_key_may_list_many_rooms(t *testing.T) {
	v := newFolder(t).open(`keys: [{id: acme, secret_file: acme.secret, rooms: [` + strings.Repeat("other, ", 20) + `demo]}]`)
	id, err := v.Verify(t.Context(), sign(t, func(m *made) { delete(m.claims, "room"); m.claims["role"] = "server" }))
	if err != nil || !id.Covers("demo") {
		t.Errorf("%+v, %v", id, err)
	}
}

// A role that a token leaves out comes from its key, if that is clear. It is never a server, so it inherits no rooms.
func TestVerifier_a_token_without_room_or_role(t *testing.T) {
	for keys, want := range map[string]struct {
		role   string
		covers bool
	}{
		acme: {"", false},
		`keys: [{id: acme, secret_file: acme.secret, rooms: [demo], roles: [guest]}]`:       {"guest", false},
		`keys: [{id: acme, secret_file: acme.secret, rooms: ["*"], roles: [guest, host]}]`:  {"", false},
		`keys: [{id: acme, secret_file: acme.secret, rooms: ["other"], roles: [server]}]`:   {"", false},
		`keys: [{id: acme, secret_file: acme.secret, rooms: ["other"], roles: [operator]}]`: {"", false},
	} {
		v := newFolder(t).open(keys)
		id, err := v.Verify(t.Context(), sign(t, func(m *made) { delete(m.claims, "room"); delete(m.claims, "role") }))
		if err != nil {
			t.Fatal(err)
		}
		if id.Who.Role != want.role || id.Covers("demo") != want.covers || id.Lists {
			t.Errorf("%s: role %q, covers demo: %v, lists: %v", keys, id.Who.Role, id.Covers("demo"), id.Lists)
		}
	}
}

// TestVerifier_reads_changed_files_again: a key is added, replaced and removed without a restart.
func TestVerifier_reads_changed_files_again(t *testing.T) {
	f := newFolder(t)
	v := f.open(acme)
	old, next := sign(t, nil), sign(t, func(m *made) { m.key = []byte(strings.ToUpper(secret)) })
	expect := func(when string, wantOld, wantNext token.Reason) {
		t.Helper()
		f.now = f.now.Add(time.Second)
		if gotOld, gotNext := reasonOf(t, v, old), reasonOf(t, v, next); gotOld != wantOld || gotNext != wantNext {
			t.Errorf("%s: %q and %q, want %q and %q", when, gotOld, gotNext, wantOld, wantNext)
		}
	}
	expect("at first", "", token.Signature)
	f.write("acme.secret", strings.ToUpper(secret))
	if got := reasonOf(t, v, old); got != "" {
		t.Errorf("the files are read more than once a second: %q", got)
	}
	expect("with a new secret of the same length", token.Signature, "")

	// A file that cannot be used changes nothing, and the log says so once.
	f.write("keys.yaml", "keys: [{id: acme, secret: "+secret+"}]")
	f.log.Reset()
	for range 3 {
		expect("with a broken file", token.Signature, "")
	}
	if log := f.log.String(); strings.Count(log, "level=ERROR") != 1 || strings.Contains(log, "32 bytes") {
		t.Errorf("want one error without the secret: %s", log)
	}
	f.write("keys.yaml", `keys: [{id: acme2, secret_file: acme.secret}]`)
	expect("without the key", token.UnknownKey, token.UnknownKey)
}

func TestOpen_refuses_keys_and_names_them(t *testing.T) {
	f := newFolder(t)
	f.write("short.secret", "secret")
	f.writePublic("weak", newRSA(t, 1024))
	f.writePublic("good", newEC(t))
	t.Setenv("EMPTY_SECRET", "")
	for keys, want := range map[string]string{
		`keys: []`: "keys: want at least one",
		`kyes: []`: `want one member, "keys"`,
		`keys: [{id: a, secret: ` + secret + `}]`:         `keys[0]: member 2 does not exist; there are id, secret_file`,
		"keys:\n- {id: a, secret_file: [" + secret + "]}": "line 2 has a value of a wrong type",
		"keys:\n- id: a\n  secret_file: '" + secret:       "line 3 is not YAML",
		secret:            "line 1 is not YAML",
		`keys: [{id: a}]`: "keys[0]: want one of secret_file",
		`keys: [{id: a, secret_file: acme.secret, public_file: good.pem}]`:                "keys[0]: want one of secret_file",
		`keys: [{secret_file: acme.secret}]`:                                              "keys[0]: id: want",
		`keys: [{id: a, secret_file: acme.secret}, {id: a, secret_file: acme.secret}]`:    "keys[1] (a): another key has the same id",
		`keys: [{id: a, secret_file: none.secret}]`:                                       "none.secret",
		`keys: [{id: a, secret_file: short.secret}]`:                                      "keys[0] (a): the secret has 6 bytes; want 32",
		`keys: [{id: a, secret_file: good.pem}]`:                                          "use public_file",
		`keys: [{id: a, secret_env: NO_SUCH_VARIABLE}]`:                                   "has no variable NO_SUCH_VARIABLE",
		`keys: [{id: a, secret_env: EMPTY_SECRET}]`:                                       "the secret has 0 bytes",
		`keys: [{id: a, public_file: good.key}]`:                                          "want a PEM file with a PUBLIC KEY",
		`keys: [{id: a, public_file: weak.pem}]`:                                          "an RSA key of 1024 bits is too weak",
		`keys: [{id: a, public_file: good.pem, format: livekit}]`:                         "LiveKit's tokens are signed with a secret",
		`keys: [{id: a, secret_file: acme.secret, format: jwt}]`:                          "format: want livekit",
		`keys: [{id: a, secret_file: acme.secret, issuer: x}]`:                            "issuer: belongs to jwks",
		`keys: [{id: a, secret_file: acme.secret, rooms: []}]`:                            "rooms: want rooms",
		`keys: [{id: a, secret_file: acme.secret, rooms: ["a*b"]}]`:                       "rooms: want rooms",
		`keys: [{id: a, secret_file: acme.secret, roles: []}]`:                            "roles: the list is empty",
		`keys: [{id: a, secret_file: acme.secret, roles: ["a b"]}]`:                       `roles: "a b" is no role`,
		`keys: [{issuer: https://login.example, jwks: https://login.example/jwks.json}]`:  "jwks: wants issuer and audience",
		`keys: [{issuer: x, jwks: "http://login.example/jwks.json", audience: conclave}]`: "jwks: want an https URL",
	} {
		f.write("keys.yaml", keys)
		_, err := token.Open(f.path("keys.yaml"), f.opts())
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "32 bytes") {
			t.Errorf("%s: %v, want %s", keys, err, want)
		}
	}
	f.write("keys.yaml", `keys: [{id: devkey, secret_file: short.secret, format: livekit}]`)
	opts := f.opts()
	opts.ShortSecrets = true
	v, err := token.Open(f.path("keys.yaml"), opts)
	if err != nil {
		t.Fatalf("on loopback, LiveKit's secret for development: %v", err)
	}
	v.Close()
	if _, err := token.Open(f.path("none.yaml"), opts); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("no file: %v", err)
	}
}

// FuzzVerify: whatever somebody sends as a token, it is refused, with one of our errors.
func FuzzVerify(f *testing.F) {
	v := newFolder(f).open(acme)
	valid := sign(f, nil)
	for _, text := range []string{valid, "", "..", valid + ".", strings.ToUpper(valid), "e30.e30.e30", "eyJhbGciOiJIUzI1NiIsImtpZCI6ImFjbWUifQ.bnVsbA."} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if got := reasonOf(t, v, text); got == "" && text != valid {
			t.Fatalf("%q is accepted", text)
		}
	})
}

func BenchmarkVerify(b *testing.B) {
	v, text := newFolder(b).open(acme), sign(b, nil)
	b.ReportAllocs()
	for b.Loop() {
		if _, err := v.Verify(b.Context(), text); err != nil {
			b.Fatal(err)
		}
	}
}
