package integration

import (
	"context"
	"testing"
	"time"

	"conclave/api"
	"conclave/api/stack"
	"conclave/client"
	"conclave/cluster"
	"conclave/cluster/sim"
)

// servers is a cluster of three nodes in this process, which clients reach in memory.
type servers struct {
	*stack.Stack
	t testing.TB
}

// startServers founds a cluster and waits until all nodes serve. Disks and connections take some time, because a
// client that never waits would stop the clock of its bubble.
func startServers(t testing.TB) *servers {
	t.Helper()
	quick := func(cfg *cluster.Config) { cfg.Timeout = 300 * time.Millisecond }
	return &servers{stack.Start(t, stack.Options{
		Sim: sim.Options{Seed: 1, Net: sim.LAN, Sync: time.Millisecond, Configure: quick},
		API: api.Config{Version: "test"}, Latency: 200 * time.Microsecond,
	}), t}
}

// join joins a room through those nodes.
func (s *servers) join(room string, only ...int) *client.Room {
	s.t.Helper()
	r, err := s.Dial(only...).Join(patience(s.t), room, client.JoinOptions{})
	if err != nil {
		s.t.Fatal(err)
	}
	return r
}

func (s *servers) http() *client.HTTP {
	s.t.Helper()
	cfg := s.Config()
	cfg.Patience = time.Minute
	h, err := client.NewHTTP(cfg)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { h.Close() })
	return h
}

// patience is a context that outlasts everything that may happen in a test.
func patience(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}

// eventually waits for a condition.
func eventually(t testing.TB, what string, ok func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !ok(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("never happened: %s", what)
		}
	}
}
