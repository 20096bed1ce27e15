package token

import (
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/golang-jwt/jwt/v5"

	"conclave/access"
	"conclave/internal/usertext"
)

// WebhookPrefix begins the secrets that sign webhooks (https://www.standardwebhooks.com). The receiver has such a
// secret, too. So it never verifies a token.
const WebhookPrefix = "whsec_"

// minWebhookSecret is the least number of bytes that the standard allows.
const minWebhookSecret = 24

// useWebhookSecret takes a secret that begins with WebhookPrefix.
func (k *key) useWebhookSecret(text string) error {
	// Libraries differ in whether they write the padding.
	secret, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(text[len(WebhookPrefix):], "="))
	switch {
	case err != nil || len(secret) < minWebhookSecret:
		return fmt.Errorf("after %s, want the base64 of %d bytes or more, for example from: conclave webhook secret",
			WebhookPrefix, minWebhookSecret)
	case k.Format != "" || k.Audience != "" || k.Rooms != nil || k.Roles != nil:
		return errors.New("a secret with " + WebhookPrefix + " signs webhooks, and no tokens: " +
			"leave out format, audience, rooms and roles")
	}
	k.material, k.signsWebhooks = secret, true
	return nil
}

// WebhookSecret returns the bytes with which a key signs webhooks.
func (v *Verifier) WebhookSecret(id string) ([]byte, error) {
	switch k := v.current().find("", id); {
	case k == nil:
		return nil, fmt.Errorf("the keys file has no key %q", id)
	case !k.signsWebhooks:
		return nil, fmt.Errorf("the key %q is for tokens: a webhook needs one of its own, whose secret begins with %s",
			id, WebhookPrefix)
	default:
		return k.material.([]byte), nil
	}
}

// HasTokenKeys reports whether any key verifies tokens.
func (v *Verifier) HasTokenKeys() bool {
	return slices.ContainsFunc(v.current().keys, func(k *key) bool { return !k.signsWebhooks })
}

// CallServer is the sender of a webhook of LiveKit.
type CallServer struct {
	Key   string   // the id of the key that has signed it
	Rooms []string // the patterns of the rooms that the key is for
}

// Covers reports whether the key is for a room.
func (s *CallServer) Covers(room string) bool {
	return slices.ContainsFunc(s.Rooms, func(bound string) bool { return access.Fits(bound, room) })
}

// VerifyLiveKit checks the token that LiveKit sends with a webhook. It then calls body, so that nobody without a key
// can make the server read one. Errors are those of body, or *Error.
func (v *Verifier) VerifyLiveKit(token string, body func() ([]byte, error)) (*CallServer, error) {
	if token = usertext.Trim(token); token == "" || len(token) > maxToken {
		return nil, refuse(Missing, "a webhook of LiveKit has its token in the header Authorization")
	}
	var by *key
	ring, c := v.current(), &claims{}
	_, err := v.parser.ParseWithClaims(token, c, func(t *jwt.Token) (any, error) {
		if by = ring.find("", c.Issuer); by == nil || by.Format != formatLiveKit {
			return nil, refuse(UnknownKey, `no key has the id %.64q and "format: livekit"`, c.Issuer)
		}
		return by.secrets, nil // the library refuses these bytes for any algorithm but HMAC
	})
	if err != nil {
		return nil, explain(err)
	}
	signed := c.text("sha256")
	if signed == "" {
		return nil, refuse(Malformed, `the token has no "sha256", so it is not that of a webhook`)
	}
	content, err := body()
	if err != nil {
		return nil, err
	}
	if sum := sha256.Sum256(content); signed != base64.StdEncoding.EncodeToString(sum[:]) {
		return nil, refuse(Signature, "the token is for another body")
	}
	return &CallServer{Key: by.name(), Rooms: by.bounds()}, nil
}
