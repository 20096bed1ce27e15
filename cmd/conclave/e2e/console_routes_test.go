package e2e

import (
	"testing"
	"time"

	"conclave/client"
	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/tier"
)

func TestConsole_routes_of_three_nodes_and_the_command_Both(t *testing.T) {
	tier.Long(t)
	tier.Both(t)
	t.Parallel()
	c := startCluster(t, 3)
	h, ctx := c.http(0), t.Context()
	if _, err := h.OpenRoom(ctx, "a b/c?", client.IdleTimeout(time.Hour)); err != nil {
		t.Fatal(err)
	}
	if page, err := h.SearchRooms(ctx, client.RoomSearch{Contains: "B/"}); err != nil || *page.Total != 1 {
		t.Errorf("search: %+v, %v", page, err)
	}
	charts, err := h.Charts(ctx)
	if err != nil || len(charts.Nodes) != 3 || charts.Limits.Used.Rooms != 1 {
		t.Fatalf("charts: %+v, %v", charts, err)
	}
	for i, n := range charts.Nodes {
		if n.Console != c.urls(i)[0]+"/console/" || len(n.Points) == 0 || n.MaxSockets == 0 {
			t.Errorf("the chart of %s: %+v", c.urls(i), n)
		}
	}

	c.nodes[0].kill()
	out, errs, code := c.conclave(append(c.urls(0), c.urls(1)...), "console", "a b/c?", "--print")
	if want := c.urls(1)[0] + "/console/#/rooms/a%20b%2Fc%3F\n"; out != want || code != 0 {
		t.Errorf("got %q, want %q; exit code %d: %s", out, want, code, errs)
	}
	if _, errs, code := c.conclave(c.urls(1), "console", "--key", "ops"); code != cli.ExitUsage {
		t.Errorf("a key without its file: exit code %d: %s", code, errs)
	}
}
