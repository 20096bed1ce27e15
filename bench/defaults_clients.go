package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"

	"conclave/client"
)

// conclaveApp is set up as in docs/guides/backends.md.
type conclaveApp struct {
	h     *client.HTTP
	rooms []string // the first is appRoom, which has the list
	value string
}

func dialConclaveApp(ctx context.Context, cfg client.Config, i int, c appClient) (app, error) {
	cfg.Servers, cfg.LastingRooms = c.servers(cfg.Servers), []string{appRoom}
	for n := 1; n < c.rooms; n++ {
		cfg.LastingRooms = append(cfg.LastingRooms, fmt.Sprint(appRoom, "-", n))
	}
	if i > 0 {
		cfg.DialContext = (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, byte(1+i))}}).DialContext
	}
	h, err := client.NewHTTP(cfg)
	a := conclaveApp{h, cfg.LastingRooms, string(valueOf(0))}
	if err != nil || !c.joins {
		return a, err
	}
	return a.join(ctx, cfg, c.lockTTL)
}

func (a conclaveApp) put(ctx context.Context, key int) error {
	_, err := a.h.Put(ctx, a.rooms[key%len(a.rooms)], appKey(key), a.value)
	return err
}

func (a conclaveApp) overwrite(ctx context.Context, path string) error {
	room, key, _ := strings.Cut(path, "/")
	_, err := a.h.Put(ctx, room, key, a.value)
	return err
}

func (a conclaveApp) get(ctx context.Context, key int) error {
	_, err := a.h.Get(ctx, a.rooms[key%len(a.rooms)], appKey(key))
	return err
}

func (a conclaveApp) list(ctx context.Context) (int, error) {
	page, err := a.h.List(ctx, appRoom, client.Prefix("key-"))
	if err != nil {
		return 0, err
	}
	return len(page.Entries), nil
}

func (a conclaveApp) lock(ctx context.Context, key int) (func() error, error) {
	l, err := a.h.Lock(ctx, a.rooms[key%len(a.rooms)], lockKey(key))
	return func() error { return l.Unlock(ctx) }, err
}

func (a conclaveApp) close() { _ = a.h.Close() }

// joinedApp is a conclaveApp that puts, gets and locks as a peer.
type joinedApp struct {
	conclaveApp
	client  *client.Client
	joined  []*client.Room // in the order of rooms
	lockTTL time.Duration
}

func (a conclaveApp) join(ctx context.Context, cfg client.Config, lockTTL time.Duration) (app, error) {
	c, err := client.Dial(ctx, cfg)
	if err != nil {
		return nil, err
	}
	joined := make([]*client.Room, len(a.rooms))
	for i, name := range a.rooms {
		if _, err := a.h.OpenRoom(ctx, name, client.LastingFor(0)); err != nil {
			return nil, err
		}
		if joined[i], err = c.Join(ctx, name, client.JoinOptions{}); err != nil {
			return nil, err
		}
	}
	return joinedApp{a, c, joined, lockTTL}, nil
}

func (a joinedApp) put(ctx context.Context, key int) error {
	_, err := a.joined[key%len(a.joined)].Put(ctx, appKey(key), a.value)
	return err
}

func (a joinedApp) get(ctx context.Context, key int) error {
	_, err := a.joined[key%len(a.joined)].Get(ctx, appKey(key))
	return err
}

func (a joinedApp) lock(ctx context.Context, key int) (func() error, error) {
	l, err := a.joined[key%len(a.joined)].Lock(ctx, lockKey(key), client.TTL(a.lockTTL))
	return func() error { return l.Unlock(ctx) }, err
}

func (a joinedApp) close() {
	_ = a.client.Close()
	a.conclaveApp.close()
}

// etcdApp has one lease for all its locks. etcd treats all addresses alike, so each uses the default one.
type etcdApp struct {
	c       *clientv3.Client
	session *concurrency.Session
	value   string
}

func dialEtcdApp(endpoints []string, trust *tls.Config) (app, error) {
	c, err := clientv3.New(clientv3.Config{
		Endpoints: endpoints, DialTimeout: 5 * time.Second, TLS: trust, Logger: zap.NewNop(),
	})
	if err != nil {
		return nil, err
	}
	session, err := concurrency.NewSession(c, concurrency.WithTTL(leaseSeconds))
	if err != nil {
		_ = c.Close()
		return nil, err
	}
	return etcdApp{c, session, string(valueOf(0))}, nil
}

func (a etcdApp) put(ctx context.Context, key int) error { return a.overwrite(ctx, appKey(key)) }

func (a etcdApp) overwrite(ctx context.Context, path string) error {
	_, err := a.c.Put(ctx, path, a.value)
	return err
}

func (a etcdApp) get(ctx context.Context, key int) error {
	_, err := a.c.Get(ctx, appKey(key))
	return err
}

func (a etcdApp) list(ctx context.Context) (int, error) {
	r, err := a.c.Get(ctx, "key-", clientv3.WithPrefix())
	if err != nil {
		return 0, err
	}
	return len(r.Kvs), nil
}

func (a etcdApp) lock(ctx context.Context, key int) (func() error, error) {
	m := concurrency.NewMutex(a.session, lockKey(key))
	return func() error {
		select {
		case <-a.session.Done():
			return concurrency.ErrSessionExpired
		default:
			return m.Unlock(ctx)
		}
	}, m.Lock(ctx)
}

func (a etcdApp) close() {
	_ = a.session.Close()
	_ = a.c.Close()
}

// natsApp can only put. Its connection belongs to the pool.
type natsApp struct {
	app   // nil
	kv    jetstream.KeyValue
	value []byte
}

func (p *natsPool) dialApp(ctx context.Context, i int, _ appClient) (app, error) {
	js, err := p.get(i)
	if err != nil {
		return nil, err
	}
	kv, err := js.KeyValue(ctx, natsBucket)
	return natsApp{kv: kv, value: valueOf(0)}, err
}

func (a natsApp) put(ctx context.Context, key int) error { return a.overwrite(ctx, appKey(key)) }

func (a natsApp) overwrite(ctx context.Context, path string) error {
	_, err := a.kv.Put(ctx, path, a.value)
	return err
}

func (natsApp) close() {}
