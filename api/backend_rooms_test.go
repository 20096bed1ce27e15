package api

import (
	"strings"
	"testing"
	"time"

	"conclave/api/internal/protocol"
	"conclave/client/wire"
	"conclave/internal/memnet"
)

func TestHTTP_APersistentRoomHasNoTimeoutUnlessOneIsChosen(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		keys := newKeyFile(t)
		cfg := unhurried()
		always, _ := protocol.BuiltinProfile(protocol.StandardProfile)
		always.Lasting = true
		named := always
		named.Silence = 90 * 24 * time.Hour
		cfg.Auth, cfg.Profiles["always"], cfg.Profiles["named"] = keys.Verifier, always, named
		s := newTestServer(t, cfg)
		const key, content, days90 = "/stores/default/keys/k", `"stores":{"default":{"k":1}}`, 90 * 24 * 3_600_000
		for _, tc := range []struct {
			role, method, path, body string
			want                     int64
		}{
			{"server", "PUT", key + "?lasting=true", "1", 0},
			{"server", "POST", "/locks/default/k?lasting=true", `{"ttl_ms":1000}`, 0},
			{"server", "PUT", "", `{"lasting":true,` + content + `}`, 0},
			{"server", "PUT", "", `{"profile":"always",` + content + `}`, 0},
			{"server", "PUT", "", `{"profile":"named",` + content + `}`, days90},
			{"server", "PUT", "", `{"lasting":true,"silence_ms":5000,` + content + `}`, 5000},
			{"server", "PUT", "", `{"lasting":true,"profile":"large","raise":true}`, 0},
			{"server", "PUT", "", `{"lasting":true}`, 0},
			{"server", "POST", "/peers?lasting=true", `{"ttl_ms":1000}`, 0},
			{"host", "PUT", key + "?lasting=true", "1", 0},
		} {
			s.do(tc.method, "/v1/rooms/r"+tc.path, tc.body, keys.as("eve", tc.role)...)
			if got := s.sockets().session("r"); got == nil || !got.Lasting || got.Idle != tc.want {
				t.Fatalf("%+v: got %+v", tc, got)
			}
			s.do("DELETE", "/v1/rooms/r", "", keys.as("eve", "server")...).want(200)
		}
	})
}

func TestHTTP_ABackendRaisesTheLimitsOfConnectedPeers(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		keys := newKeyFile(t)
		small, _ := protocol.BuiltinProfile(protocol.StandardProfile)
		small.Limits.KeysPerStore, small.Limits.WritesPerS, small.Limits.WritesBurst = 1, 1, 3
		cfg := unhurried()
		cfg.Auth, cfg.Profile, cfg.Profiles = keys.Verifier, "small", map[string]protocol.Profile{"small": small}
		s := newTestServer(t, cfg)
		eve, backend := s.sockets().join("r", keys.hello("eve", "host")), keys.as("app", "server")
		eve.must(nil, "put", `"key":"a","value":1`)

		s.do("PUT", "/v1/rooms/r", `{"profile":"large"}`, backend...).want(200)
		s.do("PUT", "/v1/rooms/r", `{"profile":"large","raise":true}`, keys.as("eve", "host")...).refused("forbidden")
		s.do("PUT", "/v1/rooms/r", `{"raise":true}`, backend...).refused("bad_request")
		s.do("PUT", "/v1/rooms/r", `{"profile":"none","raise":true}`, backend...).refused("bad_request")
		s.do("PUT", "/v1/rooms/r", `{"profile":"100ms","raise":true}`, backend...).refused("conflict")
		if no := eve.fails(wire.LimitExceeded, "put", `"key":"b","value":1`); !strings.Contains(no.Message, "--raise") {
			t.Errorf("the refusal names no remedy: %v", no)
		}

		s.do("PUT", "/v1/rooms/r", `{"profile":"large","raise":true}`, backend...).want(200)
		time.Sleep(3 * time.Second) // the earlier writes are paid for
		for range 20 {
			eve.must(nil, "put", `"key":"b","value":1`)
		}
	})
}
