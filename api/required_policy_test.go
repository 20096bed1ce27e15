package api

import (
	"strings"
	"testing"

	"conclave/internal/memnet"
)

func TestPolicyTest_RefusesAUserWhileARequiredPolicyIsMissing(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		keys, cfg := newKeyFile(t), unhurried()
		cfg.Auth, cfg.NeedsPolicy = keys.Verifier, true
		s := newTestServer(t, cfg)
		wantJoin := func(role, want string) {
			t.Helper()
			question := `{"room":"r","action":"join","role":"` + role + `"}`
			if r := s.do("POST", "/v1/policy/test", question, keys.operator()...).want(200); !strings.Contains(r.body, want) {
				t.Errorf("%s: got %s, want %s", role, r.body, want)
			}
		}
		wantJoin("guest", "no policy covers this room")
		wantJoin("server", `"allowed":true`)
		s.setPolicy(keys, `{"roles":{"guest":{"join":true}}}`)
		wantJoin("guest", `"allowed":true`)
	})
}

// No policy would give a user these routes, so the refusal must neither ask for one nor invite a retry.
func TestRequiredPolicy_LeavesTheRoutesOfOperatorsForbidden(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		keys, cfg := newKeyFile(t), unhurried()
		cfg.Auth, cfg.NeedsPolicy = keys.Verifier, true
		s := newTestServer(t, cfg)
		guest := keys.as("ada", "guest")
		s.do("POST", "/v1/policy/revoke", `{"user":"bob"}`, guest...).want(403)
		s.do("GET", "/v1/cluster", "", guest...).want(403)
		s.do("GET", "/v1/rooms", "", guest...).want(403)
		s.do("GET", "/v1/caller", "", guest...).want(200)
		s.do("GET", "/v1/rooms/r", "", guest...).want(503)
	})
}
