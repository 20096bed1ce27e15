package cluster_test

import (
	"net"
	"time"

	"conclave/cluster"
	"conclave/cluster/tcp"
	"conclave/internal/memnet"
)

func init() {
	cluster.NewTCP = func(l net.Listener, timeout time.Duration) cluster.TestNetwork {
		opts := tcp.Options{Timeout: timeout}
		if _, inMemory := l.(*memnet.Listener); inMemory {
			opts.Dialer = cluster.TestMemory
		}
		if m, ok := l.(*cluster.TestMachine); ok {
			opts.Dialer = m
		}
		return tcp.New(l, opts)
	}
}
