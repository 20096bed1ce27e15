package stack

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"conclave/access/token"
	"conclave/api"
	"conclave/cluster/sim"
)

// The rooms of the workload.
const (
	hall  = "hall"  // has one session, in which people work
	lobby = "lobby" // has sessions that end, and visitors whose grace period is short

	hallGrace  = 3 * time.Second // long enough for the Go client to keep a lock through a reconnect
	lobbyGrace = 300 * time.Millisecond
)

// callLimit bounds a call that is not meant to be interrupted. Only a cluster that does not recover reaches it.
const callLimit = 2 * time.Minute

// Storm returns the faults of a seed, and the options of its cluster. They are those of sim.CompactStorm, but the
// members and their release stay the same, and every third fault is a node that lags.
func Storm(seed uint64) (sim.Storm, Options) {
	s, opts := sim.CompactStorm(seed)
	s.Wipes, s.Moves, s.Upgrades, s.Schedule, opts.Old = false, false, false, nil, false
	s.Schedule = s.Faults()
	for i := range s.Schedule {
		if s.Schedule[i].Draw%3 == 0 {
			s.Schedule[i].Kind = "lags"
		}
	}
	return s, Options{Sim: opts, Latency: time.Duration(seed%3) * 4 * time.Millisecond}
}

// Trial runs a storm on a new stack in virtual time. It returns what the clients saw, and everything that is wrong with
// that. It does not fail the test, so that many storms can be tried.
func Trial(t *testing.T, s sim.Storm, opts Options) (rec *Record, wrong []error) {
	t.Helper()
	wrong = sim.Try(t, s, func(t testing.TB) {
		rec = &Record{history: sim.NewHistory()}
		w := &world{rec: rec, seed: s.Seed}
		opts.Sim.Seed, opts.Sim.History = s.Seed, rec.history
		w.start(t, opts)
		w.run(s)
	})
	return rec, append(wrong, rec.Check()...)
}

// world is a stack with the clients of a storm.
type world struct {
	*Stack
	rec  *Record
	seed uint64
	keys string // the file with the key that signs tokens

	ctx      context.Context // ends with the storm
	calm     chan struct{}   // closed when the clients are to stop working
	working  sync.WaitGroup  // ends after calm
	watching sync.WaitGroup  // ends after ctx

	disconnects atomic.Int64 // of the spectators
}

func (w *world) start(t testing.TB, opts Options) {
	dir := t.TempDir()
	w.keys = filepath.Join(dir, "keys.yaml")
	for name, text := range map[string]string{
		"secret":    "the secret of a storm, which is long enough",
		"keys.yaml": "keys: [{id: app, secret_file: secret, roles: [guest, member, server, operator]}]",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	verifier, err := token.Open(w.keys, token.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(verifier.Close)
	brief, _ := api.BuiltinProfile("standard")
	brief.Grace, brief.Linger = lobbyGrace, time.Second
	opts.API.Auth, opts.API.Profile, opts.API.Profiles = verifier, "brief", map[string]api.Profile{"brief": brief}
	opts.API.WebhookSecret = anyWebhookKey
	w.Stack = Start(t, opts)
}

// run lets the clients work during the faults, waits until they agree, and looks at what they leave behind.
func (w *world) run(s sim.Storm) {
	ctx, cancel := context.WithCancel(context.Background())
	w.ctx, w.calm = ctx, make(chan struct{})
	defer func() { cancel(); w.working.Wait(); w.watching.Wait() }()

	h := w.newHost()
	h.prepare()
	h.startShow()
	h.openGallery()
	w.working.Go(h.manage)
	w.working.Go(h.changePolicies)
	var people []*person
	enter := func(after time.Duration) {
		p := w.newPerson(fmt.Sprint("person", len(people)))
		people = append(people, p)
		w.working.Go(func() { p.live(after) })
	}
	rng := w.rng("storm")
	for i := range 4 {
		enter(upTo(rng, time.Duration(i)*time.Second))
	}
	for i := range 2 {
		w.working.Go(w.newVisitor(fmt.Sprint("visitor", i)).live)
		w.working.Go(w.newDevice(fmt.Sprint("guest", i), guest).dropIn)
	}
	w.watching.Go(w.newDevice("observer", guest).observe)
	s.Inject(w.Cluster)
	w.AwaitReady()

	// A later reconnect hides what a new peer has missed. So the last peer joins beside a lagging node, while the others
	// say their last words.
	w.Lag(w.Followers()[0], 80*time.Millisecond)
	enter(0)
	close(w.calm)
	w.working.Wait()
	w.Mend()
	w.Net.SetConditions(sim.LAN)
	h.endShow()
	h.finish()
	w.settle(people)
	h.closeGallery()
	h.peekIntoLobby()
	cancel()
	w.watching.Wait()
	h.checkRemains()
}

// rng returns the random numbers of one goroutine.
func (w *world) rng(name string) *rand.Rand {
	var seed [32]byte
	copy(seed[:], fmt.Sprint(w.seed, " ", name))
	return rand.New(rand.NewChaCha8(seed))
}

// rest waits, and reports whether the work goes on.
func (w *world) rest(d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-w.calm:
	case <-w.ctx.Done():
	case <-timer.C:
		select {
		case <-w.calm:
		default:
			return true
		}
	}
	return false
}

func upTo(rng *rand.Rand, most time.Duration) time.Duration {
	return time.Duration(rng.Int64N(int64(most) + 1))
}

func oneOf[T any](rng *rand.Rand, list ...T) T { return list[rng.IntN(len(list))] }
