package api

import (
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/client/wire"
	"conclave/fsm"
	"conclave/internal/memnet"
)

const (
	guestsWrite = `"roles":{"guest":{"join":true,"read":true,"write":true}}`
	smallPut    = `"key":"k","value":1`
)

// wantLimit repeats a request until it is refused, at most n times. want is the limit that must do so, "" if none may.
func (c *wsClient) wantLimit(want string, n int, do, fields string) {
	c.t.Helper()
	for range n {
		if f := c.do(do, fields); f.Error != nil {
			if f.Error.Details["limit"] != want {
				c.t.Errorf("%s: got %s, want the limit %q", do, f.raw, want)
			}
			return
		}
	}
	if want != "" {
		c.t.Errorf("%s has not reached %s", do, want)
	}
}

func TestBackendPeer_HasOnlyTheRateLimitsThatTheOperatorHasSet(t *testing.T) {
	same, _ := protocol.BuiltinProfile(protocol.StandardProfile)
	changed := same
	changed.Limits.WritesPerS++
	for name, c := range map[string]struct {
		cfg          Config
		policy, want string
	}{
		"standard":              {},
		"large":                 {cfg: Config{Profile: "large"}},
		"a vendor's profile":    {cfg: Config{Profile: "daily"}, want: "writes_per_s"},
		"a changed standard":    {cfg: Config{Profiles: map[string]Profile{"standard": changed}}, want: "writes_per_s"},
		"a copy of standard":    {cfg: Config{Profile: "own", Profiles: map[string]Profile{"own": same}}, want: "writes_per_s"},
		"a policy's profile":    {policy: `"profile":"standard",`, want: "writes_per_s"},
		"a rate for all tokens": {cfg: Config{TokenWritesPerS: 10}, want: "token_writes_per_s"},
	} {
		t.Run(name, func(t *testing.T) {
			memnet.Bubble(t, func(t *testing.T) {
				file := newKeyFile(t)
				c.cfg.Auth, c.cfg.AddressShare = file.Verifier, 100
				s := newTestServer(t, new(testClock).of(c.cfg))
				s.setPolicy(file, "{"+c.policy+guestsWrite+"}")
				s.sockets().join("r", file.hello("u", "server")).wantLimit(c.want, limit.DefaultTokenBurst+10, "put", smallPut)
			})
		})
	}
}

func TestBackendPeer_ItsCurrentRoleDecides(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		file, clock := newKeyFile(t), new(testClock)
		s := newTestServer(t, clock.of(Config{Auth: file.Verifier, AddressShare: 100}))
		s.setPolicy(file, "{"+guestsWrite+"}")
		c := s.sockets().join("r", file.hello("u", "guest"))
		c.must(nil, "put", `"key":"large","value":{"text":"`+strings.Repeat("v", 60_000)+`"}`)
		for _, step := range []struct{ role, writes, work, reads string }{
			{role: "server"}, {"guest", "writes_per_s", "work_per_s", "bytes_out_per_s"}, {role: "operator"},
		} {
			clock.advance(time.Hour)
			c.must(nil, "auth", file.hello("u", step.role))
			c.wantLimit(step.work, 100, "update", `"key":"large","value":{"n":1}`)
			clock.advance(time.Hour)
			c.wantLimit(step.writes, 250, "put", smallPut)
			s.limits.RemoteOf(&http.Request{RemoteAddr: "127.0.0.1:1"}).Charge(2 << 30)
			c.wantLimit(step.reads, 1, "list", "")
		}
		c.wantLimit("writes_per_s", 250, "send", `"topic":"t","data":1,"ephemeral":true`)
	})
}

func TestBackendPeer_NeedsAToken(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newTestServer(t, new(testClock).of(Config{}))
		c := s.sockets().join("r", "")
		c.wantLimit("writes_per_s", 250, "put", smallPut)
		s.limits.RemoteOf(&http.Request{RemoteAddr: "127.0.0.1:1"}).Charge(2 << 30)
		c.wantLimit("bytes_out_per_s", 1, "list", "")
	})
}

func TestBackendPeer_WatchesAndResumesBeyondTheDefaultRateOfItsAddress(t *testing.T) {
	for perS, want := range map[int]string{0: "", limit.DefaultBytesOut: "bytes_out_per_s"} {
		memnet.Bubble(t, func(t *testing.T) {
			file := newKeyFile(t)
			s := newTestServer(t, new(testClock).of(Config{Auth: file.Verifier, BytesOutPerS: perS}))
			first := s.sockets().join("r", file.hello("u", "server"))
			s.limits.RemoteOf(&http.Request{RemoteAddr: "127.0.0.1:1"}).Charge(2 << 30)
			for client, proof := range map[string]string{"new": file.hello("u", "server"), "back": first.resuming()} {
				s.sockets().dial("r").wantLimit(want, 1, "hello", `"v":1,"watch":[{}],"client":"`+client+`",`+proof)
			}
		})
	}
}

func TestBackendPeer_HasNoAddressShareOnAnUnsaturatedNode(t *testing.T) {
	for role, want := range map[string]bool{"guest": true, "server": false} {
		memnet.Bubble(t, func(t *testing.T) {
			file := newKeyFile(t)
			s := newTestServer(t, Config{Auth: file.Verifier})
			s.setPolicy(file, "{"+guestsWrite+"}")
			c, began := s.sockets().join("r", file.hello("u", role)), time.Now()
			for i := 0; i < 1000 && time.Since(began) == 0; i++ {
				s.limits.Throttle.Arrived(netip.MustParseAddr("10.0.0.2"), 0)
				s.limits.Throttle.Arrived(netip.MustParseAddr("127.0.0.1"), time.Hour)
				c.must(nil, "ping", "")
				synctest.Wait()
			}
			if waited := time.Since(began); (waited > 0) != want {
				t.Errorf("a %s has waited for %v", role, waited)
			}
		})
	}
}

func TestG12_ABackendsPipelinedWritesCannotQueueUp(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		clock := new(testClock)
		s := newTestServer(t, clock.of(Config{}))
		var settle func()
		admits := func(key string, most int, a service.Arrival) (n int) {
			a.From = s.limits.RemoteOf(&http.Request{RemoteAddr: "127.0.0.1:1"})
			cmd := &fsm.Command{
				Kind: fsm.CommandTxn, Room: "r", Caller: fsm.Caller{User: "backend", Token: &fsm.Token{Role: "server", Key: key}},
				Txn: protocol.SingleOp(fsm.Operation{Kind: fsm.OpPut, Store: fsm.DefaultStore, Key: "k", Value: []byte("1")}),
			}
			for ; n < most; n++ {
				clock.advance(time.Second) // all budgets are full
				ticket, err := s.svc.Admit(t.Context(), cmd, a)
				if err != nil {
					if protocol.WireError(err).Code != wire.RateLimited {
						t.Fatal(err)
					}
					break
				}
				settle = func() { s.svc.Settle(cmd, ticket, nil) }
			}
			return n
		}
		pipelined := service.Arrival{Pipelined: true}
		for _, a := range []service.Arrival{pipelined, {Pipelined: true, Repeat: true}} {
			if n := admits("loud", 10_000, a); n < 5000 || n == 10_000 {
				t.Errorf("%+v: %d writes are in flight", a, n)
			}
			settle()
			if n := admits("loud", 2, a); n != 1 {
				t.Errorf("%+v: %d writes took the place of one", a, n)
			}
		}
		if admits("loud", 1, service.Arrival{})+admits("quiet", 1, pipelined) != 2 {
			t.Error("the only write of a connection, or that of another app, was refused")
		}
	})
}
