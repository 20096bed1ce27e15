package integration

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"conclave/client"
	"conclave/internal/memnet"
)

func TestHTTP_ADamagedPathIsNoAbsentKey(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		cfg, ctx := startServers(t).Config(), patience(t)
		server := cfg.Servers[0]
		for _, prefix := range []string{"/conclave", "/api/v1", "/v1/rooms"} {
			cfg.Servers = []string{server + prefix}
			_, err := httpWith(t, cfg).Get(ctx, "r", "k")
			if !errors.Is(err, client.ErrBadRequest) || !strings.Contains(err.Error(), "docs/proxy.md") {
				t.Errorf("%s: got %v", prefix, err)
			}
		}
		plain := &http.Client{Transport: &http.Transport{DialContext: cfg.DialContext, DisableKeepAlives: true}}
		for path, want := range map[string]int{
			"/v1/rooms/r/stores/default/keys/poll/1": 400, "/v1/rooms/a/b/stores/default": 400,
			"/v1/rooms/r/locks/default/a/b": 400, "/rooms/r": 400,
			"/v1/rooms/r/newer": 404, "/v1/rooms/v1/newer": 404, "/v1/newer": 404,
		} {
			req, _ := http.NewRequestWithContext(ctx, http.MethodGet, server+path, nil)
			resp, err := plain.Do(req)
			if err != nil {
				t.Fatal(err)
			}
			resp.Body.Close()
			if resp.StatusCode != want {
				t.Errorf("%s: got %d", path, resp.StatusCode)
			}
		}
	})
}
