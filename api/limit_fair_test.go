package api

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"conclave/api/internal/limit"
	"conclave/api/internal/service"
	"conclave/client/wire"
	"conclave/internal/memnet"
	"conclave/internal/tier"
)

func repeated(n int, item func(i int) string) string {
	items := make([]string, n)
	for i := range items {
		items[i] = item(i)
	}
	return strings.Join(items, ",")
}

func TestG12_OneUserCannotStarveItsRoom_NoRace(t *testing.T) {
	tier.NoRace(t)
	memnet.Bubble(t, func(t *testing.T) {
		clock, keys := &testClock{}, newKeyFile(t)
		s := newTestServer(t, clock.of(Config{Auth: keys.Verifier}))
		host, viewer := keys.as("ada", "host"), keys.as("eve", "viewer")
		s.do("PUT", "/v1/rooms/r", "", keys.operator()...).want(201)
		s.do("PUT", "/v1/rooms/r/stores/default/keys/wide", `{"list":`+wide+`}`, host...).want(201)
		tests := `{"then":[],"if":[` + repeated(128, func(int) string {
			return `{"key":"wide","tests":[{"op":"absent","path":"/x"}]}`
		}) + `]}`
		for round := range 10 {
			for n := 0; s.do("POST", "/v1/rooms/r/txn", tests, viewer...).status != 429; n++ {
				if n > 100 {
					t.Fatal("the viewer is never refused")
				}
			}
			s.do("PUT", "/v1/rooms/r/stores/default/keys/wide", fmt.Sprintf(`{"n":%d,"list":%s}`, round, wide), host...).want(200)
			clock.advance(100 * time.Millisecond)
		}
	})
}

func TestWrites_AFewPlainOnesFareLikeAPut(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newSocketServer(t, new(testClock).of(Config{}))
		c, put := s.join("r", ""), `"do":"put","key":"k","value":1`
		s.limits.Meter.Correct(limit.Draw{
			From: limit.Bucket{Kind: limit.CountNodeWork}, Quota: service.NodeWork, Work: 3 * service.NodeWork.Burst,
		})
		c.outcomes(c.sendWrites(put, put), "ok ok")
		large := `"do":"put","key":"k","value":` + wide
		for _, items := range [][]string{{put, put, put, put, put}, {large, put}} {
			if f := c.answer(c.sendWrites(items...).id); f.Error == nil || f.Error.Code != wire.RateLimited {
				t.Errorf("%d writes are not charged to the node: %.200s", len(items), f.raw)
			}
		}
	})
}

func TestWrites_ARepeatWithOneMoreAppliesNothing(t *testing.T) {
	onEachLane(t, func(t *testing.T, s *socketServer, keys *keyFile) {
		c := s.joinToRepeat(keys.hello("ada", "host"))
		w := c.sendWrites(`"do":"put","key":"a","value":1`)
		c.outcomes(w, "ok")
		w.text = strings.Replace(w.text, "}]}", `},{"do":"put","key":"more","value":1}]}`, 1)
		c.id++
		c = s.repeatWrites(c, w)
		if f := c.answer(w.id); f.Error == nil || f.Error.Code != wire.BadRequest {
			t.Errorf("got %s", f.raw)
		}
		c.wantStored("more", "<nil>")
	})
}

// A released client may send more than a node decodes at once. It sends the rest again.
func TestWrites_LongListsEndTheRequest_AlsoInARepeat_NoRace(t *testing.T) {
	tier.NoRace(t)
	onEachLane(t, func(t *testing.T, s *socketServer, keys *keyFile) {
		c := s.joinToRepeat(keys.hello("ada", "host"))
		long := `"do":"merge","delete":[` + repeated(9000, func(i int) string { return fmt.Sprintf(`"%d"`, i) }) + `]`
		w := c.sendWrites(long, `"do":"add","key":"n","by":1`, long, `"do":"put","key":"later","value":1`)
		first := c.outcomes(w, "")
		time.Sleep(10 * time.Second) // the work budgets fill again
		c = s.repeatWrites(c, w)
		if again := c.outcomes(w, ""); len(first) > 3 || len(again) != len(first) {
			t.Errorf("got %d outcomes, and in the repeat %d", len(first), len(again))
		}
		c.wantStored("later", "<nil>")
	})
}
