package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// testCluster is a cluster that starts when it is used.
type testCluster struct {
	system  *system
	work    string // the folder in which it makes its own
	dir     string
	running *running // nil unless it runs
}

// use runs f on the cluster, with a time limit.
func (c *testCluster) use(ctx context.Context, limit time.Duration, f func(context.Context, *running) error) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var err error
	if c.running == nil {
		if c.dir, err = os.MkdirTemp(c.work, "cluster-"); err != nil {
			return err
		}
		c.running, err = c.system.start(ctx, c.dir)
	}
	if err == nil {
		err = f(ctx, c.running)
	}
	if err != nil && !errors.Is(err, errUnsupported) {
		err = withLogs(err, c.dir)
	}
	return err
}

// end stops the nodes and removes their data. The next use starts new ones.
func (c *testCluster) end() {
	if c.running != nil {
		c.running.close()
		for _, p := range c.running.procs {
			if p.cmd != nil {
				p.kill() // an orderly shutdown can take seconds
			}
		}
	}
	_ = os.RemoveAll(c.dir) // the folder above it is removed at the end
	c.running, c.dir = nil, ""
}

// once runs f on a new cluster, with a time limit.
func once(
	ctx context.Context, work string, s *system, limit time.Duration, f func(context.Context, *running) error,
) error {
	c := &testCluster{system: s, work: work}
	defer c.end()
	return c.use(ctx, limit, f)
}

// withLogs adds the ends of the nodes' logs to an error.
func withLogs(err error, dir string) error {
	logs, _ := filepath.Glob(filepath.Join(dir, "*.log"))
	for _, name := range logs {
		b, _ := os.ReadFile(name)
		if len(b) > 2000 {
			b = b[len(b)-2000:]
		}
		if len(b) > 0 {
			err = fmt.Errorf("%w\n%s:\n%s", err, filepath.Base(name), b)
		}
	}
	return err
}
