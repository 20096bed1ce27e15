package stack

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"testing"
	"time"

	"conclave/client"
	"conclave/client/wire"
	"conclave/cluster"
	"conclave/cluster/sim"
)

const (
	office = "office" // the room of the backends
	// remembers is how long the servers remember a response.
	remembers = 10 * time.Minute
)

// BackendTrial runs the storm of a seed with backends as its clients: Go's HTTP client, behind a faulty proxy as its only
// address, and services that join the room over a faulty network. Besides the faults of Storm, followers catch up by
// snapshot, and the proxy has an outage beyond the default patience or, for every fourth seed, beyond the servers'
// memory. It returns what Trial does.
func BackendTrial(t *testing.T, seed uint64) (rec *Record, wrong []error) {
	t.Helper()
	s, opts := Storm(seed)
	configure := opts.Sim.Configure
	opts.Sim.Configure = func(cfg *cluster.Config) {
		configure(cfg)
		cfg.SnapshotThreshold, cfg.TrailingLogs, cfg.SnapshotInterval = 8, 2, 100*time.Millisecond
	}
	outage := 20 * time.Second
	if seed%4 == 0 { // these seeds have the fastest network
		outage = remembers + time.Minute
	}
	var p *proxy
	var shardRecords []*Record
	wrong = sim.Try(t, s, func(t testing.TB) {
		rec = &Record{history: sim.NewHistory()}
		opts.Sim.Seed, opts.Sim.History = seed, rec.history
		w := &world{rec: rec, seed: seed}
		w.start(t, opts)
		p = w.startProxy(w.rng("proxy"))
		shardRecords = w.runBackends(s, p, outage)
	})
	if p != nil && p.parts == 0 {
		wrong = append(wrong, errors.New("no writes have shared a batch"))
	}
	if p != nil && p.renewals == 0 {
		wrong = append(wrong, errors.New("no locks were renewed together"))
	}
	for _, shard := range shardRecords {
		wrong = append(wrong, shard.checkHolders()...)
	}
	log, broken := rec.history.Log()
	wrong = append(append(wrong, broken...), rec.checkBackends(newTruth(log, nil), p.repeated)...)
	return rec, append(append(wrong, rec.checkHolders()...), rec.checkFences()...)
}

func (w *world) runBackends(s sim.Storm, p *proxy, outage time.Duration) (shardRecords []*Record) {
	ctx, cancel := context.WithCancel(context.Background())
	w.ctx, w.calm = ctx, make(chan struct{})
	defer func() { cancel(); w.working.Wait(); w.watching.Wait() }()
	opener := w.newBackend("opener", callLimit)
	_, err := opener.OpenRoom(ctx, office, client.Lasting(), client.Profile("standard"), client.Grace(hallGrace))
	if err != nil {
		w.t.Fatal(err)
	}
	joined, leave := context.WithCancel(ctx)
	defer leave()
	for i := range 2 {
		d := w.newDevice(fmt.Sprint("service", i), "server")
		w.working.Go(func() { d.serveJoined(joined) })
	}
	for i, patience := range []time.Duration{0, 0, time.Second, 15 * time.Minute} {
		w.working.Go(w.newBackend(fmt.Sprint("writer", i), patience).keepWriting)
	}
	for i, owner := range []string{"web1", "web1", "web1", "web2"} {
		b := w.newBackend(fmt.Sprint("job", i), 0)
		w.working.Go(func() { b.keepLocking(owner) })
	}
	shardRecords = w.ownShards()
	for range 4 { // the waits at this follower end while it is away
		time.Sleep(400 * time.Millisecond)
		w.Isolate(w.Followers()[0])
		time.Sleep(600 * time.Millisecond)
		w.Mend()
	}
	p.set(true, "")
	s.Inject(w.Cluster)
	w.AwaitReady()
	w.Net.SetConditions(sim.LAN)
	p.set(false, "")
	time.Sleep(time.Second)
	leave() // the outage would not affect them
	if w.seed%8 == 4 {
		p.outage("hide", outage)
	} else {
		p.outage("lose", outage)
	}
	time.Sleep(6 * time.Second) // the longest backoff
	close(w.calm)
	w.working.Wait()
	w.Settle()
	return shardRecords
}

// backend is a process with an HTTP client.
type backend struct {
	*client.HTTP
	w    *world
	name string
}

func (w *world) newBackend(name string, patience time.Duration, fences ...wire.Fence) *backend {
	h, err := client.NewHTTP(client.Config{
		Servers: []string{"http://" + proxyAddr}, DialContext: w.Clients.DialContext, Patience: patience,
		Token: client.StaticToken(w.sign("backend", "server")), Fences: fences,
	})
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { h.Close() })
	return &backend{h, w, name}
}

// keepWriting puts values that no other call has, up to three at once, so that some share a batch.
func (b *backend) keepWriting() {
	w, rng := b.w, b.w.rng(b.name)
	for n := 0; w.rest(upTo(rng, 200*time.Millisecond)); n++ {
		var puts sync.WaitGroup
		for i := range oneOf(rng, 1, 1, 3) {
			puts.Go(func() { b.put(fmt.Sprint(b.name, "#", n, ".", i)) })
		}
		puts.Wait()
	}
}

// put records its outcome, and rests after a failure.
func (b *backend) put(value string) {
	w := b.w
	c := call{user: b.name, name: b.name, value: value, began: w.rec.now()}
	c.rev, c.err = revOf(b.Put(w.ctx, office, c.name, c.value))
	c.ended = w.rec.now()
	add(w.rec, &w.rec.calls, c)
	if c.err != nil {
		w.rest(time.Second)
	}
}

// keepLocking runs a job under the lock again and again, as one instance of an owner.
func (b *backend) keepLocking(owner string) {
	w, rng := b.w, b.w.rng(b.name)
	job := w.job(owner+" as "+b.name, rng, 700*time.Millisecond)
	for w.rest(upTo(rng, 100*time.Millisecond)) {
		wait := oneOf(rng, 0, 300*time.Millisecond, 300*time.Millisecond, 20*time.Second)
		// checkHolders and checkFences judge what the jobs have done.
		_ = b.WithLock(w.ctx, office, lockedKey, job,
			client.LockOwner(owner), client.LockInstance(b.name), client.TTL(2*time.Second), client.Wait(wait))
	}
}

// job returns work that records when its user has believed to hold the lock.
func (w *world) job(user string, rng *rand.Rand, longest time.Duration) func(context.Context, *client.Lock) error {
	return w.jobIn(w.rec, user, rng, longest)
}

// jobIn is job for a lock that has a record of its own.
func (w *world) jobIn(
	rec *Record, user string, rng *rand.Rand, longest time.Duration,
) func(context.Context, *client.Lock) error {
	return func(held context.Context, l *client.Lock) error {
		from := w.rec.now()
		select {
		case <-held.Done():
		case <-time.After(upTo(rng, longest)):
		}
		add(rec, &rec.beliefs, belief{user, l.Fence(), from, w.rec.now()})
		return nil
	}
}

// serveJoined writes and runs jobs as a peer, until ctx ends.
func (d *device) serveJoined(ctx context.Context) {
	c, err := client.Dial(ctx, d.config())
	if err != nil {
		return // its network is down; the test counts what all services have done
	}
	defer c.Close()
	room, err := c.Join(ctx, office, client.JoinOptions{})
	if err != nil {
		return
	}
	var jobs sync.WaitGroup
	jobs.Go(func() {
		rng := d.rng(d.user + " locks")
		job := d.job(d.user, rng, hallGrace/2)
		for ctx.Err() == nil && d.rest(upTo(rng, time.Second)) {
			// The outer lock determines when the inner one is confirmed, because they share a group.
			_ = room.WithLock(ctx, d.user, func(held context.Context, _ *client.Lock) error {
				return room.WithLock(held, lockedKey, job, client.TTL(oneOf(rng, 0, 2*time.Second)))
			})
		}
	})
	for ctx.Err() == nil && d.rest(upTo(d.rand, 200*time.Millisecond)) {
		_ = d.write(d.user, func(ctx context.Context, value string) (uint64, error) { // checkBackends judges it
			return revOf(room.Put(ctx, d.user, value))
		})
	}
	jobs.Wait()
	if err := room.Err(); err != nil {
		d.t.Errorf("the room of %s has ended: %v", d.user, err)
	}
}

// checkBackends (H1, H2) is checkOnce behind a proxy. No client can know that the proxy has repeated a request. Such a
// write may be in the log although it was reported as not applied, but never twice.
func (r *Record) checkBackends(t *truth, repeated map[string]bool) (wrong []error) {
	for _, c := range r.calls {
		revs, hidden := t.written[c.value], repeated[strconv.Quote(c.value)]
		complaint := ""
		switch {
		case len(revs) > 1:
			complaint = "twice"
		case c.err == nil && (len(revs) == 0 || revs[0] != c.rev):
			complaint = "lost"
		case c.err != nil && len(revs) > 0 && !client.MayHaveApplied(c.err) && !hidden:
			complaint = "not applied"
		default:
			continue
		}
		wrong = append(wrong, fmt.Errorf("%s: %s in [%v, %v] got rev %d, error %s, but the log has it at %v "+
			"(repeated by the proxy: %t)", complaint, c.value, c.began, c.ended, c.rev, fmt.Sprint(c.err), revs, hidden))
	}
	return wrong
}

// checkFences (G4): no fence goes to two owners, or to two instances of one.
func (r *Record) checkFences() (wrong []error) {
	first := map[uint64]belief{}
	for _, b := range r.beliefs {
		if other, used := first[b.fence]; used && other.user != b.user {
			wrong = append(wrong, fmt.Errorf("fences: both %v and %v had the same fence", other, b))
		}
		first[b.fence] = b
	}
	return wrong
}
