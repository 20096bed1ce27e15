package api

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"conclave/access"
	"conclave/access/token"
	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/client/wire"
	"conclave/fsm"
	"conclave/internal/memnet"
	"conclave/internal/tier"
)

// wide is a list of about 45 kB, and costly a transaction of 2.5 kB that looks through it
// forty times.
var (
	wide   = "[" + strings.Repeat("7,", 22_500) + "7]"
	costly = `"then":[` + strings.TrimSuffix(strings.Repeat(`{"do":"append","key":"wide","values":[7],"unique":true},`, 40), ",") + `]`
)

// The load: thirty short transactions, each of which looks through a large list
// forty times. What they cost counts, not how many they are, and it is their sender who
// pays.
func TestG12_Regression_CostlyWritesAreCharged(t *testing.T) {
	tier.LongWithRace(t)
	memnet.Bubble(t, testG12_Regression_CostlyWritesAreCharged)
}

func testG12_Regression_CostlyWritesAreCharged(t *testing.T) {
	clock := &testClock{}
	s := newSocketServer(t, clock.of(Config{}))
	c, other := s.join("r", ""), s.join("r", "")
	c.must(nil, "put", `"key":"wide","value":`+wide)
	applied := 0
	for range 30 {
		f := c.answerOf(c.send("txn", costly))
		if f.Error == nil {
			applied++
			continue
		}
		if e := f.Error; e.Code != wire.RateLimited || e.Details["limit"] != "work_per_s" || e.Details["max"] != float64(service.PeerWork.PerS) || waitOf(e) == 0 {
			t.Fatalf("got %s", f.raw)
		}
	}
	if touched := applied * 40 * len(wide); applied == 0 || touched > 2*service.PeerWork.Burst {
		t.Errorf("%d were applied, which touch %d bytes; at once there may be %d", applied, touched, service.PeerWork.Burst)
	}
	const update = `"key":"wide","value":[1]`
	e := c.fails(wire.RateLimited, "update", update)
	c.must(nil, "put", `"key":"k","value":1`) // plain writes go on
	other.must(nil, "update", update)         // everybody has a bucket of their own
	clock.advance(time.Duration(waitOf(e)) * time.Millisecond)
	c.must(nil, "update", update)
	if body := s.overHTTP().do("GET", "/metrics", "").want(200).body; !strings.Contains(body, fmt.Sprintf(`conclave_rate_limited_total{kind="work"} %d`, 31-applied)) {
		t.Error("the metrics do not count what was refused")
	}
}

// Work on a large value is charged in full even if the write of that value is not applied yet.
func TestG12_WorkIsChargedOnValuesThatAreComing(t *testing.T) {
	memnet.Bubble(t, testG12_WorkIsChargedOnValuesThatAreComing)
}

func testG12_WorkIsChargedOnValuesThatAreComing(t *testing.T) {
	s := newSocketServer(t, (&testClock{}).of(Config{}))
	c := s.join("r", "")
	put := c.send("put", `"key":"wide","value":`+wide)
	var ids []uint64
	for range 30 {
		ids = append(ids, c.send("txn", costly))
	}
	if f := c.answerOf(put); f.Error != nil {
		t.Fatal(f.raw)
	}
	applied := 0
	for _, id := range ids {
		if c.answerOf(id).Error == nil {
			applied++
		}
	}
	if touched := applied * 40 * len(wide); touched > 2*service.PeerWork.Burst {
		t.Errorf("%d were applied, which touch %d bytes; at once there may be %d", applied, touched, service.PeerWork.Burst)
	}
	if n := s.limits.Meter.PendingValues(); n != 0 {
		t.Errorf("%d values are still said to be coming", n)
	}
}

// No number of peers takes more than their room's share, and other rooms have theirs.
func TestG12_ARoomHasItsShareOfWork_NoRace(t *testing.T) {
	tier.NoRace(t)
	memnet.Bubble(t, testG12_ARoomHasItsShareOfWork_NoRace)
}

func testG12_ARoomHasItsShareOfWork_NoRace(t *testing.T) {
	clock := &testClock{}
	s := newSocketServer(t, clock.of(Config{AddressShare: 100}))
	first, elsewhere := s.join("r", ""), s.join("elsewhere", "")
	first.must(nil, "put", `"key":"wide","value":`+wide)
	applied := 0
	var refused *wire.Error
	for range 12 {
		c := s.join("r", "")
		for range 3 {
			if f := c.answerOf(c.send("txn", costly)); f.Error == nil {
				applied++
			} else if f.Error.Details["max"] == float64(service.RoomWork.PerS) {
				refused = f.Error
			}
		}
	}
	if touched := applied * 40 * len(wide); refused == nil || touched > 2*service.RoomWork.Burst {
		t.Fatalf("%d were applied, which touch %d bytes; at once there may be %d. Refused: %v", applied, touched, service.RoomWork.Burst, refused)
	}
	if refused.Code != wire.RateLimited || refused.Details["limit"] != "work_per_s" {
		t.Errorf("got %+v", refused)
	}
	elsewhere.must(nil, "put", `"key":"k","value":1`)
	s.overHTTP().do("PUT", "/v1/rooms/r/stores/default/keys/k", "1").refused(wire.RateLimited) // whoever writes
	clock.advance(time.Second)
	first.must(nil, "put", `"key":"k","value":1`)
}

// A hundred peers that each make a hundred plain writes a second, in a room that is full,
// never meet the bounds.
func TestG12_PlainWritesNeverMeetTheBoundsOfWork(t *testing.T) {
	m, clock := newTestMeter()
	svc := service.New(service.Config{AddressShare: 25}, nil, nil)
	put := &fsm.Txn{Single: true, Then: []fsm.Operation{{Kind: fsm.OpPut, Store: protocol.DefaultStore, Key: "score", Value: []byte(`{"points":1200}`)}}}
	cost := (*fsm.Session)(nil).Cost(put, nil)
	for i := range 100_000 {
		by := fsm.Caller{Kind: fsm.CallerPeer, Peer: fmt.Sprint(i % 100), Address: "192.0.2.1"}
		if e := m.Take(0, svc.AppendWork(nil, &by, "r", "s", 0, cost)...); e != nil {
			t.Fatalf("write %d: %v", i, e)
		}
		clock.advance(time.Second / 10_000)
	}
}

// Without a token, requests over HTTP have no bucket of their own. One address could use up the work of all rooms.
func TestRegression_WorkOfOneAddressLeavesSomeForOthers(t *testing.T) {
	m, _ := newTestMeter()
	svc := service.New(service.Config{AddressShare: 25}, nil, nil)
	write := func(address string, room int) *wire.Error {
		by := fsm.Caller{Kind: fsm.CallerServer, Address: address}
		return m.Take(0, svc.AppendWork(nil, &by, fmt.Sprint(room), "", 0, 100<<10)...)
	}
	for room := 0; ; room++ {
		if e := write("192.0.2.1", room); e != nil {
			break
		}
		if room > 10_000 {
			t.Fatal("nothing was refused")
		}
	}
	if e := write("192.0.2.2", 0); e != nil {
		t.Errorf("another address: %v", e)
	}
}

// Two customers have keys of their own, and each has a user "1". One customer could use up what the other's user may
// do.
func TestRegression_UsersOfTwoKeysShareNoLimit(t *testing.T) {
	for _, role := range []string{"guest", access.Server} {
		m, _ := newTestMeter()
		svc := service.New(service.Config{AddressShare: 25}, nil, nil)
		callerOf := func(key string) fsm.Caller {
			return service.CallerWith(&token.Identity{Key: key, Who: access.Who{User: "1", Role: role}}, netip.Addr{})
		}
		write := func(key string, room int) *wire.Error {
			by := callerOf(key)
			return m.Take(0, svc.AppendWork(nil, &by, fmt.Sprint(key, room), "", 0, 100<<10)...)
		}
		room := 0
		for ; room < 10_000 && write("acme", room) == nil; room++ {
		}
		if room == 10_000 {
			t.Fatal("nothing was refused")
		}
		if e := write("bolt", 0); e != nil {
			t.Errorf("role %s: the other customer: %v", role, e)
		}
		if role == "guest" && callerOf("acme").Address == callerOf("bolt").Address {
			t.Error("both have one share of the memory of all rooms")
		}
	}
}

// What was charged too much is given back, and what turns out to cost more is owed.
func TestMeter_CorrectsWhatWorkCost(t *testing.T) {
	m, clock := newTestMeter()
	by := fsm.Caller{Kind: fsm.CallerPeer, Peer: "p"}
	work := func(before, now int) []limit.Draw {
		return new(service.Service).AppendWork(nil, &by, "r", "s", before+service.PlainWork, now+service.PlainWork)
	}
	for range 100 {
		if e := m.Take(0, work(0, service.PeerWork.Burst)...); e != nil {
			t.Fatal(e)
		}
		m.Correct(work(service.PeerWork.Burst, 1)...)
	}
	m.Correct(work(0, 2*service.PeerWork.Burst)...)
	e := m.Take(0, work(0, 1)...)
	if e == nil || e.Details["limit"] != "work_per_s" {
		t.Fatalf("got %v", e)
	}
	// A burst beyond the bucket takes as long to fill in as the rate says.
	want := 1000 * service.PeerWork.Burst / service.PeerWork.PerS
	if ms := e.Details["retry_after_ms"].(int); ms < want*95/100 || ms > want*105/100 {
		t.Errorf("a wait of %d ms", ms)
	}
	clock.advance(time.Duration(e.Details["retry_after_ms"].(int)) * time.Millisecond)
	if e := m.Take(0, work(0, 1)...); e != nil {
		t.Error(e)
	}
}

// A transaction whose condition fails changes nothing. It is in the log of every node all the same, and a flood of such
// transactions would fill their disks.
func TestG12_Regression_WhatChangesNothingFillsNoDisk_NoRace(t *testing.T) {
	tier.NoRace(t)
	memnet.Bubble(t, testG12_Regression_WhatChangesNothingFillsNoDisk_NoRace)
}

func testG12_Regression_WhatChangesNothingFillsNoDisk_NoRace(t *testing.T) {
	clock := &testClock{}
	s := newSocketServer(t, clock.of(Config{}))
	c := s.join("r", "")
	large := `"if":[{"key":"a","value":"` + strings.Repeat("x", 1<<20) + `"}],"then":[]`
	applied := 0
	for range 30 {
		if f := c.answerOf(c.send("txn", large)); f.Error == nil {
			applied++
		} else if f.Error.Code != wire.RateLimited || f.Error.Details["limit"] != "work_per_s" {
			t.Fatalf("got %s", f.raw)
		}
	}
	if applied == 0 || applied<<20 > 4*service.PeerWork.Burst {
		t.Errorf("%d MiB went into the log at once", applied)
	}
}

// However many rooms a caller works in, the node has one budget for what is costly. Plain writes go on.
func TestG12_Regression_NewRoomsHaveNoBudgetOfTheirOwn(t *testing.T) {
	tier.LongWithRace(t)
	m, _ := newTestMeter()
	by, spent := fsm.Caller{}, 0
	for i := range 1000 {
		if e := m.Take(0, new(service.Service).AppendWork(nil, &by, fmt.Sprint("room", i), "", 0, 4<<20)...); e != nil {
			break
		}
		spent += 4 << 20
	}
	if spent > 2*service.NodeWork.Burst {
		t.Errorf("%d bytes of work were admitted at once", spent)
	}
	if e := m.Take(0, new(service.Service).AppendWork(nil, &by, "another", "", 0, service.PlainWork)...); e != nil {
		t.Errorf("a plain write: %v", e)
	}
}

// A flood of messages and rooms that are refused for their size filled the log of every node.
func TestG12_Regression_WhatHasNoRoomIsNotLogged(t *testing.T) {
	tier.LongWithRace(t)
	memnet.Bubble(t, testG12_Regression_WhatHasNoRoomIsNotLogged)
}

func testG12_Regression_WhatHasNoRoomIsNotLogged(t *testing.T) {
	s := newSocketServer(t, Config{})
	s.overHTTP().do("PUT", "/v1/cluster/limits", `{"bytes":400000}`).want(200)
	c := s.join("r", "")
	c.must(nil, "ping", "")
	c.must(nil, "peers", "") // after it, the log has noted that the peer was greeted
	value := `"` + strings.Repeat("x", 50_000) + `"`
	message := `"topic":"t","data":` + value
	before := s.store.View().Index()
	for i := range 3 {
		c.fails(wire.LimitExceeded, "send", message)
		s.post("r", "{"+message+"}").refused(wire.LimitExceeded)
		room := fmt.Sprint("/v1/rooms/new", i)
		s.overHTTP().do("PUT", room, `{"stores":{"default":{"a":`+value+`,"b":`+value+`,"c":`+value+`}}}`).refused(wire.LimitExceeded)
	}
	if after := s.store.View().Index(); after != before {
		t.Errorf("the log has %d more entries", after-before)
	}
	c.must(nil, "put", `"key":"k","value":`+value)
}
