package integration

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"conclave/client"
	"conclave/internal/memnet"
)

// mirrored is what a Mirror has of the room: entries, peers and locks.
func mirrored(m *client.Mirror) map[string]string {
	got := map[string]string{}
	for _, store := range []string{"default", "notes"} {
		for _, e := range m.Entries("", client.InStore(store)) {
			got[store+"/"+e.Key] = fmt.Sprintf("%s v%d rev %d of %d by %s", e.Value, e.Version, e.Rev, e.CreatedRev, e.By.Peer)
		}
	}
	for _, p := range m.Peers() {
		got["peer "+p.Peer] = p.Name + " " + p.State
	}
	for _, l := range m.Locks() {
		got["lock "+l.Store+"/"+l.Key] = fmt.Sprint(len(l.Holders), l.Holders[0].Owner, l.Holders[0].Fence, l.Waiting)
	}
	return got
}

// actual is the same by the servers' own answers.
func actual(t *testing.T, h *client.HTTP, room string) map[string]string {
	t.Helper()
	ctx, want := patience(t), map[string]string{}
	for _, store := range []string{"default", "notes"} {
		for e, err := range h.AllEntries(ctx, room, client.InStore(store)) {
			if err != nil && !errors.Is(err, client.ErrNotFound) {
				t.Fatal(err)
			} else if err == nil {
				want[store+"/"+e.Key] = fmt.Sprintf("%s v%d rev %d of %d by %s", e.Value, e.Version, e.Rev, e.CreatedRev, e.By.Peer)
			}
		}
	}
	peers, err := h.Peers(ctx, room)
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range peers {
		want["peer "+p.Peer] = p.Name + " " + p.State
	}
	locks, err := h.Locks(ctx, room)
	if err != nil {
		t.Fatal(err)
	}
	for _, l := range locks {
		want["lock "+l.Store+"/"+l.Key] = fmt.Sprint(len(l.Holders), l.Holders[0].Owner, l.Holders[0].Fence, len(l.Queue))
	}
	return want
}

func becomes(t *testing.T, m *client.Mirror, want map[string]string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	if err := m.Until(ctx, func() bool { return cmp.Equal(want, mirrored(m)) }); err != nil {
		t.Errorf("%v; the mirror differs (-want +got):\n%s", err, cmp.Diff(want, mirrored(m)))
	}
}

func TestMirror_has_entries_peers_and_locks(t *testing.T) {
	memnet.Bubble(t, testMirror_has_entries_peers_and_locks)
}

func testMirror_has_entries_peers_and_locks(t *testing.T) {
	s := startServers(t)
	ctx := patience(t)
	h := s.http()
	a, b := s.join("room", 0), s.join("room", 1)
	if _, err := a.Put(ctx, "before", 1); err != nil {
		t.Fatal(err)
	}
	socket, err := b.Mirror(ctx)
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	overHTTP, err := h.Mirror(ctx, "room", client.Filter{Types: []string{client.EventPut}},
		client.Types(client.EventPeer), client.Types(client.EventLock))
	if err != nil {
		t.Fatal(err)
	}
	defer overHTTP.Close()
	both := func(what string) {
		t.Helper()
		want := actual(t, h, "room")
		t.Logf("%s: %v", what, want)
		becomes(t, socket, want)
		becomes(t, overHTTP, want)
	}
	both("at first")

	if _, err := a.Txn(ctx, client.Txn{Then: []client.Op{
		client.PutOp("x", 1), client.DeleteOp("before"), {Do: "put", Store: "notes", Key: "n", Value: []byte(`2`)},
	}}); err != nil {
		t.Fatal(err)
	}
	if err := a.SetSelf(ctx, client.Self{Name: new("Ada")}); err != nil {
		t.Fatal(err)
	}
	l, err := a.Lock(ctx, "stage", client.TTL(time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	waiting, stop := context.WithCancel(ctx)
	var waiter sync.WaitGroup
	waiter.Go(func() { b.Lock(waiting, "stage") })
	eventually(t, "somebody waits", func() bool {
		info, err := h.LockInfo(ctx, "room", "stage")
		return err == nil && len(info.Queue) == 1
	})
	if _, err := a.Update(ctx, "x", 2); err != nil {
		t.Fatal(err)
	}
	// The number of those who wait comes with the next event of the lock.
	eventually(t, "the mirror has the lock", func() bool { return mirrored(socket)["lock default/stage"] != "" })
	stop()
	waiter.Wait()
	if err := l.Unlock(ctx); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the one that waited has given the lock back", func() bool {
		_, err := h.LockInfo(ctx, "room", "stage")
		return errors.Is(err, client.ErrNotFound)
	})
	both("after changes")
	if err := a.Leave(ctx); err != nil {
		t.Fatal(err)
	}
	both("after a peer has left")

	if err := b.Close(); err != nil {
		t.Fatal(err)
	}
	<-socket.Done()
	if err := socket.Err(); !errors.Is(err, client.ErrClosed) {
		t.Errorf("the mirror of a closed room ended with %v", err)
	}
	if err := overHTTP.Close(); err != nil || !errors.Is(overHTTP.Err(), client.ErrClosed) {
		t.Errorf("the closed mirror ended with %v, %v", overHTTP.Err(), err)
	}
}

// Two keys always change together. While connections break, snapshots have many pages and a slow
// function makes the mirror start anew, it never shows one without the other.
func TestG8_Mirror_shows_only_whole_revisions(t *testing.T) {
	memnet.Bubble(t, testG8_Mirror_shows_only_whole_revisions)
}

func testG8_Mirror_shows_only_whole_revisions(t *testing.T) {
	s := startServers(t)
	ctx := patience(t)
	h := s.http()
	if _, err := h.OpenRoom(ctx, "room", client.Profile("large"), client.IdleTimeout(time.Hour)); err != nil {
		t.Fatal(err)
	}
	filler := map[string]any{}
	for i := range 40 {
		filler[fmt.Sprintf("m/%d", i)] = fmt.Sprintf("%020000d", i) // more than two pages
	}
	if _, err := h.Merge(ctx, "room", filler, nil); err != nil {
		t.Fatal(err)
	}
	writer, watcher := s.join("room", 0), s.join("room", 1, 2)
	m, err := watcher.Mirror(ctx, client.Keys("a", "m/*"), client.Keys("z"))
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	var resets, updates int
	busy := make(chan struct{}) // f returns when it is closed
	value := func(key string) string { e, _ := m.Get(key); return string(e.Value) }
	m.OnChange(func(u client.Update) {
		updates++
		if u.Reset != "" {
			resets++
		}
		if a, z := value("a"), value("z"); a != z || len(m.Entries("m/*")) != len(filler) || m.Rev() != u.Rev {
			t.Errorf("at %d (%d) a is %.20s, z is %.20s, with %d others", u.Rev, m.Rev(), a, z, len(m.Entries("m/")))
		}
		if updates > 1 {
			<-busy
		}
	})
	write := func(text string) (rev uint64) {
		t.Helper()
		rev, err := writer.Merge(ctx, map[string]any{"a": text, "z": text}, nil)
		if err != nil {
			t.Fatal(err)
		}
		return rev
	}
	catchUp := func(rev uint64) {
		t.Helper()
		if err := m.Until(ctx, func() bool { return m.Rev() >= rev }); err != nil {
			t.Fatal(err)
		}
	}
	var last uint64
	for range 25 { // together more than a Watch keeps for a consumer that is busy
		last = write(strings.Repeat("x", 30_000))
	}
	// The events of a connection precede its later responses, so all of them have arrived after this write.
	if _, err := watcher.Put(ctx, "unwatched", 1); err != nil {
		t.Fatal(err)
	}
	close(busy)
	catchUp(last)
	if resets == 0 {
		t.Errorf("%d updates, and no reset", updates)
	}
	for n := range 20 {
		last = write(fmt.Sprint(n))
		if n%5 == 0 {
			s.Port(1).Reset()
			s.Port(2).Reset()
		}
	}
	catchUp(last)
	t.Logf("%d updates, %d of them resets", updates, resets)
}

// A mirror of an observer goes on with the next session of the room, and keeps nothing of the one
// before (G10).
func TestG10_Mirror_goes_on_with_the_next_session(t *testing.T) {
	memnet.Bubble(t, testG10_Mirror_goes_on_with_the_next_session)
}

func testG10_Mirror_goes_on_with_the_next_session(t *testing.T) {
	s := startServers(t)
	ctx := patience(t)
	h := s.http()
	observer, err := s.Dial(1).Observe(ctx, "room", nil)
	if err != nil {
		t.Fatal(err)
	}
	m, err := observer.Mirror(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if m.Session() != "" || len(m.Entries("")) != 0 {
		t.Errorf("a room without a session has session %q and %v", m.Session(), m.Entries(""))
	}
	for n := range 3 {
		info, err := h.OpenRoom(ctx, "room", client.Content("default", map[string]any{fmt.Sprint("first", n): n}))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := h.Put(ctx, "room", fmt.Sprint("then", n), n); err != nil {
			t.Fatal(err)
		}
		becomes(t, m, actual(t, h, "room"))
		if m.Session() != info.Session {
			t.Errorf("the session is %s, the mirror has %s", info.Session, m.Session())
		}
		if err := h.EndRoom(ctx, "room"); err != nil {
			t.Fatal(err)
		}
		becomes(t, m, map[string]string{})
	}
}
