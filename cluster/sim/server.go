package sim

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"conclave/cluster"
	"conclave/cluster/disk"
)

// Server is a machine of the cluster: a disk, an address, and a process that may be down. Numbers start at 0, names
// at n1.
type Server struct {
	Name string
	Disk *Disk
	c    *Cluster

	retired bool // guarded by c.mu; has left the cluster for good
	wasUp   bool // has been started before

	mu   sync.Mutex
	proc *process      // nil while down
	doom *process      // the process that may stop itself, because its disk is broken
	skew time.Duration // of the wall clock
}

// process is one run of a node.
type process struct {
	node   *cluster.Node
	folder *folder           // the process's real data folder; nil if its stores are simulated
	killed chan struct{}     // closed when it has died; then its answers no longer count
	stop   func(killed bool) // see Options.Started; only its first call has an effect
}

// Node returns the running node, nil while it is down.
func (s *Server) Node() *cluster.Node {
	if p := s.process(); p != nil {
		return p.node
	}
	return nil
}

func (s *Server) process() *process {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.proc
}

// Restart starts the node from what is on its disk. It must be down.
func (c *Cluster) Restart(i int) {
	c.t.Helper()
	s := c.Server(i)
	p := &process{killed: make(chan struct{})}
	if vol := s.Disk.Open(); vol.path != "" {
		var err error
		if p.folder, err = openFolder(vol); err != nil {
			c.t.Fatalf("start %s: %v", s.Name, err)
		}
	}
	node, err := cluster.Open(c.config(s, p))
	if err != nil {
		c.t.Fatalf("start %s: %v", s.Name, err)
	}
	p.node = node
	if c.opts.History != nil {
		c.opts.History.record(s.Name, p)
	}
	p.stop = c.started(i, node)
	s.mu.Lock()
	s.proc = p
	s.mu.Unlock()
}

// started calls Options.Started. A node may stop itself while Stop ends it, so the result can be called twice.
func (c *Cluster) started(i int, node *cluster.Node) (stop func(killed bool)) {
	if c.opts.Started == nil {
		return func(bool) {}
	}
	var stopped atomic.Bool
	once := c.opts.Started(i, node)
	return func(killed bool) {
		if !stopped.Swap(true) {
			once(killed)
		}
	}
}

func (c *Cluster) config(s *Server, p *process) cluster.Config {
	vol := s.Disk.Open()
	cfg := cluster.Config{
		ID: s.Name, PeerAddr: c.Net.Addr(s.Name), HTTPAddr: s.Name + ":7400", Version: "sim",
		Log: vol, Stable: disk.WholeVotes(vol), Snapshots: vol.Snapshots(), Network: c.Net.Host(s.Name, ""),
		DiskLimit:       time.Hour,       // unless a test is about it, slow disks are only slow
		CompareInterval: 5 * time.Second, // every run is a test of the replicas being equal
		Wall: func() time.Time {
			s.mu.Lock()
			defer s.mu.Unlock()
			return time.Now().Add(s.skew)
		},
		Fatal:  func(err error) { c.fatal(s, p, err) },
		Logger: countHandovers(logger(s.Name), &c.handovers),
	}
	if p.folder != nil {
		cfg.Log, cfg.Stable, cfg.Snapshots = p.folder, p.folder, folderSnapshots{p.folder.dir.Snapshots, p.folder}
	}
	if s.number() < c.opts.Nodes {
		cfg.BootstrapExpect = c.opts.Nodes
	}
	// A node that was added gets the addresses of the others only after its first start: AddMember brings it into the
	// cluster. Later it must find its way back by itself, also without its disk.
	if s.number() < c.opts.Nodes || s.wasUp {
		for _, other := range c.Servers() {
			cfg.Join = append(cfg.Join, c.Net.Addr(other.Name))
		}
	}
	if c.opts.Old {
		c.programs.configure(&cfg, !s.wasUp)
	}
	s.wasUp = true
	if c.opts.Configure != nil {
		c.opts.Configure(&cfg)
	}
	c.Net.timeout.Store(int64(cfg.Timeout))
	return cfg
}

func (s *Server) number() (i int) {
	fmt.Sscanf(s.Name, "n%d", &i)
	return i - 1
}

// logger returns a logger to standard error if SIM_LOG is set.
func logger(name string) *slog.Logger {
	if os.Getenv("SIM_LOG") == "" {
		return nil
	}
	return slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelDebug})).With("node", name)
}

// fatal is called when a node stops itself.
func (c *Cluster) fatal(s *Server, p *process, err error) {
	select {
	case <-p.killed:
		return // it was dead already
	default:
	}
	s.mu.Lock()
	doomed := s.doom == p
	s.mu.Unlock()
	switch {
	case c.opts.Fatal != nil:
		c.opts.Fatal(s.Name, err)
	case !doomed:
		c.t.Errorf("%s stopped itself: %v", s.Name, err)
	}
	s.kill(p)
}

// Doom says that a node may stop itself, because its disk is about to break.
func (c *Cluster) Doom(i int) {
	s := c.Server(i)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.doom = s.proc
}

// Kill ends a node's process like SIGKILL. Only what it has synced or sent survives, and what its goroutines still do
// has no effect. Killing a dead node does nothing.
func (c *Cluster) Kill(i int) {
	s := c.Server(i)
	if p := s.process(); p != nil {
		s.kill(p)
	}
}

func (s *Server) kill(p *process) {
	s.mu.Lock()
	if s.proc != p {
		s.mu.Unlock()
		return
	}
	s.proc = nil
	s.mu.Unlock()
	c := s.c
	close(p.killed)
	c.Net.Kill(s.Name)
	p.stop(true)
	s.Disk.Crash()
	c.Net.Resume(s.Name)
	// The goroutines of the dead process end in their own time.
	c.closing.Go(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		p.node.Close(ctx)
		if p.folder != nil {
			p.folder.Close()
			os.RemoveAll(p.folder.vol.path) // the next process has a copy
		}
	})
}

// Stop ends a node cleanly.
func (c *Cluster) Stop(i int) {
	c.t.Helper()
	s := c.Server(i)
	p := s.process()
	if p == nil {
		return
	}
	p.stop(false)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := p.node.Close(ctx); err != nil {
		c.t.Errorf("close %s: %v", s.Name, err)
	}
	if p.folder != nil {
		if err := p.folder.Close(); err != nil {
			c.t.Errorf("close the data folder of %s: %v", s.Name, err)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.proc = nil
	close(p.killed)
}

// Pause holds all messages of a node, in both directions, and its writes to disk, until Resume. For others it looks
// like a stopped process. But its timers still run; after a real stop they would have expired when the process
// continues.
func (c *Cluster) Pause(i int) {
	s := c.Server(i)
	c.Net.Pause(s.Name)
	s.Disk.Hang()
	if c.opts.Paused != nil {
		c.opts.Paused(i, true)
	}
}

// Resume ends a Pause.
func (c *Cluster) Resume(i int) {
	s := c.Server(i)
	s.Disk.Work()
	c.Net.Resume(s.Name)
	if c.opts.Paused != nil {
		c.opts.Paused(i, false)
	}
}

// Lag makes all raft messages reach a node later by d, until Mend. Its node channel stays on time, so it hears of
// commands before it has applied them.
func (c *Cluster) Lag(i int, d time.Duration) { c.Net.setLag(c.Server(i).Name, d) }

// Wipe replaces the disk of a stopped node with an empty one.
func (c *Cluster) Wipe(i int) { c.Server(i).Disk.Wipe() }

// Skew sets how far a node's wall clock is off.
func (c *Cluster) Skew(i int, d time.Duration) {
	s := c.Server(i)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.skew = d
}
