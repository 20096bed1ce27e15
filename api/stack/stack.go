// Package stack runs the whole server in one test: a simulated cluster (cluster/sim) with an api.Server on each node,
// and real Go clients that reach them over memnet. In a memnet.Bubble all of it runs in virtual time.
//
// Its storm lets clients work while nodes and connections fail. Checkers (check.go) then compare what the clients saw
// with the log. The package never opens a real socket, and all its goroutines end with the test. It supports tests;
// production code must not import it.
package stack

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"conclave/api"
	"conclave/client"
	"conclave/cluster"
	"conclave/cluster/sim"
	"conclave/internal/memnet"
)

// closeLimit bounds the time for which a server that closes waits for its sockets.
const closeLimit = 30 * time.Second

// Options are the parameters of a Stack. The zero value means three nodes without tokens, on a network without delay.
type Options struct {
	Sim     sim.Options   // Start sets its Started and Paused
	API     api.Config    // of every node
	Latency time.Duration // between clients and nodes, in each direction

	// CommandCost is how long each node takes to apply a command. It gives the cluster a capacity that is the same on
	// every machine.
	CommandCost time.Duration
}

// Stack is a simulated cluster whose nodes serve clients. Its methods that kill, stop, restart and pause a node do the
// same to the node's server.
type Stack struct {
	*sim.Cluster
	// Clients is the network between clients and nodes.
	Clients *memnet.Network

	t       testing.TB
	opts    Options
	running sync.WaitGroup // HTTP servers, and the closing of killed ones

	mu    sync.Mutex
	ports map[int]*memnet.Listener // of each node's latest process
}

// Start starts a cluster and waits until all nodes serve. It ends with the test.
func Start(t testing.TB, opts Options) *Stack {
	t.Helper()
	s := &Stack{Clients: new(memnet.Network), t: t, opts: opts, ports: map[int]*memnet.Listener{}}
	t.Cleanup(s.running.Wait) // after the cluster's own cleanup, which kills the nodes
	opts.Sim.Started = s.serve
	opts.Sim.Paused = func(i int, paused bool) { s.Port(i).Hold(paused) }
	configure := opts.Sim.Configure
	opts.Sim.Configure = func(cfg *cluster.Config) {
		cfg.CommandCost = opts.CommandCost
		if configure != nil {
			configure(cfg)
		}
	}
	s.Cluster = sim.Start(t, opts.Sim)
	return s
}

// serve starts the server of a node's process.
func (s *Stack) serve(i int, node *cluster.Node) (stop func(killed bool)) {
	port, err := s.Clients.Listen(Addr(i))
	if err != nil {
		s.t.Fatal(err)
	}
	port.Delay(s.opts.Latency)
	s.mu.Lock()
	s.ports[i] = port
	s.mu.Unlock()

	front := api.New(s.opts.API, api.NodeOf(node))
	web := &http.Server{Handler: front.Handler(), ConnState: front.ConnState, ConnContext: api.ConnContext}
	s.running.Go(func() { _ = web.Serve(front.Listener(port)) }) // it ends only with the listener
	shutDown := func() error {
		ctx, cancel := context.WithTimeout(context.Background(), closeLimit)
		defer cancel()
		defer web.Close()
		return front.Close(ctx)
	}
	return func(killed bool) {
		port.Close()
		if killed {
			port.Reset() // first, so that no close frame escapes
			s.running.Go(func() { _ = shutDown() })
		} else if err := shutDown(); err != nil {
			s.t.Errorf("close the server of n%d: %v", i+1, err)
		}
	}
}

// Addr returns the address at which a node serves clients.
func Addr(i int) string { return fmt.Sprint("127.0.0.1:", 7400+i) }

// Port returns the listener for a node's clients, which can reset, refuse, delay and hold their connections.
func (s *Stack) Port(i int) *memnet.Listener {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ports[i]
}

// Config returns the configuration of a client that knows some nodes, or all if none is named.
func (s *Stack) Config(nodes ...int) client.Config {
	if len(nodes) == 0 {
		for i := range s.Servers() {
			nodes = append(nodes, i)
		}
	}
	cfg := client.Config{DialContext: s.Clients.DialContext}
	for _, i := range nodes {
		cfg.Servers = append(cfg.Servers, "http://"+Addr(i))
	}
	return cfg
}

// Dial returns a client with Config. It is closed with the test.
func (s *Stack) Dial(nodes ...int) *client.Client {
	s.t.Helper()
	c, err := client.Dial(s.t.Context(), s.Config(nodes...))
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { c.Close() })
	return c
}
