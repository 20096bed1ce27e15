package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"conclave/cmd/conclave/load"
)

// These workloads measure what a backend gets that follows the guide: default flags and one client. It uses
// one room, unless its appClient has manyRooms.
const (
	appRoom       = "app"
	appGoroutines = 64
	manyRooms     = 64
	listedKeys    = 900
	storedKeys    = 100_000
	heldLocks     = 5_000
	arrivals      = 2_000       // independent puts a second
	arrivalLanes  = 256         // enough that none of them waits for another
	takenOver     = heldFor / 3 // one period of renewals, so that the locks are due at all moments
	heldFor       = leaseSeconds * time.Second
	leaseSeconds  = 15 // the default of Conclave's client
)

// callerCounts are the numbers of concurrent callers with which puts, gets and locks are measured.
var callerCounts = []int{1, appGoroutines, 256}

// roundSize is how many puts start together in a round; -round-size sets it.
var roundSize = 64

// app is the one client of a backend, which knows all nodes.
type app interface {
	// put writes the key with this number. Keys and locks are spread evenly over the rooms.
	put(ctx context.Context, key int) error
	// overwrite writes an entry of a filled cluster, which filledKey names.
	overwrite(ctx context.Context, path string) error
	get(ctx context.Context, key int) error
	list(ctx context.Context) (entries int, err error)
	// lock takes a lock, and renews it. unlock fails if it was lost.
	lock(ctx context.Context, key int) (unlock func() error, err error)
	close()
}

// appRun is one run of some backends, which share the goroutines.
type appRun struct {
	*running
	timing
	apps    []app
	callers int
}

// appClient is a way in which a backend uses Conclave. The other systems have only one.
type appClient struct {
	name, detail string
	joins        bool
	lockTTL      time.Duration // of a peer's locks
	rooms        int           // 0 means 1
	node         int           // the only node that it knows, from 1 on; 0 means all
}

// servers returns those of the nodes' addresses that the client knows.
func (c appClient) servers(all []string) []string {
	if c.node == 0 {
		return all
	}
	return all[c.node-1 : c.node]
}

// inManyRooms returns the same client with its keys in manyRooms rooms.
func (c appClient) inManyRooms() appClient {
	c.name, c.rooms, c.detail = c.name+"-rooms", manyRooms, fmt.Sprintf("%s, %d rooms", c.detail, manyRooms)
	return c
}

var (
	overHTTP      = appClient{name: "http", detail: "HTTP"}
	joined        = appClient{name: "join", detail: "`Join`", joins: true}
	joinedWithTTL = appClient{name: "ttl", detail: "`Join` with a TTL", joins: true, lockTTL: leaseSeconds * time.Second}
)

// appWorkload has a row for each of its clients.
type appWorkload struct {
	name, detail string
	better       judged
	backends     int
	run          func(appRun, context.Context) (figures, error)
	clients      []appClient
}

func defaultWorkloads() (list []workload) {
	both := []appClient{joined, overHTTP}
	spread := []appClient{joined.inManyRooms(), overHTTP.inManyRooms()}
	round := fmt.Sprintf("a round of %d puts at once", roundSize)
	for _, w := range slices.Concat(
		byCallers("put", "put", appRun.puts, joined, joined.inManyRooms()),
		byCallers("get", "linearizable get", appRun.gets, joined),
		byCallers("lock", "lock and unlock", appRun.locks, joined),
		transferWorkloads(),
		[]appWorkload{
			{"put-independent", "2,000 independent puts a second", byP50, 1, appRun.independentPuts, spread},
			{"round", round, byP50, 1, appRun.rounds, []appClient{joined, overHTTP.inManyRooms()}},
			{"put-tls", "put with TLS", byRate, 1, appRun.puts, []appClient{overHTTP}},
			{"put-two", "put, two backends at two addresses", byRate, 2, appRun.puts, []appClient{overHTTP}},
			{"list", "list of 900 entries", byRate, 1, appRun.lists, []appClient{overHTTP}},
			{"store", "store 100,000 keys", bySeconds, 1, appRun.store, both},
			{"hold", "hold 5,000 locks", byCores, 1, appRun.hold, []appClient{joined, joinedWithTTL, overHTTP}},
		},
	) {
		first := w.with(w.clients[0])
		for _, c := range w.clients[1:] {
			first.otherClients = append(first.otherClients, w.with(c))
		}
		list = append(list, first)
	}
	return list
}

// byCallers returns a workload over HTTP in manyRooms for each of callerCounts. That of appGoroutines also has the
// other clients.
func byCallers(
	name, detail string, run func(appRun, context.Context) (figures, error), others ...appClient,
) (list []appWorkload) {
	for _, n := range callerCounts {
		clients := []appClient{overHTTP.inManyRooms()}
		if n == appGoroutines {
			clients = append(clients, others...)
		}
		withCallers := func(a appRun, ctx context.Context) (figures, error) {
			a.callers = n
			return run(a, ctx)
		}
		list = append(list,
			appWorkload{fmt.Sprint(name, "-", n), detail + ", " + someCallers(n), byRate, 1, withCallers, clients})
	}
	return list
}

func someCallers(n int) string {
	if n == 1 {
		return "1 caller"
	}
	return fmt.Sprint(n, " callers")
}

func (w appWorkload) with(c appClient) workload {
	return workload{
		name: "defaults-" + w.name + "-" + c.name, detail: c.detail + ": " + w.detail, better: w.better,
		defaults: true, secure: w.name == "put-tls", oneRound: w.better == bySeconds || w.better == byCores,
		skipsNATS: w.name != "put-64" && w.name != "put-independent",
		run: func(ctx context.Context, r *running, p timing) (figures, error) {
			a := appRun{running: r, timing: p, callers: appGoroutines}
			for i := range w.backends {
				backend, err := r.dialApp(ctx, i, c)
				if err != nil {
					return figures{}, err
				}
				defer backend.close()
				a.apps = append(a.apps, backend)
			}
			return w.run(a, ctx)
		},
	}
}

func (a appRun) repeat(ctx context.Context, op func(backend app, lane int) error) (figures, error) {
	return a.load(ctx, a.callers, a.timing, func(lane int) (bool, error) {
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

func lockKey(i int) string { return fmt.Sprint("order-", i) }

func (a appRun) putKeys(ctx context.Context, n int) (figures, error) {
	return a.each(n, func(i int) error { return a.apps[0].put(ctx, i) })
}

func (a appRun) store(ctx context.Context) (figures, error) { return a.putKeys(ctx, storedKeys) }

// puts sends each put to the next room. A worker that stayed in one room would also stay on one connection and node.
func (a appRun) puts(ctx context.Context) (figures, error) {
	var next atomic.Int64
	return a.repeat(ctx, func(backend app, _ int) error { return backend.put(ctx, int(next.Add(1)%manyRooms)) })
}

// independentPuts starts puts with random gaps, however long each one takes, as people and request handlers do.
func (a appRun) independentPuts(ctx context.Context) (figures, error) {
	if _, err := a.putKeys(ctx, manyRooms); err != nil { // makes the rooms and the connections
		return figures{}, err
	}
	loop := openLoop{begin: time.Now(), every: time.Second / arrivals, random: true}
	begin := loop.begin.Add(a.warmUp)
	loop.end = begin.Add(a.measure)
	var putting errgroup.Group
	putting.Go(func() error {
		return loop.run(ctx, arrivalLanes, func(_, n int) error { return a.apps[0].put(ctx, n%manyRooms) })
	})
	spent, own, err := a.spent(ctx, begin, loop.end)
	if err = errors.Join(putting.Wait(), err); err != nil {
		return figures{}, err
	}
	_, f := tellApart(slices.DeleteFunc(loop.puts(), func(p timed) bool { return p.due.Before(begin) }), nil)
	f.Client = f.costing(own, f.Count).CPU
	return f.costing(spent, f.Count), nil
}

// rounds starts roundSize puts together, and the next round when all have finished. Its figures are those of whole rounds.
func (a appRun) rounds(ctx context.Context) (figures, error) {
	return a.load(ctx, 1, a.timing, func(int) (bool, error) {
		var puts errgroup.Group
		for i := range roundSize {
			puts.Go(func() error { return a.apps[0].put(ctx, i) })
		}
		return true, puts.Wait()
	})
}

func (a appRun) gets(ctx context.Context) (figures, error) {
	if _, err := a.putKeys(ctx, manyRooms); err != nil {
		return figures{}, err
	}
	var next atomic.Int64
	return a.repeat(ctx, func(backend app, _ int) error { return backend.get(ctx, int(next.Add(1)%manyRooms)) })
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
		unlock, err := backend.lock(ctx, int(orders.Add(1)))
		if err != nil {
			return err
		}
		return unlock()
	})
}

func (a appRun) hold(ctx context.Context) (figures, error) {
	unlocks, first := make([]func() error, heldLocks), time.Now()
	_, err := a.each(heldLocks, func(i int) (err error) {
		time.Sleep(time.Until(first.Add(takenOver * time.Duration(i) / heldLocks)))
		unlocks[i], err = a.apps[0].lock(ctx, i)
		return err
	})
	if err != nil {
		return figures{}, err
	}
	begin := time.Now().Add(time.Second) // so the locks are held for longer than a lease
	spent, own, err := a.spent(ctx, begin, begin.Add(heldFor))
	if err != nil {
		return figures{}, err
	}
	_, err = a.each(heldLocks, func(i int) error { return unlocks[i]() })
	return holding(spent, own, heldFor), err
}

// holding returns the figures of heldLocks locks. Their CPU times are for each lock and second.
func holding(nodes, own, held time.Duration) figures {
	f := figures{Seconds: held.Seconds(), CorePercent: 100 * nodes.Seconds() / held.Seconds()}
	lockSeconds := int(heldLocks * held.Seconds())
	f.Client = f.costing(own, lockSeconds).CPU
	return f.costing(nodes, lockSeconds)
}
