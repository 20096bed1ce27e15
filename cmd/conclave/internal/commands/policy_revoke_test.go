package commands

import (
	"strings"
	"testing"

	"conclave/client/wire"
)

func TestPolicyRevoke_says_what_it_has_not_done(t *testing.T) {
	keys := []wire.SigningKey{{ID: "app", Leaked: true}, {ID: "app-2"}, {ID: "operator", Operator: true}}
	for id, want := range map[string]string{
		"app":      "already revoked for good, so check the id\nThese keys remain valid: app-2, operator.",
		"app-2":    "remain valid: operator.",
		"operator": "the last operator's key. To get back in",
	} {
		var out strings.Builder
		explainRevocation(&out, keys, id, true)
		if got := out.String(); !strings.Contains(got, want) || strings.Contains(got, "warning") == (id == "app-2") {
			t.Errorf("%s: got %s", id, got)
		}
	}
}
