package fsm

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"conclave/internal/tier"
)

var mutations = flag.Int("mutations", 150, "how many requests TestG12_NoRequestIsTooMuchWork_NoRace tries beyond the known ones")

// workScores are what the search makes as large as it can, with their bounds.
var workScores = [...]struct {
	name string
	most int
}{
	{"steps for each byte of the request", 80_000},
	{"steps for each byte that is charged", 30},
	{"steps", 80_000_000},
}

// The test mutates legal requests in a session of the standard profile. For each verb and score it keeps the worst.
func TestG12_NoRequestIsTooMuchWork_NoRace(t *testing.T) {
	tier.Long(t)
	tier.Exhaustive(t)
	tier.NoRace(t)
	if stepCounters == nil {
		runCounted(t, fmt.Sprint("-mutations=", *mutations))
		return
	}
	var worst [verbCount][len(workScores)]struct {
		attempt
		score int
	}
	try := func(a attempt) (steps int) {
		scores := a.scores(t)
		for i, score := range scores {
			if w := &worst[a.verb][i]; score > w.score {
				w.attempt, w.score = a, score
			}
		}
		return scores[len(scores)-1]
	}
	for verb := range verbCount {
		list := shape{leaf: leafCount, items: 300, object: verb == verbUpdate || verb == verbMergePatch}
		try(attempt{verb: verb, stored: list, given: list, repeats: 1, steps: 3})
	}
	for _, known := range knownAttempts {
		if steps := try(known.attempt); steps > known.millions*1e6 {
			t.Fatalf("got %d steps, want at most %d million: %+v", steps, known.millions, known.attempt)
		}
	}
	random := rand.New(rand.NewPCG(1, uint64(*mutations)))
	for range *mutations {
		try(worst[random.IntN(verbCount)][random.IntN(len(workScores))].mutated(random))
	}
	for i, s := range workScores {
		for verb := range worst {
			w, report := worst[verb][i], t.Logf
			if w.score == 0 || w.score > s.most {
				report = t.Errorf
			}
			report("%d %s, of at most %d: %+v", w.score, s.name, s.most, w.attempt)
		}
	}
}

// knownAttempts are the worst that are known, or were so once, with the steps that they may take.
var knownAttempts = []struct {
	millions int
	attempt
}{
	{2, attempt{verb: verbUnique, stored: shape{items: 1}, given: shape{leaf: leafAlike, items: 2000}}},
	{4, attempt{verb: verbRemove, stored: shape{items: 1000}, given: shape{leaf: leafZeros, length: 500_000, items: 1}}},
	{6, attempt{verb: verbAdd, given: shape{leaf: leafDigits, length: 900_000}}},
	{6, attempt{verb: verbAdd, given: shape{leaf: leafExponent, length: 900_000}}},
	{1, attempt{verb: verbAdd, given: shape{leaf: leafExponent, length: 16}}},
	{1, attempt{verb: verbCondition, stored: shape{leaf: leafZeros, length: 60_000}, repeats: 127}},
	{25, attempt{verb: verbCopy, stored: shape{items: 30_000}, steps: 40}},
	{25, attempt{verb: verbStep, stored: shape{items: 30_000}, repeats: 40}},
	{30, attempt{verb: verbMergePatch, stored: shape{items: 30_000, depth: 100}, given: shape{depth: 100}}},
	{40, attempt{verb: verbMergePatch, given: shape{items: 30_000, object: true, depth: 100}}},
	{30, attempt{verb: verbUnique, between: verbUpdate + 1, stored: shape{leaf: leafObjects, items: 3000}, given: shape{items: 1}, repeats: 127}},
	{40, attempt{verb: verbRemove, stored: shape{items: 30_000}, given: shape{leaf: leafCount, items: 1 << 19}}},
	{12, attempt{verb: verbKeys, steps: 999, repeats: 9, lines: 60}},
}

// attempt describes a stored value and a transaction of a guest.
type attempt struct {
	verb          int
	stored, given shape
	repeats       int // further operations
	between       int // above 0: the verb of every second one, plus 1
	steps         int // further steps of a patch, or keys of a write
	lines         int // of the policy, with conditions that fail late
}

const (
	verbPut = iota
	verbUpdate
	verbUnique
	verbRemove
	verbAdd
	verbMergePatch
	verbStep
	verbTest
	verbCopy
	verbCondition
	verbKeys
	verbReplace
	verbPrefix
	verbLock
	verbCount
)

func (a attempt) mutated(random *rand.Rand) attempt {
	resize := func(n *int, most int) { *n = min(most, []int{0, *n / 2, *n*3/2 + 1, *n*8 + 1}[random.IntN(4)]) }
	s := []*shape{&a.stored, &a.given}[random.IntN(2)]
	changes := []func(){
		func() { a.verb = random.IntN(verbCount) },
		func() { a.between = random.IntN(verbCount + 1) },
		func() { resize(&a.repeats, MaxOperations-1) },
		func() { resize(&a.steps, maxPatchSteps-1) },
		func() { resize(&a.lines, 60) },
		func() { a.stored, a.given = *s, *s; s.reversed = !s.reversed },
		func() { s.leaf = random.IntN(leafKinds) },
		func() { resize(&s.length, 1<<20) },
		func() { resize(&s.items, 1<<19) },
		func() { resize(&s.depth, maxDocumentDepth-8) },
		func() { s.object = !s.object },
		func() { s.escaped = !s.escaped },
	}
	for range 1 + random.IntN(3) {
		changes[random.IntN(len(changes))]()
	}
	return a
}

// scores applies the transaction, and returns its workScores.
func (a attempt) scores(t *testing.T) [len(workScores)]int {
	w := newWorld(t)
	const late = `{"while":{"a":null,"b":null,"c":null,"d":null,"e":null,"f":null,"$user":null,"k":2}},`
	w.setPolicy("*", `{"roles":{"guest":{"join":true,"read":true,"lock":true,"write":[`+strings.Repeat(late, a.lines)+`"*"]}}}`)
	cmd := Command{Kind: CommandTxn, Room: "r", Caller: w.joinedAs("r", "ada", "guest"), Txn: &Txn{}}
	w.must(single("r", Caller{}, putOp("k", a.stored.text(standardLimits.ValueBytes-1000))))
	const request = MaxCommandBytes * 7 / 8 // of values
	given, named := a.given.text(request/(a.repeats+1)), 0
	for i := 0; i <= a.repeats; i++ {
		verb := a.verb
		if i%2 == 1 && a.between > 0 {
			verb = a.between - 1
		}
		if verb == verbCondition {
			cmd.Txn.If = append(cmd.Txn.If, Condition{Store: DefaultStore, Key: "k", If: If{Value: []byte(given)}})
			continue
		}
		op := a.operation(verb, given, request/(a.repeats+1))
		if named += len(op.Set); named <= MaxStoreKeys { // as package api demands
			cmd.Txn.Then = append(cmd.Txn.Then, op)
		}
	}
	if no := cmd.Check(); no != nil {
		t.Fatalf("%+v: %v", a, no)
	}
	entry := &LogEntry{V: FormatVersion, Batches: []Batch{{Node: "n1", Incarnation: 1, Seq: w.seq + 1, Commands: []Command{cmd}}}}
	var r Result
	steps := countWork(func() { r = w.s.Apply(w.index+1, w.term, entry).Batches[0].Results[0] })
	if code(r) == CodeInternal {
		t.Fatalf("%+v panics", a)
	}
	return [...]int{1 + steps/cmd.Size(), 1 + steps/(r.Cost+cmd.Size()/2), steps} // api charges half of the size
}

// operation returns an operation of about most bytes, or fewer.
func (a attempt) operation(verb int, given string, most int) Operation {
	op, inner := putOp("k", given), strings.Repeat("/a", a.stored.depth)
	patch := func(steps ...string) {
		each := strings.Join(steps, ",")
		n := min(a.steps/len(steps), max(0, most/len(each)-1))
		op.Kind, op.Steps, op.Value = OpPatch, true, []byte("["+strings.Repeat(each+",", n)+each+"]")
	}
	switch verb {
	case verbUpdate:
		op.Kind = OpUpdate
	case verbUnique:
		op.Kind, op.Unique = OpAppend, true
	case verbRemove:
		op.Kind = OpRemove
	case verbAdd:
		op.Kind = OpAdd
	case verbMergePatch:
		op.Kind = OpPatch
	case verbStep:
		patch(`{"op":"add","path":"` + inner + `/0","value":` + given + `}`)
	case verbTest:
		patch(`{"op":"test","path":"","value":` + given + `}`)
	case verbCopy:
		patch(`{"op":"copy","from":"","path":""}`, `{"op":"replace","path":"`+inner+`/0","value":0}`)
	case verbKeys, verbReplace:
		if op = (Operation{Kind: OpMerge, Store: DefaultStore}); verb == verbReplace {
			op.Kind = OpReplace
		}
		for i := range a.steps {
			op.Set = append(op.Set, KeyValue{fmt.Sprintf("%04d", i), []byte("1")})
		}
		op.Set = append(op.Set, KeyValue{"k", []byte(given)})
	case verbPrefix:
		op.Kind, op.Key, op.Value = OpDeletePrefix, "0", nil
	case verbLock:
		op.Kind, op.Value, op.Lock = OpAcquire, nil, &LockRequest{}
	}
	return op
}

// shape describes a value: one leaf or a list of them, within some objects.
type shape struct {
	leaf, length, items, depth int
	object, escaped, reversed  bool // the list is an object; its names have escapes; its order
}

const (
	leafDigit = iota
	leafCount
	leafZeros // equal to leafDigit
	leafDigits
	leafExponent
	leafText
	leafEscapes // equal to leafText
	leafAlike
	leafArrays
	leafObjects
	leafKinds
)

// text returns the value, with as many items as fit into about most bytes.
func (s shape) text(most int) string {
	text := s.item(0, most)
	if s.items > 0 {
		var items []string
		for i, left := 0, most; i < s.items; i++ {
			item := s.item(i, most)
			switch name := fmt.Sprint(i); {
			case s.object && s.escaped:
				item = `"\u003` + name + `":` + item
			case s.object:
				item = `"` + name + `":` + item
			}
			if left -= len(item) + 1; left < 0 && i > 0 {
				break
			}
			items = append(items, item)
		}
		if s.reversed {
			slices.Reverse(items)
		}
		if text = "[" + strings.Join(items, ",") + "]"; s.object {
			text = "{" + text[1:len(text)-1] + "}"
		}
	}
	return strings.Repeat(`{"a":`, s.depth) + text + strings.Repeat("}", s.depth)
}

func (s shape) item(i, most int) string {
	long := func(part string) string { return strings.Repeat(part, min(s.length, most/len(part))) }
	switch s.leaf {
	case leafCount:
		return fmt.Sprint(i)
	case leafZeros:
		return "1.0" + long("0")
	case leafDigits:
		return "0.7" + long("7")
	case leafExponent:
		return "1e9" + long("9")
	case leafText:
		return `"` + long("/") + `"`
	case leafEscapes:
		return `"` + long(`\/`) + `"`
	case leafAlike:
		parts := make([]string, 11)
		for bit := range parts {
			parts[bit] = []string{`0.1`, `"1"`}[i>>bit&1]
		}
		return "[" + strings.Join(parts, ",") + "]"
	case leafArrays:
		return "[[[]]]"
	case leafObjects:
		return `{"b":{},"a":{"":0}}`
	}
	return "1"
}
