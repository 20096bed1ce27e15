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
