package api

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"conclave/api/internal/protocol"
	"conclave/client/wire"
	"conclave/fsm"
	"conclave/internal/memnet"
)

// localCopy is what a client builds from the frames of its stream.
type localCopy struct {
	*wsClient
	values   map[string]string
	messages []string
	locks    []string
	rev      uint64
	// How many frames of events, deltas and resets it has got, and the bytes of all frames.
	frames, deltas, resets, bytes int
}

func (s *socketServer) localCopy(room, fields string) *localCopy {
	s.t.Helper()
	return &localCopy{wsClient: s.join(room, fields), values: map[string]string{}}
}

// step applies the next frame.
func (c *localCopy) step() wsFrame {
	c.t.Helper()
	f := c.next()
	c.bytes += len(f.raw)
	if f.Reset != "" {
		c.resets++
		clear(c.values)
	}
	if f.Snapshot != nil {
		for _, e := range f.Snapshot.Stores[protocol.DefaultStore] {
			c.values[e.Key] = string(e.Value)
		}
	}
	if f.Events != nil {
		c.frames++
	}
	for _, e := range f.Events {
		if e.Rev <= c.rev {
			c.t.Fatalf("an event of revision %d came after the stream had reached %d", e.Rev, c.rev)
		}
		c.apply(e)
	}
	c.rev = max(c.rev, f.Rev)
	return f
}

func (c *localCopy) apply(e wire.Event) {
	c.t.Helper()
	switch e.Type {
	case "put":
		if e.Delta != nil {
			var err error
			if e.Value, err = wire.ApplyDelta([]byte(c.values[e.Key]), e.Delta); err != nil {
				c.t.Fatalf("%s at revision %d: %v", e.Key, e.Rev, err)
			}
			c.deltas++
		}
		c.values[e.Key] = string(e.Value)
	case "delete":
		delete(c.values, e.Key)
	case "message":
		c.messages = append(c.messages, string(e.Data))
	case "lock":
		c.locks = append(c.locks, e.State+" "+e.Owner)
	}
}

// catchUp applies all frames up to the node's present revision.
func (c *localCopy) catchUp() {
	c.t.Helper()
	for id := c.send("ping", ""); c.step().ID != id; {
	}
}

func valuesOf(session *fsm.Session, prefix string) map[string]string {
	values := map[string]string{}
	session.Entries(protocol.DefaultStore, prefix, "", func(e *fsm.Entry) bool {
		values[e.Key] = string(e.Value)
		return true
	})
	return values
}

var largeObject = `{"pad":"` + strings.Repeat("p", 300) + `","list":[1.0,"\u0061"],"10":1,"2":2}`

// randomWrite returns a verb with its fields. Some of these writes are refused, for example a patch of a missing key.
func randomWrite(random *rand.Rand, n int) (verb, fields string) {
	key := fmt.Sprintf(`"key":"%c/%d",`, "ab"[random.IntN(2)], random.IntN(2))
	number := []string{"1", "2.50", "1e2", "[12345678901234567890]"}[random.IntN(4)]
	merge := fmt.Sprintf(`%s"merge":{"%d":%s,"%d":null}`, key, random.IntN(12), number, random.IntN(12))
	switch random.IntN(12) {
	case 0:
		return "delete", strings.TrimSuffix(key, ",")
	case 1, 2:
		return "put", key + `"value":` + largeObject
	case 3:
		return "patch", key + `"ops":[{"op":"add","path":"/list/1","value":` + number + `}]`
	case 4:
		return "send", fmt.Sprintf(`"topic":"chat","data":%d`, n)
	case 5:
		return "txn", `"then":[{"do":"patch",` + merge + `},{"do":"patch",` + key + `"merge":{"n":` + number + `}}]`
	}
	return "patch", merge
}

// After every frame, a copy has the values that the room had at the frame's revision, byte for byte.
func TestG7_ACopyFromDeltasAndMergedFramesIsAlwaysAStateOfTheRoom(t *testing.T) {
	memnet.Bubble(t, testG7_ACopyFromDeltasAndMergedFramesIsAlwaysAStateOfTheRoom)
}

func testG7_ACopyFromDeltasAndMergedFramesIsAlwaysAStateOfTheRoom(t *testing.T) {
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	s := newSocketServer(t, unhurried())
	writer := s.join("r", "")
	const narrow = `"watch":[{"keys":["a/*"]},{"topics":["chat"]}]`
	prefixes := map[*localCopy]string{}
	for range 2 { // twice, so that they share their work
		for fields, prefix := range map[string]string{
			`"deltas":true,"watch":[{}]`: "", `"deltas":true,"interval_ms":10,"watch":[{}]`: "",
			`"interval_ms":10,"watch":[{}]`: "", `"deltas":true,` + narrow: "a/",
			`"deltas":true,"interval_ms":10,"observe":true,` + narrow: "a/",
		} {
			c := s.localCopy("r", fields)
			c.catchUp()
			prefixes[c] = prefix
		}
	}
	var messages []string
	states := map[uint64]*fsm.Session{}
	for n := range 400 {
		verb, fields := randomWrite(random, n)
		if writer.do(verb, fields); verb == "send" {
			messages = append(messages, fmt.Sprint(n))
		}
		states[s.store.View().Rev()] = s.session("r")
		time.Sleep(time.Millisecond) // or virtual time puts all writes into one interval
	}
	last := s.put("r", "a/last", "1").Rev
	states[last] = s.session("r")
	for c, prefix := range prefixes {
		for c.rev < last {
			if f := c.step(); states[f.Rev] != nil {
				if d := cmp.Diff(valuesOf(states[f.Rev], prefix), c.values); d != "" {
					t.Fatalf("%v at revision %d (-room +copy):\n%s", c.hello.Options, f.Rev, d)
				}
			}
		}
		if !slices.Equal(c.messages, messages) || c.resets > 0 {
			t.Errorf("%v: got the messages %v and %d resets, want %v", c.hello.Options, c.messages, c.resets, messages)
		}
		if asked := slices.Contains(c.hello.Options, "deltas"); !asked && c.deltas > 0 || asked && c.deltas == 0 {
			t.Errorf("%v: got %d deltas", c.hello.Options, c.deltas)
		}
	}
}

func TestDeltas_needAValueFromThisConnection(t *testing.T) {
	memnet.Bubble(t, testDeltas_needAValueFromThisConnection)
}

func testDeltas_needAValueFromThisConnection(t *testing.T) {
	s := newSocketServer(t, unhurried())
	writer := s.join(sampleRoom, "")
	writer.must(nil, "put", `"key":"k","value":`+largeObject)
	first := s.localCopy(sampleRoom, `"deltas":true,"watch":[{}]`)
	writer.must(nil, "patch", `"key":"k","merge":{"n":1}`)
	if first.catchUp(); first.deltas != 1 {
		t.Errorf("got %d deltas to the value of the snapshot, want 1", first.deltas)
	}
	s.drop(first.wsClient)
	writer.must(nil, "patch", `"key":"k","merge":{"n":2}`)
	writer.must(nil, "patch", `"key":"k","merge":{"n":3}`)
	second := s.localCopy(sampleRoom, `"deltas":true,"watch":[{}],`+first.resume(first.rev))
	second.catchUp()
	if !second.hello.StreamResumed || second.deltas != 1 || !maps.Equal(second.values, valuesOf(s.session(sampleRoom), "")) {
		t.Errorf("after a resume got %d deltas and %v, want a whole value and then a delta", second.deltas, second.values)
	}
}

// The whole values of these writes are more than a ring holds.
func TestDeltas_aBurstOfSmallChangesCausesNoReset(t *testing.T) {
	memnet.Bubble(t, testDeltas_aBurstOfSmallChangesCausesNoReset)
}

func testDeltas_aBurstOfSmallChangesCausesNoReset(t *testing.T) {
	s := newSocketServer(t, unhurried())
	c := s.localCopy("r", `"deltas":true,"watch":[{}]`)
	value := func(n int) string { return fmt.Sprintf(`{"pad":"%s","n":%d}`, strings.Repeat("p", 40_000), n) }
	s.put("r", "k", value(0))
	c.catchUp()
	var patches []fsm.Operation
	for n := range 40 {
		o, _ := protocol.ParseObject(fmt.Appendf(nil, `{"key":"k","merge":{"n":%d}}`, n), "request")
		patches = append(patches, o.Operation("patch", fsm.Caller{}))
	}
	c.bytes = 0
	s.store.applyTogether("r", patches)
	if c.catchUp(); c.resets > 0 || c.bytes > 40*300 || c.values["k"] != value(39) {
		t.Errorf("got %d resets and %d bytes for 40 changes", c.resets, c.bytes)
	}
}

// applyTogether applies operations in one log entry, each with a revision of its own.
func (s *testStore) applyTogether(room string, ops []fsm.Operation) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.seq++
	b := fsm.Batch{Node: testNode, Incarnation: 1, Seq: s.seq}
	for _, op := range ops {
		b.Commands = append(b.Commands, fsm.Command{Kind: fsm.CommandTxn, Room: room, Txn: protocol.SingleOp(op)})
	}
	s.apply(&fsm.LogEntry{Batches: []fsm.Batch{b}})
}

// A narrow watcher needs no reset when the events that it does not want have left the ring.
func TestFeed_skipsWhatAWatcherDoesNotWant(t *testing.T) {
	memnet.Bubble(t, testFeed_skipsWhatAWatcherDoesNotWant)
}

func testFeed_skipsWhatAWatcherDoesNotWant(t *testing.T) {
	s := newSocketServer(t, unhurried())
	c := s.localCopy("r", `"deltas":true,"watch":[{"keys":["wanted"]}]`)
	c.catchUp()
	for n := range 60 {
		s.put("r", "other", fmt.Sprintf(`"%d%s"`, n, strings.Repeat("p", 40_000)))
		if n%10 == 0 { // this also lets the feed read on
			s.join("r", `"observe":true,"peer_count":true`).must(nil, "ping", "")
		}
	}
	s.put("r", "wanted", "1")
	for c.values["wanted"] == "" {
		c.step()
	}
	if c.resets > 0 || c.frames != 1 {
		t.Errorf("got %d resets and %d frames, want one frame", c.resets, c.frames)
	}
}

func TestG11_AnIntervalEndsWithAResponse(t *testing.T) {
	memnet.Bubble(t, testG11_AnIntervalEndsWithAResponse)
}

func testG11_AnIntervalEndsWithAResponse(t *testing.T) {
	s := newSocketServer(t, unhurried())
	c := s.localCopy("r", `"interval_ms":10000,"watch":[{"keys":["k","own"]}]`)
	c.catchUp()
	for s.put("r", "k", "0"); c.values["k"] == ""; { // the first change is sent at once
		c.step()
	}
	for n := range 20 {
		s.put("r", "k", fmt.Sprint(n+1))
	}
	for id := c.send("put", `"key":"own","value":1`); c.step().ID != id; {
	}
	// A machine that stands still for the whole interval would add a frame.
	if want := (map[string]string{"k": "20", "own": "1"}); !maps.Equal(c.values, want) || c.frames > 3 {
		t.Errorf("before the response got %v in %d frames, want %v in 2", c.values, c.frames, want)
	}
}

func TestG7_NoBookmarkPassesAWithheldChange(t *testing.T) {
	memnet.Bubble(t, testG7_NoBookmarkPassesAWithheldChange)
}

func testG7_NoBookmarkPassesAWithheldChange(t *testing.T) {
	cfg := unhurried()
	cfg.Pace = protocol.Pace{Ping: 500 * time.Millisecond}
	s := newSocketServer(t, cfg)
	c := s.localCopy("r", `"interval_ms":10000,"watch":[{"keys":["k"]}]`)
	c.catchUp()
	for s.put("r", "k", "1"); c.values["k"] == ""; {
		c.step()
	}
	withheld := s.put("r", "k", "2").Rev
	s.put("r", "other", "1")
	for bookmarks := 0; bookmarks < 2 && c.values["k"] == "1"; {
		if f := c.step(); f.Events == nil {
			if bookmarks++; f.Rev >= withheld {
				t.Fatalf("got %s while the change of revision %d was withheld", f.raw, withheld)
			}
		}
	}
}

// Watchers share a merged frame only if they may see the same.
func TestG13_MergedFramesFollowEachWatchersRights(t *testing.T) {
	memnet.Bubble(t, testG13_MergedFramesFollowEachWatchersRights)
}

func testG13_MergedFramesFollowEachWatchersRights(t *testing.T) {
	h, keys := newGuarded(t)
	h.setPolicy(keys, `{"roles":{"host":{"all":true},"guest":{"join":true,"receive":true,"read":["end","own/$user"]}}}`)
	s := h.sockets()
	host := s.join("r", keys.hello("host", "host"))
	copies := map[string]*localCopy{}
	for _, user := range []string{"ada", "bob", "cy"} {
		copies[user] = s.localCopy("r", keys.hello(user, "guest")+`,"interval_ms":10,"watch":[{}]`)
		copies[user].catchUp()
	}
	for n := range 30 {
		host.must(nil, "merge", fmt.Sprintf(`"set":{"own/ada":%d,"own/bob":%[1]d,"own/cy":%[1]d,"secret":1}`, n))
	}
	time.Sleep(50 * time.Millisecond) // a frame with a message for one user is never shared
	host.must(nil, "send", `"topic":"t","data":"for ada","to":{"users":["ada"]}`)
	host.must(nil, "put", `"key":"end","value":1`)
	for user, c := range copies {
		for c.values["end"] == "" {
			c.step()
		}
		want := map[string]string{"end": "1", "own/" + user: "29"}
		if !maps.Equal(c.values, want) || (len(c.messages) == 1) != (user == "ada") {
			t.Errorf("%s got %v and the messages %v, want %v", user, c.values, c.messages, want)
		}
	}
}

func TestPeerCount_replacesTheOtherPeers(t *testing.T) {
	memnet.Bubble(t, testPeerCount_replacesTheOtherPeers)
}

func testPeerCount_replacesTheOtherPeers(t *testing.T) {
	s := newSocketServer(t, unhurried())
	others := []*wsClient{s.join("r", "")}
	c := s.localCopy("r", `"peer_count":true,"watch":[{}]`)
	if count, snapshot := c.step(), c.step(); string(count.PeerCount) != "2" || len(snapshot.Snapshot.Peers) != 1 ||
		snapshot.Snapshot.Peers[0].Peer != c.hello.Peer {
		t.Fatalf("got %s and %s, want the count 2 and only its own peer", count.raw, snapshot.raw)
	}
	for range 20 {
		others = append(others, s.join("r", ""))
	}
	for string(c.step().PeerCount) != "22" {
	}
	for _, other := range others {
		other.must(nil, "leave", "")
	}
	for string(c.step().PeerCount) != "1" {
	}
	if c.frames > 0 {
		t.Errorf("got %d frames of events, want none", c.frames)
	}
	c.must(nil, "set_self", `"name":"Ada"`)
	if e := c.nextEvents().Events[0]; e.Peer == nil || e.Peer.Name != "Ada" {
		t.Errorf("got %+v, want the change of its own peer", e)
	}
}

func TestG13_ThePeerCountNeedsTheRightToSeePeers(t *testing.T) {
	memnet.Bubble(t, testG13_ThePeerCountNeedsTheRightToSeePeers)
}

func testG13_ThePeerCountNeedsTheRightToSeePeers(t *testing.T) {
	h, keys := newGuarded(t)
	h.setPolicy(keys, `{"roles":{"guest":{"join":true}}}`)
	c := h.sockets().localCopy("r", keys.hello("ada", "guest")+`,"peer_count":true`)
	if f := c.step(); string(f.PeerCount) != "null" {
		t.Errorf("got %s, want no count", f.raw)
	}
	h.setPolicy(keys, `{"roles":{"guest":{"join":true,"peers":true}}}`)
	for string(c.step().PeerCount) != "1" {
	}
}

func TestOwnLocks_leaveOutOtherOwners(t *testing.T) {
	memnet.Bubble(t, testOwnLocks_leaveOutOtherOwners)
}

func testOwnLocks_leaveOutOtherOwners(t *testing.T) {
	s := newSocketServer(t, unhurried())
	const shared = `"key":"door","mode":"shared"`
	s.join("r", "").must(nil, "acquire", shared)
	s.join("r", "").must(nil, "acquire", `"key":"other"`)
	c := s.localCopy("r", `"own_locks":true,"watch":[{}]`)
	if f := c.step(); len(f.Snapshot.Locks) > 0 {
		t.Errorf("got %s, want no locks", f.raw)
	}
	c.must(nil, "acquire", shared)
	s.join("r", "").must(nil, "acquire", shared)
	if c.catchUp(); !slices.Equal(c.locks, []string{"acquired " + c.hello.Peer}) {
		t.Errorf("got the events %v, want only its own grant", c.locks)
	}
	c.must(nil, "watch", `"watch":[{"types":["lock"]}]`)
	snapshot, _ := c.snapshot(c.id)
	if l := snapshot.Locks; len(l) != 1 || len(l[0].Holders) != 1 || l[0].Holders[0].Owner != c.hello.Peer {
		t.Errorf("got %+v, want one lock with itself as the only holder", l)
	}
}

func TestSocket_SpeaksTheSamplesOfLargeRooms(t *testing.T) {
	memnet.Bubble(t, testSocket_SpeaksTheSamplesOfLargeRooms)
}

func testSocket_SpeaksTheSamplesOfLargeRooms(t *testing.T) {
	s := newSocketServer(t, Config{})
	s.put(sampleRoom, "poll", `{"question":"`+strings.Repeat("x", 300)+`","votes":{}}`)
	s.put(sampleRoom, "vote/bob", `"soup"`)
	v := &conversation{c: s.dial(sampleRoom)}
	v.next(`"do":"hello","v":1,"client":"h1","watch":[{"keys":["poll"]}],"deltas":true,"interval_ms":250,` +
		`"peer_count":true,"own_locks":true`)
	v.hear() // the peer count
	v.hear() // the snapshot
	v.next(`"do":"patch","key":"poll","merge":{"votes":{"ada":"pizza"}}`)
	v.next(`"do":"tally","prefix":"vote/"`)
	v.next(`"do":"unwatch","watch":3`)
	compareSamples(t, "ws_large_room.json", v.samples)
}
