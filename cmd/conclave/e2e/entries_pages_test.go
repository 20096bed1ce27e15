package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"testing"

	"conclave/client"
	"conclave/conclavetest"
)

func TestGet_ARivalActsBetweenTwoPages(t *testing.T) {
	t.Parallel()
	cfg := conclavetest.Start(t)
	h, keys := newClient(t, cfg), map[string]any{}
	for i := range 1001 {
		keys[fmt.Sprint("k", i)] = 1
	}
	filled, err := h.Txn(t.Context(), "r", client.Txn{Then: []client.Op{client.MergeOp(keys)}}, client.OpenLasting())
	noError(t, err)
	node, err := url.Parse(cfg.Servers[0])
	noError(t, err)
	list := func(rival func() error) (got client.Entries) {
		proxy := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(node)
			if r.In.URL.Query().Has("all") {
				if err := rival(); err != nil {
					t.Error(err)
				}
			}
		}, Transport: &http.Transport{DisableKeepAlives: true}})
		defer proxy.Close()
		_, out, _ := runWithInput(t.Context(), "", "get", "r", "--lasting", "--json", "--server", proxy.URL)
		noError(t, json.Unmarshal([]byte(out), &got))
		return got
	}

	got := list(func() error {
		_, err := h.Put(t.Context(), "r", "k0", 2)
		return err
	})
	if got.Rev <= filled.Rev || len(got.Entries) != len(keys) || string(got.Entries[0].Value) != "2" {
		t.Errorf("got %d entries at the revision %d, want all after the rival's write", len(got.Entries), got.Rev)
	}
	if got := list(func() error { return h.EndRoom(t.Context(), "r") }); len(got.Entries) != 0 {
		t.Errorf("got %d entries of a room that has ended", len(got.Entries))
	}
}
