package fsm

import (
	"cmp"
	"math/big"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func drawOptions(t *rapid.T, kind OpKind) *ComputeOptions {
	has := func(name string) bool { return rapid.Bool().Draw(t, name) }
	if !kind.Computes() || kind == OpPatch || !has("options") {
		return nil
	}
	x := new(ComputeOptions)
	if has("initial") {
		x.Initial = []byte(drawJSON(t, 2))
	}
	if kind != OpUpdate && has("path") {
		x.Path = rapid.SliceOfN(rapid.SampledFrom([]string{"x", "y", "0"}), 1, 2).Draw(t, "fields")
	}
	if kind == OpAdd && has("min") {
		x.Min = []byte(rapid.SampledFrom(modelNumbers).Draw(t, "least"))
	}
	if kind == OpAdd && has("max") {
		x.Max = []byte(rapid.SampledFrom(modelNumbers).Draw(t, "most"))
	}
	if kind == OpAppend && has("max_length") {
		x.MaxLength = new(rapid.Uint64Range(0, 4).Draw(t, "length"))
	}
	return x
}

// naiveWithOptions is naiveCompute for an operation with options.
func naiveWithOptions(op Operation, old string, limit int) (string, Code) {
	x := *op.Options
	if old == "" && op.Kind == OpRemove && x.Initial != nil && naiveLacks(decodeNaive(string(x.Initial)), x.Path) {
		return "", ""
	}
	old = cmp.Or(old, string(x.Initial))
	if len(x.Path) > 0 {
		o, ok := decodeNaive(cmp.Or(old, "{}")).(object)
		if !ok {
			return "", CodeWrongType
		}
		name, field := x.Path[0], ""
		if i := o.get(name); i >= 0 {
			field = encodeNaive(o[i].value)
		}
		x.Initial, x.Path, op.Options = nil, x.Path[1:], &x
		field, no := naiveWithOptions(op, field, limit)
		if no != "" || field == "" {
			return old, no
		}
		return encodeNaive(o.with(name, decodeNaive(field))), ""
	}
	op.Options = nil
	value, no := naiveCompute(&op, old, limit)
	compare := func(bound []byte) int {
		a, _ := new(big.Rat).SetString(value)
		b, _ := new(big.Rat).SetString(string(bound))
		return a.Cmp(b)
	}
	if no == "" && (x.Min != nil && compare(x.Min) < 0 || x.Max != nil && compare(x.Max) > 0 ||
		x.MaxLength != nil && uint64(len(decodeNaive(value).([]any))) > *x.MaxLength) {
		return "", CodeConflict
	}
	return value, no
}

// naiveLacks reports whether a path leads to an object that lacks its next field.
func naiveLacks(value any, path []string) bool {
	o, ok := value.(object)
	if !ok || len(path) == 0 {
		return false
	}
	i := o.get(path[0])
	return i < 0 || naiveLacks(o[i].value, path[1:])
}

func TestComputeOptions_RemoveFromAMissingFieldCreatesNothing(t *testing.T) {
	for initial, want := range map[string]bool{`{}`: false, `{"a":{"c":[1]}}`: false, `{"a":{"b":[1]}}`: true} {
		w := newWorld(t)
		x := &ComputeOptions{Initial: []byte(initial), Path: []string{"a", "b"}}
		r := w.must(single("r", w.joined("r"), Operation{Kind: OpRemove, Key: "k", Value: []byte("[1]"), Options: x}))
		if got := r.Ops[0].Created; got != want {
			t.Errorf("initial %s: created is %v, want %v", initial, got, want)
		}
	}
}

func TestComputeOptions_BoundsAreExactAndInclusive(t *testing.T) {
	x := &ComputeOptions{Initial: []byte("0.1"), Min: []byte("-1e1"), Max: []byte("0.30")}
	runComputed(t, Operation{Kind: OpAdd, Options: x}, []computeCase{
		{"", "0.2", "0.3"},
		{"", "0.2000000000000000000001", "conflict bound"},
		{"-9", "-1", "-10"},
		{"-9", "-1.5", "conflict bound"},
		{"1", "-1", "0"},
		{"1", "0", "conflict bound"},
	})
	x = &ComputeOptions{Path: []string{"a", "b"}, MaxLength: new(uint64(2))}
	runComputed(t, Operation{Kind: OpAppend, Unique: true, Options: x}, []computeCase{
		{"", "[1]", `{"a":{"b":[1]}}`},
		{`{"\u0061":{"b":[1]},"c":1.0}`, "[1,2]", `{"\u0061":{"b":[1,2]},"c":1.0}`},
		{`{"a":{"b":[1,2]}}`, "[3]", "conflict bound"},
		{`{"a":[]}`, "[3]", "wrong_type array"},
		{"", strings.Repeat("[", 127) + strings.Repeat("]", 127), "limit_exceeded depth"},
	})
}

func TestComputeOptions_ARepeatHasItsOwnSumOfAField(t *testing.T) {
	w := newWorld(t)
	op := Operation{Kind: OpAdd, Key: "k", Value: []byte("1"), Options: &ComputeOptions{Path: []string{"n"}}}
	other := single("r", w.joined("r"), op)
	first := other
	first.Client, first.Request, first.Hello = "c", 5, 1
	w.must(first)
	w.must(other)
	if r := w.must(first); !r.Repeated || string(r.Ops[0].Value) != "1" {
		t.Errorf("got %+v, want the remembered sum 1", r)
	}
}

func TestComputeOptions_NeedTheirRulesAndTheRightToRead(t *testing.T) {
	w := newWorld(t)
	w.setPolicy("*", `{"roles":{"guest":{"join":true,"open":true,"write":"k"}}}`)
	guest := w.joinedAs("r", "ben", "guest")
	one := []byte("1")
	for _, x := range []ComputeOptions{{Min: one}, {Max: one}, {MaxLength: new(uint64)}, {Path: []string{"a"}}, {Initial: one}} {
		cmd := single("r", guest, Operation{Kind: OpAdd, Key: "k", Value: one, Options: &x})
		if got := code(w.one(cmd)); (got == CodeForbidden) != (x.Initial == nil) {
			t.Errorf("%+v without read: got %q", x, got)
		}
	}
}

func TestPatch_AbsentNeedsItsRules(t *testing.T) {
	op := Operation{Kind: OpPatch, Steps: true, Key: "k", Value: []byte(`[{"op":"absent","path":"/a"}]`)}
	for rules, want := range map[int]Code{FifthRules: CodeBadRequest, NewestRules: ""} {
		w := newWorldAt(t, rules)
		ada := w.joined("r")
		w.must(single("r", ada, putOp("k", "{}")))
		if got := code(w.one(single("r", ada, op))); got != want {
			t.Errorf("rules %d: got %q, want %q", rules, got, want)
		}
	}
}
