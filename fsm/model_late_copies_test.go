package fsm

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"conclave/internal/tier"
)

// sentRequest is a request with the response that its first copy got.
type sentRequest struct {
	cmd      Command
	response Result
	at       int64
	kept     bool // the rules of that time have promised to remember it
	sequence int  // 0 unless a record has its response
	number   int
}

// lateCopies is a history in which copies of requests arrive at any time.
type lateCopies struct {
	*world
	sent []sentRequest
	seen map[string]int
	last map[int]int // the last number of each sequence that has a record
}

// TestG9_LateCopies_NoRace sends requests again while sessions start and end, across snapshots and across the start of
// rules 14 and 15. No copy of a remembered request may change anything, and each must get the response that G9 promises.
func TestG9_LateCopies_NoRace(t *testing.T) {
	tier.NoRace(t)
	seen := map[string]int{}
	for i := range 10 {
		t.Run(fmt.Sprint(i), rapid.MakeCheck(func(t *rapid.T) {
			rules := pick(&generator{t: t}, "rules", []int{ThirteenthRules, FourteenthRules, NewestRules})
			h := &lateCopies{world: newWorldAt(t, rules), seen: seen, last: map[int]int{}}
			t.Repeat(map[string]func(*rapid.T){
				"request": h.request, "another request": h.request, "copy": h.copy, "another copy": h.copy,
				"restart": func(*rapid.T) { h.restart() },
				"time":    func(t *rapid.T) { h.now += rapid.Int64Range(0, 120_000).Draw(t, "ms"); h.due() },
				"upgrade": func(*rapid.T) { h.upgrade() },
				"seal":    h.seal,
			})
			h.expireAll()
		}))
	}
	for _, what := range []string{
		"without a session", "of an ended session", "of rules 13", "not_holder", "forgotten",
		"in a record", "below a record", "of a sequence under rules 14", "sealed",
	} {
		if seen[what] < 3 && !t.Failed() {
			t.Errorf("the histories have a copy %q only %d times", what, seen[what])
		}
	}
}

func (h *lateCopies) request(t *rapid.T) {
	g := &generator{t: t}
	room, other := "a", "b"
	if g.n("room", 1) == 1 {
		room, other = other, room
	}
	closed := []Condition{{Store: DefaultStore, Key: "n", If: If{Exists: true}}}
	bounded := Operation{Kind: OpAdd, Store: DefaultStore, Key: "n", Value: []byte("-1"), If: &closed[0].If}
	cmd := pick(g, "request", []Command{
		txnOf(room, Txn{Then: []Operation{addOne("")}}),
		txnOf(room, Txn{Then: []Operation{bounded}}),
		txnOf(room, Txn{If: closed, Then: []Operation{addOne("")}}),
		txnOf(room, Txn{Then: []Operation{addOne(""), addOne(other)}}),
		acquireCommand(room, Caller{Owner: fmt.Sprint("o", h.seq)}, 3000, 0),
		{Kind: CommandEnd, Room: room},
	})
	multiRoom := cmd.Txn.WritesOtherRooms()
	if cmd.Kind != CommandEnd && g.n("opens", 3) > 0 && (!multiRoom || h.rules > ThirteenthRules) {
		cmd.Open = &Open{Limits: standardLimits, Idle: 60_000}
	}
	cmd.Idem, cmd.Hash = fmt.Sprintf("a-random-name-of-a-client.%016d", h.seq), fmt.Append(nil, h.seq)
	sequence, number := 0, int(h.seq)+1
	switch g.n("key", 3) {
	case 0:
		cmd.Idem = fmt.Sprint("chosen", h.seq)
	case 1, 2:
		sequence = 1 + g.n("sequence", 2)
		cmd.Idem = sequenceKey(sequence, number)
	}
	r := h.one(cmd)
	if h.rules < sequencesHaveRecords {
		sequence = 0
	}
	h.last[sequence] = number
	kept := multiRoom || r.Session != "" || h.rules > ThirteenthRules && cmd.Open != nil || sequence != 0
	if kept {
		outlives := multiRoom || h.rules > ThirteenthRules || cmd.Kind == CommandEnd
		h.sent = append(h.sent, sentRequest{cmd, r, h.now, outlives, sequence, number})
	}
}

// seal gives up a write that has not arrived yet.
func (h *lateCopies) seal(t *rapid.T) {
	if h.rules < sequencesHaveRecords {
		return
	}
	sequence, number := 1+rapid.IntRange(0, 2).Draw(t, "sequence"), int(h.seq)+1
	write := inSequence(openingAdd("a", Caller{}), sequence, number)
	h.must(sealOf(Caller{}, sequenceKey(sequence, number+1)))
	h.do() // so that the next request has a higher number
	h.last[sequence] = number + 1
	h.sent = append(h.sent, sentRequest{cmd: write, at: h.now, kept: true, sequence: sequence, number: number})
	h.seen["sealed"]++
}

// upgrade begins the next rules. Rules 14 also keep what the live sessions have remembered.
func (h *lateCopies) upgrade() {
	for i := range h.sent {
		if x := &h.sent[i]; !x.kept && h.isLive(x) {
			x.kept = true
			h.seen["of rules 13"]++
		}
	}
	h.rules = min(h.rules+1, NewestRules)
	h.propose(&LogEntry{})
}

func (h *lateCopies) isLive(x *sentRequest) bool {
	s := h.s.Publish().Session(x.cmd.Room)
	return s != nil && s.ID == x.response.Session
}

func (h *lateCopies) copy(t *rapid.T) {
	if len(h.sent) == 0 {
		return
	}
	x := &h.sent[rapid.IntRange(0, len(h.sent)-1).Draw(t, "which")]
	if x.at+rememberFor <= h.now || !x.kept && !h.isLive(x) {
		return
	}
	ended, rev := x.response.Session != "" && !h.isLive(x), h.s.rev
	r := h.one(x.cmd)
	want := code(x.response)
	inSequence := IsSequenceKey(x.cmd.Idem) && h.rules >= sequencesHaveRecords
	if inSequence {
		h.seen[map[bool]string{true: "in a record", false: "of a sequence under rules 14"}[x.sequence != 0]]++
	}
	switch acquire := x.cmd.Acquire; {
	case x.sequence != 0 && x.number < h.last[x.sequence]:
		want = CodeUnknownOutcome
		h.seen["below a record"]++
	case acquire != nil && (ended || want == "" && h.s.Publish().Session(x.cmd.Room).Lock(acquire.Store, acquire.Key).
		HolderWith(x.response.Fence) == nil):
		want = CodeNotHolder
		h.seen["not_holder"]++
	case ended && x.cmd.hasChosenKey() && !inSequence && x.cmd.Kind != CommandEnd:
		want = CodeUnknownOutcome
		h.seen["forgotten"]++
	case r.Session != x.response.Session || r.Applied != x.response.Applied || !r.Repeated ||
		acquire == nil && r.Rev != x.response.Rev:
		t.Fatalf("the copy got %+v, and the request %+v", r, x.response)
	case ended:
		h.seen["of an ended session"]++
	case r.Session == "" && !x.cmd.Txn.WritesOtherRooms():
		h.seen["without a session"]++
	}
	if code(r) != want || h.s.rev != rev {
		t.Fatalf("the copy of %+v got %+v at revision %d, want %q at %d", x.cmd, r, h.s.rev, want, rev)
	}
}

// expireAll checks that nothing stays, or stays counted, once all rooms have been idle for long enough.
func (h *lateCopies) expireAll() {
	for range 5 {
		h.now += rememberFor
		h.due()
	}
	if s := h.s; s.held != (Totals{}) || s.memories.len()+s.callers.len()+s.accounts.shares.len()+s.sequences.checks.len() > 0 {
		h.t.Fatalf("in the end, the cluster counts %+v in %d memories", s.held, s.memories.len())
	}
}
