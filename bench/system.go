package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
)

// errUnsupported is the error of an operation that a system does not have.
var errUnsupported = errors.New("the system has no such operation")

// nodes is the size of the clusters that are compared.
const nodes = 3

// sharedConns is how many connections the writers and readers share. The clients of all three systems can send several
// requests at once on a connection, and all three write faster with 12 connections than with 48 or with one per client.
const sharedConns = 12

// system is a way to run a cluster of one product.
type system struct {
	name    string
	version string
	nodes   int
	// plan makes the commands that run the nodes, with their data under dir and these ports for clients and for peers.
	plan func(dir string, clients, peers []int) (*running, error)

	learnsDistance time.Duration // how long its nodes need to notice a longer round trip
	defaults       *system       // the same with default flags, except for tokens; nil if that is not compared
	secure         *system       // like defaults, with TLS on all connections
}

func isConclave(system string) bool { return system != "etcd" && system != "NATS" }

// start starts the nodes with their data under dir, and returns once the cluster
// takes writes.
func (s *system) start(ctx context.Context, dir string) (*running, error) {
	ports, err := freePorts(2 * s.nodes)
	if err != nil {
		return nil, err
	}
	r, err := s.plan(dir, ports[:s.nodes], ports[s.nodes:])
	if err != nil {
		return nil, err
	}
	r.share, r.peerPorts = sharedConns, ports[s.nodes:]
	if err := startAll(r.procs); err != nil {
		r.close()
		return nil, err
	}
	if err := eventually(ctx, "wait for "+s.name, r.ready); err != nil {
		r.stop()
		return nil, err
	}
	return r, nil
}

// running is a cluster that runs or starts.
type running struct {
	procs []*process
	// ready reports whether the cluster takes writes, and prepares it for them.
	ready func(ctx context.Context) error
	// share is how many connections writers and readers share.
	share int
	// dial makes client number i. Subscribers have a connection of their own.
	dial func(ctx context.Context, i int) (session, error)
	// dialBackend is nil unless the system has another client for backends, which need only be able to put.
	dialBackend func(ctx context.Context, i int) (session, error)
	// dialApp makes the client of backend number i, on a cluster of system.defaults.
	dialApp func(ctx context.Context, i int, c appClient) (app, error)
	// fill writes the entries that filledKey names, as fast as the system allows.
	fill func(ctx context.Context, rooms, keys int) error
	// leader is the index of the node that leads.
	leader  func(ctx context.Context) (int, error)
	close   func()   // closes what the clients share
	servers []string // the nodes' URLs

	peerPorts []int // where the nodes listen for each other
}

// session is one client. Methods that a system does not have return errUnsupported.
type session interface {
	put(ctx context.Context, key string, value []byte) error
	// get is a linearizable read.
	get(ctx context.Context, key string) error
	// cas writes if the key has not changed since this session last saw it. It reports whether it has written.
	cas(ctx context.Context, key string, value []byte) (bool, error)
	// lock waits for a lock and takes it.
	lock(ctx context.Context, key string) (unlock func() error, err error)
	// watch calls f for each change of the key until ctx ends, and gap if changes are missing. It returns when the
	// watch has begun.
	watch(ctx context.Context, key string, f func(value []byte), gap func()) error
	close()
}

// stop ends the nodes and what the clients share.
func (r *running) stop() {
	r.close()
	for _, p := range r.procs {
		p.stop()
	}
}

// process is a node. It can be killed and started again with the same data.
type process struct {
	path string
	args []string
	log  string
	data string // only of Conclave: its data folder
	cmd  *exec.Cmd
	pid  atomic.Int64 // of cmd, for other goroutines
	done chan struct{}
}

func (p *process) start() error {
	log, err := os.OpenFile(p.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	p.cmd = exec.Command(p.path, p.args...)
	p.cmd.Stdout, p.cmd.Stderr = log, log
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := p.cmd.Start(); err != nil {
		return err
	}
	done := make(chan struct{})
	p.done = done
	p.pid.Store(int64(p.cmd.Process.Pid))
	go func(cmd *exec.Cmd) {
		defer close(done)
		_ = cmd.Wait() // ignore how it ended
	}(p.cmd)
	return nil
}

func (p *process) ended() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// kill ends the process with SIGKILL.
func (p *process) kill() {
	_ = p.cmd.Process.Kill()
	<-p.done
}

// freeze lets the process fall silent, as a machine does that loses power: its connections stay open.
func (p *process) freeze() { _ = p.cmd.Process.Signal(syscall.SIGSTOP) }

// stop asks the process to end, and kills it if it does not.
func (p *process) stop() {
	if p.cmd == nil {
		return
	}
	_ = p.cmd.Process.Signal(syscall.SIGTERM)
	select {
	case <-p.done:
	case <-time.After(10 * time.Second):
		p.kill()
	}
}

// startAll starts all processes, or none.
func startAll(procs []*process) error {
	for i, p := range procs {
		if err := p.start(); err != nil {
			for _, q := range procs[:i] {
				q.kill()
			}
			return fmt.Errorf("start %s: %w", filepath.Base(p.path), err)
		}
	}
	return nil
}

// freePorts returns n free ports.
func freePorts(n int) ([]int, error) {
	ports := make([]int, n)
	for i := range ports {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		defer l.Close()
		ports[i] = l.Addr().(*net.TCPAddr).Port
	}
	return ports, nil
}

// eventually repeats try until it succeeds.
func eventually(ctx context.Context, what string, try func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for {
		attempt, done := context.WithTimeout(ctx, 5*time.Second)
		err := try(attempt)
		done()
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%s: %w", what, err)
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// accepts reports whether a node listens at its URL.
func accepts(server string) bool {
	_, addr, _ := strings.Cut(server, "://")
	conn, err := net.DialTimeout("tcp", addr, time.Second)
	return err == nil && conn.Close() == nil
}
