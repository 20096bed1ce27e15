package main

import (
	"context"
	"strings"

	"conclave/client"
)

// backends returns the cluster with the client that a backend would use. etcd and NATS have only one.
func (r *running) backends() *running {
	backends := *r
	if r.dialBackend != nil {
		backends.dial = r.dialBackend
	}
	return &backends
}

// conclaveHTTP is a backend that uses one node.
type conclaveHTTP struct {
	session // nil: the workloads use no other method
	h       *client.HTTP
}

func dialConclaveHTTP(cfg client.Config, i int) (session, error) {
	cfg.Servers = []string{cfg.Servers[i%len(cfg.Servers)]}
	h, err := client.NewHTTP(cfg)
	if err != nil {
		return nil, err
	}
	return conclaveHTTP{h: h}, nil
}

// put takes a path of the form ROOM/KEY.
func (s conclaveHTTP) put(ctx context.Context, path string, value []byte) error {
	room, key, _ := strings.Cut(path, "/")
	_, err := s.h.Put(ctx, room, key, string(value))
	return err
}

func (s conclaveHTTP) close() { _ = s.h.Close() }
