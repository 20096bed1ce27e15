package roomfile

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"conclave/api/stack"
	"conclave/client"
	"conclave/cluster/sim"
	"conclave/internal/memnet"
)

// trial is one import or restore beside an app, which acts before each of the command's requests. It reads the room
// between all steps, so it knows what the command has changed.
type trial struct {
	t       *testing.T
	rng     *rand.Rand
	cluster *stack.Stack
	app     *client.HTTP
	guests  *client.Client
	guest   *client.Room
	lock    *client.Lock
	req     Request

	requests, failoverAt     int
	quietFor                 int // requests that the app lets pass, so that the command may open the room
	failover                 sync.WaitGroup
	session                  string // "" if there is none
	keys                     map[string]client.Entry
	writes                   map[string]int  // by the command, to each key of the session
	deletes                  int             // by the command, in the session
	appWasLast               map[string]bool // the app has changed the key after the command
	appHasEnded, appPersists bool
}

const fromFile, original = `"file"`, `"original"`

// TestFill_BesideAnApp takes SEEDS, FIRST_SEED and SEED.
func TestFill_BesideAnApp(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	setting := func(name string) int {
		n, _ := strconv.Atoi(os.Getenv(name))
		return n
	}
	first, count := cmp.Or(setting("FIRST_SEED"), 1), cmp.Or(setting("SEEDS"), 4)
	if setting("SEED") > 0 {
		first, count = setting("SEED"), 1
	}
	results := map[string]int{}
	for seed := first; seed < first+count; seed++ {
		memnet.Run(t, fmt.Sprint("seed ", seed), func(t *testing.T) {
			opts := sim.Options{Seed: uint64(seed)}
			cluster := stack.Start(t, stack.Options{Sim: opts, Latency: time.Millisecond})
			app, guests := connect(t, cluster.Config()), cluster.Dial()
			for n := range 20 {
				x := &trial{t: t, rng: rand.New(rand.NewPCG(uint64(seed), uint64(n))), cluster: cluster, app: app, guests: guests}
				results[x.run(fmt.Sprint("room-", n))]++
			}
		})
	}
	t.Log(results)
	if count >= 4 && len(results) < 3 {
		t.Errorf("some kind of result has never occurred: %v", results)
	}
}

func connect(t *testing.T, cfg client.Config) *client.HTTP {
	h, err := client.NewHTTP(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { h.Close() })
	return h
}

func (x *trial) oneIn(n int) bool { return x.rng.IntN(n) == 0 }

// allow fails the test at any other error than the given ones.
func (x *trial) allow(err error, expected ...error) {
	x.t.Helper()
	if err != nil && !slices.ContainsFunc(expected, func(e error) bool { return errors.Is(err, e) }) {
		x.t.Fatal(err)
	}
}

func (x *trial) run(room string) (result string) {
	x.req = Request{Room: room, File: New("large", !x.oneIn(4), 0)}
	for i := range 4 {
		x.req.File.Set("default", fmt.Sprint("k", i), json.RawMessage(fromFile), 0)
	}
	if x.oneIn(3) { // these take two transactions
		for i := range 130 {
			x.req.File.Set("default", fmt.Sprint("k1/", i), json.RawMessage(fromFile), 3_600_000)
		}
	}
	if x.oneIn(3) {
		x.req.Prune = x.oneIn(2)
	} else {
		x.req.Backup, x.req.Replace = &Settings{Grace: 7 * time.Second, Linger: time.Hour, Idle: time.Hour}, !x.oneIn(3)
	}
	if x.req.Replace || x.oneIn(3) {
		_, err := x.app.Put(x.t.Context(), room, "old", json.RawMessage(original), client.OpenSession(time.Hour))
		x.allow(err)
	}
	x.failoverAt, x.quietFor = x.rng.IntN(30), x.rng.IntN(4)
	x.look(false)

	cfg := x.cluster.Config()
	cfg.Token = func(context.Context) (string, error) { x.beforeRequest(); return "", nil }
	done, err := Fill(x.t.Context(), connect(x.t, cfg), x.req)
	x.look(true)
	x.failover.Wait()
	defer x.leave()
	defer x.unlock()
	switch {
	case err != nil:
		x.checkFailure(&done, err)
		return "failed"
	case done.Kept:
		now, err := x.app.Room(x.t.Context(), room)
		x.allow(err)
		x.require(len(x.writes) == 0 && now.Lasting == x.appPersists && !x.req.Replace, "a kept room was changed")
		return "kept"
	}
	x.checkSuccess(&done)
	return "filled"
}

func (x *trial) require(holds bool, format string, args ...any) {
	x.t.Helper()
	if !holds {
		x.t.Fatalf("%s, restore %v, replace %v: %s",
			x.req.Room, x.req.Backup != nil, x.req.Replace, fmt.Sprintf(format, args...))
	}
}

func (x *trial) beforeRequest() {
	x.look(true)
	x.requests++
	if x.oneIn(3) {
		x.unlock()
	}
	if x.requests > x.quietFor {
		x.act()
	}
	x.look(false)
	if x.requests == x.failoverAt {
		leader, delay := x.cluster.Leader(), time.Duration(x.rng.IntN(3000))*time.Microsecond
		x.failover.Go(func() {
			time.Sleep(delay) // the request is on its way
			x.cluster.Kill(leader)
			time.Sleep(time.Second)
			x.cluster.Restart(leader)
			x.cluster.AwaitReady()
		})
	}
}

// act is one step of the backend that writes, of the one that locks, of the guest, or of an operator.
func (x *trial) act() {
	ctx, room, key := x.t.Context(), x.req.Room, fmt.Sprint("k", x.rng.IntN(6))
	var err error
	step := x.rng.IntN(20)
	switch {
	case step < 4:
		_, err = x.app.Put(ctx, room, key, x.requests, client.OpenLasting())
	case step < 7:
		_, err = x.app.Delete(ctx, room, key, client.OpenLasting())
	case step < 10:
		x.unlock()
		x.lock, err = x.app.TryLock(ctx, room, key, client.OpenLasting())
	case step < 14 && x.guest == nil:
		x.guest, err = x.guests.Join(ctx, room, client.JoinOptions{})
	case step < 14:
		x.leave()
	case step == 14:
		x.allow(x.app.EndRoom(ctx, room), client.ErrNoSession)
		x.appHasEnded, x.appPersists = true, false
		_, err = x.app.Put(ctx, room, "old", json.RawMessage(original), client.OpenSession(time.Hour))
	}
	x.appPersists = x.appPersists || step < 10 && err == nil
	x.allow(err, client.ErrLocked)
}

func (x *trial) unlock() {
	if x.lock != nil {
		_ = x.lock.Unlock(x.t.Context()) // its session may have ended
		x.lock = nil
	}
}

func (x *trial) leave() {
	if x.guest != nil {
		_ = x.guest.Leave(x.t.Context()) // its session may have ended
		x.guest = nil
	}
}

// look reads the room, and attributes what has changed to the command or to the app.
func (x *trial) look(byCommand bool) {
	session, keys := "", map[string]client.Entry{}
	room, err := x.app.Room(x.t.Context(), x.req.Room)
	x.allow(err, client.ErrNoSession)
	if err == nil {
		session = room.Session
		for e, err := range x.app.AllEntries(x.t.Context(), x.req.Room) {
			x.allow(err)
			keys[e.Key] = e
		}
	}
	if session != x.session {
		x.require(!byCommand || x.session == "", "it has ended a session")
		x.session, x.keys, x.deletes = session, nil, 0
		x.writes, x.appWasLast = map[string]int{}, map[string]bool{}
	}
	for key, e := range keys {
		if e.Rev == x.keys[key].Rev {
			continue
		}
		x.appWasLast[key] = string(e.Value) != fromFile
		if !x.appWasLast[key] {
			x.writes[key]++
			x.require(x.writes[key] == 1, "%s was written again", key)
		}
	}
	for key := range x.keys {
		if _, stays := keys[key]; stays {
			continue
		}
		x.appWasLast[key] = !byCommand
		if byCommand {
			x.deletes++
			x.require(x.req.Prune || x.req.Replace, "%s was deleted", key)
		}
	}
	x.keys = keys
}

func (x *trial) checkSuccess(done *Outcome) {
	for _, key := range x.req.File.keys() {
		x.require(x.writes[key] == 1 && (x.appWasLast[key] || string(x.keys[key].Value) == fromFile), "%s is missing", key)
	}
	x.require(done.Written == x.req.File.Len(), "it reports %d writes", done.Written)
	room, err := x.app.Room(x.t.Context(), x.req.Room)
	x.allow(err)
	x.require(room.Lasting || !x.req.File.Lasting, "the room is temporary")
	if x.req.Backup != nil {
		x.require(room.Profile == "large", "the profile is %s", room.Profile)
		x.require((room.GraceMs != 7000) == strings.Contains(done.Warning(), "grace"), "the warning is %q", done.Warning())
	}
}

func (x *trial) checkFailure(done *Outcome, err error) {
	message := done.Explain(err)
	says := func(text string) bool { return strings.Contains(message, text) }
	foreseen := x.req.Backup == nil || says("not replaced") && len(x.writes)+x.deletes == 0
	x.require(x.appHasEnded || foreseen && errors.Is(err, client.ErrLocked), "a needless failure: %s", message)
	x.require(len(x.writes)+x.deletes == 0 || says("at least") || says("incomplete"), "its writes are not in: %s", message)
	x.require(x.appHasEnded || done.Written == len(x.writes), "%d writes, but: %s", len(x.writes), message)
	if !x.req.Replace || x.deletes == 0 {
		return
	}
	x.require(!says("not replaced"), "it has deleted keys, but: %s", message)
	saved, err := Read(done.RescueFile, nil)
	x.allow(err)
	x.require(says(done.RescueFile) && string(saved.Stores["default"]["old"]) == original, "no rescue: %s", message)
}

func TestFill_ARestoreWritesAllButTheKeysThatStayLocked(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		cfg := stack.Start(t, stack.Options{Latency: 75 * time.Millisecond}).Config()
		app, file, began := connect(t, cfg), fileWith(50, true), time.Now()
		requests := 0
		cfg.Token = func(ctx context.Context) (_ string, err error) {
			requests++
			if requests == 2 {
				_, err = app.Acquire(ctx, "r", "k0", client.OpenLasting())
			}
			return "", err
		}
		done, err := Fill(t.Context(), connect(t, cfg), Request{Room: "r", File: file, Backup: &Settings{}, Replace: true})
		room, _ := app.Room(t.Context(), "r")
		if !errors.Is(err, client.ErrLocked) || room.Counts.Keys != 49 || !strings.Contains(done.Explain(err), "all but 1 ") {
			t.Errorf("got %v, and %d keys", err, room.Counts.Keys)
		}
		if took := time.Since(began); took < lockWait || took > 2*lockWait {
			t.Errorf("it has waited for %v", took)
		}
	})
}
