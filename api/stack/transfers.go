package stack

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"conclave/client"
	"conclave/client/wire"
	"conclave/cluster"
	"conclave/cluster/sim"
	"conclave/fsm"
)

// Amounts move between the accounts, which are rooms, so their balances always add up to 0. The first one never ends.
var accounts = []string{"bank/0", "bank/1", "bank/2", "bank/3"}

// transfer is one call that writes its id to the key "last" of some rooms.
type transfer struct {
	id      string
	rooms   int    // how many it writes
	fence   uint64 // of the leader's lock, if it depends on that
	applied bool
	err     error

	by           *backend
	began, ended time.Time
	sealable     bool // the cluster took seals when it began
}

// ledger has what the backends of a TransferTrial have seen. The Record's mutex guards it.
type ledger struct {
	transfers []transfer
	sums      []error // that were not 0
	audits    []int   // the sums that were 0
}

// TransferTrial runs the storm of a seed with backends that move amounts between rooms, behind a faulty proxy that also
// delivers requests late. Meanwhile rooms end and open, and leaders outlive their locks. It returns how often the
// interesting things have happened, and everything that is wrong.
func TransferTrial(t *testing.T, seed uint64) (seen map[string]int, wrong []error) {
	t.Helper()
	s, opts := Storm(seed)
	return ledgerTrial(t, s, opts, (*world).startTransfers)
}

// workload starts the tellers of a storm.
type workload func(w *world, newTeller func(name string, patience time.Duration) *teller)

// ledgerTrial runs a storm with tellers, and holds their calls against the log.
func ledgerTrial(t *testing.T, s sim.Storm, opts Options, start workload) (seen map[string]int, wrong []error) {
	t.Helper()
	seed := s.Seed
	configure := opts.Sim.Configure
	opts.Sim.Configure = func(cfg *cluster.Config) {
		configure(cfg)
		cfg.SnapshotThreshold, cfg.TrailingLogs, cfg.SnapshotInterval = 8, 2, 100*time.Millisecond
	}
	var (
		rec   *Record
		p     *proxy
		books ledger
	)
	wrong = sim.Try(t, s, func(t testing.TB) {
		rec = &Record{history: sim.NewHistory()}
		opts.Sim.Seed, opts.Sim.History = seed, rec.history
		w := &world{rec: rec, seed: seed}
		w.start(t, opts)
		p = w.startProxy(w.rng("proxy"))
		p.delays = true
		w.runTellers(s, p, &books, start)
	})
	if p == nil {
		return nil, wrong
	}
	log, broken := rec.history.Log()
	seen, unbalanced := books.check(log, p.repeated)
	abandoned, overtaken := books.checkOrder(log)
	seen["abandoned"] = abandoned
	return seen, slices.Concat(wrong, broken, unbalanced, overtaken)
}

func (w *world) runTellers(s sim.Storm, p *proxy, books *ledger, start workload) {
	ctx, cancel := context.WithCancel(context.Background())
	w.ctx, w.calm = ctx, make(chan struct{})
	defer func() { cancel(); w.working.Wait(); w.watching.Wait() }()
	start(w, func(name string, patience time.Duration) *teller {
		return &teller{w.newBackend(name, patience), w.rng(name), books}
	})
	p.set(true, "")
	s.Inject(w.Cluster)
	w.AwaitReady()
	w.Net.SetConditions(sim.LAN)
	time.Sleep(3 * time.Second)
	p.set(false, "")
	close(w.calm)
	w.working.Wait()
	time.Sleep(longestDelay)
	w.Settle()
}

func (w *world) startTransfers(newTeller func(name string, patience time.Duration) *teller) {
	closer := newTeller("closer", callLimit)
	for _, room := range append([]string{office}, accounts...) {
		if _, err := closer.OpenRoom(w.ctx, room, client.Lasting()); err != nil {
			w.t.Fatal(err)
		}
	}
	w.working.Go(closer.keepClosing)
	for i, patience := range []time.Duration{0, 0, time.Second} {
		w.working.Go(newTeller(fmt.Sprint("teller", i), patience).keepMoving)
	}
	for i := range 2 {
		w.working.Go(newTeller(fmt.Sprint("leader", i), 0).keepLeading)
	}
	w.working.Go(newTeller("auditor", 0).keepAuditing)
	w.working.Go(func() { w.auditViews(closer.books) })
}

// teller is a backend that works on the accounts.
type teller struct {
	*backend
	rand  *rand.Rand
	books *ledger
}

func in(room string, op client.Op) client.Op {
	op.Room = room
	return op
}

// move returns a transaction that moves an amount between two random accounts, unless one of them is closed.
func (b *teller) move(id string) client.Txn {
	amount := 1 + b.rand.IntN(9)
	var t client.Txn
	for i, at := range b.rand.Perm(len(accounts))[:2] {
		room, open := accounts[at], client.Absent("closed")
		open.Room = room
		t.If = append(t.If, open)
		t.Then = append(t.Then, in(room, client.AddOp("balance", amount*(2*i-1))), in(room, client.PutOp("last", id)))
	}
	return t
}

// send runs a transaction in a room, and records its outcome.
func (b *teller) send(room string, call transfer, t client.Txn, opts ...client.RequestOption) {
	call.by, call.began, call.sealable = b.backend, time.Now(), b.w.takesSeals()
	result, err := b.Txn(b.w.ctx, room, t, opts...)
	call.applied, call.err, call.ended = err == nil && result.Applied, err, time.Now()
	add(b.w.rec, &b.books.transfers, call)
}

// keepMoving makes two transfers and a plain write at once, which take turns with the sequences of idempotency keys.
func (b *teller) keepMoving() {
	for n := 0; b.w.rest(upTo(b.rand, 200*time.Millisecond)); n++ {
		var calls sync.WaitGroup
		for i := range 2 {
			call := transfer{id: fmt.Sprint(b.name, "#", n, ".", i), rooms: 2}
			t := b.move(call.id)
			calls.Go(func() { b.send(t.If[0].Room, call, t) })
		}
		plain := transfer{id: fmt.Sprint(b.name, "#", n), rooms: 1}
		b.send(accounts[0], plain, client.Txn{Then: []client.Op{client.PutOp("last", plain.id)}})
		calls.Wait()
	}
}

// keepLeading takes the leader's lock and never renews it, like a process that is paused. It keeps writing under it.
func (b *teller) keepLeading() {
	owner := client.LockOwner(b.name)
	for b.w.rest(upTo(b.rand, 100*time.Millisecond)) {
		g, err := b.Acquire(b.w.ctx, office, lockedKey, owner, client.TTL(time.Second), client.Wait(time.Second))
		if err != nil {
			continue
		}
		held := client.Cond{Room: office, Key: lockedKey, Fence: &g.Fence}
		grant := wire.Fence{Room: office, Store: fsm.DefaultStore, Key: lockedKey, Fence: g.Fence}
		fenced := &teller{b.w.newBackend(b.name, 0, grant), b.rand, b.books}
		for n := 0; n < 8 && b.w.rest(upTo(b.rand, 500*time.Millisecond)); n++ {
			call := transfer{id: fmt.Sprint(b.name, "#", b.w.rec.now()), rooms: 2, fence: g.Fence}
			t := b.move(call.id)
			if n%2 == 0 {
				call.rooms, t = 1, client.Txn{Then: []client.Op{client.PutOp("last", call.id)}}
			}
			if n%4 < 2 {
				t.If = append(t.If, held)
				b.send(accounts[0], call, t, owner)
			} else {
				fenced.send(accounts[0], call, t)
			}
		}
	}
}

// keepClosing moves all that an account has to the first one, ends its room, and opens it again.
func (b *teller) keepClosing() {
	ctx := b.w.ctx
	for b.w.rest(upTo(b.rand, 600*time.Millisecond)) {
		room := oneOf(b.rand, accounts[1:]...)
		info, err := b.OpenRoom(ctx, room, client.Lasting())
		if err != nil {
			continue
		}
		_, err = b.Transact(ctx, room, func(tx *client.Tx) error {
			balance, _, err := client.GetAs[int](ctx, tx, "balance")
			return errors.Join(err, tx.Delete("balance"), tx.Put("closed", true), tx.Room(accounts[0]).Add("balance", balance))
		}, client.InSession(info.Session))
		if err == nil {
			_ = b.EndRoom(ctx, room, client.InSession(info.Session)) // after a failure, the account stays closed
			b.w.rest(upTo(b.rand, 300*time.Millisecond))
			_, _ = b.OpenRoom(ctx, room, client.Lasting()) // or in a later round
		}
	}
}

// keepAuditing reads all accounts in one transaction, from a room that has no session.
func (b *teller) keepAuditing() {
	for b.w.rest(upTo(b.rand, 300*time.Millisecond)) {
		sum := 0
		_, err := b.Transact(b.w.ctx, "nowhere", func(tx *client.Tx) error {
			sum = 0
			for _, room := range accounts {
				balance, _, err := client.GetAs[int](b.w.ctx, tx.Room(room), "balance")
				if err != nil {
					return err
				}
				sum += balance
			}
			return nil
		})
		switch {
		case err != nil:
		case sum == 0:
			add(b.w.rec, &b.books.audits, sum)
		default:
			add(b.w.rec, &b.books.sums, fmt.Errorf("sum: a transaction has read %d at %v", sum, b.w.rec.now()))
		}
	}
}

// auditViews adds up the accounts in what each node has published, more often than a log entry can be committed.
func (w *world) auditViews(books *ledger) {
	for w.rest(5 * time.Millisecond) {
		for _, server := range w.Servers() {
			node := server.Node()
			if node == nil {
				continue
			}
			v, sum := node.View(), 0
			v.Rooms("bank/", "", func(s *fsm.Session) bool {
				if e := s.Entry(fsm.DefaultStore, "balance"); e != nil {
					balance, _ := strconv.Atoi(string(e.Value)) // only integers are added
					sum += balance
				}
				return true
			})
			if sum != 0 {
				add(w.rec, &books.sums, fmt.Errorf("sum: %s has %d at rev %d", server.Name, sum, v.Rev()))
			}
		}
	}
}
