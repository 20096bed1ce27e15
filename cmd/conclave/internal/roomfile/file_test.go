package roomfile

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"conclave/client"
	"conclave/client/wire"
	"conclave/fsm"
)

func TestRoomFile_a_duplicate_is_refused_with_its_line(t *testing.T) {
	for _, text := range []string{
		`{"stores":{},|"Stores":{}}`,
		`{"stores":{"default":{"a":1},|"default":{"b":1}}}`,
		` { "stores" : { "default" : { "a" : 1 ,|"\u0061" : 2 } } }`,
		`{"stores":{"default":{"a":[0,{"x":1,|"x":2}]}}}`,
		`{"stores":{"default":{"a":1,"A":1}},"ttl_ms":{"default":{"a":1,|"a":2}}}`,
	} {
		_, err := Read("-", strings.NewReader("\n"+strings.ReplaceAll(text, "|", "\n")+"\n"))
		if got := fmt.Sprint(err); !strings.HasPrefix(got, "line 3: ") || !strings.Contains(got, "twice") {
			t.Errorf("%s: got %v", text, err)
		}
	}
}

func TestRoomFile_ANullStoreIsRefused(t *testing.T) {
	if _, err := Read("-", strings.NewReader(`{"stores":{"default":null}}`)); err == nil {
		t.Error("it is taken for an empty store")
	}
}

func TestRoomFile_a_silence_out_of_range_is_refused(t *testing.T) {
	for _, ms := range []int64{-1, minSilenceMs - 1, maxSilenceMs + 1} {
		if err := (&File{Lasting: true, SilenceMs: ms}).Check(); !errors.Is(err, client.ErrBadRequest) {
			t.Errorf("%d: got %v", ms, err)
		}
	}
}

func TestRoomSize_a_single_store_is_the_default_one(t *testing.T) {
	limits := wire.Limits{Stores: 1, KeysPerStore: 9, ValueBytes: 9, SessionBytes: 9}
	for store, fits := range map[string]bool{"default": true, "other": false} {
		size := newRoomSize(map[string]map[string]json.RawMessage{store: {"k": json.RawMessage("1")}})
		if refusal := size.exceeds(limits); (refusal == nil) != fits {
			t.Errorf("%s: got %v", store, refusal)
		}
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
		if err := size.exceeds(limitsIfLasting(wire.Limits(c.profile))); (err == nil) != c.fits {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
