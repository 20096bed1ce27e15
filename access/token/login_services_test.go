package token_test

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"maps"
	"math/big"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"conclave/access/token"
)

// serveKeySet serves a key set with these keys, and returns its URL.
func serveKeySet(t *testing.T, keys string) string {
	t.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"keys": [%s]}`, keys)
	}))
	t.Cleanup(s.Close)
	return s.URL
}

// olderAuth0Key returns a key with a certificate, and with thumbprints that encode hexadecimal text instead of bytes.
func olderAuth0Key(t *testing.T, key *rsa.PrivateKey) string {
	t.Helper()
	template := &x509.Certificate{SerialNumber: big.NewInt(1)}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	encode := base64.RawURLEncoding.EncodeToString
	return fmt.Sprintf(`{"kid": "rsa", "kty": "RSA", "alg": "RS256", "use": "sig", "e": "AQAB", "n": %q, "x5c": [%q],
		"x5t": %[3]q, "x5t#S256": %[3]q}`,
		encode(key.N.Bytes()), base64.StdEncoding.EncodeToString(cert), encode([]byte(strings.Repeat("A7", 20))))
}

// TestVerifier_accepts_login_services_as_the_guide_says: the tokens imitate those in each service's documentation.
func TestVerifier_accepts_login_services_as_the_guide_says(t *testing.T) {
	shown, err := os.ReadFile("../../deploy/login-services.yaml")
	if err != nil {
		t.Fatal(err)
	}
	rsaKey, ecKey := newRSA(t, 2048), newEC(t)
	point, err := ecKey.PublicKey.Bytes()
	if err != nil {
		t.Fatal(err)
	}
	encode := base64.RawURLEncoding.EncodeToString
	url := serveKeySet(t, olderAuth0Key(t, rsaKey)+fmt.Sprintf(
		`, {"kid": "ec", "kty": "EC", "crv": "P-256", "alg": "ES256", "key_ops": ["verify"], "ext": true, "x": %q, "y": %q}`,
		encode(point[1:33]), encode(point[33:])))
	entries := regexp.MustCompile(`jwks: https:\S+`).ReplaceAllString(string(shown), "jwks: "+url)
	v := newFolder(t).open(entries)

	const page = "https://people.example/ada"
	services := map[string]struct {
		audience string // the claim that has it
		claims   jwt.MapClaims
	}{
		"Auth0": {"aud", jwt.MapClaims{
			"iss": "https://TENANT.auth0.com/", "aud": []string{"API_IDENTIFIER", "https://TENANT.auth0.com/userinfo"},
			"azp": "client", "scope": "openid profile", "profile": page, "exp": start.Add(24 * time.Hour).Unix(),
		}},
		"Clerk": {"aud", jwt.MapClaims{
			"iss": "https://INSTANCE.clerk.accounts.dev", "aud": "conclave", "sid": "sess_1", "nbf": start.Unix(),
		}},
		"Cognito": {"client_id", jwt.MapClaims{
			"iss": "https://cognito-idp.REGION.amazonaws.com/POOL_ID", "client_id": "CLIENT_ID", "token_use": "access",
			"username": "ada", "profile": "large",
		}},
		"Firebase": {"aud", jwt.MapClaims{
			"iss": "https://securetoken.google.com/PROJECT_ID", "aud": "PROJECT_ID", "user_id": "ada", "name": "Ada",
			"firebase": map[string]any{"sign_in_provider": "password"},
		}},
		"Keycloak": {"aud", jwt.MapClaims{
			"iss": "https://HOST/realms/REALM", "aud": []string{"conclave", "account"}, "azp": "web", "typ": "Bearer",
			"realm_access": map[string]any{"roles": []string{"offline_access"}}, "profile": page,
		}},
		"Supabase": {"aud", jwt.MapClaims{
			"iss": "https://PROJECT.supabase.co/auth/v1", "aud": "authenticated", "role": "authenticated", "aal": "aal1",
		}},
	}
	if n := strings.Count(entries, "- issuer:"); n != len(services) {
		t.Errorf("the guide has %d entries, and %d are tested", n, len(services))
	}
	for name, service := range services {
		with := func(more jwt.MapClaims) string {
			return sign(t, func(m *made) {
				m.method, m.key, m.header["kid"] = jwt.SigningMethodRS256, rsaKey, "rsa"
				if name == "Supabase" {
					m.method, m.key, m.header["kid"] = jwt.SigningMethodES256, ecKey, "ec"
				}
				m.claims = jwt.MapClaims{"sub": "ada", "iat": start.Unix(), "exp": start.Add(time.Hour).Unix()}
				maps.Copy(m.claims, service.claims)
				maps.Copy(m.claims, more)
				maps.DeleteFunc(m.claims, func(_ string, value any) bool { return value == nil })
			})
		}
		id, err := v.Verify(t.Context(), with(nil))
		if err != nil || id.Who.Role != "guest" || id.Profile != "" || !id.Covers("app:1") || id.Covers("other") {
			t.Errorf("%s: got %+v, %v", name, id, err)
		}
		for _, audience := range []any{nil, "another"} {
			// The right audience in another claim does not help.
			right := service.claims[service.audience]
			claims := jwt.MapClaims{"aud": right, "azp": right, "client_id": right}
			claims[service.audience] = audience
			if got := reasonOf(t, v, with(claims)); got != token.Audience {
				t.Errorf("%s, with %s = %v: got %q", name, service.audience, audience, got)
			}
		}
		if id, err := v.Verify(t.Context(), with(jwt.MapClaims{"role": "server"})); err == nil && id.Who.Role != "guest" {
			t.Errorf("%s: a token has chosen the role %s", name, id.Who.Role)
		}
	}
}

func TestVerifier_reads_role_and_profile_of_an_entry_without_claims(t *testing.T) {
	s, key := newLoginService(t), newRSA(t, 2048)
	s.keys.Store(map[string]any{"k1": key})
	v := newFolder(t).open(s.config())
	with := func(name, value string) string {
		return sign(t, func(m *made) {
			m.method, m.key, m.header["kid"] = jwt.SigningMethodRS256, key, "k1"
			maps.Copy(m.claims, jwt.MapClaims{"iss": "https://login.example", "aud": "conclave", name: value})
		})
	}
	if id, err := v.Verify(t.Context(), with("profile", "large")); err != nil || id.Profile != "large" {
		t.Errorf("got %+v, %v", id, err)
	}
	_, err := v.Verify(t.Context(), with("role", "authenticated"))
	if err == nil || !strings.Contains(err.Error(), `claims: {role: ""}`) {
		t.Errorf("got %v, want an error that names the setting", err)
	}
}

func TestVerifier_reads_the_audience_from_azp(t *testing.T) {
	key := newRSA(t, 2048)
	url := serveKeySet(t, olderAuth0Key(t, key))
	v := newFolder(t).open("keys: [{issuer: login, audience: site, claims: {aud: azp}, jwks: " + url + "}]")
	for claim, want := range map[string]bool{"azp": true, "aud": false} {
		_, err := v.Verify(t.Context(), sign(t, func(m *made) {
			m.method, m.key, m.header["kid"] = jwt.SigningMethodRS256, key, "rsa"
			maps.Copy(m.claims, jwt.MapClaims{"iss": "login", claim: "site"})
		}))
		if (err == nil) != want {
			t.Errorf("with the audience in %s: got %v", claim, err)
		}
	}
}

func TestOpen_refuses_a_profile_level_with_claims(t *testing.T) {
	entry := "keys:\n- issuer: a\n  audience: b\n  jwks: " + serveKeySet(t, "") + "\n  claims:\n"
	for rest, want := range map[string]bool{
		`  profile: ""`:                     true,
		"    aud: client_id\n  profile: ''": true,
		"  profile:":                        true,
		`    profile: ""`:                   false,
	} {
		f := newFolder(t)
		f.write("keys.yaml", entry+rest)
		_, err := token.Open(f.path("keys.yaml"), f.opts())
		if (err != nil) != want || want && !strings.Contains(err.Error(), "indentation") {
			t.Errorf("%q: got %v", rest, err)
		}
	}
}

func TestOpen_refuses_wrong_claims(t *testing.T) {
	service := "{issuer: a, audience: b, jwks: " + serveKeySet(t, "") + ", "
	for entry, want := range map[string]string{
		service + `claims: {aud: ""}}`:                          "claims: aud can be",
		service + `claims: {aud: sub}}`:                         "claims: aud can be",
		service + `claims: {role: org_role}}`:                   "claims: aud can be",
		service + `claims: {sub: email}}`:                       "claims: aud can be",
		service + `claims: {role: ""}, roles: [guest, host]}`:   "roles: want exactly one",
		service + `claims: {role: ""}, roles: [server]}`:        "roles: want exactly one",
		service + `claims: [aud]}`:                              "claims is a map",
		`{id: a, secret_file: acme.secret, claims: {aud: azp}}`: "claims: belongs to jwks",
	} {
		f := newFolder(t)
		f.write("keys.yaml", "keys: ["+entry+"]")
		if _, err := token.Open(f.path("keys.yaml"), f.opts()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", entry, err, want)
		}
	}
}

func TestOpen_warns_of_a_key_set_without_a_usable_key(t *testing.T) {
	usable := fmt.Sprintf(`{"kid": "k", "kty": "OKP", "crv": "Ed25519", "x": %q}`,
		base64.RawURLEncoding.EncodeToString(newEd25519(t)[32:]))
	for keys, want := range map[string]bool{
		``: true, `{"kty": "AKP"}, null`: true, `{"kid": "k", "kty": "oct", "k": "AAAA"}`: true, usable: false,
		fmt.Sprintf(`{"kid": "k", "kty": "RSA", "use": "enc", "alg": "RSA-OAEP", "e": "AQAB", "n": %q}`,
			base64.RawURLEncoding.EncodeToString(newRSA(t, 2048).N.Bytes())): true,
	} {
		f := newFolder(t)
		f.open("keys: [{issuer: a, audience: b, jwks: " + serveKeySet(t, keys) + "}]")
		if got := strings.Contains(f.log.String(), `level=WARN msg="the key set has no usable key`); got != want {
			t.Errorf("with the keys [%s], the log has %q", keys, f.log.String())
		}
	}
}
