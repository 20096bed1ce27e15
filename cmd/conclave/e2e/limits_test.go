package e2e

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"conclave/api"
	"conclave/client"
	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/tier"
)

// A mistake in the config file stops serve before anything is opened.
func TestServe_refuses_limits_that_cannot_be(t *testing.T) {
	for text, want := range map[string]string{
		"profiles: {webinar: {peers: 20001}}":          `conclave.yaml: profiles: limit profile "webinar": peers: want 1 to 20000, got 20001`,
		"profile: webinar":                             `no limit profile is called "webinar"`,
		"profiles: {a: {}}\nprofile: b":                `no limit profile is called "b"`,
		"profiles: [a]":                                `profiles: want {name: {limit: number}}`,
		"token-writes-per-s: 0":                        "--token-writes-per-s: want 1 or more, got 0",
		"token-writes-burst: -1":                       "--token-writes-burst: want 1 or more, got -1",
		"bytes-out-per-s: 0":                           "--bytes-out-per-s: want 1 to 1073741824, got 0",
		"request-memory: 15":                           "--request-memory: want 16 to 1048576, got 15",
		"token-writes-per-s: 1000001":                  "writes of a token: 1000001 is outside the range from 0 to 1000000",
		"trusted-proxies: [10.0.0.0/8, 10.0.0.1]":      `--trusted-proxies: want networks such as 10.0.0.0/8 or 192.0.2.7/32, got "10.0.0.1"`,
		"profiles: {standard: {peers: 5}}\nprofile: a": `no limit profile is called "a"`,
	} {
		var stdout, stderr strings.Builder
		data := t.TempDir() + "/none"
		code := run(t.Context(), []string{"serve", "--id", "n1", "--data", data, "--config", configFile(t, text)},
			strings.NewReader(""), &stdout, &stderr)
		if code != cli.ExitUsage || !strings.Contains(stderr.String(), want) {
			t.Errorf("%s: exit code %d, %s; want %q", text, code, &stderr, want)
		}
	}
}

// The numbers of a session are its own: nodes whose configurations differ show and
// enforce those with which it was opened, wherever that was.
func TestCluster_nodes_with_other_profiles_agree_on_a_session(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := &testCluster{t: t}
	for i := range 3 {
		c.add(fmt.Sprintf("n%d", i+1))
	}
	peers := c.nodes[0].peer + "," + c.nodes[1].peer + "," + c.nodes[2].peer
	for i, config := range []string{
		"profile: webinar\nprofiles:\n  webinar: {base: realtimekit, keys_per_store: 3, value_bytes: 5, grace: 30s, linger: 2m}\n",
		"profile: webinar\nprofiles:\n  webinar:\n    base: standard\n    keys_per_store: 5\n",
		"",
	} {
		c.nodes[i].args = append(c.nodes[i].args, "--bootstrap-expect", "3", "--join", peers, "--config", configFile(t, config))
		c.nodes[i].start()
	}
	for _, n := range c.nodes {
		n.ready()
	}
	ctx := t.Context()
	at := make([]*client.HTTP, 3)
	for i := range at {
		h, err := client.NewHTTP(clientConfig(t, c.nodes[i].url()))
		if err != nil {
			t.Fatal(err)
		}
		defer h.Close()
		at[i] = h
	}

	first, err := at[0].OpenRoom(ctx, "first")
	if err != nil {
		t.Fatal(err)
	}
	want, _ := api.BuiltinProfile("realtimekit")
	want.Limits.KeysPerStore, want.Limits.ValueBytes = 3, 5
	for i := range at {
		got, err := at[i].Room(ctx, "first")
		if err != nil || got.Profile != "webinar" || got.Limits != want.Limits || got.GraceMs != 30_000 ||
			got.LingerMs != 120_000 {
			t.Errorf("n%d shows %+v, %v; n1 opened %+v", i+1, got, err, first)
		}
		if _, err := at[i].Put(ctx, "first", fmt.Sprint("k", i), i); err != nil {
			t.Errorf("n%d: %v", i+1, err)
		}
	}
	for i := range at {
		refused := func(key string, value any) map[string]any {
			var e *wire.Error
			if _, err := at[i].Put(ctx, "first", key, value); !errors.As(err, &e) {
				t.Fatalf("n%d: %v", i+1, err)
			}
			return e.Details
		}
		if d := refused("k3", 1); d["limit"] != "keys_per_store" || d["max"] != 3.0 {
			t.Errorf("n%d: %v", i+1, d)
		}
		if d := refused("k0", "long"); d["limit"] != "value_bytes" || d["max"] != 5.0 || d["actual"] != 6.0 {
			t.Errorf("n%d: %v", i+1, d)
		}
	}

	c.nodes[1].joins("second", client.JoinOptions{})
	for i := range at {
		if got, err := at[i].Room(ctx, "second"); err != nil || got.Limits.KeysPerStore != 5 ||
			got.Limits.ValueBytes != 64<<10 || got.LingerMs != 300_000 {
			t.Errorf("n%d shows %+v, %v", i+1, got, err)
		}
	}

	if _, err := at[2].OpenRoom(ctx, "third", client.Profile("webinar")); !errors.Is(err, client.ErrBadRequest) {
		t.Errorf("n3 knows no webinar, and says %v", err)
	}
	// A benchmark runs in rooms of a profile that the server knows, or not at all.
	bench := []string{"bench", "put", "--profile", "webinar", "--size", "4", "--connections", "2", "--rooms", "1", "--duration", "200ms", "--warm-up", "0s"}
	if out, errs, code := c.conclave(c.urls(2), bench...); code != cli.ExitRefused || !strings.Contains(errs, "bad_request") {
		t.Errorf("at n3: exit code %d: %s%s", code, out, errs)
	}
	if out, errs, code := c.conclave(c.urls(0), bench...); code != cli.ExitDone {
		t.Errorf("at n1: exit code %d: %s%s", code, out, errs)
	}
	if got, err := at[2].OpenRoom(ctx, "third"); err != nil || got.Profile != "standard" {
		t.Errorf("got %+v, %v", got, err)
	}
}
