package fsm

import (
	"bytes"
	"fmt"
	"runtime"
	"slices"
	"testing"

	"conclave/internal/tier"
)

func sequenceKey(client, number int) string {
	return fmt.Sprintf("~a-random-name-%012d~%d", client, number)
}

// inSequence gives a command the key with a number of a client's sequence.
func inSequence(cmd Command, client, number int) Command {
	cmd.Idem, cmd.Hash = sequenceKey(client, number), fmt.Appendf(nil, "%32d", number)
	return cmd
}

func openingAdd(room string, by Caller) Command {
	cmd := single(room, by, addOne(""))
	cmd.Open = &Open{Limits: standardLimits, Idle: 60_000}
	return cmd
}

func sealOf(by Caller, keys ...string) Command {
	return Command{Kind: CommandSeal, Caller: by, Seals: keys}
}

func TestIsSequenceKey(t *testing.T) {
	const name = "Aa0-_Aa0-_Aa0-_A"
	for key, want := range map[string]bool{
		"~" + name + "~1": true, "~" + name + name + name + name + "~18446744073709551615": true,
		name + "~1": false, "~" + name: false, "~" + name + "~0": false, "~" + name + "~01": false, "~" + name + "~+1": false,
		"~" + name[1:] + "~1": false, "~" + name + ".~1": false, "~" + name + "~1~1": false,
		"~" + name + name + name + name + "a~1": false, "~" + name + "~18446744073709551616": false,
	} {
		if got := IsSequenceKey(key); got != want {
			t.Errorf("%q: got %t", key, got)
		}
	}
}

func TestG9_ASequenceHasOneRecordForAllRooms(t *testing.T) {
	w, by := newWorld(t), backendOf("acme", "web")
	var sizes []int
	for n := range 50 {
		room := fmt.Sprint("room", n)
		write := inSequence(openingAdd(room, by), 0, 2*n+1)
		first := w.must(write)
		if r := w.must(write); !r.Repeated || r.Rev != first.Rev || string(r.Ops[0].Value) != "1" {
			t.Fatalf("the retry got %+v", r)
		}
		end := endRoom(room)
		end.Caller = by
		w.must(inSequence(end, 0, 2*n+2))
		if r := w.one(write); code(r) != CodeUnknownOutcome || w.s.rooms.len() > 0 {
			t.Fatalf("the late copy got %+v", r)
		}
		sizes = append(sizes, w.s.held.Bytes)
	}
	if slices.Max(sizes) > 600 || w.s.memories.len()+w.s.endings.order.len() > 0 {
		t.Errorf("the ended rooms count %v bytes", sizes)
	}
	if r := w.must(inSequence(openingAdd("a", backendOf("acme", "cron")), 0, 1)); r.Repeated {
		t.Error("another subject has got the response")
	}
}

func TestG9_ARecordKeepsARefusalThatCouldChange(t *testing.T) {
	w := newWorld(t)
	w.setPolicy("*", `{"roles":{"guest":{"write":[{"key":"*","while":{"n":1}}]}}}`)
	plain := inSequence(single("a", Caller{}, putOp("k", "1")), 0, 1)
	guest := inSequence(single("a", withToken("u", "guest"), putOp("k", "1")), 1, 1)
	first := w.one(plain)
	w.must(openFrom("", "a"))
	forbidden := w.one(guest)
	w.must(openingAdd("a", Caller{}))
	got := []Code{code(first), code(forbidden), code(w.one(plain)), code(w.one(guest)), code(w.one(inSequence(guest, 1, 2)))}
	if want := []Code{CodeNoSession, CodeForbidden, CodeNoSession, CodeForbidden, ""}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func waitOverHTTP(owner string) Command {
	cmd := acquireCommand("a", Caller{Owner: owner}, 60_000, 1000)
	cmd.Acquire.Node, cmd.Acquire.Incarnation, cmd.Acquire.Name = "n1", 1, owner
	return cmd
}

func TestG9_AWaitThatEndsLaterReplacesOnlyItsOwnResponse(t *testing.T) {
	w := worldWithRooms(t, "a")
	w.must(waitOverHTTP("holder"))
	patient, write := inSequence(waitOverHTTP("patient"), 0, 1), inSequence(openingAdd("b", Caller{}), 1, 2)
	w.must(patient)
	w.must(inSequence(waitOverHTTP("hasty"), 1, 1))
	first := w.must(write)
	w.now += 1000
	w.due()
	if r := w.one(patient); code(r) != CodeLockTimeout || !r.Repeated {
		t.Errorf("the repeated wait got %+v", r)
	}
	if r := w.one(write); code(r) != "" || r.Rev != first.Rev {
		t.Errorf("the repeated write got %+v", r)
	}
}

func TestG9_AGrantThatIsUndoneLeavesTheRecordOfItsWait(t *testing.T) {
	w := worldWithRooms(t, "a")
	fence := w.must(waitOverHTTP("holder")).Fence
	wait := inSequence(waitOverHTTP("next"), 0, 1)
	w.must(wait)
	release := Operation{Kind: OpRelease, Store: DefaultStore, Key: "k", Fence: fence}
	fails := putOp("other", "1")
	fails.If = &If{Exists: true}
	txn := txnOf("a", Txn{Then: []Operation{release, fails}})
	txn.Caller.Owner = "holder"
	if r := w.one(txn); code(r) != CodeConflict {
		t.Fatalf("got %+v", r)
	}
	if r := w.one(wait); r.Waiting != 1 {
		t.Errorf("the repeated wait got %+v", r)
	}
}

func TestRemembersKey_OnlyTheLastNumberOfASequence(t *testing.T) {
	w := newWorld(t)
	w.must(inSequence(openingAdd("a", Caller{}), 0, 2))
	for number, want := range map[int]bool{1: false, 2: true, 3: false} {
		if got := w.s.Publish().RemembersKey(new(inSequence(openingAdd("a", Caller{}), 0, number))); got != want {
			t.Errorf("number %d: got %t", number, got)
		}
	}
}

func TestG9_AKeyOfASequenceIsFoundWhereRules14HaveLeftIt(t *testing.T) {
	w := newWorldAt(t, FourteenthRules)
	one := inSequence(openingAdd("a", Caller{}), 0, 1)
	two := inSequence(txnOf("a", Txn{Then: []Operation{addOne(""), addOne("b")}}), 0, 2)
	w.must(openFrom("", "b"))
	revs := []uint64{w.must(one).Rev, w.must(two).Rev}
	if r := w.one(sealOf(Caller{}, sequenceKey(0, 3))); code(r) != CodeBadRequest || r.Refusal.Details.Reason != "rules" {
		t.Errorf("a seal got %+v", r)
	}
	w.rules = NewestRules
	w.must(inSequence(endRoom("a"), 0, 3))
	w.restart()
	w.now += rememberFor - 1
	if got := []uint64{w.must(one).Rev, w.must(two).Rev}; !slices.Equal(got, revs) || w.s.rooms.has("a") {
		t.Errorf("the copies got the revisions %v, want %v", got, revs)
	}
}

func TestG9_ABackupKeepsTheRecords(t *testing.T) {
	w, write := newWorld(t), inSequence(openingAdd("a", Caller{}), 0, 1)
	w.must(write)
	var backup bytes.Buffer
	if err := w.s.Publish().WriteBackup(&backup); err != nil {
		t.Fatal(err)
	}
	if !must(ReadBackup(&backup, Continuation{Cluster: "c2"})).RemembersKey(&write) {
		t.Error("the response is gone")
	}
}

func TestG11_ASealRefusesEarlierNumbers(t *testing.T) {
	w, by := newWorld(t), backendOf("acme", "web")
	write := func(client, number int) Code { return code(w.one(inSequence(openingAdd("a", by), client, number))) }
	write(0, 1)
	w.must(sealOf(backendOf("acme", "cron"), sequenceKey(2, 2)))
	seal := sealOf(by, sequenceKey(0, 3), sequenceKey(1, 2))
	w.must(seal)
	w.restart()
	got := []Code{write(0, 2), write(1, 1), write(2, 1), write(0, 4)}
	w.must(seal) // a late copy
	if want := []Code{CodeUnknownOutcome, CodeUnknownOutcome, "", ""}; !slices.Equal(got, want) || write(0, 4) != "" {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := w.valueIn("a", "n"); got != "3" {
		t.Errorf("%s writes were applied", got)
	}
	w.must(Command{Kind: CommandRevoke, Revoke: &Revoke{User: "web", For: 1000}})
	if r := w.one(seal); code(r) != CodeUnauthenticated {
		t.Errorf("a revoked user got %+v", r)
	}
}

func userOf(key, user string) Caller {
	return Caller{User: user, Address: key + "/" + user, Token: &Token{Role: "guest", Key: key}}
}

// These make ever new responses for a caller.
func newClient(by Caller) func(int) Command {
	return func(n int) Command { return inSequence(single("none", by, putOp("k", "1")), n, 1) }
}

func refusedJoin(by Caller) func(int) Command {
	return func(n int) Command {
		cmd := keyed(joinCommand(fmt.Sprint("full/", n)), fmt.Sprint(n))
		cmd.Caller = by
		return cmd
	}
}

func TestG12_NoSigningKeyFillsTheMemoryWithResponses(t *testing.T) {
	const most = 1 << 20
	w := limited(t, Totals{Bytes: most})
	w.setPolicy("*", `{"roles":{"guest":{"join":true}}}`)
	w.setPolicy("full/*", `{"limits":{"rooms":1},"roles":{"guest":{"join":true}}}`)
	w.must(openFrom("", "full/only"))
	for i := range 12 {
		guest, backend := userOf("acme", fmt.Sprint("u", i)), backendOf("acme", fmt.Sprint("b", i))
		for _, request := range []func(int) Command{refusedJoin(guest), newClient(guest), refusedJoin(backend), newClient(backend)} {
			w.fillMemory(request)
		}
	}
	if w.s.accounts.bytes > most*82/100 {
		t.Errorf("one key has taken %d bytes of %d", w.s.accounts.bytes, most)
	}
	join := inSequence(joinCommand("zeta"), 0, 1)
	join.Caller = userOf("zeta", "u0")
	w.must(join)
	w.must(inSequence(openingAdd("zeta", backendOf("zeta", "b0")), 0, 1))
}

func TestG12_ChosenKeysDoNotLockOutTheirSubjectsClients(t *testing.T) {
	for _, by := range []Caller{backendOf("acme", "web"), userOf("acme", "ada"), {Address: "10.0.0.1"}, {}} {
		w := limited(t, Totals{Bytes: 1 << 20})
		w.setPolicy("*", `{"limits":{"rooms":1},"roles":{"guest":{"join":true,"write":true}}}`)
		w.must(openFrom("", "a"))
		w.fillMemory(refusedJoin(by))
		w.must(inSequence(single("a", by, putOp("k", "1")), 0, 1))
	}
}

// The figures of docs/sizing.md.
func TestShares_CarryNoFewerKeysAndColdStartsThanRules14(t *testing.T) {
	by := backendOf("acme", "web")
	count := func(rules int, request func(Command, int) Command) int {
		w := newWorldAt(t, rules)
		w.must(Command{Kind: CommandLimits, Limits: &Totals{Bytes: 4 << 20}})
		w.must(openFrom("", "a"))
		return w.fillMemory(func(n int) Command { return request(single("a", by, putOp("k", "1")), n) })
	}
	chosen := func(cmd Command, n int) Command {
		cmd.Idem, cmd.Hash = fmt.Sprintf("%036d", n), make([]byte, 32)
		return cmd
	}
	oldKeys, oldStarts := count(FourteenthRules, chosen), count(FourteenthRules, func(cmd Command, n int) Command { return coldStart(cmd, by, n) })
	keys, starts := count(NewestRules, chosen), count(NewestRules, func(cmd Command, n int) Command { return inSequence(cmd, n, 1) })
	t.Logf("4 MiB carry %d chosen keys and %d cold starts, and under rules 14 %d and %d", keys, starts, oldKeys, oldStarts)
	if keys < oldKeys || starts < oldStarts {
		t.Error("a figure has fallen")
	}
}

func TestRecord_AFullShareRefusesOnlyGrowthBeyondItsReserve(t *testing.T) {
	w, by := limited(t, Totals{Bytes: 1 << 20}), backendOf("acme", "web")
	w.must(openFrom("", "a"))
	adds := func(client, number, count int) Result {
		cmd := txnOf("a", Txn{Then: slices.Repeat([]Operation{addOne("")}, count)})
		cmd.Caller = by
		return w.one(inSequence(cmd, client, number))
	}
	adds(-1, 1, 1)
	adds(-2, 1, 30)
	w.fillMemory(newClient(by))
	rev := w.s.rev
	if r := adds(-1, 2, 30); code(r) != CodeLimitExceeded || r.Refusal.Details.Reason != ReasonSequences || w.s.rev != rev {
		t.Errorf("a large response got %+v", r)
	}
	for _, r := range []Result{adds(-1, 3, 3), adds(-2, 2, 29)} {
		if r.Refusal != nil {
			t.Errorf("got %v", r.Refusal)
		}
	}
	if got := w.valueIn("a", "n"); got != "63" {
		t.Errorf("the sum is %s", got)
	}
	w.restart()
}

func TestFullestResponseShare_GrowsInProportionToOne(t *testing.T) {
	backend, guest := backendOf("acme", "web"), userOf("acme", "ada")
	inOneRoom := func(n int) Command { return keyed(single("a", guest, putOp("k", "1")), fmt.Sprintf("%08d", n)) }
	for want, request := range map[ResponseShare]func(int) Command{
		{Key: "acme", Subject: "web", Sequences: true}:              newClient(backend),
		{Key: "acme", Subject: "web"}:                               refusedJoin(backend),
		{Key: "acme", Subject: "ada", Users: true, Sequences: true}: newClient(guest),
		{Key: "acme", Subject: "ada", Users: true, Room: "a"}:       inOneRoom,
	} {
		w := limited(t, Totals{Bytes: 2 << 20})
		w.setPolicy("*", `{"limits":{"rooms":1},"roles":{"guest":{"write":true}}}`)
		w.must(openFrom("", "a"))
		var ratios []float64
		w.fillMemory(func(n int) Command {
			ratios = append(ratios, w.s.Publish().FullestResponseShare().Ratio)
			return request(n)
		})
		want.Ratio = 1
		if got, half := w.s.Publish().FullestResponseShare(), ratios[len(ratios)/2]; got != want || half < 0.45 || half > 0.55 {
			t.Errorf("got %+v, and halfway %.2f; want %+v", got, half, want)
		}
	}
}

func TestResponses_AreFreedWithinAMinuteByBoundedSteps(t *testing.T) {
	w, by := newWorld(t), backendOf("acme", "web")
	open := openFrom("", "a")
	open.Open.Idle = 86_400_000
	w.must(open)
	w.must(keyed(single("a", by, putOp("k", "1")), "early"))
	empty := w.s.held.Bytes - w.s.accounts.bytes
	w.now += 3 * 60_000
	for n := range 5 {
		var writes []Command
		for i := range 500 {
			put := single("a", by, putOp("k", "1"))
			writes = append(writes, keyed(put, fmt.Sprint(n, ".", i)), inSequence(put, 500*n+i, 1))
		}
		w.do(writes...)
	}
	w.now += 1000
	w.must(inSequence(single("a", by, putOp("k", "1")), 0, 2)) // its first check is too early
	kept := func() [2]int {
		return [2]int{w.s.Publish().Session("a").remembered.idems.len(), w.s.sequences.records.len()}
	}
	for end := w.now + rememberFor + 60_000; w.now < end; w.now += 1000 {
		before := kept()
		w.due()
		if after := kept(); before[0]-after[0] > maxFreed || before[1]-after[1] > maxFreed {
			t.Fatalf("one step has freed from %v to %v", before, after)
		}
	}
	if kept() != [2]int{} || w.s.held.Bytes != empty || w.s.accounts.shares.len() > 0 {
		t.Errorf("%v responses are left, with %d bytes", kept(), w.s.held.Bytes-empty)
	}
}

func TestG11_NoWriteOfABatchOvertakesOneThatIsNotRemembered(t *testing.T) {
	w, by := limited(t, Totals{Bytes: 1 << 20}), backendOf("acme", "web")
	write := func(room string, pipeline uint64, client, number int) Command {
		cmd := inSequence(openingAdd(room, by), client, number)
		cmd.Pipeline = pipeline
		return cmd
	}
	for client := -5; client < 0; client++ {
		w.must(write("a", 0, client, 1))
	}
	w.fillMemory(newClient(by))
	both := write("b", 7, -2, 2)
	both.Txn = &Txn{Then: []Operation{addOne(""), addOne("a")}}
	results, _ := w.do(
		write("a", 7, -6, 1), write("a", 7, -1, 2), write("c", 7, -3, 2), both, write("b", 7, -4, 2), write("a", 8, -5, 2),
	)
	var got []Code
	for _, r := range results {
		got = append(got, code(r))
	}
	if want := []Code{CodeLimitExceeded, CodeUnavailable, "", CodeUnavailable, CodeUnavailable, ""}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRecords_HeapFollowsCountedBytes_NoRace(t *testing.T) {
	tier.NoRace(t)
	const clients = 4000
	for name, cmd := range map[string]Command{
		"a put": single("a", backendOf("k1", "app"), putOp("k", "1")), "a refusal": single("b", backendOf("k1", "app"), putOp("k", "1")),
	} {
		before := heapBytes()
		w := worldWithRooms(t, "a")
		for i := range clients {
			w.one(inSequence(cmd, i, 1))
			w.log = nil
		}
		live, counted := (int(heapBytes())-int(before))/clients, w.s.held.Bytes/clients
		if t.Logf("the record of %s takes %d bytes, and counts %d", name, live, counted); live > counted*16/10 || live < counted*8/10 {
			t.Error("that is outside the range of docs/sizing.md")
		}
		runtime.KeepAlive(w)
	}
}

func TestG9_ALateAcquireOfRules14DoesNotTurnItsSequenceBack(t *testing.T) {
	w := newWorldAt(t, FourteenthRules)
	w.must(openFrom("", "a"))
	acquire, write := inSequence(waitOverHTTP("holder"), 0, 1), inSequence(openingAdd("a", Caller{}), 0, 2)
	w.must(acquire)
	w.rules = NewestRules
	w.must(write)
	w.one(acquire)
	if r := w.must(write); !r.Repeated || w.valueIn("a", "n") != "1" {
		t.Errorf("the retry was applied again: %+v", r)
	}
}

// Otherwise a batch of new clients would need a round trip for each refusal.
func TestBatch_EveryWriteWithoutMemoryIsToldSo(t *testing.T) {
	w, by := limited(t, Totals{Bytes: 1 << 20}), backendOf("acme", "web")
	w.must(openFrom("", "a"))
	chosenKey := func(n int) Command { return keyed(single("a", by, putOp("k", "1")), fmt.Sprint(n)) }
	w.fillMemory(chosenKey)
	w.fillMemory(newClient(by))
	batch := []Command{inSequence(openingAdd("a", by), -1, 1), inSequence(openingAdd("a", by), -2, 1), chosenKey(-1)}
	for i := range batch {
		batch[i].Pipeline = 7
	}
	results, _ := w.do(batch...)
	for i, r := range results {
		if code(r) != CodeLimitExceeded {
			t.Errorf("write %d got %v", i, r.Refusal)
		}
	}
}
