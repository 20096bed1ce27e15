package api

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/client/wire"
	"conclave/fsm"
	"conclave/internal/memnet"
)

func TestBackend_HasOnlyTheRateLimitsThatTheOperatorHasSet(t *testing.T) {
	for name, c := range map[string]struct {
		role    string
		perS    int
		limited bool
	}{
		"a server":              {"server", 0, false},
		"a guest":               {"guest", 0, true},
		"a server, with a rate": {"server", limit.DefaultTokenPerS, true},
	} {
		t.Run(name, func(t *testing.T) {
			memnet.Bubble(t, func(t *testing.T) {
				file := newKeyFile(t)
				s := newTestServer(t, new(testClock).of(Config{Auth: file.Verifier, TokenWritesPerS: c.perS}))
				s.setPolicy(file, `{"roles":{"guest":{"read":true,"write":true}}}`)
				s.do("PUT", keys+"k?lasting=true", "1", file.as("other", "server")...)
				as, refused := file.as("u", c.role), false
				for range limit.DefaultTokenBurst + 1 {
					refused = strings.Contains(s.do("PUT", keys+"k", "1", as...).body, "token_writes_per_s")
				}
				if refused != c.limited {
					t.Errorf("the last write was refused: %v", refused)
				}
			})
		})
	}
}

func TestBackend_ReadsBeyondTheDefaultRateOfItsAddress(t *testing.T) {
	for perS, status := range map[int]int{0: 200, limit.DefaultBytesOut: 429} {
		memnet.Bubble(t, func(t *testing.T) {
			file := newKeyFile(t)
			s := newTestServer(t, new(testClock).of(Config{Auth: file.Verifier, BytesOutPerS: perS}))
			s.setPolicy(file, `{"roles":{"guest":{"read":true}}}`)
			s.do("PUT", keys+"k?lasting=true", "1", file.as("u", "server")...)
			s.limits.RemoteOf(&http.Request{RemoteAddr: "127.0.0.1:1"}).Charge(2 << 30)
			s.do("GET", keys+"k", "", file.as("ada", "guest")...).want(429)
			s.do("GET", keys+"k", "", file.as("u", "server")...).want(status)
		})
	}
}

func TestBackend_OpensAndSeesARoomWithItsOwnLimits(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		file := newKeyFile(t)
		s := newTestServer(t, Config{Auth: file.Verifier})
		s.setPolicy(file, `{"roles":{"host":{"open":true,"read":true,"write":true,"peers":true}}}`)
		s.do("DELETE", "/v1/rooms/r", "", file.as("u", "server")...)
		var entries []string
		for i := range 1001 {
			entries = append(entries, fmt.Sprintf(`"%d":1`, i))
		}
		body := `{"lasting":true,"stores":{"default":{` + strings.Join(entries, ",") + `}}}`
		s.do("PUT", "/v1/rooms/r", body, file.as("ada", "host")...).refused("limit_exceeded")
		s.do("PUT", "/v1/rooms/r", body, file.as("u", "server")...).want(201)
		for role, want := range map[string]string{"host": `"keys_per_store":1000,`, "server": `"keys_per_store":150000,`} {
			if got := s.do("GET", "/v1/rooms/r", "", file.as("u", role)...).want(200).body; !strings.Contains(got, want) {
				t.Errorf("a %s gets %s", role, got)
			}
		}
	})
}

func TestG12_ABackendsBulkWritesCannotQueueUp(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		clock := new(testClock)
		s := newTestServer(t, clock.of(Config{}))
		admit := func(key string, keys int) (settle func(), err error) {
			op := fsm.Operation{Kind: fsm.OpMerge, Store: fsm.DefaultStore}
			for i := range keys {
				op.Delete = append(op.Delete, fmt.Sprintf("%05d", i))
			}
			cmd := &fsm.Command{
				Kind: fsm.CommandTxn, Room: "r", Txn: protocol.SingleOp(op),
				Caller: fsm.Caller{User: "backend", Token: &fsm.Token{Role: "server", Key: key}},
			}
			clock.advance(time.Minute) // all budgets are full
			from := s.limits.RemoteOf(&http.Request{RemoteAddr: "127.0.0.1:1"})
			ticket, err := s.svc.Admit(t.Context(), cmd, service.Arrival{From: from})
			return func() { s.svc.Settle(cmd, ticket, nil) }, err
		}
		settle, first := admit("loud", fsm.MaxStoreKeys)
		if _, err := admit("loud", 100); err == nil || protocol.WireError(err).Code != wire.RateLimited {
			t.Errorf("a second bulk write: got %v", err)
		}
		_, small := admit("loud", 1)
		_, other := admit("quiet", 100)
		settle()
		_, later := admit("loud", 100)
		if err := errors.Join(first, small, other, later); err != nil {
			t.Error(err)
		}
	})
}
