package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"conclave/cmd/conclave/load"
)

// valueBytes is the size of every value; -value-bytes sets it.
var valueBytes = 256

// figures has the results of one run. Rate counts operations, or delivered events, per second. Latencies are in
// milliseconds. CPU is the processor time of all nodes for one operation, in microseconds, and Client that of this
// program. A figure that does not apply is 0.
type figures struct {
	Rate    float64 `json:"rate,omitempty"`
	P50     float64 `json:"p50_ms,omitempty"`
	P99     float64 `json:"p99_ms,omitempty"`
	Max     float64 `json:"max_ms,omitempty"`
	CPU     float64 `json:"cpu_us,omitempty"`
	Client  float64 `json:"client_cpu_us,omitempty"`
	Gaps    int     `json:"gaps,omitempty"`
	Count   int     `json:"count,omitempty"`
	Seconds float64 `json:"seconds,omitempty"`

	SlowestNode float64 `json:"slowest_node_p50_ms,omitempty"` // the highest of the nodes' medians
	CorePercent float64 `json:"core_percent,omitempty"`        // the CPU time of all nodes, in percent of one core
}

func (f figures) cpu() float64    { return f.CPU }
func (f figures) client() float64 { return f.Client }
func (f figures) p99() float64    { return f.P99 }

// timing is how long a workload runs.
type timing struct{ warmUp, measure time.Duration }

// workload is one row of the report. Better says which figure it is judged by.
type workload struct {
	name   string
	detail string
	better judged
	run    func(ctx context.Context, r *running, p timing) (figures, error)

	roundTrip time.Duration // between the nodes
	defaults  bool          // it runs on system.defaults
	secure    bool          // it runs on system.secure instead
	oneRound  bool          // it takes too long for more
	skipsNATS bool

	otherClients []workload // the same with other clients of Conclave, which share the runs of the other systems
}

// withEachClient returns the workload and its otherClients.
func (w workload) withEachClient() []workload { return append([]workload{w}, w.otherClients...) }

// judged is the figure that the ratio between two systems compares.
type judged int

const (
	byRate judged = iota // more is better
	byP50                // less is better
	byP99
	byMax
	bySlowestNode
	bySeconds
	byCores
)

func (j judged) value(f figures) float64 {
	return map[judged]float64{
		byRate: f.Rate, byP50: f.P50, byP99: f.P99, byMax: f.Max, bySlowestNode: f.SlowestNode, bySeconds: f.Seconds,
		byCores: f.CorePercent,
	}[j]
}

func (j judged) unit() string {
	return map[judged]string{
		byRate: "per second", byP50: "p50, ms", byP99: "p99, ms", byMax: "longest, ms",
		bySlowestNode: "p50 of the slowest node, ms", bySeconds: "seconds", byCores: "CPU of the nodes, % of a core",
	}[j]
}

// workloads returns all rows, in the order of the report.
func workloads() []workload {
	list := append(defaultWorkloads(), farWorkloads()...)
	add := func(name, detail string, better judged, run func(context.Context, *running, timing) (figures, error)) {
		list = append(list, workload{name: name, detail: detail, better: better, run: run})
	}
	for _, n := range []int{1, 16, 64, 256, 1024} {
		better := byRate
		if n == 1 {
			better = byP50
		}
		add(fmt.Sprintf("put-%d", n), "put, "+someClients(n)+", each a key of its own", better,
			closedLoop(n, putOwnKey))
	}
	add("put-256-own", "put, 256 clients, each with a connection of its own", byRate,
		func(ctx context.Context, r *running, p timing) (figures, error) {
			r.share = 256
			return closedLoop(256, putOwnKey)(ctx, r, p)
		})
	add("put-large", "put of 16 kB, 64 clients, each with a connection of its own", byRate, putLarge(16<<10))
	for _, n := range []int{1, 64} {
		add(fmt.Sprintf("get-%d", n), "linearizable get, "+someClients(n), byRate, closedLoop(n, getOwnKey,
			func(ctx context.Context, s session, i int, v []byte) error {
				return s.put(ctx, fmt.Sprintf("key-%d", i), v)
			}))
	}
	add("cas-16", "compare-and-set, 16 clients on one key: wins", byRate, closedLoop(16,
		func(ctx context.Context, s session, _ int, v []byte) (bool, error) { return s.cas(ctx, "hot-cas", v) }))
	for _, n := range []int{16, 256} {
		add(fmt.Sprintf("counter-%d", n), "add to one counter, "+someClients(n), byRate, closedLoop(n, addToCounter))
	}
	add("lock-64", "lock and unlock, 64 clients, each a key of its own", byRate, closedLoop(64,
		func(ctx context.Context, s session, i int, _ []byte) (bool, error) {
			return true, lockUnlock(ctx, s, fmt.Sprintf("lock-%d", i))
		}))
	add("lock-hot", "lock and unlock, 16 clients on one key", byRate, contendedLock)
	for _, n := range []int{100, 1000, 5000} {
		add(fmt.Sprintf("watch-%d", n), fmt.Sprintf("events delivered to %d subscribers, as fast as they take them", n),
			byRate, fanOut(n, 0))
	}
	add("watch-1000-20", "1,000 subscribers, 20 writes/s: from the write to the event", byP99, fanOut(1000, 20))
	add("failover", "longest gap between two writes when the leader is killed, 4 writers", byMax,
		failover((*process).kill))
	return list
}

// operation is a request of client i. It reports whether the request counts.
type operation func(ctx context.Context, s session, i int, value []byte) (bool, error)

func putOwnKey(ctx context.Context, s session, i int, value []byte) (bool, error) {
	return true, s.put(ctx, fmt.Sprintf("key-%d", i), value)
}

// putLarge lets 64 clients put values that have a size as JSON strings.
func putLarge(size int) func(context.Context, *running, timing) (figures, error) {
	value := bytes.Repeat([]byte{'x'}, size-len(`""`))
	return func(ctx context.Context, r *running, p timing) (figures, error) {
		r.share = 64 // fewer peers would measure their rate limit
		return closedLoop(64, func(ctx context.Context, s session, i int, _ []byte) (bool, error) {
			return true, s.put(ctx, keyName(i), value)
		})(ctx, r, p)
	}
}

func getOwnKey(ctx context.Context, s session, i int, _ []byte) (bool, error) {
	return true, s.get(ctx, fmt.Sprintf("key-%d", i))
}

var contendedLock = closedLoop(16, func(ctx context.Context, s session, _ int, _ []byte) (bool, error) {
	return true, lockUnlock(ctx, s, "hot-lock")
})

func lockUnlock(ctx context.Context, s session, key string) error {
	unlock, err := s.lock(ctx, key)
	if err != nil {
		return err
	}
	return unlock()
}

func someClients(n int) string {
	if n == 1 {
		return "1 client"
	}
	return fmt.Sprintf("%d clients", n)
}

// dialAll makes n clients.
func dialAll(ctx context.Context, r *running, n int) ([]session, func(), error) {
	sessions := make([]session, n)
	closeAll := func() {
		_ = load.InParallel(n, func(i int) error {
			if sessions[i] != nil {
				sessions[i].close()
			}
			return nil
		})
	}
	err := load.InParallel(n, func(i int) error {
		var err error
		sessions[i], err = r.dial(ctx, i)
		return err
	})
	if err != nil {
		closeAll()
		return nil, nil, fmt.Errorf("make %d clients: %w", n, err)
	}
	return sessions, closeAll, nil
}

// timed sets the latencies.
func (f figures) timed(l load.Latency) figures {
	f.P50, f.P99, f.Max = l.P50/1000, l.P99/1000, l.Max/1000
	return f
}

// summarize returns the count and the latencies of some times.
func summarize(t *load.Times) figures {
	count, l := t.Summary()
	return figures{Count: int(count)}.timed(l)
}

// figuresOf returns the figures of one kind of operation in a report.
func figuresOf(o load.Operation) figures {
	return figures{Count: int(o.Count), Rate: o.PerSecond}.timed(o.Latency)
}

// closedLoop runs n clients, each with one request at a time. An operation counts if op returns true. Before the
// measurement, each client runs the functions of before, and op once, which makes its connection.
func closedLoop(n int, op operation,
	before ...func(ctx context.Context, s session, i int, value []byte) error,
) func(context.Context, *running, timing) (figures, error) {
	return func(ctx context.Context, r *running, p timing) (figures, error) {
		sessions, closeAll, err := dialAll(ctx, r, n)
		if err != nil {
			return figures{}, err
		}
		defer closeAll()
		value := valueOf(0)
		if err := load.InParallel(n, func(i int) error {
			for _, f := range before {
				if err := f(ctx, sessions[i], i, value); err != nil {
					return err
				}
			}
			_, err := op(ctx, sessions[i], i, value)
			return err
		}); err != nil {
			return figures{}, err
		}
		return r.load(ctx, n, p, func(i int) (bool, error) { return op(ctx, sessions[i], i, value) })
	}
}

// load runs op in n goroutines (lanes), each of which repeats it as soon as it is done.
func (r *running) load(
	ctx context.Context, n int, p timing, op func(lane int) (counted bool, err error),
) (figures, error) {
	begin := time.Now().Add(p.warmUp)
	end := begin.Add(p.measure)
	var (
		times  load.Times
		failed error
		lanes  sync.WaitGroup
	)
	lanes.Go(func() {
		failed = new(load.Pacer).Run(ctx, n, end, func(lane int, sent time.Time) error {
			counted, err := op(lane)
			if done := time.Now(); counted && !sent.Before(begin) && done.Before(end) {
				times.Note(lane, done.Sub(sent))
			}
			return err
		})
	})
	spent, own, err := r.spent(ctx, begin, end)
	lanes.Wait()
	if err = errors.Join(failed, err); err != nil {
		return figures{}, err
	}
	total, latency := times.Summary()
	f := figures{Rate: float64(total) / p.measure.Seconds(), Seconds: p.measure.Seconds()}
	f.Client = f.costing(own, int(total)).CPU
	return f.costing(spent, int(total)).timed(latency), nil
}

// costing sets CPU: the processor time that the nodes spent, divided by the number of operations.
func (f figures) costing(spent time.Duration, operations int) figures {
	if operations > 0 {
		f.CPU = float64(spent.Microseconds()) / float64(operations)
	}
	return f
}

// valueOf is a value that begins with a time, in hexadecimal digits.
func valueOf(nanos int64) []byte {
	v := make([]byte, valueBytes)
	for i := range v {
		v[i] = 'x'
	}
	var b [8]byte
	binary.BigEndian.PutUint64(b[:], uint64(nanos))
	hex.Encode(v, b[:])
	return v
}

func timeIn(v []byte) (int64, bool) {
	var b [8]byte
	if len(v) < 16 {
		return 0, false
	}
	if _, err := hex.Decode(b[:], v[:16]); err != nil {
		return 0, false
	}
	return int64(binary.BigEndian.Uint64(b[:])), true
}

// undelivered is how many changes a publisher without a rate may be ahead of the subscribers, so that events in queues
// do not count as throughput.
const undelivered = 8

// fanOut changes one key that n subscribers watch, rate times per second, or with 0 as fast as all of them receive the
// events. Latency counts from before the write.
func fanOut(n, rate int) func(context.Context, *running, timing) (figures, error) {
	return func(ctx context.Context, r *running, p timing) (figures, error) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		publisher, err := r.dial(ctx, 0)
		if err != nil {
			return figures{}, err
		}
		defer publisher.close()
		if err := publisher.put(ctx, "hot-watched", valueOf(0)); err != nil {
			return figures{}, err
		}
		subscribers, closeAll, err := dialAll(ctx, r, n)
		if err != nil {
			return figures{}, err
		}
		defer closeAll()

		var received, gaps atomic.Int64
		var late load.Times
		var measuring atomic.Bool
		moved := make(chan struct{}, 1)
		err = load.InParallel(n, func(i int) error {
			return subscribers[i].watch(ctx, "hot-watched", func(v []byte) {
				if sent, ok := timeIn(v); ok && sent != 0 {
					if measuring.Load() {
						late.Note(i, time.Duration(time.Now().UnixNano()-sent))
					}
					if received.Add(1)%int64(n) == 0 {
						select {
						case moved <- struct{}{}:
						default:
						}
					}
				}
			}, func() { gaps.Add(1) })
		})
		if err != nil {
			return figures{}, err
		}

		begin := time.Now().Add(p.warmUp)
		end := begin.Add(p.measure)
		var atBegin int64
		var spentBefore time.Duration
		sent := 0
		for time.Now().Before(end) {
			if !measuring.Load() && !time.Now().Before(begin) {
				if spentBefore, err = r.cpu(); err != nil {
					return figures{}, err
				}
				atBegin = received.Load()
				begin = time.Now()
				measuring.Store(true)
			}
			if rate > 0 {
				select {
				case <-time.After(time.Second / time.Duration(rate)):
				case <-ctx.Done():
				}
			} else if int64(sent)*int64(n)-received.Load() >= int64(undelivered)*int64(n) {
				select {
				case <-moved:
				case <-time.After(100 * time.Millisecond):
				case <-ctx.Done():
				}
				continue
			}
			if err := publisher.put(ctx, "hot-watched", valueOf(time.Now().UnixNano())); err != nil {
				return figures{}, err
			}
			sent++
		}
		measuring.Store(false)
		seconds := time.Since(begin).Seconds()
		delivered := received.Load() - atBegin
		spent, err := r.cpu()
		if err != nil {
			return figures{}, err
		}
		// Events that arrive now do not count, but all must arrive.
		deadline := time.Now().Add(20 * time.Second)
		for received.Load() < int64(sent)*int64(n) && time.Now().Before(deadline) {
			time.Sleep(10 * time.Millisecond)
		}
		cancel()
		missing := int64(sent)*int64(n) - received.Load()
		if missing != 0 {
			gaps.Add(missing)
		}
		f := figures{Rate: float64(delivered) / seconds, Gaps: int(gaps.Load()), Seconds: seconds}
		_, latency := late.Summary()
		return f.costing(spent-spentBefore, int(delivered)).timed(latency), nil
	}
}

// failover ends the leader while writers use the other nodes, and measures the longest time without an acknowledged
// write.
func failover(fault func(*process)) func(context.Context, *running, timing) (figures, error) {
	return func(ctx context.Context, r *running, p timing) (figures, error) { return longestGap(ctx, r, p, fault) }
}

func longestGap(ctx context.Context, r *running, p timing, fault func(*process)) (figures, error) {
	at, err := r.leader(ctx)
	if err != nil {
		return figures{}, err
	}
	const writers = 4
	sessions := make([]session, 0, writers)
	defer func() {
		for _, s := range sessions {
			s.close()
		}
	}()
	for i := 0; len(sessions) < writers; i++ {
		if i%len(r.procs) == at {
			continue // the clients of the leader would first have to find another node
		}
		s, err := r.dial(ctx, i)
		if err != nil {
			return figures{}, err
		}
		sessions = append(sessions, s)
	}
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	var mu sync.Mutex
	last, longest := time.Now(), time.Duration(0)
	acked := func() {
		mu.Lock()
		defer mu.Unlock()
		longest, last = max(longest, time.Since(last)), time.Now()
	}
	end := time.Now().Add(p.warmUp + max(p.measure, 6*time.Second))
	var writing sync.WaitGroup
	writing.Go(func() {
		_ = new(load.Pacer).Run(ctx, writers, end, func(i int, _ time.Time) error {
			// Give up a write that fails or hangs, and try the next one.
			attempt, done := context.WithTimeout(ctx, 250*time.Millisecond)
			defer done()
			if sessions[i].put(attempt, fmt.Sprintf("failover-%d", i), valueOf(0)) == nil {
				acked()
			} else {
				time.Sleep(time.Millisecond) // the write may have failed at once
			}
			return nil
		})
	})
	time.Sleep(p.warmUp)
	mu.Lock()
	longest = 0
	mu.Unlock()
	fault(r.procs[at])
	defer r.procs[at].kill()
	writing.Wait()
	acked() // if the cluster has not come back, the gap lasts until now
	return figures{Max: float64(longest.Microseconds()) / 1000, Seconds: p.measure.Seconds()}, nil
}
