// Package conclavetest starts a Conclave node for the tests of Go programs:
//
//	h, err := client.NewHTTP(conclavetest.Start(t))
//
// The node is the real server, with Raft and the default limits. It runs in the test's process, keeps its data in
// memory, and listens on a free port of the loopback interface. Importing this package adds the server's dependencies
// to go.mod, but not to the program's binary.
package conclavetest

import (
	"context"
	"net/http/httptest"
	"testing"
	"time"

	"conclave"
	"conclave/api"
	"conclave/client"
	"conclave/cluster/sim"
)

// Start starts an empty node, waits until it serves, and returns the Config of a client for it. The node checks no
// tokens, and ignores those that it gets. It stops when the test ends, even if clients are still connected. Each call
// starts another node, so tests may run in parallel.
func Start(t testing.TB) client.Config {
	t.Helper()
	node := sim.NewCluster(t, 1).Node(0)
	server := api.New(api.Config{Version: conclave.Version()}, api.NodeOf(node))
	web := httptest.NewServer(server.Handler())
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_ = server.Close(ctx) // a client that does not hang up in time is cut off below
		web.CloseClientConnections()
		web.Close()
	})
	return client.Config{Servers: []string{web.URL}}
}
