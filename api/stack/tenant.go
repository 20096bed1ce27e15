package stack

import (
	"bytes"
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"conclave/client"
	"conclave/cluster"
	"conclave/cluster/sim"
)

const (
	tenantPrefix = "tenant/"
	tenantRooms  = 8
)

// TenantTrial runs the storm of a seed with backends that write to many rooms and end them, and with readers that
// follow all of those rooms over a faulty network. Then all nodes restart, which empties their rings, and then a backup
// from before the storm is restored. After each phase, every reader's copy must equal the state. It returns what the
// readers have received, and everything that is wrong with that.
func TenantTrial(t *testing.T, seed uint64) (seen TenantCounts, wrong []error) {
	t.Helper()
	s, opts := Storm(seed)
	configure := opts.Sim.Configure
	opts.Sim.Configure = func(cfg *cluster.Config) {
		configure(cfg)
		cfg.SnapshotThreshold, cfg.TrailingLogs, cfg.SnapshotInterval = 8, 2, 100*time.Millisecond
	}
	opts.Sim.Folders = false // RestoreBackup writes to a simulated disk
	history := sim.NewHistory()
	var readers []*tenantReader
	wrong = sim.Try(t, s, func(t testing.TB) {
		opts.Sim.Seed, opts.Sim.History = seed, history
		w := &world{rec: &Record{history: history}, seed: seed}
		w.start(t, opts)
		readers = w.runTenant(s)
	})
	log, _ := history.Log() // it complains of the revisions that the restore has skipped
	for _, r := range readers {
		wrong = append(wrong, r.check(log, &seen)...)
	}
	return seen, wrong
}

func (w *world) runTenant(s sim.Storm) (readers []*tenantReader) {
	ctx, cancel := context.WithCancel(context.Background())
	w.ctx, w.calm = ctx, make(chan struct{})
	defer func() { cancel(); w.working.Wait(); w.watching.Wait() }()
	for i := range 2 {
		w.working.Go(w.newDevice(fmt.Sprint("writer", i), "server").changeRooms)
	}
	time.Sleep(time.Second)
	var backup bytes.Buffer
	if err := w.Node(w.Leader()).View().WriteBackup(&backup); err != nil {
		w.t.Fatal(err)
	}
	for i := range 3 {
		r := &tenantReader{device: w.newDevice(fmt.Sprint("reader", i), "server"), rooms: map[string]*tenantRoom{}}
		readers = append(readers, r)
		w.watching.Go(r.follow)
	}
	s.Inject(w.Cluster)
	w.AwaitReady()
	close(w.calm)
	w.working.Wait()
	w.Mend()
	w.Net.SetConditions(sim.LAN)
	w.awaitCopies(readers, "the storm")

	writer := &device{world: w, user: "writer", token: w.sign("writer", "server"), rand: w.rng("writer")}
	h := writer.http()
	whileAway := func(what string, fault func()) {
		for _, r := range readers {
			r.cut(true, resetConn)
		}
		for range 30 {
			writer.changeRoom(h)
		}
		fault()
		for range 5 {
			writer.changeRoom(h)
		}
		for _, r := range readers {
			r.cut(false, resetConn)
		}
		w.awaitCopies(readers, what)
	}
	whileAway("a restart", func() {
		time.Sleep(time.Second) // for a snapshot
		for i := range w.Servers() {
			w.Kill(i)
		}
		for i := range w.Servers() {
			w.Restart(i)
		}
		w.AwaitReady()
	})
	whileAway("a restore", func() { w.RestoreBackup(&backup) })
	return readers
}

func (d *device) changeRooms() {
	h := d.http()
	for d.rest(upTo(d.rand, 60*time.Millisecond)) {
		d.changeRoom(h)
	}
}

// changeRoom changes one room of the tenant, or of another one. The log says what has become of it.
func (d *device) changeRoom(h *client.HTTP) {
	ctx, cancel := context.WithTimeout(d.ctx, callLimit)
	defer cancel()
	room := fmt.Sprint(oneOf(d.rand, tenantPrefix, tenantPrefix, tenantPrefix, "tenant2/"), d.rand.IntN(tenantRooms))
	key := fmt.Sprint("key", d.rand.IntN(3))
	d.calls++
	switch d.rand.IntN(10) {
	case 0:
		_ = h.EndRoom(ctx, room)
	case 1:
		_, _ = h.Delete(ctx, room, key)
	case 2, 3, 4:
		_, _ = h.OpenRoom(ctx, room, client.Lasting(), client.Content("default", map[string]any{"key0": 0, "key1": 0}))
	default:
		_, _ = h.Put(ctx, room, key, fmt.Sprint(d.user, "#", d.calls))
	}
}

// tenantReader is a backend that follows the tenant's rooms, and keeps a copy of them.
type tenantReader struct {
	*device

	copying sync.Mutex // guards the fields below
	rooms   map[string]*tenantRoom
	updates []client.RoomUpdate
}

type tenantRoom struct {
	session string
	state   state
}

func (r *tenantReader) follow() {
	for u, err := range r.http().WatchRooms(r.ctx, tenantPrefix) {
		if err != nil {
			if r.ctx.Err() == nil {
				r.t.Errorf("the watch of %s has ended: %v", r.user, err)
			}
			return
		}
		r.apply(u)
		if r.rand.IntN(20) == 0 {
			time.Sleep(upTo(r.rand, 500*time.Millisecond)) // so that its connection also breaks with frames under way
		}
	}
}

func (r *tenantReader) apply(u client.RoomUpdate) {
	r.copying.Lock()
	defer r.copying.Unlock()
	r.updates = append(r.updates, u)
	if u.Ended || u.Synced || u.Missed {
		delete(r.rooms, u.Room)
		return
	}
	if u.Snapshot != nil || r.rooms[u.Room] == nil {
		r.rooms[u.Room] = &tenantRoom{u.Session, state{}}
	}
	entries := r.rooms[u.Room].state
	if u.Snapshot != nil {
		for _, e := range u.Snapshot.Stores["default"] {
			entries[item{kind: entry, name: e.Key}] = entryText(e.Rev, e.Value)
		}
	}
	for _, e := range u.Events {
		if it := (item{kind: entry, name: e.Key}); e.Type == client.EventPut {
			entries[it] = entryText(e.Rev, e.Value)
		} else if e.Type == client.EventDelete {
			delete(entries, it)
		}
	}
}
