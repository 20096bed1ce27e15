package api

import (
	"fmt"
	"strings"
	"testing"

	"conclave/client/wire"
	"conclave/internal/memnet"
)

func TestG13_APeerSeesItsOwnGrantsAndClaimsAndNothingMore(t *testing.T) {
	for _, options := range []string{``, `,"interval_ms":10`} {
		memnet.Bubble(t, func(t *testing.T) { testOwnGrantsAndClaims(t, `,"watch":[{"types":["put","delete","lock"]}]`+options) })
	}
}

func testOwnGrantsAndClaims(t *testing.T, watch string) {
	s, keys := newGuarded(t)
	s.setPolicy(keys, `{"roles":{"host":{"all":true},
		"guest":{"join":true,"read":["mark"],"lock":["stage"],"claim":["seat"],"write":["box"]}}}`)
	host := s.sockets().join("r", keys.hello("hal", "host"))
	ada, bob := s.sockets().join("r", keys.hello("ada", "guest")+watch), s.sockets().join("r", keys.hello("bob", "guest")+watch)
	ada.snapshot(1)
	bob.snapshot(1)
	told := func(wantAda, wantBob string) {
		t.Helper()
		host.must(nil, "put", `"key":"mark","value":1`)
		for c, want := range map[*wsClient]string{ada: wantAda, bob: wantBob} {
			got := ""
			for !strings.HasSuffix(got, "put mark 1;") {
				for _, e := range c.next().Events {
					got += fmt.Sprintf("%s %s %s%s;", e.Type, e.Key, e.State, string(e.Value))
					if e.Waiting != nil && *e.Waiting > 0 || e.Key != "mark" && e.By != nil && e.By.User == "hal" {
						t.Errorf("the event tells of others: %+v", e)
					}
				}
			}
			if got != want+"put mark 1;" {
				t.Errorf("got %s, want %s", got, want)
			}
		}
	}
	var grant wire.Grant
	validate := func(c *wsClient) (v wire.Valid) {
		c.must(&v, "validate", fmt.Sprintf(`"key":"stage","fence":%d`, grant.Fence))
		return v
	}

	ada.must(&grant, "acquire", `"key":"stage"`)
	ada.must(nil, "put", `"key":"seat","value":7,"bind":true`)
	bob.send("acquire", `"key":"stage","wait_ms":60000`)
	if !validate(ada).Valid || validate(bob).Valid {
		t.Error("only the holder may see that its grant is valid")
	}
	host.send("acquire", `"key":"stage","wait_ms":60000`)
	told("lock stage acquired;put seat 7;", "")
	ada.must(nil, "locks", `"key":"seat"`)
	bob.fails(wire.Forbidden, "get", `"key":"seat"`)
	snap, _ := ada.snapshot(ada.do("watch", `"watch":[{"keys":["s*"]}]`).ID)
	if len(snap.Stores["default"]) != 1 || len(snap.Locks) != 1 || len(snap.Locks[0].Queue) != 0 {
		t.Errorf("snapshot: %+v", snap)
	}

	bob.fails(wire.Forbidden, "release", `"key":"stage","break":true`)
	host.must(nil, "release", `"key":"stage","break":true`)
	host.must(nil, "put", fmt.Sprintf(`"key":"seat","value":"secret","bind":%q`, bob.hello.Peer))
	told("lock stage broken;delete seat ;", "lock stage acquired;put seat null;")
	if own, other := validate(ada), validate(bob); own.Valid || own.Reason != "broken" || other.Reason != "" {
		t.Errorf("after the break: %+v, %+v", own, other)
	}

	host.must(nil, "put", fmt.Sprintf(`"key":"note","value":"secret","bind":%q`, ada.hello.Peer))
	host.must(nil, "put", `"key":"box","value":["secret"]`)
	ada.must(nil, "append", `"key":"box","values":[1],"bind":true`)
	host.must(nil, "delete", `"key":"seat"`)
	told("put box null;", "delete seat ;")
}
