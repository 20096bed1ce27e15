package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"conclave/client"
	"conclave/cmd/conclave/internal/roomfile"
	"conclave/conclavetest"
	"conclave/internal/tier"
)

func nestedValue(depth int, items string) json.RawMessage {
	return json.RawMessage(strings.Repeat("[", depth) + items + strings.Repeat("]", depth))
}

// copyRoom exports a room, imports the text into another one, and returns the difference between the two.
func copyRoom(t *testing.T, cfg client.Config, from, to string) string {
	code, text, stderr := runWithInput(t.Context(), "", "room", "export", from, "--server", cfg.Servers[0])
	if code == 0 {
		code, _, stderr = runWithInput(t.Context(), text, "room", "import", to, "-", "--prune", "--open", "5m",
			"--server", cfg.Servers[0])
	}
	want, _, errWant := exportRoom(t.Context(), cfg, from)
	got, _, errGot := exportRoom(t.Context(), cfg, to)
	if err := errors.Join(errWant, errGot); code != 0 || err != nil {
		return fmt.Sprint(stderr, err)
	}
	sameEntries := func(a, b map[string]json.RawMessage) bool { return reflect.DeepEqual(a, b) }
	bothHaveTTL := func(a, b map[string]int64) bool { return len(a) == len(b) }
	return cmp.Diff(want, got, cmp.Comparer(sameEntries), cmp.Comparer(bothHaveTTL))
}

func TestRoomImport_takes_exactly_what_a_room_can_hold(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	cfg := conclavetest.Start(t)
	h := newClient(t, cfg)
	if _, err := h.OpenRoom(t.Context(), "from", client.LastingFor(48*time.Hour)); err != nil {
		t.Fatal(err)
	}
	rapid.Check(t, func(r *rapid.T) {
		store := rapid.SampledFrom([]string{"default", "a._~-", strings.Repeat("s", 64), strings.Repeat("s", 65), "ö"}).Draw(r, "store")
		key := rapid.StringMatching(`k[a"\\<*/\x{85}\x{2028}😀]{0,2}|k{255,257}`).Draw(r, "key")
		value := nestedValue(rapid.SampledFrom([]int{0, 1, 124, 125, 128, 129}).Draw(r, "depth"),
			rapid.SampledFrom([]string{"null", "1.50", "1e400", `"<\ud800"`, `{"a":1,"A":2}`}).Draw(r, "item"))
		ttl := rapid.SampledFrom([]int64{0, 3_600_000, roomfile.MaxTTLMs, roomfile.MaxTTLMs + 1}).Draw(r, "ttl")
		file, opts := fileOf("", 0, ""), []client.WriteOption{client.InStore(store)}
		file.Set(store, key, value, 0)
		if ttl != 0 {
			file.TTLMs[store] = map[string]int64{key: ttl}
			opts = append(opts, client.TTL(time.Duration(ttl)*time.Millisecond))
		}
		_, err := h.Put(t.Context(), "from", key, value, opts...)
		if (err == nil) != (file.Check() == nil) {
			r.Fatalf("the node says %v, and import says %v", err, file.Check())
		}
		if err != nil {
			return
		}
		if diff := copyRoom(t, cfg, "from", "to"); diff != "" {
			r.Fatal(diff)
		}
		if _, err := h.Delete(t.Context(), "from", key, client.InStore(store)); err != nil { // for the next --prune
			r.Fatal(err)
		}
	})
	if room, err := h.Room(t.Context(), "to"); err != nil || room.SilenceMs != (48*time.Hour).Milliseconds() {
		t.Errorf("the copy has lost its silence: %+v, %v", room, err)
	}
}

func TestRoomImport_reads_the_largest_exports(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for name, room := range map[string]struct {
		keys  int
		value json.RawMessage
	}{
		"indented":           {2, nestedValue(100, strings.Repeat("0,", 25_000)+"0")},
		"too deep to indent": {80, nestedValue(120, strings.Repeat("0,", 30_000)+"0")},
		"full":               {150_000, nestedValue(1, strings.Repeat("1", 215))},
	} {
		t.Run(name, func(t *testing.T) {
			if room.keys > 2 {
				tier.Exhaustive(t)
			}
			cfg := conclavetest.Start(t)
			if _, err := importRoom(t.Context(), newClient(t, cfg), "from", fileOf("", room.keys, string(room.value)), false); err != nil {
				t.Fatal(err)
			}
			if diff := copyRoom(t, cfg, "from", "to"); diff != "" {
				t.Errorf("%.1000s", diff)
			}
			done, err := importRoom(t.Context(), newClient(t, cfg), "to", fileOf("", 1, "1"), true)
			if err != nil || done.Deleted != room.keys-1 {
				t.Errorf("--prune: %+v, %v", done, err)
			}
		})
	}
}

func TestRoomImport_a_refused_file_changes_nothing(t *testing.T) {
	t.Parallel()
	h := newClient(t, conclavetest.Start(t))
	if _, err := h.Put(t.Context(), "live", "old", 1, client.OpenSession(time.Hour)); err != nil {
		t.Fatal(err)
	}
	for key, value := range map[string]string{strings.Repeat("z", 257): "1", "z": strings.Repeat("1", 70_000)} {
		file := fileOf("", 300, "1")
		file.Set("default", key, json.RawMessage(value), 0)
		for _, name := range []string{"live", "new"} {
			if _, err := importRoom(t.Context(), h, name, file, true); err == nil {
				t.Errorf("%s takes the file", name)
			}
		}
		if room, err := h.Room(t.Context(), "live"); err != nil || room.Counts.Keys != 1 || room.Lasting {
			t.Errorf("the live room: %+v, %v", room, err)
		}
		room, err := h.Room(t.Context(), "new") // it stays open if only its limits have refused the file
		if !errors.Is(err, client.ErrNoSession) && (err != nil || room.Counts.Keys > 0) {
			t.Errorf("the new room: %+v, %v", room, err)
		}
	}
}

func TestRoomImport_frees_space_first(t *testing.T) {
	t.Parallel()
	h := newClient(t, conclavetest.Start(t))
	large, small := json.RawMessage(strings.Repeat("1", 200<<10)), json.RawMessage("1")
	for _, stores := range []map[string]map[string]json.RawMessage{
		{"z": {"k": large}}, {"m": {"k": large}, "z": {"k": small}}, {"a": {"k": large}},
	} {
		if _, err := importRoom(t.Context(), h, "r", &roomfile.File{Profile: "daily", Stores: stores}, true); err != nil {
			t.Fatal(err)
		}
	}
}
