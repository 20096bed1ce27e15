package commands

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"conclave/cmd/conclave/internal/cli"
)

func TestStatus_notices_a_list_that_mixes_cells(t *testing.T) {
	node := func(cluster string) string {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprintf(w, `{"cluster":%q,"id":"n1","leader":"n1","members":[]}`, cluster)
		}))
		t.Cleanup(s.Close)
		return s.URL
	}
	warning := func(servers ...string) string {
		var text strings.Builder
		checkCells(t.Context(), &cli.Connection{Servers: servers}, time.Minute)(&text)
		return text.String()
	}
	if got := warning(node("c1"), node(""), node("c1")); got != "" {
		t.Errorf("one cluster and a new node: got %q", got)
	}
	if got := warning(node("c1"), node(""), node("c2")); !strings.Contains(got, "server 3 of the list is in the cluster c2") {
		t.Errorf("two clusters: got %q", got)
	}
}
