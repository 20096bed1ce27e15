package integration

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"conclave/client"
	"conclave/internal/memnet"
)

func TestHTTP_does_its_work_on_a_real_cluster(t *testing.T) {
	memnet.Bubble(t, testHTTP_does_its_work_on_a_real_cluster)
}

func testHTTP_does_its_work_on_a_real_cluster(t *testing.T) {
	s := startServers(t)
	ctx := patience(t)
	h := s.http()

	info, err := h.Info(ctx)
	if err != nil || info.V != 1 || info.Node == "" {
		t.Fatal(info, err)
	}
	if _, err := h.Room(ctx, "a*b"); !errors.Is(err, client.ErrBadRequest) {
		t.Errorf("a room of a name that none can have: %v", err)
	}
	if _, err := h.Room(ctx, "room"); !errors.Is(err, client.ErrNoSession) {
		t.Errorf("a room without a session: %v", err)
	}
	opened, err := h.OpenRoom(ctx, "room", client.IdleTimeout(time.Minute), client.Linger(0),
		client.Content("default", map[string]any{"seed": 1}))
	if err != nil || opened.Session == "" {
		t.Fatal(opened, err)
	}
	w, err := h.Put(ctx, "room", "a/b c", "x", client.IfAbsent())
	if err != nil || w.Version != 1 {
		t.Fatal(w, err)
	}
	e, err := h.Get(ctx, "room", "a/b c")
	if err != nil || string(e.Value) != `"x"` || e.Rev != w.Rev {
		t.Errorf("read %+v, %v", e, err)
	}
	for name, expected := range map[string]client.WriteOption{
		"rev": client.IfRev(w.Rev - 1), "version": client.IfVersion(7), "absent": client.IfAbsent(), "rev 0": client.IfRev(0), "value": client.IfValue("y"),
	} {
		if _, err := h.Put(ctx, "room", "a/b c", 2, expected); !errors.Is(err, client.ErrConflict) {
			t.Errorf("a put that expects another %s: %v", name, err)
		}
	}
	if _, err := h.Put(ctx, "room", "a/b c", 2, client.IfExists(), client.InSession(opened.Session)); err != nil {
		t.Error(err)
	}
	once := client.IdempotencyKey("the-only-one")
	one, err1 := h.Put(ctx, "room", "once", 1, once)
	two, err2 := h.Put(ctx, "room", "once", 1, once)
	if err1 != nil || err2 != nil || *one != *two {
		t.Errorf("twice under one key: %+v, %v; %+v, %v", one, err1, two, err2)
	}
	page, err := h.List(ctx, "room", client.Limit(2))
	if err != nil || len(page.Entries) != 2 || page.Next != "once" {
		t.Errorf("listed %+v, %v", page, err)
	}
	d, err := h.Delete(ctx, "room", "once")
	if err != nil || !d.Existed {
		t.Errorf("deleted %+v, %v", d, err)
	}
	txn, err := h.Txn(ctx, "room", client.Txn{Then: []client.Op{client.PutOp("t", 1)}})
	if err != nil || !txn.Applied {
		t.Errorf("transaction %+v, %v", txn, err)
	}
	rooms, err := h.Rooms(ctx, client.Prefix("ro"), client.Limit(10))
	if err != nil || len(rooms.Rooms) != 1 || rooms.Rooms[0].Session != opened.Session {
		t.Errorf("rooms %+v, %v", rooms, err)
	}
	stores, err := h.Stores(ctx, "room")
	if err != nil || len(stores) != 1 || stores[0].Keys != 3 {
		t.Errorf("stores %+v, %v", stores, err)
	}
	s.join("room")
	peers, err := h.Peers(ctx, "room")
	if err != nil || len(peers) != 1 {
		t.Fatalf("peers %+v, %v", peers, err)
	}
	for _, key := range []string{"a", "b/1", "b/2"} {
		if _, err := h.Acquire(ctx, "room", key); err != nil {
			t.Fatal(err)
		}
	}
	some, err := h.LocksPage(ctx, "room", client.Prefix("default/b/"), client.Limit(1))
	if err != nil || len(some.Locks) != 1 || some.Locks[0].Key != "b/1" || some.Next == "" {
		t.Errorf("a page of the locks: %+v, %v", some, err)
	}
	some, err = h.LocksPage(ctx, "room", client.Prefix("default/b/"), client.Limit(1), client.After(some.Next))
	if err != nil || len(some.Locks) != 1 || some.Locks[0].Key != "b/2" || some.Next != "" {
		t.Errorf("the last page of the locks: %+v, %v", some, err)
	}
	if locks, err := h.Locks(ctx, "room"); err != nil || len(locks) != 3 {
		t.Errorf("locks %+v, %v", locks, err)
	}
	if found, err := h.PeersPage(ctx, "room", client.After(peers[0].Peer)); err != nil || len(found.Peers) != 0 {
		t.Errorf("peers after the last: %+v, %v", found, err)
	}
	var entries []string
	for e, err := range h.AllEntries(ctx, "room", client.Limit(1)) {
		if err != nil {
			t.Fatal(err)
		}
		entries = append(entries, e.Key)
	}
	if want := []string{"a/b c", "seed", "t"}; !slices.Equal(entries, want) {
		t.Errorf("entries %q, want %q", entries, want)
	}
	if err := h.RemovePeer(ctx, "room", peers[0].Peer); err != nil {
		t.Error(err)
	}
	if _, err := h.Room(ctx, "room"); err != nil {
		t.Errorf("the session that its last peer has left, while a backend holds locks: %v", err)
	}
	eventually(t, "the end of the session with its last lease", func() bool {
		_, err := h.Room(ctx, "room")
		return errors.Is(err, client.ErrNoSession)
	})
	if opened, err = h.OpenRoom(ctx, "room"); err != nil {
		t.Fatal(err)
	}
	state, err := h.Cluster(ctx)
	if err != nil || len(state.Members) != 3 || state.Leader == nil {
		t.Errorf("cluster %+v, %v", state, err)
	}
	if err := h.Promote(ctx, "nobody", 0); !errors.Is(err, client.ErrNotFound) {
		t.Errorf("promoting nobody: %v", err)
	}
	if err := h.EndRoom(ctx, "room", client.InSession("s-other")); !errors.Is(err, client.ErrSessionEnded) {
		t.Errorf("ending another session: %v", err)
	}
	if err := h.EndRoom(ctx, "room", client.InSession(opened.Session)); err != nil {
		t.Error(err)
	}
}

func TestHTTP_keeps_its_lock_when_its_node_falls_silent(t *testing.T) {
	for silent := range 3 {
		t.Run(fmt.Sprint("node ", silent), func(t *testing.T) {
			memnet.Bubble(t, func(t *testing.T) {
				s := startServers(t)
				h, err := client.NewHTTP(s.Config())
				if err != nil {
					t.Fatal(err)
				}
				defer h.Close()
				l, err := h.Lock(t.Context(), "room", "stage", client.TTL(6*time.Second), client.OpenSession(time.Hour))
				if err != nil {
					t.Fatal(err)
				}
				s.Port(silent).Hold(true)
				time.Sleep(20 * time.Second)
				s.Port(silent).Hold(false)
				if err := errors.Join(l.Err(), l.Unlock(t.Context())); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

func TestHTTP_locks_on_a_real_cluster(t *testing.T) {
	memnet.Bubble(t, testHTTP_locks_on_a_real_cluster)
}

func testHTTP_locks_on_a_real_cluster(t *testing.T) {
	s := startServers(t)
	ctx := patience(t)
	h := s.http()
	l, err := h.Lock(ctx, "room", "stage", client.TTL(time.Minute), client.OpenSession(time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := h.TryLock(ctx, "room", "stage"); !errors.Is(err, client.ErrLocked) {
		t.Errorf("a second holder: %v", err)
	}
	if _, err := h.Lock(ctx, "room", "stage", client.Wait(time.Millisecond)); !errors.Is(err, client.ErrLockTimeout) {
		t.Errorf("a wait that ran out: %v", err)
	}
	type granted struct {
		lock *client.Lock
		err  error
	}
	waiting := make(chan granted, 1)
	go func() {
		next, err := h.Lock(ctx, "room", "stage", client.TTL(3*time.Second), client.Wait(time.Minute))
		waiting <- granted{next, err}
	}()
	eventually(t, "somebody waits", func() bool {
		state, err := h.LockInfo(ctx, "room", "stage")
		return err == nil && len(state.Queue) == 1
	})
	// The leader goes away, perhaps with the connection of the one who waits.
	leader := s.Leader()
	s.Stop(leader)
	s.Leader()
	if _, err := l.Put(ctx, "mine"); err != nil {
		t.Fatalf("a write under the lock: %v", err)
	}
	if valid, err := h.Validate(ctx, "room", "stage", l.Fence()); err != nil || !valid {
		t.Errorf("valid %t, %v", valid, err)
	}
	if err := l.Unlock(ctx); err != nil {
		t.Errorf("unlock: %v", err)
	}
	next := <-waiting
	if next.err != nil || next.lock.Fence() <= l.Fence() {
		t.Fatalf("the next holder: %v", next.err)
	}
	if _, err := h.Put(ctx, "room", "stage", 1, client.Fence(l.Fence()),
		client.LockOwner(l.Owner())); !errors.Is(err, client.ErrStaleFence) {
		t.Errorf("a write with the old fence: %v", err)
	}
	if err := h.Break(ctx, "room", "stage"); err != nil {
		t.Errorf("break: %v", err)
	}
	<-next.lock.Done()
	if err := next.lock.Unlock(ctx); err == nil {
		t.Error("the broken lock could be unlocked")
	}
	s.Restart(leader)
}

// A stream over HTTP goes on behind its position on another server, without a gap
// or a double.
func TestG7_an_event_stream_moves_between_servers(t *testing.T) {
	memnet.Bubble(t, testG7_an_event_stream_moves_between_servers)
}

func testG7_an_event_stream_moves_between_servers(t *testing.T) {
	s := startServers(t)
	ctx := patience(t)
	h := s.http()
	if _, err := h.Put(ctx, "room", "n", 0, client.OpenSession(time.Minute)); err != nil {
		t.Fatal(err)
	}
	events := h.Watch("room", client.Keys("n"))
	defer events.Close()
	u, err := events.Next(ctx)
	if err != nil || u.Snapshot == nil || u.Reset != "" || len(u.Snapshot.Stores["default"]) != 1 {
		t.Fatalf("began with %+v, %v", u, err)
	}
	for n := uint64(2); n <= 40; n++ {
		if _, err := h.Put(ctx, "room", "n", n); err != nil {
			t.Fatal(err)
		}
		if n%5 == 0 {
			for i := range 3 {
				s.Port(i).Reset()
			}
		}
		u, err := events.Next(ctx)
		if err != nil || u.Reset != "" || len(u.Events) != 1 || u.Events[0].Version != n {
			t.Fatalf("after version %d came %+v, %v", n-1, u, err)
		}
	}
	position := events.Position()
	events.Close()
	if _, err := h.Put(ctx, "room", "n", 41); err != nil {
		t.Fatal(err)
	}
	late := h.WatchAfter("room", position, client.Keys("n"))
	defer late.Close()
	if u, err := late.Next(ctx); err != nil || u.Snapshot != nil || len(u.Events) != 1 || u.Events[0].Version != 41 {
		t.Errorf("resumed with %+v, %v", u, err)
	}
}

func TestHTTP_computes_on_a_real_cluster(t *testing.T) {
	memnet.Bubble(t, testHTTP_computes_on_a_real_cluster)
}

func testHTTP_computes_on_a_real_cluster(t *testing.T) {
	s := startServers(t)
	ctx := patience(t)
	h := s.http()
	type object = map[string]any
	p := []client.WriteOption{client.InStore("s"), client.OpenSession(time.Minute)}
	for _, step := range []struct {
		name string
		call func() (*client.Computed, error)
		want string
	}{
		{"update", func() (*client.Computed, error) { return h.Update(ctx, "room", "a", []int{1}, p...) }, `[1]`},
		{"append", func() (*client.Computed, error) { return h.Append(ctx, "room", "a", []int{1, 2}, p...) }, `[1,1,2]`},
		{"append unique", func() (*client.Computed, error) {
			return h.Append(ctx, "room", "a", []int{2, 3}, append(p, client.Unique())...)
		}, `[1,1,2,3]`},
		{"remove", func() (*client.Computed, error) { return h.Remove(ctx, "room", "a", []int{1}, p...) }, `[2,3]`},
		{"add", func() (*client.Computed, error) { return h.Add(ctx, "room", "n", 0.5, p...) }, `0.5`},
		{"merge patch", func() (*client.Computed, error) {
			return h.MergePatch(ctx, "room", "o", object{"x": 1, "y": nil}, p...)
		}, `{"x":1}`},
		{"json patch", func() (*client.Computed, error) {
			return h.JSONPatch(ctx, "room", "o", []object{{"op": "move", "from": "/x", "path": "/z"}}, p...)
		}, `{"z":1}`},
	} {
		got, err := step.call()
		if err != nil || string(got.Value) != step.want || got.Rev == 0 {
			t.Fatalf("%s: %+v, %v; want %s", step.name, got, err, step.want)
		}
	}
	if _, err := h.Update(ctx, "room", "a", []int{9},
		append(p, client.IfVersion(1))...); !errors.Is(err, client.ErrConflict) {
		t.Errorf("a version that is not: %v", err)
	}
	once := append(p, client.IdempotencyKey("counted"))
	for range 2 {
		if got, err := h.Add(ctx, "room", "n", 1, once...); err != nil || string(got.Value) != "1.5" {
			t.Errorf("added under one key: %+v, %v", got, err)
		}
	}

	whole := client.InStore("s")
	if rev, err := h.Merge(ctx, "room", object{"p/1": 1, "p/2": 2}, []string{"a", "n"}, whole); err != nil || rev == 0 {
		t.Error(rev, err)
	}
	if d, err := h.DeletePrefix(ctx, "room", "p/", whole); err != nil || !d.Existed || d.Rev == 0 {
		t.Errorf("deleted %+v, %v", d, err)
	}
	if page, err := h.List(ctx, "room", client.InStore("s")); err != nil || len(page.Entries) != 1 {
		t.Errorf("the store holds %+v, %v", page, err)
	}
	if _, err := h.Replace(ctx, "room", object{"o": object{"z": 1}, "b": nil}, whole); err != nil {
		t.Error(err)
	}
	page, err := h.List(ctx, "room", client.InStore("s"))
	if err != nil || len(page.Entries) != 2 || string(page.Entries[0].Value) != "null" || page.Entries[1].Version != 2 {
		t.Errorf("the store holds %+v, %v", page, err)
	}

	// Options for which HTTP has no route do what they do in a Room.
	if got, err := h.Update(ctx, "room", "o", object{"y": 2}, whole, client.IfValue(object{"z": 1})); err != nil ||
		string(got.Value) != `{"z":1,"y":2}` || got.Version != 3 {
		t.Errorf("an update of an expected value: %+v, %v", got, err)
	}
	if d, err := h.Delete(ctx, "room", "o", whole, client.IfValue("x")); !errors.Is(err, client.ErrConflict) {
		t.Errorf("a delete of another value: %+v, %v", d, err)
	}
	for name, option := range map[string]client.WriteOption{"Unique": client.Unique(), "Bound": client.Bound()} {
		if _, err := h.Put(ctx, "room", "o", 1, whole, option); !errors.Is(err, client.ErrBadRequest) {
			t.Errorf("a put with %s: %v", name, err)
		}
	}

	// A lock protects its key from writes of one key and of several.
	l, err := h.Lock(ctx, "room", "b", whole, client.TTL(time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := h.Replace(ctx, "room", nil, whole); !errors.Is(err, client.ErrLocked) {
		t.Errorf("a replacement that touches a locked key: %v", err)
	}
	for what, write := range map[string]func(under client.WriteOption) error{
		"put": func(under client.WriteOption) error { _, err := h.Put(ctx, "room", "b", 1, whole, under); return err },
		"merge": func(under client.WriteOption) error {
			_, err := h.Merge(ctx, "room", object{"b": 2}, nil, whole, under)
			return err
		},
		"replace": func(under client.WriteOption) error {
			_, err := h.Replace(ctx, "room", object{"b": 3}, whole, under)
			return err
		},
		"delete": func(under client.WriteOption) error {
			_, err := h.DeletePrefix(ctx, "room", "", whole, under)
			return err
		},
	} {
		if err := write(client.Under(l)); err != nil {
			t.Errorf("%s under the lock: %v", what, err)
		}
	}
	if _, err := s.join("room", 0).Put(ctx, "b", 1, whole, client.Under(l)); !errors.Is(err, client.ErrBadRequest) {
		t.Errorf("a write of a Room under a lock of HTTP: %v", err)
	}
}
