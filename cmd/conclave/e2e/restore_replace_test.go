package e2e

import (
	"encoding/json"
	"maps"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"conclave/client"
	"conclave/cmd/conclave/internal/roomfile"
	"conclave/conclavetest"
)

// outdatedBackup saves the room r with the content of a file. Then r is a temporary room with only the key "newer".
func outdatedBackup(t *testing.T, cfg client.Config, file *roomfile.File) (backup string, saved map[string]client.Entry) {
	h, backup := newClient(t, cfg), filepath.Join(t.TempDir(), "backup")
	_, err := importRoom(t.Context(), h, "r", file, false)
	noError(t, err)
	if out, code := inProcess(t, "snapshot", "save", backup, "--server", cfg.Servers[0]); code != 0 {
		t.Fatal(out)
	}
	saved, _ = entriesIn(t, h, "r")
	noError(t, h.EndRoom(t.Context(), "r"))
	_, err = h.Put(t.Context(), "r", "newer", 1, client.OpenSession(time.Hour))
	noError(t, err)
	return backup, saved
}

func TestRestore_ends_a_room_only_if_the_backup_fits(t *testing.T) {
	t.Parallel()
	for _, profile := range []string{"standard", "large"} {
		cfg, file := conclavetest.Start(t), fileOf(profile, 1500, "1")
		file.Set("default", "deep", nestedValue(127, "1"), 0)
		backup, saved := outdatedBackup(t, cfg, file)
		h := newClient(t, cfg)
		_, err := h.OpenRoom(t.Context(), "other")
		noError(t, err)
		restoreUnder := func(policy string) (string, int) {
			_, err := h.SetPolicy(t.Context(), "*", json.RawMessage(`{`+policy+`,"roles":{"guest":{"read":true}}}`), nil)
			noError(t, err)
			return inProcess(t, "snapshot", "restore", backup, "r", "--replace", "--server", cfg.Servers[0])
		}
		for _, policy := range []string{`"limits":{"bytes":5000}`, `"limits":{"rooms":1}`, `"profile":"standard"`} {
			out, code := restoreUnder(policy)
			_, err := h.Get(t.Context(), "r", "newer")
			if code != 1 || strings.Count(out, "r was not replaced") != 1 || err != nil {
				t.Fatalf("%s under %s: exit code %d, %s; the live room: %v", profile, policy, code, out, err)
			}
		}
		for range 2 { // what the live session holds is free for the new one
			out, code := restoreUnder(`"limits":{"rooms":2,"bytes":9000}`)
			if got, _ := entriesIn(t, h, "r"); code != 0 || !maps.EqualFunc(saved, got, sameContent) {
				t.Errorf("%s: %s, with %d keys", profile, out, len(got))
			}
		}
	}
}

func TestRestore_saves_the_room_that_it_has_ended_in_vain(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	cfg := conclavetest.Start(t)
	h := newClient(t, cfg)
	backup, _ := outdatedBackup(t, cfg, fileOf("", 10, kilobyte()))
	server := beforeEachTxn(t, cfg, func(int32) { setQuota(t, h, 100) })
	failed, _ := inProcess(t, "snapshot", "restore", backup, "r", "--replace", "--server", server)
	_, advice, _ := strings.Cut(failed, "with: conclave ")
	out, _ := inProcess(t, append(strings.Fields(advice), "--server", cfg.Servers[0])...)
	if _, err := h.Get(t.Context(), "r", "newer"); err != nil {
		t.Errorf("%s; that command says %s; then: %v", failed, out, err)
	}
}

func TestRestore_skips_the_rooms_in_which_it_would_change_a_locked_key(t *testing.T) {
	t.Parallel()
	cfg := conclavetest.Start(t)
	h, backup := newClient(t, cfg), filepath.Join(t.TempDir(), "backup")
	lockedKeys := map[string]string{"a": "changed", "b": "same", "c": "added", "d": "no-entry"}
	put := func(room, key string, value int) {
		_, err := h.Put(t.Context(), room, key, value, client.OpenLasting())
		noError(t, err)
	}
	for room := range lockedKeys {
		for _, key := range []string{"changed", "same", "free"} {
			put(room, key, 1)
		}
	}
	if out, code := inProcess(t, "snapshot", "save", backup, "--server", cfg.Servers[0]); code != 0 {
		t.Fatal(out)
	}
	for room, locked := range lockedKeys {
		for _, key := range []string{"changed", "added", "free"} {
			put(room, key, 2)
		}
		_, err := h.Acquire(t.Context(), room, locked, client.TTL(time.Minute))
		noError(t, err)
	}
	out, code := inProcess(t, "snapshot", "restore", backup, "--all", "--replace", "--server", cfg.Servers[0])
	for _, want := range []string{
		`locked: "changed" in "default": the key is locked; see conclave locks a; a was not replaced`,
		`locked: "added" in "default": the key is locked; see conclave locks c; c was not replaced; other rooms restored: 2`,
	} {
		if code != 1 || !strings.Contains(out, want) {
			t.Errorf("got exit code %d and %s, want %s", code, out, want)
		}
	}
	for room, want := range map[string]string{"a": "2", "b": "1", "c": "2", "d": "1"} {
		got, err := h.Get(t.Context(), room, "free")
		noError(t, err)
		if string(got.Value) != want {
			t.Errorf("the free key of %s is %s, want %s", room, got.Value, want)
		}
	}
}
