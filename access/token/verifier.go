package token

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"conclave/access"
	"conclave/internal/usertext"
)

const (
	maxToken     = 8 << 10 // bytes
	lookInterval = time.Second
)

// Options are the options of Open. The zero value is right for a server beyond loopback.
type Options struct {
	// ShortSecrets accepts secrets of fewer than 32 bytes: `livekit-server --dev` signs with "secret". On loopback
	// only.
	ShortSecrets bool
	Log          *slog.Logger     // nil: slog.Default()
	Now          func() time.Time // nil: time.Now
}

// Verifier checks tokens with the keys of a file. It reads the file again when it or a file that it names changes, at
// most once a second. Any number of goroutines may use it.
type Verifier struct {
	path   string
	opts   Options
	parser *jwt.Parser
	ring   atomic.Pointer[keyring]
	ctx    context.Context // of the fetched key sets; ends with Close
	close  context.CancelFunc

	mu     sync.Mutex // guards those below
	looked time.Time  // when the file was last read
	failed string     // why it could not be used then, "" if it could
	sets   map[string]*keySet
}

// Open reads a keys file. It waits up to 5 seconds for key sets of login services. One that does not answer is asked
// again when a token needs it.
func Open(path string, opts Options) (*Verifier, error) {
	ring, err := readKeyring(path, opts.ShortSecrets)
	if err != nil {
		return nil, err
	}
	v := newVerifier(path, opts)
	if err := v.use(ring); err != nil {
		v.close()
		return nil, err
	}
	return v, nil
}

// newVerifier returns a Verifier without keys.
func newVerifier(path string, opts Options) *Verifier {
	if opts.Log == nil {
		opts.Log = slog.Default()
	}
	if opts.Now == nil {
		opts.Now = time.Now
	}
	v := &Verifier{path: path, opts: opts, looked: opts.Now(), sets: map[string]*keySet{}}
	v.ctx, v.close = context.WithCancel(context.Background())
	v.parser = jwt.NewParser(
		jwt.WithValidMethods([]string{
			"HS256", "RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "EdDSA",
		}),
		jwt.WithExpirationRequired(), jwt.WithIssuedAt(), jwt.WithStrictDecoding(), jwt.WithLeeway(leeway),
		jwt.WithTimeFunc(opts.Now),
	)
	return v
}

// Close stops the fetching of key sets. Tokens are still checked afterwards.
func (v *Verifier) Close() { v.close() }

// Verify returns who a token says that its sender is. Its errors are *Error.
func (v *Verifier) Verify(ctx context.Context, token string) (*Identity, error) {
	switch token = usertext.Trim(token); {
	case token == "":
		return nil, refuse(Missing, "a token is needed")
	case len(token) > maxToken:
		return nil, refuse(Malformed, "the token has %d bytes, more than %d", len(token), maxToken)
	}
	id, err := v.verify(ctx, v.current(), token)
	if err == nil {
		return id, nil
	}
	return nil, explain(err)
}

func (v *Verifier) verify(ctx context.Context, ring *keyring, token string) (*Identity, error) {
	second := v.opts.Now().Unix()
	if id := ring.verified.get(token, second); id != nil {
		return id, nil
	}
	var by *key
	c := &claims{}
	_, err := v.parser.ParseWithClaims(token, c, func(t *jwt.Token) (material any, err error) {
		by, material, err = ring.materialFor(ctx, t, c)
		return material, err
	})
	if err != nil {
		return nil, err
	}
	if err := c.checkAudience(by); err != nil {
		return nil, err
	}
	var id *Identity
	switch by.Format {
	case formatLiveKit:
		id, err = c.livekit(by)
	case formatHMS:
		id, err = c.hms(by)
	default:
		id, err = c.identity(by, v.opts.Now())
	}
	if err != nil {
		return nil, err
	}
	id.Key, id.bounds, id.Expires = by.name(), by.bounds(), c.ExpiresAt.Time
	if c.IssuedAt != nil {
		id.IssuedAt = c.IssuedAt.Time
	}
	if id.Who.Role == access.Server && by.JWKS == "" { // a fetched key can go away while the keyring stays
		ring.verified.put(token, second, id)
	}
	return id, nil
}

// materialFor returns the key for a token's signature. The token names the key, and the key fixes the algorithm:
// otherwise a public key could be used as the secret of an HMAC.
func (r *keyring) materialFor(ctx context.Context, t *jwt.Token, c *claims) (*key, any, error) {
	if _, ok := t.Header["crit"]; ok {
		return nil, nil, refuse(Malformed, `the token's header has "crit", and no extension is supported`)
	}
	kid, isText := t.Header["kid"].(string)
	if _, ok := t.Header["kid"]; ok && !isText {
		return nil, nil, refuse(Malformed, `the token's "kid" is not a string`)
	}
	issuer := c.Issuer
	k := r.find(issuer, kid)
	if hms := r.find("", c.text("access_key")); hms != nil && hms.Format == formatHMS {
		k = hms
	}
	switch {
	case (k == nil || k.Format == "") && c.hmsKey() != "": // our format would give it all rooms of the key
		return nil, nil, refuse(UnknownKey, `this is a token of 100ms, and no key has the id %.64q and "format: 100ms"`,
			c.hmsKey())
	case k == nil:
		return nil, nil, refuse(UnknownKey, `no key has the id %.64q of the token's "kid" or "iss"`,
			firstOf(kid, issuer))
	case k.signsWebhooks:
		return nil, nil, refuse(UnknownKey, "the key %s signs webhooks, and no tokens", k.name())
	case k.JWKS == "" && t.Method.Alg() != k.method:
		return nil, nil, refuse(Signature, "the key %s signs with %s, the token with %s", k.name(), k.method,
			t.Method.Alg())
	case len(k.secrets.Keys) > 1:
		return k, k.secrets, nil
	case k.JWKS == "":
		return k, k.material, nil
	case kid == "":
		return nil, nil, refuse(UnknownKey, `tokens of %s need a "kid"`, issuer)
	}
	// It may fetch the set, once a minute. That is for all callers, so it goes on if this one leaves.
	material, err := k.set.KeyfuncCtx(context.WithoutCancel(ctx))(t)
	if err != nil {
		return nil, nil, refuse(UnknownKey, "the key %.64q of %s is not known, or not for %s", kid, issuer,
			t.Method.Alg())
	}
	if _, err := methodOf(material); err != nil { // also if the set has a secret
		return nil, nil, refuse(UnknownKey, "the key %.64q of %s cannot be used: %v", kid, issuer, err)
	}
	return k, material, nil
}

func firstOf(a, b string) string {
	if a != "" {
		return a
	}
	return b
}

// checkAudience refuses tokens that were made for another service. Ours need no "aud". Vendors' have none that counts.
func (c *claims) checkAudience(k *key) error {
	wanted := k.Audience
	if wanted == "" {
		if k.Format != "" || len(c.Audience) == 0 {
			return nil
		}
		wanted = "conclave"
	}
	claim, got := firstOf(k.Claims["aud"], "aud"), c.Audience
	if claim != "aud" {
		got = []string{c.text(claim)}
	}
	if slices.Contains(got, wanted) {
		return nil
	}
	return refuse(Audience, `the token's %q does not have %q`, claim, wanted)
}

// explain turns an error of the library into ours. It does not repeat the library's text, which may show parts of the
// token.
func explain(err error) *Error {
	var own *Error
	switch {
	case errors.As(err, &own):
		return own
	case errors.Is(err, jwt.ErrTokenSignatureInvalid):
		return refuse(Signature, "the token's signature is wrong, or its algorithm is not accepted")
	case errors.Is(err, jwt.ErrTokenExpired):
		return refuse(Expired, "the token has expired")
	case errors.Is(err, jwt.ErrTokenNotValidYet), errors.Is(err, jwt.ErrTokenUsedBeforeIssued):
		return refuse(NotYet, "the token is not valid yet; check the clocks")
	case errors.Is(err, jwt.ErrTokenRequiredClaimMissing):
		return refuse(Malformed, `the token has no "exp"`)
	}
	return refuse(Malformed, "this is not a JSON Web Token")
}

// current returns the keys, and reads the file before if it is time. Meanwhile other callers use the old keys.
func (v *Verifier) current() *keyring {
	if v.mu.TryLock() {
		defer v.mu.Unlock()
		if now := v.opts.Now(); now.Sub(v.looked) >= lookInterval {
			v.look()
			v.looked = now
		}
	}
	return v.ring.Load()
}

// look reads the file again. If it cannot be used, the old keys stay, and the log says so once.
func (v *Verifier) look() {
	old := v.ring.Load()
	ring, err := readKeyring(v.path, v.opts.ShortSecrets)
	if err == nil && !ring.same(old) {
		err = v.use(ring)
	}
	if err != nil {
		if err.Error() != v.failed {
			v.opts.Log.Error("the keys file cannot be used; the old keys stay in use", "error", err)
		}
		v.failed = err.Error()
		return
	}
	if v.failed = ""; !ring.same(old) {
		v.opts.Log.Info("the keys file has changed", "keys", len(ring.keys))
	}
}

// use gives each key its fetched set, and puts the keyring to use. Sets that were there before stay.
func (v *Verifier) use(ring *keyring) error {
	wanted := map[string]bool{}
	for _, k := range ring.keys {
		if k.warning != "" {
			v.opts.Log.Warn(k.warning, "key", k.name())
		}
		if k.JWKS == "" {
			continue
		}
		wanted[k.JWKS] = true
		if v.sets[k.JWKS] == nil {
			set, err := v.fetch(k.JWKS)
			if err != nil {
				return fmt.Errorf("%s: %s: %w", v.path, k.Issuer, err)
			}
			v.sets[k.JWKS] = set
		}
		k.set = v.sets[k.JWKS].keys
	}
	v.ring.Store(ring)
	for url, set := range v.sets {
		if !wanted[url] {
			set.stop()
			delete(v.sets, url)
		}
	}
	return nil
}
