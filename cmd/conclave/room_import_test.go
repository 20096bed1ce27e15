package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"conclave/client"
	"conclave/client/wire"
	"conclave/conclavetest"
	"conclave/fsm"
	"conclave/internal/tier"
)

// fileOf returns a persistent room with so many keys, of which the first 200 have a TTL.
func fileOf(profile string, keys int, value string) *roomFile {
	f := &roomFile{
		Profile: profile, Lasting: true,
		Stores: map[string]map[string]json.RawMessage{}, TTLMs: map[string]map[string]int64{},
	}
	for i := range keys {
		if setIn(f.Stores, "default", fmt.Sprint("k", i), json.RawMessage(value)); i < 200 {
			setIn(f.TTLMs, "default", fmt.Sprint("k", i), 3_600_000)
		}
	}
	return f
}

func TestRoomImport_MoreThanOneRequest(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	cfg := conclavetest.Start(t)
	h := newClient(t, cfg)
	if _, _, err := importRoom(t.Context(), h, "full", fileOf("large", 20_000, "1"), false); err != nil {
		t.Fatal(err)
	}
	// The live room's limits apply, not those of the default profile.
	if _, _, err := importRoom(t.Context(), h, "full", fileOf("", 2000, "2"), false); err != nil {
		t.Fatal(err)
	}
	backup := filepath.Join(t.TempDir(), "backup")
	for _, args := range [][]string{{"snapshot", "save", backup}, {"snapshot", "restore", backup, "full", "--replace"}} {
		if code := run(t.Context(), append(args, "--server", cfg.Servers[0]), nil, io.Discard, t.Output()); code != 0 {
			t.Fatalf("%v: exit code %d", args, code)
		}
	}
	got, _, err := exportRoom(t.Context(), cfg, "full")
	if err != nil {
		t.Fatal(err)
	}
	if keys, ttls := len(got.Stores["default"]), len(got.TTLMs["default"]); keys != 20_000 || ttls != 200 {
		t.Errorf("got %d keys and %d TTLs", keys, ttls)
	}

	temporary := func(f *roomFile) *roomFile { f.Lasting = false; return f }
	_, _, err = importRoom(t.Context(), h, "small", temporary(fileOf("", 1201, "1")), false)
	if !strings.Contains(fmt.Sprint(err), `add "profile": "large"`) {
		t.Errorf("too many keys for a new room: %v", err)
	}
	if _, err := h.Put(t.Context(), "small", "old", 1, client.OpenSession(time.Hour)); err != nil {
		t.Fatal(err)
	}
	for _, file := range []*roomFile{fileOf("", 1001, "1"), fileOf("", 300, `"`+strings.Repeat("x", 60_000)+`"`)} {
		_, _, err := importRoom(t.Context(), h, "small", temporary(file), true)
		if room, _ := h.Room(t.Context(), "small"); !errors.Is(err, client.ErrLimitExceeded) || room.Counts.Keys != 1 {
			t.Errorf("an import beyond a limit: %v, and the room has %+v", err, room.Counts)
		}
	}
	if _, _, err := importRoom(t.Context(), h, "small", fileOf("", 1201, "1"), true); err != nil {
		t.Errorf("an import that makes the room persistent gets a backend's limits: %v", err)
	}
}

func TestRoomSize_counts_a_backends_keys_in_all_stores(t *testing.T) {
	for _, c := range []struct {
		profile            fsm.Limits
		keys, keysPerStore int
		fits               bool
	}{
		{fsm.StandardLimits(), 150_000, 20_000, true},
		{fsm.StandardLimits(), 150_001, 20_000, false},
		{fsm.LargeLimits(), 150_001, 20_000, true},
		{fsm.LargeLimits(), 150_001, 20_001, false},
	} {
		size := roomSize{stores: 10, keys: c.keys, keysPerStore: c.keysPerStore}
		if err := size.check(limitsIfLasting(wire.Limits(c.profile))); (err == nil) != c.fits {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
