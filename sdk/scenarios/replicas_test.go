//go:build unix

package scenarios

import (
	"bytes"
	"crypto/rand"
	"errors"
	"net/http"
	"net/url"
	"os"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	conclave "conclave/client"
	"conclave/internal/tier"
)

const (
	bundleReplica = `sdk/node_modules/.bin/esbuild --bundle --platform=node --format=esm --log-level=error \
		--outfile="$OUT/replica.mjs" --alias:@conclave/client=./sdk/built/packages/client/index.js \
		--alias:@conclave/server=./sdk/built/packages/server/index.js \
		--alias:@conclave/server/node=./sdk/built/packages/server/node.js `
	findPython = `sdk/python/environment runtime >"$OUT/python"`
	runPython  = `env PYTHONPATH=sdk/python/src "$(cat "$OUT/python")" `
)

const shortTTL = `OPTIONS={"ttl":3000}`

// replicaLanguage has the programs of one language.
type replicaLanguage struct {
	driver          string // the entry of DRIVERS that selects it
	tested, example driverSpec
}

var replicaLanguages = map[string]replicaLanguage{
	"go": {
		"go",
		driverSpec{Build: `go build -o "$OUT/replica" ./sdk/scenarios/drivers/goreplica`, Command: `"$OUT/replica"`},
		driverSpec{Build: `go build -o "$OUT/replica" ./docs/guides/replicas`, Command: `"$OUT/replica"`},
	},
	"node": {
		"typescript-http",
		driverSpec{Build: bundleReplica + "sdk/scenarios/drivers/typescript/replica.ts", Command: `node "$OUT/replica.mjs"`},
		driverSpec{Build: bundleReplica + "sdk/server/examples/replica.ts", Command: `node "$OUT/replica.mjs"`},
	},
	"python": {
		"python-http-async",
		driverSpec{Build: findPython, Command: runPython + "sdk/scenarios/drivers/python/replica_driver.py"},
		driverSpec{Build: findPython, Command: runPython + "sdk/python/examples/replica.py"},
	},
}

var replicaScenarios = map[string]struct {
	rule, key string
	run       func(*fleet)
}{
	"a replica fills its capacity":                     {"O1", "lead", (*fleet).fillCapacity},
	"rooms end by their own timeouts, and no earlier":  {"O1", "", (*fleet).keepLifetimes},
	"a former owner cannot end a room":                 {"O2", "", (*fleet).stallBeforeEnd},
	"a handler that fails passes its room on":          {"O3", "", (*fleet).passRoomsOn},
	"a drain interrupts no call":                       {"O4", "", (*fleet).drain},
	"a cancellation releases each lock by itself":      {"O4", "", (*fleet).cancel},
	"a refusal ends the call":                          {"O4", "", (*fleet).refuse},
	"the lock names its replica":                       {"O1", "", (*fleet).nameReplicas},
	"a loaded replica waits before it asks":            {"O1", "", (*fleet).waitByLoad},
	"a room that has waited long goes first":           {"O1", "", (*fleet).preferOverdue},
	"a handler that ends its room can finish":          {"O2", "", (*fleet).endOwnRoom},
	"a write that learns of a loss first is a stop":    {"O2", "", (*fleet).learnByWriting},
	"missing rules end the call, and no other refusal": {"O4", "", (*fleet).lackRules},
	"a replica takes only rooms in which when holds":   {"O5", "", (*fleet).chooseRooms},
	"when is read again after the grant":               {"O5", "", (*fleet).readAgain},
	"handlers that block as they start cost no lock":   {"O5", "", (*fleet).blockAtStart},
	"a handler that ignores its stop is logged":        {"O6", "", (*fleet).ignoreStop},
	"a handler hears each message once":                {"O7", "", (*fleet).listen},
}

// TestReplicas checks the call that shares rooms among replicas, in each language that has it.
//
// A program gets a prefix and its capacity, the lock's key in LOCK_KEY, and a JSON object with when, name and ttl (in
// ms) in OPTIONS. SIGTERM drains it, SIGINT cancels it, and SIGUSR2 says that its callers have hung up. It prints its
// events, each with a room or "-", and the Unix time in ms: ready, draining, and how its call has ended: drained,
// cancelled or failed. For load, the room is SERVING+WAITING. Each handler prints serving, and stopped when it notices
// that it is told to. Before that, it prints gone if its handle knows of a loss or an end. What else it does depends on
// the last part of its room's name:
//
//   - bills: it ends its room, and prints saved unless it is stopped within 0.5 s.
//   - lingers: the same, and then it waits for the stop.
//   - writes: it writes every 50 ms until that fails; in Python in a TaskGroup, and in Node through Promise.any.
//   - listens: it prints heard, with ROOM/DATA, for each message on the topic "question" after the id in AFTER.
//   - tires: it returns at once, except at its fourth start, when it runs for 61 s and prints tired.
//   - blocks: it blocks its thread for 0.25 s, and then acts as any other.
//   - returns: it returns at once.
//   - fails, crashes: it fails with "out of order". The latter is a panic in Go, a synchronous throw in Node, and
//     a stray CancelledError in Python.
//   - quiet: it waits for the stop.
//   - polite: it waits for the stop and then for the hang-up, writes "agent", and returns.
//   - stalls: it ignores the stop, ends its room after the hang-up, and prints refused if its lock was lost.
//   - any other: it writes its process id and fence to "agent" every 5 s, and ends its room at the hang-up.
func TestReplicas(t *testing.T) {
	tier.Long(t)
	cluster := newSuite(t).steady
	eachReplicaLanguage(t, func(t *testing.T, language replicaLanguage) {
		must(t, language.example.build(t.TempDir()))
		c, err := cluster()
		must(t, err)
		var all sync.WaitGroup
		running := make(chan struct{}, 7) // on a busy machine, 30 Python programs take over a minute to start together
		for name, s := range replicaScenarios {
			all.Go(func() {
				running <- struct{}{}
				defer func() { <-running }()
				t.Run(name, func(t *testing.T) { s.run(newFleet(t, c, &language.tested, rand.Text()+"/", s.key)) })
			})
		}
		t.Run("the guide's program", func(t *testing.T) { newFleet(t, c, &language.example, "calls/", "").runExample() })
		all.Wait()
	})
}

func eachReplicaLanguage(t *testing.T, run func(*testing.T, replicaLanguage)) {
	selected := selectedDrivers(t)
	for name, language := range replicaLanguages {
		if slices.ContainsFunc(selected, func(d *driverSpec) bool { return d.Name == language.driver }) {
			t.Run(name, func(t *testing.T) {
				must(t, language.tested.build(t.TempDir()))
				run(t, language)
			})
		}
	}
}

// checkTime logs how long something took. With BENCH_CLIENTS, which stands for an idle machine, it checks the limit.
func (f *fleet) checkTime(what string, took, limit time.Duration) {
	f.t.Helper()
	f.t.Logf("%s after %v", what, took.Round(10*time.Millisecond))
	if took > limit && os.Getenv("BENCH_CLIENTS") != "" {
		f.t.Errorf("want at most %v", limit)
	}
}

// fillCapacity has a key of its own, so the lock with the default key means nothing.
func (f *fleet) fillCapacity() {
	f.open("1", "2", "3")
	_, err := f.http.Acquire(f.t.Context(), f.prefix+"1", "owner", conclave.TTL(time.Hour))
	must(f.t, err)
	r := f.start(2)
	f.awaitServed(2, time.Time{}, r)
	served := f.roomsOf(r)
	ended := time.Now()
	must(f.t, f.http.EndRoom(f.t.Context(), f.prefix+served[0]))
	stopped := r.awaitSaid("stopped", served[0], 1)[0]
	f.checkTime("the handler of an ended room was stopped", stopped.Sub(ended), time.Second)
	if started := r.awaitSaid("serving", "", 3)[2]; started.Before(stopped) {
		f.t.Error("the replica has served three rooms at once")
	}
	r.checkSilent()
}

func (f *fleet) keepLifetimes() {
	const idleTimeout = 3 * time.Second
	ctx, r := f.t.Context(), f.start(10)
	_, err := f.http.OpenRoom(ctx, f.prefix+"away/quiet", conclave.Linger(time.Hour))
	must(f.t, err)
	peer, err := f.cluster.request(ctx, http.MethodPost, "/v1/rooms/"+url.PathEscape(f.prefix+"away/quiet")+"/peers",
		[]byte(`{"ttl_ms":600000}`))
	must(f.t, err)
	must(f.t, peer.expected(nil))
	r.awaitSaid("serving", "away/quiet", 1)
	peers, err := f.http.Peers(ctx, f.prefix+"away/quiet")
	must(f.t, err)
	must(f.t, f.http.DisconnectPeer(ctx, f.prefix+"away/quiet", peers[0].Peer))

	for _, name := range []string{"quiet", "fails"} {
		_, err := f.http.OpenRoom(ctx, f.prefix+name, conclave.IdleTimeout(idleTimeout))
		must(f.t, err)
		r.awaitSaid("serving", name, 1)
	}
	r.awaitSaid("stopped", "quiet", 1)
	f.awaitLive("away/quiet")
	if len(r.said("stopped", "away/quiet")) > 0 {
		f.t.Error("a caller who is away has lost the room's handler")
	}
}

func (f *fleet) stallBeforeEnd() {
	f.open("stalls")
	former := f.start(1, shortTTL)
	former.awaitSaid("serving", "stalls", 1)
	successor := f.start(1)
	successor.awaitSaid("ready", "", 1)
	former.signal(syscall.SIGSTOP)
	paused := time.Now()
	replaced := successor.awaitSaid("serving", "stalls", 1)[0]
	f.checkTime("a paused replica was replaced", replaced.Sub(paused), 5*time.Second)
	former.tell(syscall.SIGUSR2)
	former.signal(syscall.SIGCONT)
	former.awaitSaid("refused", "stalls", 1)
	f.await(func() error {
		if !bytes.Contains(former.logTail(), []byte("lost")) {
			return errors.New("the former owner has not logged its loss")
		}
		return nil
	})
	_, err := f.http.Peers(f.t.Context(), f.prefix+"stalls")
	must(f.t, err)
	successor.tell(syscall.SIGUSR2)
	f.awaitLive()
}

func (f *fleet) passRoomsOn() {
	names := []string{"crashes", "fails", "returns"}
	f.open(names...)
	r := f.start(1) // a room that waits for its next turn takes no space
	for _, name := range names {
		starts := r.awaitSaid("serving", name, 3)
		for i, least := range []time.Duration{time.Second, 2 * time.Second} {
			if pause := starts[i+1].Sub(starts[i]); pause < least*9/10 {
				f.t.Errorf("%s: pause %d took %v, want %v", name, i+1, pause, least)
			}
		}
	}
	other := f.start(1)
	log, err := os.ReadFile(r.log)
	must(f.t, err)
	for _, name := range names {
		other.awaitSaid("serving", name, 1)
		f.awaitRoom(name, func(room ownedRoom) bool { return room.freedBy == conclave.LockReleased })
		if isLogged := bytes.Contains(log, []byte(f.prefix+name)); isLogged != (name != "returns") {
			f.t.Errorf("whether the log names the room %s: got %v", name, isLogged)
		}
	}
	if !bytes.Contains(log, []byte("out of order")) {
		f.t.Error("the log lacks the handler's error")
	}
}

func (f *fleet) drain() {
	f.open("old")
	old := f.start(10)
	before := f.awaitRoom("old", old.owns)
	old.tell(syscall.SIGTERM)
	old.awaitSaid("draining", "", 1)
	f.open("new")
	next := f.start(10)
	f.awaitRoom("new", next.owns)
	f.awaitRoom("old", func(room ownedRoom) bool { return room.fence == before.fence })
	old.tell(syscall.SIGUSR2)
	old.awaitSaid("drained", "", 1)
	old.awaitExit()
	f.awaitLive("new")
	if starts, stops := len(old.said("serving", "")), len(old.said("stopped", "")); starts != 1 || stops != 0 {
		f.t.Errorf("the drained replica has started %d handlers and stopped %d, want 1 and 0", starts, stops)
	}
}

// cancel cancels a drain, as a deploy does that cannot wait any longer.
func (f *fleet) cancel() {
	const longerThanTTL = 4 * time.Second
	f.open("call", "polite")
	old := f.start(2, shortTTL)
	old.awaitSaid("serving", "", 2)
	next := f.start(2)
	old.tell(syscall.SIGTERM)
	old.awaitSaid("draining", "", 1)
	old.tell(syscall.SIGINT)
	stopped := old.awaitSaid("stopped", "polite", 1)[0]
	f.awaitRoom("call", func(room ownedRoom) bool { return next.owns(room) && room.freedBy == conclave.LockReleased })

	time.Sleep(time.Until(stopped.Add(longerThanTTL))) // the goodbye needs renewals
	old.tell(syscall.SIGUSR2)
	old.awaitSaid("cancelled", "", 1)
	old.awaitExit()
	next.awaitSaid("serving", "polite", 1)
	f.awaitRoom("polite", func(room ownedRoom) bool { return room.writes == 1 && room.freedBy == conclave.LockReleased })
}

func (f *fleet) refuse() {
	for why, r := range map[string]replica{
		"apacity":   f.start(0),
		"*":         f.start(1, "LOCK_KEY=own*"),
		"phase":     f.start(1, `OPTIONS={"when":{"phase":[]}}`),
		"from 1":    f.start(1, `OPTIONS={"ttl":7}`),
		"signature": f.start(1, "CONCLAVE_SECRET="+rand.Text()+rand.Text()),
	} {
		r.awaitSaid("failed", "", 1)
		r.awaitExit()
		if !bytes.Contains(r.logTail(), []byte(why)) {
			f.t.Errorf("want an error with %q", why)
		}
	}
}
