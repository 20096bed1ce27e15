//go:build unix

package scenarios

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	conclave "conclave/client"
	"conclave/internal/tier"
)

const (
	sharedRooms     = 1000
	replicaCapacity = 400
	slowestTakeover = 5 * time.Second
)

// replicaPrograms are those of the backend guide's "One owner for each room".
var replicaPrograms = map[string]struct {
	driverSpec
	shortJoinTimeout, longJoinTimeout string
}{
	"go": {driverSpec{
		Name: "go", Build: `go build -o "$OUT/replica" ./docs/guides/replicas`, Command: `"$OUT/replica"`,
	}, "1s", "1h"},
	"python": {driverSpec{
		Name: "python-http-async", Build: `sdk/python/environment runtime >"$OUT/python"`,
		Command: `env PYTHONPATH=sdk/python/src "$(cat "$OUT/python")" sdk/python/examples/replica.py`,
	}, "1", "3600"},
}

// TestReplicas runs the programs that share rooms. It logs how long a takeover takes, and with BENCH_CLIENTS, which
// stands for an idle machine, it fails if that is longer than the guide says.
func TestReplicas(t *testing.T) {
	tier.Long(t)
	selected := selectedDrivers(t)
	for language, program := range replicaPrograms {
		if !slices.ContainsFunc(selected, func(d *driverSpec) bool { return d.Name == program.Name }) {
			continue
		}
		t.Run(language, func(t *testing.T) {
			must(t, program.build(t.TempDir()))
			c, err := newSuite(t).faulty()
			must(t, err)
			t.Run("ended and unused rooms", func(t *testing.T) {
				newFleet(t, c, &program.driverSpec, "few/", program.shortJoinTimeout).endRooms()
			})
			t.Run("faults", func(t *testing.T) {
				newFleet(t, c, &program.driverSpec, "calls/", program.longJoinTimeout).surviveFaults()
			})
		})
	}
}

// fleet is the replicas of one prefix, and a watch that checks every write in their rooms.
type fleet struct {
	t                   *testing.T
	cluster             *cluster
	program             *driverSpec
	prefix, joinTimeout string
	http                *conclave.HTTP

	mu    sync.Mutex
	rooms map[string]*ownedRoom // the live ones; guarded by mu
}

type ownedRoom struct {
	fence     uint64    // of the lock's holder, or 0
	pid       int       // of the replica that has written with that fence, or 0
	writtenAt time.Time // when its last write has arrived
}

func newFleet(t *testing.T, c *cluster, program *driverSpec, prefix, joinTimeout string) *fleet {
	f := &fleet{t: t, cluster: c, program: program, prefix: prefix, joinTimeout: joinTimeout}
	f.rooms = map[string]*ownedRoom{}
	key := conclave.SigningKey{ID: "test", Secret: c.secret}
	h, err := conclave.NewHTTP(conclave.Config{Servers: f.servers(), Token: conclave.ServerToken(key)})
	must(t, err)
	f.http = h
	var watch sync.WaitGroup
	watch.Go(func() {
		for u, err := range h.WatchRooms(t.Context(), prefix, conclave.Keys("owner", "agent")) {
			if err == nil {
				f.check(u)
			} else if t.Context().Err() == nil {
				t.Errorf("the watch has ended: %v", err)
			}
		}
	})
	t.Cleanup(func() {
		watch.Wait()
		h.Close()
	})
	return f
}

func (f *fleet) servers() (urls []string) {
	for _, address := range f.cluster.http {
		urls = append(urls, "http://"+address)
	}
	return urls
}

// check fails the test if somebody writes to a room without holding its lock.
func (f *fleet) check(u conclave.RoomUpdate) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if u.Ended || u.Synced {
		delete(f.rooms, u.Room)
		return
	}
	if f.rooms[u.Room] == nil || u.Snapshot != nil {
		f.rooms[u.Room] = &ownedRoom{}
	}
	room := f.rooms[u.Room]
	if u.Snapshot != nil && len(u.Snapshot.Locks) > 0 {
		room.fence = u.Snapshot.Locks[0].Holders[0].Fence
	}
	for _, e := range u.Events {
		switch {
		case e.Type == conclave.EventLock && e.State == conclave.LockAcquired:
			*room = ownedRoom{fence: e.Fence}
		case e.Type == conclave.EventLock && e.Fence == room.fence:
			*room = ownedRoom{}
		case e.Type == conclave.EventPut:
			var agent struct {
				Pid   int
				Fence uint64
			}
			if err := json.Unmarshal(e.Value, &agent); err != nil || agent.Fence != room.fence {
				f.t.Errorf("%s: %s was written while the holder had the fence %d", u.Room, e.Value, room.fence)
			}
			room.pid, room.writtenAt = agent.Pid, time.Now()
		}
	}
}

func (f *fleet) start() instance {
	output := filepath.Join(f.t.TempDir(), "replica")
	// Like a node, the replica's process group ends with its input, so it does not outlive a runner that is killed.
	const endWithInput = `exec 3<&0; (read -r line <&3; kill -KILL 0) & `
	cmd := f.program.shell(endWithInput + fmt.Sprintf(`exec %s --prefix %s --capacity %d --join-timeout %s >"$EVENTS"`,
		f.program.Command, f.prefix, replicaCapacity, f.joinTimeout))
	cmd.Env = append(cmd.Env, "EVENTS="+output,
		"CONCLAVE_SERVER="+strings.Join(f.servers(), ","), "CONCLAVE_KEY=test", "CONCLAVE_SECRET="+f.cluster.secret)
	p, err := startProcess(cmd, output+".log")
	must(f.t, err)
	f.t.Cleanup(func() {
		p.kill()
		if f.t.Failed() {
			f.t.Logf("a replica has logged: %s", p.logTail())
		}
	})
	return instance{p, output}
}

func (f *fleet) open(name string) {
	_, err := f.http.OpenRoom(f.t.Context(), f.prefix+name, conclave.IdleTimeout(time.Hour))
	if err != nil {
		f.t.Error(err)
	}
}

func (f *fleet) await(condition func() error) {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(f.t.Context(), 2*patience)
	defer cancel()
	must(f.t, poll(ctx, func() error {
		f.mu.Lock()
		defer f.mu.Unlock()
		return condition()
	}))
}

// awaitServed waits until these replicas serve so many rooms, none of them more than it may, and have written to each
// since the given time.
func (f *fleet) awaitServed(want int, since time.Time, replicas ...instance) {
	f.t.Helper()
	f.await(func() error {
		byPid := map[int]int{}
		for _, room := range f.rooms {
			if room.writtenAt.After(since) {
				byPid[room.pid]++
			}
		}
		served := 0
		for _, r := range replicas {
			if byPid[r.cmd.Process.Pid] <= replicaCapacity {
				served += byPid[r.cmd.Process.Pid]
			}
		}
		if served != want {
			return fmt.Errorf("want %d rooms with a handler, got these by process: %v", want, byPid)
		}
		return nil
	})
}

func (f *fleet) surviveFaults() {
	var ever time.Time
	var opening sync.WaitGroup
	for i := range sharedRooms {
		opening.Go(func() { f.open(fmt.Sprint(i)) })
	}
	opening.Wait()
	killed, paused := f.start(), f.start()
	f.awaitServed(2*replicaCapacity, ever, killed, paused)
	others := []instance{f.start(), f.start(), f.start()}
	withPaused := append(slices.Clone(others), paused)
	f.awaitServed(sharedRooms, ever, append(slices.Clone(withPaused), killed)...)

	begun := time.Now()
	killed.kill()
	f.awaitServed(sharedRooms, ever, withPaused...)
	took := time.Since(begun).Round(100 * time.Millisecond)
	f.t.Logf("the rooms of a killed replica were served again after %v", took)
	if took > slowestTakeover && os.Getenv("BENCH_CLIENTS") != "" {
		f.t.Errorf("want at most %v", slowestTakeover)
	}

	paused.signal(syscall.SIGSTOP)
	f.awaitServed(sharedRooms, ever, others...)
	paused.signal(syscall.SIGCONT)
	f.awaitServed(sharedRooms, time.Now(), withPaused...)

	leader, err := f.cluster.leader(f.t.Context())
	must(f.t, err)
	f.cluster.nodes[leader].kill()
	others[0].kill() // the rest have space only if the replica that was paused takes rooms again
	f.awaitServed(sharedRooms, time.Now(), withPaused[1:]...)
}

func (f *fleet) endRooms() {
	f.open("used")
	path := "/v1/rooms/" + url.PathEscape(f.prefix+"used") + "/peers"
	result, err := f.cluster.request(f.t.Context(), http.MethodPost, path, []byte(`{"ttl_ms":600000}`))
	must(f.t, err)
	must(f.t, result.expected(nil))
	replica := f.start()
	awaitLine := func(line string) {
		f.t.Helper()
		f.await(func() error {
			text, err := os.ReadFile(replica.output)
			if err == nil && !strings.Contains(string(text), line+"\n") {
				err = fmt.Errorf("want %q, but the replica has printed %q", line, text)
			}
			return err
		})
	}
	awaitLine("serving few/used")
	f.open("unused")
	awaitLine("stopped few/unused")
	f.await(func() error {
		if len(f.rooms) != 1 || f.rooms["few/used"] == nil {
			return fmt.Errorf("want only the room with a peer, got %v", f.rooms)
		}
		return nil
	})
	must(f.t, f.http.EndRoom(f.t.Context(), "few/used"))
	awaitLine("stopped few/used")
}
