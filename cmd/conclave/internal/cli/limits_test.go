package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"conclave/api"
)

func TestProfileSet_starts_from_a_built_in_profile(t *testing.T) {
	standard, _ := api.BuiltinProfile("standard")
	daily, _ := api.BuiltinProfile("daily")
	webinar, large, named := standard, daily, daily
	webinar.Limits.Peers, webinar.Limits.WritesPerS, webinar.Grace, webinar.Linger = 20_000, 5, 30*time.Second, time.Hour
	large.Limits.SessionBytes = 64 << 20
	named.Grace = 0
	var got ProfileSet
	if err := got.Set(`{
		webinar: {peers: 20000, writes_per_s: 5, grace: 30s, linger: 1h},
		big: {base: daily, session_bytes: 67108864},
		daily: {grace: 0s}}`); err != nil {
		t.Fatal(err)
	}
	want := ProfileSet{"webinar": webinar, "big": large, "daily": named}
	if diff := cmp.Diff(want, got, cmp.AllowUnexported(api.Profile{})); diff != "" {
		t.Error(diff)
	}
	var again ProfileSet
	if err := again.Set(got.String()); err != nil {
		t.Fatalf("%v: %s", err, got.String())
	}
	if diff := cmp.Diff(want, again, cmp.AllowUnexported(api.Profile{})); diff != "" {
		t.Errorf("dev's nodes would get others: %s", diff)
	}
}

// An error names the profile and the limit, and none of the profiles takes effect.
func TestProfileSet_says_what_is_wrong(t *testing.T) {
	for text, want := range map[string]string{
		`{webinar: {peers: 20001}}`:             `limit profile "webinar": peers: want 1 to 20000, got 20001`,
		`{webinar: {value_bytes: 2097152}}`:     `limit profile "webinar": value_bytes: want 1 to 1048576, got 2097152`,
		`{webinar: {locks: 0}}`:                 `limit profile "webinar": locks: want 1 to 100000, got 0`,
		`{webinar: {stores: -1}}`:               `limit profile "webinar": stores: want 1 to 1000, got -1`,
		`{webinar: {peers: 1.5}}`:               `profile "webinar": peers: want an integer, got 1.5`,
		`{webinar: {peers: "5"}}`:               `profile "webinar": peers: want an integer without quotes, got "5"`,
		`{webinar: {peers: 99999999999999999}}`: `want 1 to 20000`,
		`{webinar: {peers: }}`:                  `profile "webinar": peers: want an integer`,
		`{webinar: {participants: 5}}`:          `profile "webinar": participants: there is no such limit`,
		`{webinar: {base: huge}}`:               `profile "webinar": base: there is no built-in profile huge`,
		`{a: {}, webinar: {base: a}}`:           `profile "webinar": base: there is no built-in profile a`,
		`{webinar: {grace: 15}}`:                `profile "webinar": grace: want a duration like 15s, got 15`,
		`{webinar: {grace: soon}}`:              `profile "webinar": grace: time: invalid duration`,
		`{webinar: {grace: 11m}}`:               `limit profile "webinar": grace: want whole milliseconds from 0 to 10m0s, got 11m0s`,
		`{webinar: {linger: 25h}}`:              `limit profile "webinar": linger: want whole milliseconds from 0 to 24h0m0s, got 25h0m0s`,
		`{webinar: {grace: 1us}}`:               `whole milliseconds`,
		`{"web inar": {}}`:                      `limit profile "web inar": its name may only have letters`,
		`{webinar: 5}`:                          `want {name: {limit: number}}`,
		`[webinar]`:                             `want {name: {limit: number}}`,
		`{webinar: {peers: 5}, webinar: {}}`:    `already defined`,
		`{webinar: {peers: 5, peers: 6}}`:       `already defined`,
	} {
		before := ProfileSet{"kept": api.Profile{}}
		err := before.Set(text)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
		if len(before) != 1 {
			t.Errorf("%s: left %v", text, before)
		}
	}
}
