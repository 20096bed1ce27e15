package token_test

import (
	"crypto"
	"strings"
	"testing"
	"time"

	"conclave/access/token"
)

func TestSign_makes_tokens_that_a_verifier_takes(t *testing.T) {
	f := newFolder(t)
	keys := []string{"{id: acme, secret_file: acme.secret}"}
	for name, private := range map[string]crypto.Signer{"rsa": newRSA(t, 2048), "ec": newEC(t), "ed25519": newEd25519(t)} {
		f.writePublic(name, private)
		keys = append(keys, "{id: "+name+", public_file: "+name+".pem}")
	}
	v := f.open("keys: [" + strings.Join(keys, ", ") + "]")
	want := token.Claims{
		User: "ada", Role: "guest", Rooms: []string{"demo", "class/*"}, Vars: map[string]string{"group": "red"},
		Name: "Ada", Ref: "u-17", Profile: "large", Peer: "p1", Lifetime: time.Hour,
	}
	for id, private := range map[string]string{"acme": "", "rsa": "rsa.key", "ec": "ec.key", "ed25519": "ed25519.key"} {
		if private != "" {
			private = f.path(private)
		}
		text, err := token.Sign(f.path("keys.yaml"), id, private, want, f.opts())
		if err != nil {
			t.Errorf("%s: %v", id, err)
			continue
		}
		got, err := v.Verify(t.Context(), text)
		if err != nil {
			t.Fatal(err)
		}
		if got.Key != id || got.Who.User != "ada" || got.Who.Role != "guest" || got.Who.Vars["group"] != "red" || got.Who.Peer != "p1" ||
			got.Name != "Ada" || got.Ref != "u-17" || got.Profile != "large" || !got.Covers("class/1") || got.Covers("x") ||
			!got.IssuedAt.Equal(start) || !got.Expires.Equal(start.Add(time.Hour)) {
			t.Errorf("%s: got %+v", id, got)
		}
	}
}

func TestSign_says_why_it_cannot(t *testing.T) {
	f := newFolder(t)
	f.writePublic("ops", newEC(t))
	f.writePublic("other", newEC(t))
	f.open(`keys:
  - {id: acme, secret_file: acme.secret, roles: [guest]}
  - {id: ops, public_file: ops.pem, roles: [operator]}
  - {id: APIx, secret_file: acme.secret, format: livekit}`)
	for _, c := range []struct{ id, private, user, role, want string }{
		{"none", "", "ada", "guest", `has no key "none"`},
		{"APIx", "", "ada", "guest", "is for LiveKit's tokens"},
		{"acme", "ops.key", "ada", "guest", "needs no private key"},
		{"acme", "", "ada", "host", `would be refused: the key acme must not sign tokens with the role "host"`},
		{"acme", "", "", "guest", `would be refused: the token's "sub"`},
		{"ops", "", "ada", "operator", "name the private key"},
		{"ops", "ops.pem", "ada", "operator", "want a PEM file with a PRIVATE KEY"},
		{"ops", "other.key", "ada", "operator", "is not the private key of ops"},
	} {
		if c.private != "" {
			c.private = f.path(c.private)
		}
		_, err := token.Sign(f.path("keys.yaml"), c.id, c.private,
			token.Claims{User: c.user, Role: c.role, Lifetime: time.Hour}, f.opts())
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestSign_refuses_a_token_that_opens_nothing(t *testing.T) {
	f := newFolder(t)
	f.open(`keys: [{id: 007, secret_file: acme.secret, rooms: ["acme:*", 1.10]}]`)
	for room, ok := range map[string]bool{
		"acme:1": true, "acme:a*": true, "*": true, "ac*": true, "1.10": true, "1*": true,
		"other": false, "acme": false, "b*": false, "1.1": false,
	} {
		_, err := token.Sign(f.path("keys.yaml"), "007", "",
			token.Claims{User: "ada", Role: "guest", Rooms: []string{room}, Lifetime: time.Hour}, f.opts())
		if ok != (err == nil) || !ok && !strings.Contains(err.Error(), "acme:*") {
			t.Errorf("%s: got %v", room, err)
		}
	}
}

func TestSign_names_the_audience_of_the_key(t *testing.T) {
	f := newFolder(t)
	v := f.open(`keys: [{id: acme, secret_file: acme.secret, audience: rooms.example.com}]`)
	text, err := token.Sign(f.path("keys.yaml"), "acme", "",
		token.Claims{User: "ada", Role: "guest", Rooms: []string{"r"}, Lifetime: time.Hour}, f.opts())
	if err == nil {
		_, err = v.Verify(t.Context(), text)
	}
	if err != nil {
		t.Error(err)
	}
}

func TestSign_needs_only_the_key_that_signs(t *testing.T) {
	f := newFolder(t)
	f.writePublic("ops", newEC(t))
	f.write("keys.yaml", `keys:
  - {id: app, secret_file: elsewhere.secret}
  - {id: APIx, secret_env: NOT_SET_ON_THIS_MACHINE, format: livekit}
  - {id: partner, public_file: elsewhere.pem}
  - {id: ops, public_file: ops.pem, roles: [operator]}`)
	claims := token.Claims{User: "eve", Role: "operator", Lifetime: time.Hour}
	if _, err := token.Sign(f.path("keys.yaml"), "ops", f.path("ops.key"), claims, f.opts()); err != nil {
		t.Error(err)
	}
	_, err := token.Sign(f.path("keys.yaml"), "app", "", claims, f.opts())
	if err == nil || !strings.Contains(err.Error(), "elsewhere.secret") {
		t.Errorf("got %v, want an error that names the missing file", err)
	}
}
