//nolint:staticcheck // see the directive below
package integration

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"

	"conclave/client"
	"conclave/client/wire"
	"conclave/internal/memnet"
)

//lint:file-ignore SA1019 This file uses the deprecated names as programs for earlier releases do.

// A program in the words of version 3b41128.
func TestOlderNames_do_what_they_did(t *testing.T) {
	memnet.Bubble(t, testOlderNames_do_what_they_did)
}

func testOlderNames_do_what_they_did(t *testing.T) {
	s, ctx := startServers(t), patience(t)
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	var log bytes.Buffer
	cfg := s.Config()
	cfg.Logger = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	h, err := client.NewHTTP(client.HTTPConfig{Config: cfg, Patience: time.Minute})
	must(h, err)
	defer h.Close()
	opened, err := h.OpenRoom(ctx, "r", client.OpenParams{
		Profile: "large", Grace: new(time.Minute), Stores: map[string]map[string]any{"s": {"a1": 1, "a2": 2, "b": 3}},
	})
	if err != nil || opened.Profile != "large" || opened.GraceMs != 60_000 {
		t.Fatal(opened, err)
	}
	room := s.join("r")

	memnet.Step(t, "reads", func(t *testing.T) {
		var keys string
		in := client.ReadParams{Store: "s"}
		for e, err := range room.AllEntries(ctx, client.ListParams{ReadParams: in, Prefix: "a", Limit: 1}) {
			must(e, err)
			keys += e.Key
		}
		if keys != "a1a2" {
			t.Errorf("got the keys %q", keys)
		}
		if _, err := h.Get(ctx, "r", "b", client.ReadParams{}); !client.IsNotFound(err) {
			t.Errorf("a key of another store: %v", err)
		}
		events := h.Events("r", client.EventsParams{Store: "s", Keys: []string{"b"}, Topics: []string{}})
		defer events.Close()
		if u, err := events.Next(ctx); err != nil || len(u.Snapshot.Stores["s"]) != 1 {
			t.Errorf("got %+v, %v", u, err)
		}
	})
	memnet.Step(t, "writes", func(t *testing.T) {
		for _, p := range []client.WriteParams{{IfAbsent: true}, {IfRev: new(uint64)}, {IfVersion: new(uint64(7))}} {
			p.Store = "s"
			_, err := h.Put(ctx, "r", "b", 4, p)
			if c, ok := client.AsConflict(err); !ok || c.Version != 1 || c.Code != wire.Conflict {
				t.Errorf("%+v: %v", p, err)
			}
		}
		once := client.WriteParams{RequestParams: client.RequestParams{IdempotencyKey: "once"}, Store: "s"}
		for range 2 {
			if c, err := h.Patch(ctx, "r", "b", "application/json", map[string]int{"add": 2}, once); err != nil ||
				string(c.Value) != "5" {
				t.Errorf("got %+v, %v", c, err)
			}
		}
		over := client.StoreParams{RequestParams: client.RequestParams{Session: "s99"}}
		if _, err := h.Replace(ctx, "r", nil, over); !client.IsSessionEnded(err) {
			t.Errorf("in another session: %v", err)
		}
	})
	memnet.Step(t, "Modify begins again, but not for a condition of the caller", func(t *testing.T) {
		double := func(n int) (_ int, err error) {
			if n == 1 {
				_, err = room.Put(ctx, "a1", 10, client.InStore("s"))
			}
			return 2 * n, err
		}
		if n, err := client.Modify(ctx, room, "a1", double, client.InStore("s")); n != 20 || err != nil {
			t.Errorf("got %d, %v", n, err)
		}
		if _, err := client.Modify(ctx, room, "none", double, client.IfExists()); !client.IsConflict(err) {
			t.Errorf("got %v", err)
		}
	})
	memnet.Step(t, "locks", func(t *testing.T) {
		g, err := h.Acquire(ctx, "r", "pen", client.LockParams{Store: "s", Owner: "me", TTL: time.Hour, Data: 7})
		must(g, err)
		if _, err := h.Lock(ctx, "r", "pen", client.LockParams{Store: "s"}); !client.IsLocked(err) {
			t.Errorf("without Wait: %v", err)
		}
		_, err = h.Lock(ctx, "r", "pen", client.LockParams{Store: "s", Wait: time.Millisecond})
		if !client.HasCode(err, wire.LockTimeout) {
			t.Errorf("with Wait: %v", err)
		}
		must(h.Put(ctx, "r", "pen", 1, client.WriteParams{Store: "s", Fence: g.Fence, Owner: "me"}))
		if l, err := h.LockState(ctx, "r", "s", "pen"); err != nil || string(l.Holders[0].Data) != "7" {
			t.Errorf("got %+v, %v", l, err)
		}
	})
	memnet.Step(t, "plain arguments of lists", func(t *testing.T) {
		for _, name := range []string{"a", "x1", "x2", "x3"} {
			must(h.OpenRoom(ctx, name))
			must(h.Acquire(ctx, "r", name, client.TTL(time.Hour)))
		}
		if page, err := h.Rooms(ctx, "x", "x1", 1); err != nil || len(page.Rooms) != 1 || page.Rooms[0].Room != "x2" {
			t.Errorf("got %+v, %v", page, err)
		}
		if page, err := room.LocksPage(ctx, "default/x", client.PageParams{}); err != nil || len(page.Locks) != 3 {
			t.Errorf("got %+v, %v", page, err)
		}
		if _, err := room.List(ctx, "s"); !client.HasCode(err, wire.BadRequest) {
			t.Errorf("a text that may be a store or a prefix: %v", err)
		}
		if _, err := h.Rooms(ctx, client.IfAbsent()); !client.HasCode(err, wire.BadRequest) {
			t.Errorf("an option of a write: %v", err)
		}
	})
	memnet.Step(t, "a TTL below a second works, with one warning", func(t *testing.T) {
		for i, ttl := range []time.Duration{time.Second, 60 * time.Millisecond, time.Millisecond} {
			must(h.Put(ctx, "r", "soon", i, client.WriteParams{TTL: ttl}))
			if strings.Count(log.String(), "did you mean seconds") != min(i, 1) {
				t.Errorf("after a TTL of %v the log has %q", ttl, &log)
			}
		}
		eventually(t, "the entry ends", func() bool { _, err := room.Get(ctx, "soon"); return client.IsNotFound(err) })
	})
}
