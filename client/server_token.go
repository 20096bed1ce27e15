package client

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"sync/atomic"
	"time"
)

// SigningKey is an app's key from the servers' keys file. `conclave init` writes its id and secret to app.env, as
// CONCLAVE_KEY and CONCLAVE_SECRET.
type SigningKey struct {
	ID, Secret string
	// User names the program in entries, locks and the audit log; "" means "backend". Write rate limits apply to each
	// user, and only the user that has taken a lock can act as its owner.
	User string
	// Audience is needed only if the key has one in the keys file.
	Audience string
}

// serverTokenLifetime allows for clocks that differ, and for a token that the console keeps.
const serverTokenLifetime = time.Hour

// ServerToken returns a TokenSource that signs a new token every second, so none expires while the program runs.
// The tokens have the role "server", in all rooms of the key. If the key has neither an ID nor a Secret, ServerToken
// returns nil, which sends no token: the same program then works with servers that check none.
func ServerToken(key SigningKey) TokenSource {
	key.ID, key.Secret = trimText(key.ID), trimText(key.Secret)
	if key.ID == "" && key.Secret == "" {
		return nil
	}
	type signed struct {
		token  string
		second int64
	}
	var last atomic.Pointer[signed]
	return func(context.Context) (string, error) {
		now := time.Now()
		if s := last.Load(); s != nil && s.second == now.Unix() {
			return s.token, nil
		}
		token, err := key.sign(now)
		if err == nil {
			last.Store(&signed{token, now.Unix()})
		}
		return token, err
	}
}

// sign returns a JSON Web Token (RFC 7519) with the algorithm HS256.
func (k SigningKey) sign(now time.Time) (string, error) {
	if k.ID == "" || k.Secret == "" {
		return "", errors.New("a SigningKey needs both its ID and its Secret")
	}
	claims := map[string]any{
		"sub": cmp.Or(k.User, "backend"), "role": "server", "room": "*",
		"iat": now.Unix(), "exp": now.Add(serverTokenLifetime).Unix(),
	}
	if k.Audience != "" {
		claims["aud"] = k.Audience
	}
	header, errHeader := json.Marshal(map[string]string{"alg": "HS256", "typ": "JWT", "kid": k.ID})
	payload, errPayload := json.Marshal(claims)
	if err := cmp.Or(errHeader, errPayload); err != nil {
		return "", err
	}
	encode := base64.RawURLEncoding.EncodeToString
	signed := encode(header) + "." + encode(payload)
	mac := hmac.New(sha256.New, []byte(k.Secret))
	mac.Write([]byte(signed))
	return signed + "." + encode(mac.Sum(nil)), nil
}
