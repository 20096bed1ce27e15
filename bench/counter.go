package main

import (
	"context"
	"strconv"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// counter is a session that can add to a stored number, in the best way that its system offers.
type counter interface {
	// add tries once to add 1, and reports whether it has.
	add(ctx context.Context, key string) (bool, error)
}

func addToCounter(ctx context.Context, s session, _ int, _ []byte) (bool, error) {
	if c, ok := s.(counter); ok {
		return c.add(ctx, "hot-counter")
	}
	return false, errUnsupported
}

func (s *conclaveSession) add(ctx context.Context, key string) (bool, error) {
	r, err := s.of(ctx, key)
	if err == nil {
		_, err = r.Add(ctx, key, 1)
	}
	return err == nil, err
}

// add is a compare-and-set in one round trip, because etcd cannot compute. A key's version would count puts at the rate
// of the put rows, but cannot take another amount.
func (s *etcdSession) add(ctx context.Context, key string) (bool, error) {
	c, err := s.pool.get(s.at)
	if err != nil {
		return false, err
	}
	n := s.seen[key] // the value, which here equals the version
	r, err := c.Txn(ctx).If(clientv3.Compare(clientv3.Version(key), "=", n)).
		Then(clientv3.OpPut(key, strconv.FormatInt(n+1, 10))).Else(clientv3.OpGet(key)).Commit()
	if err != nil {
		return false, err
	}
	if s.seen[key] = n + 1; !r.Succeeded {
		s.seen[key] = r.Responses[0].GetResponseRange().Kvs[0].Version
	}
	return r.Succeeded, nil
}

// add uses a stream of counters, whose leader computes the sum.
func (s *natsSession) add(ctx context.Context, key string) (bool, error) {
	js, err := s.pool.get(s.at)
	if err != nil {
		return false, err
	}
	s.pool.counters.Do(func() {
		_, s.pool.countersErr = js.CreateOrUpdateStream(ctx, jetstream.StreamConfig{
			Name: "counters", Subjects: []string{"counters.>"}, Replicas: nodes, Storage: jetstream.FileStorage,
			AllowMsgCounter: true,
		})
	})
	if err = s.pool.countersErr; err == nil {
		_, err = js.PublishMsg(ctx, &nats.Msg{Subject: "counters." + key, Header: nats.Header{"Nats-Incr": {"+1"}}})
	}
	return err == nil, err
}
