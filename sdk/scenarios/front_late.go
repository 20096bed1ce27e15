//go:build unix

package scenarios

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
)

// lateCopy is a request that the fault "keep_and_cut" has kept from its node.
type lateCopy struct {
	method, url string
	header      http.Header
	body        []byte
}

func (f *front) keep(r *http.Request, body []byte, node string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.late = &lateCopy{r.Method, "http://" + node + r.RequestURI, r.Header.Clone(), body}
}

// deliver sends the kept request to its node, and returns when that has responded. It can be called again.
func (f *front) deliver() error {
	f.mu.Lock()
	late := f.late
	f.mu.Unlock()
	if late == nil {
		return errors.New("the proxy has kept no request")
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	out, _ := http.NewRequestWithContext(ctx, late.method, late.url, bytes.NewReader(late.body)) // it was parsed before
	out.Header = late.header
	res, err := f.upstream.RoundTrip(out)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	f.note("late_response", map[string]any{"status": res.StatusCode, "text": string(text)})
	return err
}
