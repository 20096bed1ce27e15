package token

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"time"

	"github.com/MicahParks/keyfunc/v3"
	"golang.org/x/time/rate"

	"conclave/internal/usertext"
)

const (
	fetchTimeout = 5 * time.Second
	fetchAgain   = time.Minute // how often an unknown key id may cause a fetch
)

// keySet is a JWKS (RFC 7517). Its goroutine fetches it every hour until stop.
type keySet struct {
	keys keyfunc.Keyfunc
	stop context.CancelFunc
}

// fetch gets a key set. A service that does not answer is no error.
func (v *Verifier) fetch(url string) (*keySet, error) {
	ctx, stop := context.WithCancel(v.ctx)
	log := v.opts.Log.With("url", usertext.URL(url))
	set, err := keyfunc.NewDefaultOverrideCtx(ctx, []string{url}, keyfunc.Override{
		Client:            &http.Client{Transport: knownKeys{log}},
		HTTPTimeout:       fetchTimeout,
		RefreshUnknownKID: rate.NewLimiter(rate.Every(fetchAgain), 1),
		RateLimitWaitMax:  fetchTimeout, // bounds the fetch too
		RefreshErrorHandlerFunc: func(string) func(context.Context, error) {
			return func(_ context.Context, err error) {
				log.Warn("cannot fetch keys", "error", usertext.URLsIn(err.Error()))
			}
		},
	})
	if err != nil {
		stop()
		return nil, errors.New(usertext.URLsIn(err.Error()))
	}
	return &keySet{set, stop}, nil
}

// knownKeys fetches a key set, and leaves out the keys that the library cannot read, as RFC 7517 (section 5) wants. The
// library would refuse the whole set.
type knownKeys struct{ log *slog.Logger }

func (k knownKeys) RoundTrip(request *http.Request) (*http.Response, error) {
	// Fetches are rare, so each gets a new connection. A silent HTTP/2 connection would be used until TCP gives up.
	request = request.Clone(request.Context())
	request.Close = true
	answer, err := http.DefaultTransport.RoundTrip(request)
	if err != nil || answer.StatusCode != http.StatusOK {
		return answer, err
	}
	defer answer.Body.Close()
	text, err := usertext.Read(answer.Body)
	if err != nil {
		return nil, err
	}
	var set struct {
		Keys []json.RawMessage `json:"keys"`
	}
	if json.Unmarshal(text, &set) != nil || set.Keys == nil {
		return nil, errors.New(`the response is no key set, which is JSON with "keys": name the service's jwks_uri`)
	}
	all := len(set.Keys)
	usable := false
	for i, key := range set.Keys {
		var verifies bool
		set.Keys[i], verifies = readKey(request.Context(), key)
		usable = usable || verifies
	}
	set.Keys = slices.DeleteFunc(set.Keys, func(key json.RawMessage) bool { return key == nil })
	if !usable {
		k.log.Warn("the key set has no usable key, so all tokens of its issuer are refused", "keys", all)
	} else if len(set.Keys) < all {
		k.log.Info("keys of an unknown form are ignored", "ignored", all-len(set.Keys), "used", len(set.Keys))
	}
	if text, err = json.Marshal(set); err != nil {
		return nil, err
	}
	answer.Body, answer.ContentLength = io.NopCloser(bytes.NewReader(text)), int64(len(text))
	return answer, nil
}

// readKey returns a key without its thumbprints, or nil if the library cannot read it, and reports whether the key can
// verify tokens. We do not use thumbprints, and the library refuses those of Auth0's older keys.
func readKey(ctx context.Context, key json.RawMessage) (_ json.RawMessage, verifies bool) {
	var fields map[string]json.RawMessage
	if json.Unmarshal(key, &fields) != nil {
		return nil, false
	}
	delete(fields, "x5t")
	delete(fields, "x5t#S256")
	key, _ = json.Marshal(fields) // these were just parsed, so it cannot fail
	set, err := keyfunc.NewJWKJSON(key)
	if err != nil {
		return nil, false
	}
	read, err := set.Storage().KeyReadAll(ctx)
	if err != nil || len(read) != 1 {
		return nil, false
	}
	_, err = methodOf(read[0].Key())
	return key, err == nil && read[0].Marshal().USE != "enc"
}
