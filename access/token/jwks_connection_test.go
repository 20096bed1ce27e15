package token

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"
)

// A connection that is kept may have fallen silent by the next fetch.
func TestKnownKeys_keeps_no_connection(t *testing.T) {
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !r.Close {
			t.Error("the connection is kept")
		}
		fmt.Fprint(w, `{"keys": []}`)
	}))
	defer service.Close()
	request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, service.URL, nil)
	response, err := knownKeys{slog.New(slog.DiscardHandler)}.RoundTrip(request)
	if err != nil || response.Body.Close() != nil {
		t.Fatal(err)
	}
}
