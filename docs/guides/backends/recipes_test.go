package main

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"conclave/access/token"
	"conclave/api"
	"conclave/api/stack"
	"conclave/client"
	"conclave/cluster/sim"
	"conclave/internal/memnet"
)

// withNode runs a test in virtual time against a node that checks tokens.
func withNode(t *testing.T, test func(t *testing.T, port *memnet.Listener, cfg client.Config)) {
	t.Setenv("CONCLAVE_KEY", "app")
	t.Setenv("CONCLAVE_SECRET", strings.Repeat("s", 32))
	keys := filepath.Join(t.TempDir(), "keys.yaml")
	if err := os.WriteFile(keys, []byte("keys: [{id: app, secret_env: CONCLAVE_SECRET}]"), 0o600); err != nil {
		t.Fatal(err)
	}
	memnet.Bubble(t, func(t *testing.T) {
		verifier, err := token.Open(keys, token.Options{})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { verifier.Close() })
		node := stack.Start(t, stack.Options{Sim: sim.Options{Nodes: 1}, API: api.Config{Auth: verifier}})
		cfg := node.Config()
		cfg.Token = fromEnvironment().Token
		test(t, node.Port(0), cfg)
	})
}

// withTokens is withNode for HTTP clients. start connects one more process.
func withTokens(t *testing.T, test func(t *testing.T, start func() *client.HTTP)) {
	withNode(t, func(t *testing.T, _ *memnet.Listener, cfg client.Config) {
		test(t, func() *client.HTTP {
			h, err := connect(cfg)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { h.Close() })
			return h
		})
	})
}

func TestRecipes_ADeadProcessIsNeitherLeaderNorListed(t *testing.T) {
	withTokens(t, func(t *testing.T, start func() *client.HTTP) {
		observer := start()
		want := func(key string, names ...string) {
			t.Helper()
			if got, err := holders(t.Context(), observer, key); err != nil || !slices.Equal(got, names) {
				t.Errorf("%s: got %v, %v, want %v", key, got, err, names)
			}
		}
		processes := []*client.HTTP{start(), start()}
		campaign := func(h *client.HTTP, name string) {
			_ = lead(t.Context(), h, name, func(ctx context.Context, _ *client.Fenced) error { <-ctx.Done(); return nil })
		}
		go campaign(processes[0], "a")
		for i, name := range []string{"a", "b"} {
			go func() { _ = register(t.Context(), processes[i], name) }()
			time.Sleep(time.Second)
		}
		before, err := observer.Room(t.Context(), "services")
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		if after, err := observer.Room(t.Context(), "services"); err != nil || after.Rev != before.Rev {
			t.Errorf("renewals have changed the room: %+v, %v", after, err)
		}
		go campaign(processes[1], "b") // a waiter asks again from time to time, which does change the queue
		time.Sleep(time.Minute)
		want("leader", "a")
		want("api", "a", "b")

		processes[0].Close() // it renews nothing from now on
		time.Sleep(25 * time.Second)
		want("leader", "b")
		want("api", "b")
	})
}

func TestRecipes_AFlagIsFollowedFromBeforeItsFirstWrite(t *testing.T) {
	withTokens(t, func(t *testing.T, start func() *client.HTTP) {
		isOn, err := followFlag(t.Context(), start(), "checkout")
		if err != nil || isOn() {
			t.Fatalf("a flag that nobody has set is on, or %v", err)
		}
		writer := start()
		for _, on := range []bool{true, false} {
			if _, err := writer.Put(t.Context(), "flags", "checkout", on); err != nil {
				t.Fatal(err)
			}
			if time.Sleep(time.Second); isOn() != on {
				t.Errorf("the flag has not become %t", on)
			}
		}
	})
}

func TestRecipes_TheLimiterNeverRefusesASteadyCaller(t *testing.T) {
	withTokens(t, func(t *testing.T, start func() *client.HTTP) {
		h := start()
		allowed := func(user string) bool {
			ok, err := allow(t.Context(), h, user, 3)
			if err != nil {
				t.Fatal(err)
			}
			return ok
		}
		for range 5 {
			if !allowed("ada") {
				t.Fatal("a caller with two calls a minute was refused")
			}
			time.Sleep(30 * time.Second)
		}
		if got := []bool{allowed("bob"), allowed("bob"), allowed("bob"), allowed("bob")}; slices.Index(got, false) != 3 {
			t.Errorf("four calls at once: %v", got)
		}
	})
}
