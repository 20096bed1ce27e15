package access

import (
	"fmt"
	"strings"
	"testing"
)

func TestPolicy_Warnings(t *testing.T) {
	poll := func(key, value string) string {
		return fmt.Sprintf(`{"roles":{"guest":{"write":{"key":%q,"value":%s},"tally":"vote/*"}}}`, key, value)
	}
	for policy, want := range map[string]string{
		`{"keep":{"chat":600},"roles":{}}`:                             "",
		`{"keep":{"chat":2000},"roles":{}}`:                            "keep.chat: at most about 606 of these 2000",
		`{"keep":{"chat":{"messages":100,"bytes":"8KiB"}},"roles":{}}`: "keep.chat: at most about 18 of these 100",
		`{"keep":{"a":400,"b":400},"roles":{}}`:                        "keep: at most about 606 of the 800",
		poll("vote/$user", `["`+strings.Repeat("я", 128)+`"]`):         "",
		poll("vote/$user", `["`+strings.Repeat("я", 129)+`"]`):         "roles.guest.write: allows values of more than 256",
		poll("vote/$user", `{"max_length":64}`):                        "",
		poll("vote/$user", `{"max_length":65}`):                        "roles.guest.write: allows values of more than 256",
		poll("*", `{"type":"text"}`):                                   "roles.guest.write: allows values of more than 256",
		poll("vote/$user", `{"type":"number"}`):                        "",
		poll("note/$user", `{"type":"text"}`):                          "",
	} {
		var got []string
		for _, w := range mustParse(policy).Warnings() {
			got = append(got, w.Error())
		}
		if want == "" && got != nil || want != "" && (len(got) != 1 || !strings.HasPrefix(got[0], want)) {
			t.Errorf("%s: got %q, want %q", policy, got, want)
		}
	}
}
