package api

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"conclave/client/wire"
	"conclave/internal/memnet"
)

func TestTop_RanksTenants(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newTestServer(t, Config{})
		for _, rooms := range []string{"acme:*", "globex:*"} {
			s.do("PUT", "/v1/policy?rooms="+rooms, `{"roles":{}}`).want(200)
		}
		put := func(room string) { s.do("PUT", "/v1/rooms/"+room+"/stores/default/keys/k?lasting=true", "1") }
		for i := range 24 {
			put(fmt.Sprint("acme:", i%8))
		}
		for range 5 {
			put("globex:1")
		}
		s.sockets().join("other", "").must(nil, "put", `"key":"k","value":1`)
		top, got := answerAs[wire.Top](t, s.do("GET", "/v1/cluster/top", "")), ""
		for _, l := range top.Tenants {
			got += fmt.Sprintf("%q %d %d; ", l.Name, l.Writes, l.Sockets)
		}
		if want := `"acme:*" 24 0; "globex:*" 5 0; "" 1 1; `; got != want || top.Rooms[0].Name != "globex:1" {
			t.Errorf("got %s and the rooms %v, want %s", got, top.Rooms, want)
		}
	})
}

func TestRevoke_AUserOfOneKey(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s, keys := newGuarded(t)
		const key = "/v1/rooms/r/stores/default/keys/k"
		ofOps := keys.as("42", "operator")
		peer := s.sockets().join("r", keys.hello("42", "guest"))
		peer.must(nil, "put", `"key":"k","value":1`)
		peer.must(nil, "put", `"key":"k","value":2`)
		s.do("PUT", key, "3", ofOps...).want(200)
		users := answerAs[wire.Top](t, s.do("GET", "/v1/cluster/top", "", ofOps...)).Users
		if len(users) != 2 || users[0].Key != "acme" || users[0].Sockets != 1 || users[1].Key != "ops" || users[1].Name != "42" {
			t.Errorf("the users are %+v", users)
		}

		for _, body := range []string{`{}`, `{"user":"42","key":"acm"}`, `{"user":"42","key":"acme","leaked":true}`} {
			s.do("POST", "/v1/policy/revoke", body, ofOps...).refused(wire.BadRequest)
		}
		const both = `{"user":"42","key":"acme"}`
		if got := answerAs[wire.Revoked](t, s.do("POST", "/v1/policy/revoke", both, ofOps...)); got.Until == "" {
			t.Errorf("got %+v", got)
		}
		s.do("GET", key, "", keys.as("42", "guest")...).refused(wire.Unauthenticated)
		s.do("GET", key, "", keys.as("43", "guest")...).want(200)
		s.do("POST", "/v1/policy/unrevoke", both, ofOps...).want(200)
		s.do("GET", key, "", keys.as("42", "guest")...).want(200)
	})
}

func TestMetrics_CoverTheTenantsThatAreNearestToTheirLimits(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newTestServer(t, Config{})
		for i := range 120 {
			s.do("PUT", fmt.Sprint("/v1/policy?rooms=idle", i), `{"roles":{},"limits":{"peers":5}}`).want(200)
		}
		s.do("PUT", "/v1/policy?rooms=unlimited", `{"roles":{}}`).want(200)
		s.do("PUT", "/v1/policy?rooms=z*", `{"roles":{},"limits":{"rooms":1,"total_writes_per_s":2}}`).want(200)
		s.open("z1")
		s.do("PUT", "/v1/rooms/z2", "").refused(wire.LimitExceeded)
		const key = "/v1/rooms/z1/stores/default/keys/k"
		s.do("PUT", key, "1")
		s.do("PUT", key, "2").refused(wire.RateLimited)

		text := s.do("GET", "/metrics", "").want(200).body
		for _, line := range []string{
			`conclave_tenants_limited 121`,
			`conclave_tenant_limit{limit="total_writes_per_s",policy="z*"} 2`,
			`conclave_tenant_used{limit="rooms",policy="z*"} 1`,
			`conclave_tenant_writes_total{policy="z*"} 2`,
			`conclave_tenant_refused_total{limit="rooms",policy="z*"} 1`,
			`conclave_tenant_refused_total{limit="total_writes_per_s",policy="z*"} 1`,
			`conclave_rate_limited_total{kind="policy"} 1`,
		} {
			if !strings.Contains(text, "\n"+line+"\n") {
				t.Errorf("the metrics lack %s", line)
			}
		}
		if got := strings.Count(text, "\nconclave_tenant_writes_total{"); got != 100 {
			t.Errorf("%d tenants have metrics", got)
		}
	})
}

// A request counts as a repeat if its id is below that of the hello.
func TestG12_RepeatsCannotExceedATenantsRateForLong(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		const perS, lasts = 5, 20
		s := newTestServer(t, Config{})
		s.do("PUT", "/v1/policy?rooms=r", fmt.Sprintf(`{"limits":{"total_writes_per_s":%d},"roles":{}}`, perS)).want(200)
		first, c := s.sockets().dial("r"), s.sockets().dial("r")
		first.must(&first.hello, "hello", `"v":1,"client":"the-same-client-twice"`)
		c.id = 1_000_000
		c.must(nil, "hello", `"v":1,"client":"the-same-client-twice",`+first.resume(0))
		c.id = first.id
		applied := 0
		for i := range 10 * perS * lasts {
			if f := c.do("put", fmt.Sprintf(`"key":"k","value":%d`, i)); f.Error == nil {
				applied++
			} else if f.Error.Details["limit"] != "total_writes_per_s" || i < 10*perS {
				t.Fatalf("write %d: %v", i, f.Error)
			}
			time.Sleep(time.Second / (10 * perS))
		}
		if want := perS * (lasts + 11); applied < want*8/10 || applied > want*12/10 {
			t.Errorf("%d writes were applied, want about %d: the rate, a burst and the longest debt", applied, want)
		}
	})
}
