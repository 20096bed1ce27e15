package commands

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"conclave/client/wire"
)

func TestRoomEnded_includes_sessions_that_a_restarted_node_has_forgotten(t *testing.T) {
	t.Parallel()
	node := func(sessions ...wire.SessionRecord) *httptest.Server {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_ = json.NewEncoder(w).Encode(wire.Sessions{Sessions: sessions}) // the client may be gone
		}))
		t.Cleanup(s.Close)
		return s
	}
	live := wire.SessionRecord{Session: "live"}
	newer := wire.SessionRecord{Session: "newer", EndedAt: "2026-01-02T10:00:00.000Z"}
	older := wire.SessionRecord{Session: "older", EndedAt: "2026-01-02T09:00:00.000Z"}
	oldest := wire.SessionRecord{Session: "oldest", EndedAt: "2026-01-02T08:00:00.000Z"}
	down := node()
	servers := []string{node(live, newer).URL, down.URL, node(newer, oldest).URL, node(live, newer, older).URL}
	down.Close()

	for _, c := range []struct {
		args, want []string
		more       bool
	}{
		{[]string{"room", "find", "ada"}, []string{"live", "newer", "older", "oldest"}, false},
		{[]string{"room", "ended", "--limit", "3"}, []string{"live", "newer", "older"}, true},
	} {
		var out, errs strings.Builder
		Run(t.Context(), append(c.args, "--json", "--server", strings.Join(servers, ",")), nil, &out, &errs)
		var found wire.Sessions
		if err := json.Unmarshal([]byte(out.String()), &found); err != nil {
			t.Fatalf("%v: %v: %s", c.args, err, &errs)
		}
		var got []string
		for _, s := range found.Sessions {
			got = append(got, s.Session)
		}
		if !slices.Equal(got, c.want) || found.More != c.more {
			t.Errorf("%v: got %v and more=%v, want %v and %v", c.args, got, found.More, c.want, c.more)
		}
	}
}
