//go:build unix

package scenarios

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	conclave "conclave/client"
)

// fleet is the replicas of one prefix, and a watch that checks every write in their rooms.
type fleet struct {
	t       *testing.T
	cluster *cluster
	program *driverSpec
	prefix  string
	key     string // of the lock; "" leaves it to the program's default
	http    *conclave.HTTP

	mu    sync.Mutex
	rooms map[string]*ownedRoom // the live ones, by their names without the prefix; guarded by mu
}

type ownedRoom struct {
	fence     uint64    // of the lock's holder, or 0
	pid       int       // of the replica that has written with that fence, or 0
	writtenAt time.Time // when its last write has arrived
	freedBy   string    // the state of the last event that has freed the lock
	writes    int
}

func newFleet(t *testing.T, c *cluster, program *driverSpec, prefix, key string) *fleet {
	f := &fleet{t: t, cluster: c, program: program, prefix: prefix, key: key, rooms: map[string]*ownedRoom{}}
	signingKey := conclave.SigningKey{ID: "test", Secret: c.secret}
	h, err := conclave.NewHTTP(conclave.Config{Servers: f.servers(), Token: conclave.ServerToken(signingKey)})
	must(t, err)
	f.http = h
	var watch sync.WaitGroup
	synced := make(chan struct{})
	watch.Go(func() {
		begin := sync.OnceFunc(func() { close(synced) })
		defer begin()
		for u, err := range h.WatchRooms(t.Context(), prefix, conclave.Keys(cmp.Or(key, "owner"), "agent")) {
			switch {
			case u.Synced:
				begin()
			case err == nil && u.Room != "":
				f.check(u)
			case err != nil && t.Context().Err() == nil:
				t.Errorf("the watch has ended: %v", err)
			}
		}
	})
	t.Cleanup(func() {
		watch.Wait()
		h.Close()
	})
	<-synced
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
	name := strings.TrimPrefix(u.Room, f.prefix)
	if u.Ended {
		delete(f.rooms, name)
		return
	}
	if f.rooms[name] == nil || u.Snapshot != nil {
		f.rooms[name] = &ownedRoom{}
	}
	room := f.rooms[name]
	if u.Snapshot != nil && len(u.Snapshot.Locks) > 0 {
		room.fence = u.Snapshot.Locks[0].Holders[0].Fence
	}
	for _, e := range u.Events {
		switch {
		case e.Type == conclave.EventLock && e.State == conclave.LockAcquired:
			room.fence = e.Fence
		case e.Type == conclave.EventLock && e.Fence == room.fence:
			*room = ownedRoom{freedBy: e.State, writes: room.writes}
		case e.Type == conclave.EventPut:
			var agent struct {
				Pid   int
				Fence uint64
			}
			if err := json.Unmarshal(e.Value, &agent); err != nil || agent.Fence != room.fence {
				f.t.Errorf("%s: %s was written while the holder had the fence %d", u.Room, e.Value, room.fence)
			}
			room.pid, room.writtenAt = agent.Pid, time.Now()
			room.writes++
		}
	}
}

// open opens rooms that do not end by themselves.
func (f *fleet) open(names ...string) {
	var opening sync.WaitGroup
	for _, name := range names {
		opening.Go(func() {
			if _, err := f.http.OpenRoom(f.t.Context(), f.prefix+name, conclave.IdleTimeout(time.Hour)); err != nil {
				f.t.Error(err)
			}
		})
	}
	opening.Wait()
}

// patient returns a context for one wait.
func (f *fleet) patient() context.Context {
	ctx, cancel := context.WithTimeout(f.t.Context(), patience)
	f.t.Cleanup(cancel)
	return ctx
}

func (f *fleet) await(condition func() error) {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(f.t.Context(), patience)
	defer cancel()
	must(f.t, poll(ctx, func() error {
		f.mu.Lock()
		defer f.mu.Unlock()
		return condition()
	}))
}

// awaitLive waits until exactly these rooms are live. The names must be sorted.
func (f *fleet) awaitLive(names ...string) {
	f.t.Helper()
	f.await(func() error {
		if live := slices.Sorted(maps.Keys(f.rooms)); !slices.Equal(live, names) {
			return fmt.Errorf("the live rooms are %v, want %v", live, names)
		}
		return nil
	})
}

// awaitRoom waits until a room is live and meets a condition, and returns it.
func (f *fleet) awaitRoom(name string, condition func(ownedRoom) bool) (room ownedRoom) {
	f.t.Helper()
	f.await(func() error {
		if f.rooms[name] == nil || !condition(*f.rooms[name]) {
			return fmt.Errorf("the room %s is %+v", name, f.rooms[name])
		}
		room = *f.rooms[name]
		return nil
	})
	return room
}

// awaitServed waits until these replicas serve so many rooms, none of them more than it may, and have written to each
// since the given time.
func (f *fleet) awaitServed(want int, since time.Time, replicas ...replica) {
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
			if byPid[r.cmd.Process.Pid] <= r.capacity {
				served += byPid[r.cmd.Process.Pid]
			}
		}
		if served != want {
			return fmt.Errorf("want %d rooms with a handler, got these by process: %v", want, byPid)
		}
		return nil
	})
}

// replica is a process of a fleet.
type replica struct {
	instance
	fleet    *fleet
	capacity int
}

func (f *fleet) start(capacity int, env ...string) replica {
	output := filepath.Join(f.t.TempDir(), "replica")
	// Like a node, the replica's process group ends with its input, so it does not outlive a runner that is killed.
	const endWithInput = `exec 3<&0; (read -r line <&3; kill -KILL 0) & `
	cmd := f.program.shell(endWithInput + fmt.Sprintf(`exec %s %s %d >"$EVENTS"`, f.program.Command, f.prefix, capacity))
	cmd.Env = append(cmd.Env, "EVENTS="+output, "LOCK_KEY="+f.key,
		"CONCLAVE_SERVER="+strings.Join(f.servers(), ","), "CONCLAVE_KEY=test", "CONCLAVE_SECRET="+f.cluster.secret)
	cmd.Env = append(cmd.Env, env...)
	p, err := startProcess(cmd, output+".log")
	must(f.t, err)
	f.t.Cleanup(func() {
		p.kill()
		if f.t.Failed() {
			f.t.Logf("a replica has logged: %s", p.logTail())
		}
	})
	return replica{instance{p, output}, f, capacity}
}

// tell sends a signal to the program alone, and not to its process group.
func (r replica) tell(s syscall.Signal) { must(r.fleet.t, r.cmd.Process.Signal(s)) }

// owns reports whether the present holder of a room's lock is this replica, and has written.
func (r replica) owns(room ownedRoom) bool { return room.pid == r.cmd.Process.Pid }

// said returns when the replica has printed an event: for one room, or with "" for any.
func (r replica) said(event, room string) (times []time.Time) {
	text, _ := os.ReadFile(r.output) // the shell may not have created it yet
	for line := range strings.Lines(string(text)) {
		words := strings.Fields(line)
		if !strings.HasSuffix(line, "\n") || words[0] != event || room != "" && words[1] != r.fleet.prefix+room {
			continue
		}
		ms, err := strconv.ParseInt(words[2], 10, 64)
		must(r.fleet.t, err)
		times = append(times, time.UnixMilli(ms))
	}
	return times
}

// awaitSaid waits until the replica has printed an event n times, and returns when it did.
func (r replica) awaitSaid(event, room string, n int) (times []time.Time) {
	r.fleet.t.Helper()
	r.fleet.await(func() error {
		if times = r.said(event, room); len(times) < n {
			return fmt.Errorf("the replica has printed %q for the room %q %d times, want %d", event, room, len(times), n)
		}
		return nil
	})
	return times
}

// logged returns the lines of the replica's log that have a text, except the one with its name.
func (r replica) logged(text string) (lines []string) {
	log, _ := os.ReadFile(r.log)
	for line := range strings.Lines(string(log)) {
		if strings.Contains(line, text) && !strings.Contains(line, "serving rooms") {
			lines = append(lines, line)
		}
	}
	return lines
}

// awaitLoggedOnce waits until the replica has logged a text, and fails if it has done so twice.
func (r replica) awaitLoggedOnce(text string) {
	r.fleet.t.Helper()
	r.fleet.await(func() error {
		if lines := r.logged(text); len(lines) != 1 {
			return fmt.Errorf("want one line with %q in the log, got %q", text, lines)
		}
		return nil
	})
}

func (r replica) checkSilent() {
	r.fleet.t.Helper()
	if lines := r.logged(""); len(lines) > 0 {
		r.fleet.t.Errorf("the replica has logged %q", lines)
	}
}

func (r replica) awaitExit() {
	r.fleet.t.Helper()
	select {
	case <-r.ended:
		must(r.fleet.t, r.err)
	case <-time.After(patience):
		r.fleet.t.Fatal("the replica has not exited")
	}
}
