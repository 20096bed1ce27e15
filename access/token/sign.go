package token

import (
	"context"
	"crypto"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"conclave/access"
	"conclave/internal/usertext"
)

// Claims are what a token of ours says. docs/guides/access.md describes them.
type Claims struct {
	User     string            // required
	Role     string            //
	Rooms    []string          // names, or prefixes with "*"
	Vars     map[string]string // for $name in the policy
	Peer     string
	Name     string
	Ref      string
	Profile  string
	Lifetime time.Duration // up to 24 hours
}

// Sign makes a token with a key of a keys file. For a key with a public_file, privateFile has the private key in PEM
// (PKCS #8); otherwise it is "". A token that a Verifier with this file would refuse is an error. The secrets
// and public keys of the file's other entries are not read, so they need not be on this machine.
func Sign(keysFile, id, privateFile string, c Claims, opts Options) (string, error) {
	ring, err := readKeys(keysFile, opts.ShortSecrets, func(k *key) bool { return k.ID == id })
	if err != nil {
		return "", err
	}
	return signWith(ring, keysFile, id, privateFile, c, opts)
}

// SignWithSecret is like Sign for a caller who has a key's secret, but not the keys file. So the token has no audience,
// and is not checked against the key's rooms and roles.
func SignWithSecret(id, secret string, c Claims, opts Options) (string, error) {
	k := &key{ID: id}
	if err := k.useSecret([]byte(secret), opts.ShortSecrets); err != nil {
		return "", err
	}
	return signWith(&keyring{keys: []*key{k}}, "", id, "", c, opts)
}

func signWith(ring *keyring, keysFile, id, privateFile string, c Claims, opts Options) (_ string, err error) {
	v := newVerifier(keysFile, opts) // it only checks the result, so it fetches no key sets
	defer v.Close()
	k := ring.find("", id)
	switch {
	case k == nil:
		return "", fmt.Errorf("%s has no key %q", keysFile, id)
	case k.signsWebhooks:
		return "", fmt.Errorf("the key %s signs webhooks, and no tokens", id)
	case k.Format == formatHMS:
		return "", fmt.Errorf("the key %s is for 100ms's tokens: make them with 100ms's server SDK", id)
	case k.Format == formatLiveKit:
		return "", fmt.Errorf("the key %s is for LiveKit's tokens: make them with LiveKit's SDK or with `lk token create`",
			id)
	case k.PublicFile == "" && privateFile != "":
		return "", fmt.Errorf("the key %s has a secret, and needs no private key", id)
	}
	if k.warning != "" {
		v.opts.Log.Warn(k.warning, "key", id)
	}
	material := k.material
	if k.PublicFile != "" {
		if material, err = readPrivateKey(privateFile, k); err != nil {
			return "", err
		}
	}
	now := v.opts.Now()
	members := jwt.MapClaims{
		"sub": c.User, "iat": jwt.NewNumericDate(now), "exp": jwt.NewNumericDate(now.Add(c.Lifetime)),
	}
	for name, text := range map[string]string{
		"role": c.Role, "peer": c.Peer, "name": c.Name, "ref": c.Ref, "profile": c.Profile, "aud": k.Audience,
	} {
		if text != "" {
			members[name] = text
		}
	}
	if len(c.Rooms) == 1 {
		members["room"] = c.Rooms[0]
	} else if len(c.Rooms) > 1 {
		members["room"] = c.Rooms
	}
	if len(c.Vars) > 0 {
		members["vars"] = c.Vars
	}
	token := jwt.NewWithClaims(jwt.GetSigningMethod(k.method), members)
	token.Header["kid"] = id
	text, err := token.SignedString(material)
	if err != nil {
		return "", fmt.Errorf("sign the token: %w", err)
	}
	if len(text) > maxToken {
		return "", fmt.Errorf("this token would be refused: it has %d bytes, more than %d", len(text), maxToken)
	}
	who, err := v.verify(context.Background(), ring, text)
	switch {
	case err != nil:
		return "", fmt.Errorf("this token would be refused: %w", explain(err))
	case len(who.rooms) == 0 && who.Who.Role != access.Operator:
		v.opts.Log.Warn("this token opens no room: name one with --room")
	case who.Who.Role == "":
		v.opts.Log.Warn("this token has no role, so it allows nothing until somebody gives its user one")
	}
	for _, room := range c.Rooms {
		if !slices.ContainsFunc(k.bounds(), func(bound string) bool { return overlap(bound, room) }) {
			return "", fmt.Errorf("this token would be refused in the room %q: the key %s is only for %s", room, id,
				strings.Join(k.Rooms, ", "))
		}
	}
	return text, nil
}

// overlap reports whether some room fits both patterns.
func overlap(a, b string) bool {
	return access.Fits(a, strings.TrimSuffix(b, "*")) || access.Fits(b, strings.TrimSuffix(a, "*"))
}

func readPrivateKey(path string, k *key) (crypto.PrivateKey, error) {
	if path == "" {
		return nil, fmt.Errorf("the key %s has only a public key in the file: name the private key", k.ID)
	}
	signer, err := readSigner(path)
	if err != nil {
		return nil, err
	}
	if public, ok := k.material.(interface{ Equal(crypto.PublicKey) bool }); !ok || !public.Equal(signer.Public()) {
		return nil, fmt.Errorf("%s is not the private key of %s", path, k.ID)
	}
	return signer, nil
}

func readSigner(path string) (crypto.Signer, error) {
	text, err := usertext.ReadPEM(path)
	if err != nil {
		return nil, err
	}
	block, _ := pem.Decode(text)
	if block == nil || block.Type != "PRIVATE KEY" {
		return nil, fmt.Errorf("%s: want a PEM file with a PRIVATE KEY, as of: openssl genpkey", path)
	}
	private, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	signer, ok := private.(crypto.Signer)
	if !ok {
		return nil, errors.New(path + ": this key cannot sign")
	}
	return signer, nil
}
