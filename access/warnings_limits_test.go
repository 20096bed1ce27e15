package access

import (
	"strings"
	"testing"
)

func TestPolicy_WarnsOfLimitsThatDoNotHold(t *testing.T) {
	for guest, want := range map[string]string{
		`"write":{"key":"a/$user/*","max_keys":3}`:                                  "",
		`"write":{"key":"a/$peer/*","max_keys":3}`:                                  "write: max_keys limits each peer",
		`"write":{"key":"a/*","exists":"q/*"},"read":"q/*"`:                         "",
		`"write":{"key":"a/*","exists":"q/*"},"read":"q/1"`:                         "write: exists tells this role",
		`"create":[{"key":"a/$user/*","max_keys":3},"a/*"]`:                         "create[0]: its max_keys has no effect",
		`"create":[{"key":"a/$user/*","max_keys":3},"b/*"]`:                         "",
		`"create":[{"key":"a/*","max_keys":3},{"key":"a/*","while":{"free":true}}]`: "",
		`"send":[{"topic":"chat","every":"5s"},"*"]`:                                "send[0]: its every has no effect",
		`"send":[{"topic":"chat","every":"5s"},{"topic":"chat","while":{"a":1}}]`:   "",
		`"delete_message":[{"topic":"chat","own":true},"chat"]`:                     "delete_message[0]: its own has no effect",
		`"tally":{"key":"v/*","min_users":5},"read":true`:                           "tally: its min_users has no effect",
		`"tally":{"key":"v/*","min_users":5},"write":"v/$user"`:                     "",
		`"tally":{"key":"v/*","min_changes":5},"create":"v/$user"`:                  "",
		`"tally":{"key":"v/*","min_changes":5},"create":"v/$peer"`:                  "tally: min_changes hides nothing",
		`"tally":{"key":"v/*","min_changes":5},"write":"v/$user"`:                   "tally: min_changes hides nothing",
		`"tally":{"key":"v/*","min_changes":5},"create":"v/$user/*"`:                "tally: min_changes hides nothing",
	} {
		var got []string
		for _, w := range mustParse(`{"roles":{"host":{"all":true},"guest":{` + guest + `}}}`).limitWarnings() {
			got = append(got, strings.TrimPrefix(w.Error(), "roles.guest."))
		}
		if want == "" && got != nil || want != "" && (len(got) != 1 || !strings.HasPrefix(got[0], want)) {
			t.Errorf("%s: got %q, want %q", guest, got, want)
		}
	}
}
