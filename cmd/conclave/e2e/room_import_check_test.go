package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"conclave/client"
	"conclave/cmd/conclave/internal/roomfile"
	"conclave/conclavetest"
	"conclave/internal/tier"
)

func kilobyte() string { return `"` + strings.Repeat("x", 998) + `"` }

func setQuota(t *testing.T, h *client.HTTP, bytes int) {
	t.Helper()
	policy := fmt.Sprintf(`{"limits":{"bytes":%d},"roles":{"guest":{"read":true}}}`, bytes)
	_, err := h.SetPolicy(t.Context(), "*", json.RawMessage(policy), nil)
	noError(t, err)
}

func entriesIn(t *testing.T, h *client.HTTP, name string) (entries map[string]client.Entry, lasting bool) {
	t.Helper()
	room, err := h.Room(t.Context(), name)
	noError(t, err)
	entries = map[string]client.Entry{}
	for e, err := range h.AllEntries(t.Context(), name) {
		noError(t, err)
		entries[e.Key] = e
	}
	return entries, room.Lasting
}

func TestRoomImport_a_foreseeable_refusal_writes_nothing(t *testing.T) {
	t.Parallel()
	cluster := func(bytes int) func(*testing.T, *client.HTTP) {
		return func(t *testing.T, h *client.HTTP) {
			noError(t, h.SetClusterLimits(t.Context(), map[string]int{"bytes": bytes}))
		}
	}
	for _, c := range []struct {
		want string
		set  func(*testing.T, *client.HTTP)
	}{
		{"room's policy", func(t *testing.T, h *client.HTTP) { setQuota(t, h, 400_000) }},
		{"cluster's limit of lasting_bytes", cluster(2_800_000)},
		{"share of the cluster's lasting_bytes", cluster(11_000_000)},
		{"keys_per_store", func(t *testing.T, h *client.HTTP) {
			_, err := h.SetPolicy(t.Context(), "*", json.RawMessage(`{"profile":"standard","roles":{"guest":{"read":true}}}`), nil)
			noError(t, err)
		}},
		{`locked: "k999"`, func(t *testing.T, h *client.HTTP) {
			for _, room := range []string{"temporary", "persistent"} {
				_, err := h.Lock(t.Context(), room, "k999")
				noError(t, err)
			}
		}},
	} {
		t.Run(c.want, func(t *testing.T) {
			h, file := newClient(t, conclavetest.Start(t)), fileOf("", 1200, kilobyte())
			rooms := map[string]bool{"temporary": false, "persistent": true}
			for name, lasting := range rooms {
				open := client.OpenSession(time.Hour)
				if lasting {
					open = client.OpenLasting()
				}
				_, err := h.Put(t.Context(), name, "old", 1, open)
				noError(t, err)
			}
			c.set(t, h)
			for name, was := range rooms {
				before, _ := entriesIn(t, h, name)
				_, err := importRoom(t.Context(), h, name, file, true)
				after, lasting := entriesIn(t, h, name)
				if !strings.Contains(fmt.Sprint(err), c.want) || lasting != was || !reflect.DeepEqual(before, after) {
					t.Errorf("%s: %v; it has %d keys, old is %+v, and lasting %v", name, err, len(after), after["old"], lasting)
				}
			}
			_, refused := importRoom(t.Context(), h, "new", file, true)
			if entries, _ := entriesIn(t, h, "new"); (refused != nil) != (len(entries) == 0) {
				t.Errorf("a new room: the import says %v, and the room has %d keys", refused, len(entries))
			}
		})
	}
}

func TestRoomImport_a_quota_counts_to_the_byte(t *testing.T) {
	t.Parallel()
	h := newClient(t, conclavetest.Start(t))
	old, file := fileOf("", 400, kilobyte()), fileOf("", 300, `[`+kilobyte()+`]`)
	_, err := importRoom(t.Context(), h, "r", old, false)
	noError(t, err)
	before, _ := entriesIn(t, h, "r")

	size := 0
	for key, value := range file.Stores["default"] {
		size += len(key) + len(value)
	}
	// The room shrinks, but its values grow, and it is over the quota already.
	setQuota(t, h, size-1)
	_, err = importRoom(t.Context(), h, "r", file, true)
	if after, _ := entriesIn(t, h, "r"); !errors.Is(err, client.ErrLimitExceeded) || !reflect.DeepEqual(before, after) {
		t.Errorf("a byte too many: %v, with %d keys left", err, len(after))
	}
	setQuota(t, h, size)
	_, err = importRoom(t.Context(), h, "r", file, true)
	noError(t, err)

	setQuota(t, h, 100)
	if _, err := importRoom(t.Context(), h, "r", fileOf("", 300, "1"), true); err != nil {
		t.Errorf("an import that only frees space: %v", err)
	}
}

func TestRoomImport_a_user_prunes_nothing_for_a_refused_file(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	n, keys := withAuth(t)
	as := func(role string) *client.HTTP {
		cfg := clientConfig(t, n.url())
		cfg.Token = client.StaticToken(signed(t, keys, role, role, time.Hour))
		return newClient(t, cfg)
	}
	operator, guest, full := as("operator"), as("guest"), fileOf("", 0, "")
	const policy = `{"reserve":"10%","roles":{"guest":{"read":true,"peers":true,"delete":true,"write":["k*"]}}}`
	_, err := operator.SetPolicy(t.Context(), "*", json.RawMessage(policy), nil)
	noError(t, err)
	for i := range 1000 {
		full.Set("default", fmt.Sprint("old", i), json.RawMessage("1"), 0)
	}
	_, err = importRoom(t.Context(), operator, "r", full, false)
	noError(t, err)
	before, _ := entriesIn(t, operator, "r")

	forbidden := fileOf("", 300, "1")
	forbidden.Set("default", "z", json.RawMessage("1"), 0)
	for file, want := range map[*roomfile.File]error{forbidden: client.ErrForbidden, fileOf("", 901, "1"): client.ErrLimitExceeded} {
		_, err := importRoom(t.Context(), guest, "r", file, true)
		if after, _ := entriesIn(t, operator, "r"); !errors.Is(err, want) || !reflect.DeepEqual(before, after) {
			t.Fatalf("got %v and %d keys, want %v", err, len(after), want)
		}
	}
	if done, err := importRoom(t.Context(), guest, "r", fileOf("", 900, "1"), true); err != nil || done.Deleted != 1000 {
		t.Errorf("a file that fits after the pruning: %+v, %v", done, err)
	}
}
