package main

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"

	"conclave/client"
	"conclave/cmd/conclave/load"
)

// These workloads measure what a backend gets that follows the guide: default flags, one client, and one room.
const (
	appRoom       = "app"
	appGoroutines = 64
	listedKeys    = 900
	storedKeys    = 100_000
	heldLocks     = 5_000
	heldFor       = 20 * time.Second // longer than a lease
	leaseSeconds  = 15               // the default of Conclave's client
)

// app is the one client of a backend, which knows all nodes.
type app interface {
	put(ctx context.Context, key string) error
	get(ctx context.Context, key string) error
	list(ctx context.Context) (entries int, err error)
	// lock takes a lock, and renews it. unlock fails if it was lost.
	lock(ctx context.Context, key string) (unlock func() error, err error)
	close()
}

// appRun is one run of some backends, which share the goroutines.
type appRun struct {
	*running
	timing
	apps []app
}

func defaultWorkloads() []workload {
	var list []workload
	add := func(name, detail string, better judged, backends int, run func(appRun, context.Context) (figures, error)) {
		list = append(list, workload{
			name: "defaults-" + name, detail: detail, better: better, defaults: true,
			run: func(ctx context.Context, r *running, p timing) (figures, error) {
				a := appRun{running: r, timing: p}
				for i := range backends {
					backend, err := r.dialApp(i)
					if err != nil {
						return figures{}, err
					}
					defer backend.close()
					a.apps = append(a.apps, backend)
				}
				return run(a, ctx)
			},
		})
	}
	add("put", "put", byRate, 1, appRun.puts)
	add("put-two", "put, two backends at two addresses", byRate, 2, appRun.puts)
	add("lock", "lock and unlock of a new key", byRate, 1, appRun.locks)
	add("get", "linearizable get", byRate, 1, appRun.gets)
	add("list", "list of 900 entries", byRate, 1, appRun.lists)
	add("store", "store 100,000 keys", bySeconds, 1, appRun.store)
	add("hold", "take 5,000 locks, which are then held for 20 s", bySeconds, 1, appRun.hold)
	return list
}

func (a appRun) repeat(ctx context.Context, op func(backend app, lane int) error) (figures, error) {
	return a.load(ctx, appGoroutines, a.timing, func(lane int) (bool, error) {
		return true, op(a.apps[lane%len(a.apps)], lane)
	})
}

// each runs op for the numbers below n, and measures how long all of them take.
func (a appRun) each(n int, op func(i int) error) (figures, error) {
	var next atomic.Int64
	begin := time.Now()
	err := load.InParallel(appGoroutines, func(int) error {
		for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
			if err := op(i); err != nil {
				return err
			}
		}
		return nil
	})
	return figures{Count: n, Seconds: time.Since(begin).Seconds()}, err
}

func appKey(i int) string { return fmt.Sprint("key-", i) }

func (a appRun) putKeys(ctx context.Context, n int) (figures, error) {
	return a.each(n, func(i int) error { return a.apps[0].put(ctx, appKey(i)) })
}

func (a appRun) store(ctx context.Context) (figures, error) { return a.putKeys(ctx, storedKeys) }

func (a appRun) puts(ctx context.Context) (figures, error) {
	return a.repeat(ctx, func(backend app, lane int) error { return backend.put(ctx, appKey(lane)) })
}

func (a appRun) gets(ctx context.Context) (figures, error) {
	if _, err := a.putKeys(ctx, appGoroutines); err != nil {
		return figures{}, err
	}
	return a.repeat(ctx, func(backend app, lane int) error { return backend.get(ctx, appKey(lane)) })
}

func (a appRun) lists(ctx context.Context) (figures, error) {
	if _, err := a.putKeys(ctx, listedKeys); err != nil {
		return figures{}, err
	}
	return a.repeat(ctx, func(backend app, _ int) error {
		n, err := backend.list(ctx)
		if err == nil && n != listedKeys {
			return fmt.Errorf("the list has %d entries, want %d", n, listedKeys)
		}
		return err
	})
}

func (a appRun) locks(ctx context.Context) (figures, error) {
	var orders atomic.Int64
	return a.repeat(ctx, func(backend app, _ int) error {
		unlock, err := backend.lock(ctx, fmt.Sprint("order-", orders.Add(1)))
		if err != nil {
			return err
		}
		return unlock()
	})
}

func (a appRun) hold(ctx context.Context) (figures, error) {
	unlocks := make([]func() error, heldLocks)
	taken, err := a.each(heldLocks, func(i int) (err error) {
		unlocks[i], err = a.apps[0].lock(ctx, fmt.Sprint("order-", i))
		return err
	})
	if err != nil {
		return figures{}, err
	}
	time.Sleep(heldFor)
	_, err = a.each(heldLocks, func(i int) error { return unlocks[i]() })
	return taken, err
}

// conclaveApp is set up as in docs/guides/backends.md.
type conclaveApp struct {
	h     *client.HTTP
	value string
}

func dialConclaveApp(cfg client.Config, i int) (app, error) {
	cfg.LastingRooms = []string{appRoom}
	if i > 0 {
		cfg.DialContext = (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, byte(1+i))}}).DialContext
	}
	h, err := client.NewHTTP(cfg)
	return conclaveApp{h, string(valueOf(0))}, err
}

func (a conclaveApp) put(ctx context.Context, key string) error {
	_, err := a.h.Put(ctx, appRoom, key, a.value)
	return err
}

func (a conclaveApp) get(ctx context.Context, key string) error {
	_, err := a.h.Get(ctx, appRoom, key)
	return err
}

func (a conclaveApp) list(ctx context.Context) (int, error) {
	page, err := a.h.List(ctx, appRoom, client.Prefix("key-"))
	if err != nil {
		return 0, err
	}
	return len(page.Entries), nil
}

func (a conclaveApp) lock(ctx context.Context, key string) (func() error, error) {
	l, err := a.h.Lock(ctx, appRoom, key)
	return func() error { return l.Unlock(ctx) }, err
}

func (a conclaveApp) close() { _ = a.h.Close() }

// etcdApp has one lease for all its locks. etcd treats all addresses alike, so each uses the default one.
type etcdApp struct {
	c       *clientv3.Client
	session *concurrency.Session
	value   string
}

func dialEtcdApp(endpoints []string) (app, error) {
	c, err := clientv3.New(clientv3.Config{Endpoints: endpoints, DialTimeout: 5 * time.Second, Logger: zap.NewNop()})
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

func (a etcdApp) put(ctx context.Context, key string) error {
	_, err := a.c.Put(ctx, key, a.value)
	return err
}

func (a etcdApp) get(ctx context.Context, key string) error {
	_, err := a.c.Get(ctx, key)
	return err
}

func (a etcdApp) list(ctx context.Context) (int, error) {
	r, err := a.c.Get(ctx, "key-", clientv3.WithPrefix())
	if err != nil {
		return 0, err
	}
	return len(r.Kvs), nil
}

func (a etcdApp) lock(ctx context.Context, key string) (func() error, error) {
	m := concurrency.NewMutex(a.session, key)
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
