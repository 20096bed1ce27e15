package e2e

import (
	"errors"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"conclave/api"
	"conclave/client"
	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/tier"
)

func TestLasting_room_survives_a_restart_and_a_restore(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := startCluster(t, 3, "--profile", "100ms") // other rooms of this profile end with their last peer
	run := func(c *testCluster, want string, args ...string) {
		t.Helper()
		if out, errs, code := c.conclave(c.urls(0), args...); code != 0 || !regexp.MustCompile(want).MatchString(out) {
			t.Fatalf("%v: exit code %d, %s%s; want %s", args, code, out, errs, want)
		}
	}
	visit := func(c *testCluster, room string, lasting bool) {
		t.Helper()
		conn, err := client.Dial(t.Context(), clientConfig(t, c.urls(0)...))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		r, err := conn.Join(t.Context(), room, client.JoinOptions{Lasting: lasting})
		if err == nil {
			err = r.Leave(t.Context())
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	whole := func(c *testCluster) {
		t.Helper()
		visit(c, "board", false)
		run(c, `Friday`, "get", "board", "plan")
		run(c, `^ROOM.*\nboard +0 +20\S+ +never .*\nwiki +0 +20\S+ +never .*\n$`, "room", "list", "--lasting")
	}
	run(c, `brief`, "room", "open", "brief", "--silence", "1s")
	run(c, `silence +never`, "room", "open", "wiki", "--lasting", "--silence", "never")
	run(c, `linger`, "room", "open", "call")
	visit(c, "board", true)
	run(c, ``, "put", "board", "plan", `"Friday"`)

	for _, step := range []func(*testNode){(*testNode).kill, (*testNode).start, (*testNode).ready} {
		for _, n := range c.nodes {
			step(n)
		}
	}
	h := c.http(0)
	eventually(t, "the silent room ends", func() bool {
		_, err := h.Room(t.Context(), "brief")
		return errors.Is(err, client.ErrNoSession)
	})
	whole(c)

	backup := filepath.Join(t.TempDir(), "backup")
	run(c, ``, "snapshot", "save", backup)
	run(c, `3 rooms`, "snapshot", "restore", backup, "--all", "--replace")
	whole(c)

	fresh, n := one(t, "--restore", backup)
	n.start()
	n.ready()
	whole(fresh)
}

func TestProfileSet_takes_lasting_and_silence(t *testing.T) {
	for text, want := range map[string]time.Duration{"30d": 720 * time.Hour, "1h": time.Hour, "never": api.Never} {
		var set, again cli.ProfileSet
		err := errors.Join(set.Set(`{b: {lasting: true, silence: `+text+`}}`), again.Set(set.String()))
		if got := again["b"]; err != nil || !got.Lasting || got.Silence != want {
			t.Errorf("%s: got %+v, %v", text, got, err)
		}
	}
	for _, member := range []string{"lasting: 1", "silence: 90", "silence: 0d", "silence: -1ns", "silence: 3651d"} {
		if new(cli.ProfileSet).Set(`{b: {`+member+`}}`) == nil {
			t.Errorf("%s is accepted", member)
		}
	}
}
