package e2e

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"conclave/cmd/conclave/internal/cli"
)

func TestConnection_sends_the_token_of_the_older_flag(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if got := r.Header.Get("Authorization"); got != "Bearer for-the-proxy" {
			t.Errorf("got %q", got)
		}
		_, _ = w.Write([]byte(`{"rooms":[]}`))
	}))
	defer server.Close()
	c := testCluster{t: t}
	if _, errs, code := c.conclave([]string{server.URL}, "room", "list", "--token", "for-the-proxy"); code != cli.ExitDone {
		t.Error(errs)
	}
}
