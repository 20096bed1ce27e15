package fsm

import (
	"encoding/json"
	"testing"

	"conclave/access"
)

// PolicyCost relies on this while no policy is set.
func TestDefaultPolicy_HasNoConditions(t *testing.T) {
	var policy struct{ Roles map[string]json.RawMessage }
	if err := json.Unmarshal(access.Default().JSON(), &policy); err != nil || len(policy.Roles) == 0 {
		t.Fatalf("%d roles, %v", len(policy.Roles), err)
	}
	for role := range policy.Roles {
		if n := access.Default().Conditions(role); n != 0 {
			t.Errorf("%s has %d conditions", role, n)
		}
	}
}
