package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"conclave/cmd/conclave/load"
)

// The load of people: many clients, each of which acts now and then.
const (
	people          = 192
	actionsInSecond = 300
)

// farWorkloads returns the rows with a distance between the nodes. Each client is next to its node.
func farWorkloads() []workload {
	var list []workload
	for _, ms := range []int{2, 10, 40} {
		add := func(name, detail string, better judged, run func(context.Context, *running, timing) (figures, error)) {
			list = append(list, workload{
				name: fmt.Sprintf("far-%d-%s", ms, name), detail: fmt.Sprintf("%d ms: %s", ms, detail),
				better: better, run: run, roundTrip: time.Duration(ms) * time.Millisecond,
			})
		}
		add("put", "put, 192 clients at random moments", byP50, atRandomMoments(putOwnKey, nil))
		add("get", "linearizable get beside those puts", bySlowestNode, atRandomMoments(getOwnKey, putOwnKey))
		add("lock", "lock and unlock, 16 clients on one key", byRate,
			func(ctx context.Context, r *running, p timing) (figures, error) {
				p.measure = max(p.measure, 250*time.Duration(ms)*time.Millisecond) // longer than a wait for etcd's lock
				return contendedLock(ctx, r, p)
			})
		if ms == 10 {
			add("put-1024", "put, 1024 clients without a pause", byRate, closedLoop(1024, putOwnKey))
		}
		add("frozen", "longest gap between two writes when the leader is frozen", byMax, failover((*process).freeze))
	}
	return list
}

// atRandomMoments measures op, which all people together call actionsInSecond times a second, each through a connection
// of their own. If beside is not nil, it runs at the same rate.
func atRandomMoments(op, beside operation) func(context.Context, *running, timing) (figures, error) {
	return func(ctx context.Context, r *running, p timing) (figures, error) {
		r.share = people
		sessions, closeAll, err := dialAll(ctx, r, people)
		if err != nil {
			return figures{}, err
		}
		defer closeAll()
		value := valueOf(0)
		if err := load.InParallel(people, func(i int) error {
			if _, err := putOwnKey(ctx, sessions[i], i, value); err != nil {
				return err
			}
			_, err := op(ctx, sessions[i], i, value)
			return err
		}); err != nil {
			return figures{}, err
		}

		ctx, fail := context.WithCancelCause(ctx)
		defer fail(nil)
		begin := time.Now().Add(p.warmUp)
		end := begin.Add(p.measure)
		var acting sync.WaitGroup
		act := func(i int, op operation, note func(time.Duration)) {
			for ctx.Err() == nil {
				pause := time.Duration(rand.ExpFloat64() * people / actionsInSecond * float64(time.Second))
				if pause > time.Until(end) {
					return
				}
				time.Sleep(pause)
				sent := time.Now()
				if _, err := op(ctx, sessions[i], i, value); err != nil {
					fail(err)
				} else if !sent.Before(begin) {
					note(time.Since(sent))
				}
			}
		}
		var all load.Times
		var byNode [nodes]load.Times
		for i := range people {
			acting.Go(func() {
				act(i, op, func(took time.Duration) {
					all.Note(i, took)
					byNode[i%nodes].Note(i, took)
				})
			})
			if beside != nil {
				acting.Go(func() { act(i, beside, func(time.Duration) {}) })
			}
		}
		spent, own, err := r.spent(ctx, begin, end)
		acting.Wait()
		if err = errors.Join(context.Cause(ctx), err); err != nil {
			return figures{}, err
		}
		f := summarize(&all)
		f.Seconds, f.Client = p.measure.Seconds(), f.costing(own, f.Count).CPU
		for i := range byNode {
			f.SlowestNode = max(f.SlowestNode, summarize(&byNode[i]).P50)
		}
		return f.costing(spent, f.Count), nil
	}
}
