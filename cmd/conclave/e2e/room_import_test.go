package e2e

import (
	"context"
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
	"conclave/cmd/conclave/internal/roomfile"
	"conclave/conclavetest"
	"conclave/internal/tier"
)

// fileOf returns a persistent room with so many keys, of which the first 200 have a TTL.
func fileOf(profile string, keys int, value string) *roomfile.File {
	f := roomfile.New(profile, true, 0)
	for i := range keys {
		var ttlMs int64
		if i < 200 {
			ttlMs = 3_600_000
		}
		f.Set("default", fmt.Sprint("k", i), json.RawMessage(value), ttlMs)
	}
	return f
}

// importRoom is `room import` without the command line.
func importRoom(ctx context.Context, h *client.HTTP, room string, file *roomfile.File, prune bool) (roomfile.Outcome, error) {
	done, err := roomfile.Fill(ctx, h, roomfile.Request{Room: room, File: file, Prune: prune})
	if refusal, ok := errors.AsType[*wire.Error](err); ok {
		refusal.Message = done.Explain(err)
	}
	return done, err
}

func TestRoomImport_MoreThanOneRequest(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	cfg := conclavetest.Start(t)
	h := newClient(t, cfg)
	if _, err := importRoom(t.Context(), h, "full", fileOf("large", 20_000, "1"), false); err != nil {
		t.Fatal(err)
	}
	// The live room's limits apply, not those of the default profile.
	if _, err := importRoom(t.Context(), h, "full", fileOf("", 2000, "2"), false); err != nil {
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

	temporary := func(f *roomfile.File) *roomfile.File { f.Lasting = false; return f }
	_, err = importRoom(t.Context(), h, "small", temporary(fileOf("", 1201, "1")), false)
	if !strings.Contains(fmt.Sprint(err), "room open small --profile large --raise") {
		t.Errorf("too many keys for a new room: %v", err)
	}
	if _, err := h.Put(t.Context(), "small", "old", 1, client.OpenSession(time.Hour)); err != nil {
		t.Fatal(err)
	}
	for _, file := range []*roomfile.File{fileOf("", 1001, "1"), fileOf("", 300, `"`+strings.Repeat("x", 60_000)+`"`)} {
		_, err := importRoom(t.Context(), h, "small", temporary(file), true)
		if room, _ := h.Room(t.Context(), "small"); !errors.Is(err, client.ErrLimitExceeded) || room.Counts.Keys != 1 {
			t.Errorf("an import beyond a limit: %v, and the room has %+v", err, room.Counts)
		}
	}
	if _, err := importRoom(t.Context(), h, "small", fileOf("", 1201, "1"), true); err != nil {
		t.Errorf("an import that makes the room persistent gets a backend's limits: %v", err)
	}
}
