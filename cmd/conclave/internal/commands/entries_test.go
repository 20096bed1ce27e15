package commands

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
)

// The values are what the shells of Windows make of '"ada"'.
func TestPut_on_Windows_the_hint_leads_with_the_flag_string(t *testing.T) {
	for _, value := range []string{"ada", "'ada'"} {
		wrong, _ := errors.AsType[*json.SyntaxError](json.Unmarshal([]byte(value), new(any)))
		if got := whyNotJSON([]byte(value), wrong, "windows"); !strings.HasPrefix(got, "for a string add --string") {
			t.Errorf("%s: %s", value, got)
		}
	}
}
