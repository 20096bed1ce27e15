package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"conclave/cmd/conclave/load"
)

// NATS and etcd have no tally. So each person has a connection, writes a key of its own, watches all votes and counts
// them. Neither has tokens or a list of peers here, which is in their favour.

// joinPeer connects a person to a server until ctx ends. It calls count for each vote that the person sees.
type joinPeer func(
	ctx context.Context, server string, p *load.Person, count func(choice []byte),
) (vote func(context.Context) error, _ error)

func (b *crowdBench) onPeer(join joinPeer) playPoll {
	return func(ctx context.Context, r *running) (*load.PollReport, error) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		quiet, err := r.dial(ctx, 0)
		if err == nil {
			err = quiet.put(ctx, "quiet", []byte("1")) // the first call must not run beside others
		}
		if err != nil {
			return nil, err
		}
		poll := load.Poll{People: b.crowd.People, Over: b.crowd.Over, Patience: 30 * time.Second, Nodes: b.crowd.Nodes}
		if b.crowd.QuietRoom {
			poll.Quiet = func(ctx context.Context) error { return quiet.put(ctx, "quiet", []byte("1")) }
		}
		result := load.Result(poll.People)
		poll.Join = func(ctx context.Context, p *load.Person) (func(context.Context) error, error) {
			counts, seen := map[string]int{}, 0
			return join(ctx, r.servers[p.Number%len(r.servers)], p, func(choice []byte) {
				counts[string(choice)]++
				if seen++; seen == poll.People && maps.Equal(counts, result) {
					p.HasResult()
				}
			})
		}
		return poll.Run(ctx)
	}
}

// natsDialer lets nats.go open its connection through a person.
type natsDialer func(network, addr string) (net.Conn, error)

func (d natsDialer) Dial(network, addr string) (net.Conn, error) { return d(network, addr) }

func joinNATS(
	ctx context.Context, server string, p *load.Person, count func([]byte),
) (func(context.Context) error, error) {
	dial := func(network, addr string) (net.Conn, error) { return p.Dial(ctx, network, addr) }
	c, err := nats.Connect(server, nats.SetCustomDialer(natsDialer(dial)), nats.Timeout(10*time.Second))
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, c.Close)
	js, err := jetstream.New(c)
	if err != nil {
		return nil, err
	}
	kv, err := js.KeyValue(ctx, natsBucket)
	if err != nil {
		return nil, err
	}
	w, err := kv.Watch(ctx, "vote.*")
	if err != nil {
		return nil, err
	}
	go func() {
		for e := range w.Updates() {
			if e != nil {
				count(e.Value())
			}
		}
	}()
	return func(ctx context.Context) error {
		_, err := kv.PutString(ctx, "vote."+strconv.Itoa(p.Number), p.Choice())
		return err
	}, nil
}

func joinEtcd(
	ctx context.Context, server string, p *load.Person, count func([]byte),
) (func(context.Context) error, error) {
	dial := grpc.WithContextDialer(func(ctx context.Context, addr string) (net.Conn, error) {
		return p.Dial(ctx, "tcp", addr)
	})
	c, err := clientv3.New(clientv3.Config{ // without the logger, each vote that times out would print a warning
		Endpoints: []string{server}, DialOptions: []grpc.DialOption{dial}, Logger: zap.NewNop(),
	})
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = c.Close() })
	updates := c.Watch(ctx, "vote/", clientv3.WithPrefix(), clientv3.WithCreatedNotify())
	if first, ok := <-updates; !ok || first.Err() != nil {
		return nil, fmt.Errorf("watch: %w", errors.Join(first.Err(), ctx.Err()))
	}
	go func() {
		for u := range updates {
			for _, e := range u.Events {
				count(e.Kv.Value)
			}
		}
	}()
	return func(ctx context.Context) error {
		_, err := c.Put(ctx, "vote/"+strconv.Itoa(p.Number), p.Choice())
		return err
	}, nil
}
