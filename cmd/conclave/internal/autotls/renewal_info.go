package autotls

import (
	"context"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"time"

	"conclave/cmd/conclave/internal/cli"
)

// A CA suggests when to renew each certificate (RFC 9773), for example early before it revokes one.

// askEvery is the pause between two questions, unless the CA names another one.
const askEvery = 6 * time.Hour

// askForWindow asks the CA when to renew the current certificate, and returns when to ask again. A CA that does not
// answer changes nothing.
func (m *Manager) askForWindow(ctx context.Context) (again time.Duration) {
	c := m.current.Load()
	if c == nil || len(c.Leaf.AuthorityKeyId) == 0 {
		return askEvery
	}
	var directory struct{ RenewalInfo string }
	var info struct {
		SuggestedWindow struct{ Start, End time.Time }
	}
	header, err := m.getJSON(ctx, m.cfg.URL.String(), &directory)
	if err == nil && directory.RenewalInfo != "" {
		header, err = m.getJSON(ctx, strings.TrimSuffix(directory.RenewalInfo, "/")+"/"+certificateID(c.Leaf), &info)
	}
	if err != nil {
		m.cfg.Log.Info("ask the certificate authority when to renew", "error", err)
		return askEvery
	}
	// A window that ends after the certificate would let it expire.
	start, end := info.SuggestedWindow.Start, info.SuggestedWindow.End
	if end.After(start) && !end.After(c.Leaf.NotAfter) && (m.suggested.Before(start) || m.suggested.After(end)) {
		m.suggested = start.Add(rand.N(end.Sub(start)))
	}
	again = askEvery
	if seconds, err := strconv.ParseInt(header.Get("Retry-After"), 10, 32); err == nil {
		again = time.Duration(seconds) * time.Second
	} else if at, err := http.ParseTime(header.Get("Retry-After")); err == nil {
		again = time.Until(at)
	}
	return min(max(again, time.Minute), 24*time.Hour)
}

// certificateID is the authority's key id and the serial number as DER encodes it, with a zero before a high bit.
func certificateID(leaf *x509.Certificate) string {
	serial := leaf.SerialNumber.FillBytes(make([]byte, leaf.SerialNumber.BitLen()/8+1))
	return base64.RawURLEncoding.EncodeToString(leaf.AuthorityKeyId) + "." + base64.RawURLEncoding.EncodeToString(serial)
}

func (m *Manager) getJSON(ctx context.Context, url string, into any) (http.Header, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	request.Header.Set("User-Agent", "conclave/"+cli.Version)
	response, err := m.cfg.HTTP.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s responds with status %d", request.URL.Host, response.StatusCode)
	}
	return response.Header, json.NewDecoder(io.LimitReader(response.Body, 64<<10)).Decode(into)
}
