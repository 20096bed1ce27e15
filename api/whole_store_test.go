package api

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"conclave/client/wire"
	"conclave/internal/memnet"
	"conclave/internal/tier"
)

func TestG13_AWholeListNeedsOnlyTheRightToRead(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s, signer := newGuarded(t)
		s.setPolicy(signer, `{"roles":{"guest":{"read":["open/*"]}}}`)
		for i := range 30 {
			s.write("r", fmt.Sprintf("open/%02d", i), quoted(20_000))
		}
		s.write("r", "hidden", "1")
		guest := signer.as("ada", "guest")
		for query, want := range map[string]int{"": 30, "&prefix=open/1": 10, "&after=open/27": 2, "&prefix=h": 0} {
			var list wire.Entries
			body := s.do("GET", "/v1/rooms/r/stores/default?all"+query, "", guest...).want(200).body
			if decodeInto(t, body, &list); len(list.Entries) != want || list.Next != "" || list.Rev != s.store.View().Rev() {
				t.Errorf("%s: got %d entries at %d, and the next page %q", query, len(list.Entries), list.Rev, list.Next)
			}
		}
		s.do("GET", "/v1/rooms/r/stores/default?all&limit=1", "", guest...).refused(wire.BadRequest)
		part := s.batch([]wire.BatchRequest{partFor("GET", "/v1/rooms/r/stores/default?all", "")}, guest...)[0]
		if details := part.refused(wire.LimitExceeded); details["limit"] != "batch_bytes" {
			t.Errorf("got %v in a batch", details)
		}
	})
}

func TestG12_AWholeListIsOfOneRevisionAndReservesOnePart(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newStalledRoom(t)
		s.fill("r", stalledKeys)
		s.put("r", "last", `"old"`)
		conn := s.ask("GET "+stalledStore+"?all", "", "")
		budget := s.limits.Answers
		if used := budget.SharesWanted(netip.MustParseAddr("127.0.0.1")) * float64(budget.Each); used == 0 || used > 1<<20 {
			t.Errorf("%.0f bytes are reserved", used)
		}
		s.put("r", "last", `"new"`)
		s.wantResponse(conn, 200, `"old"`)
	})
}

func TestG12_UnreadWholeListsKeepFewOldStates(t *testing.T) {
	tier.LongWithRace(t)
	memnet.Bubble(t, func(t *testing.T) {
		s := newStalledRoom(t)
		for range stalledStates {
			s.newState("r")
			s.ask("GET "+stalledStore+"?all", "", "")
		}
		time.Sleep(2 * time.Second)
		if n := countAlive(s.states); n > stalledStates/2 {
			t.Errorf("%d old states are in memory", n)
		}
		s.wantResponse(s.ask("GET /metrics", "", ""), 200, `{pool="behind"}`)
	})
}
