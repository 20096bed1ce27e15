package fsm

import (
	"cmp"

	"conclave/internal/jsontext"
)

// MaxPath is the most field names in ComputeOptions.Path.
const MaxPath = 16

// ComputeOptions say where an operation computes, what it starts from, and which results it accepts.
type ComputeOptions struct {
	Initial []byte   `cbor:"1,keyasint,omitempty"` // compact JSON: what an absent entry counts as
	Path    []string `cbor:"2,keyasint,omitempty"` // fields of nested objects; missing ones are created

	// Inclusive bounds of the result: JSON numbers for OpAdd, and a number of items for OpAppend.
	Min       []byte  `cbor:"3,keyasint,omitempty"`
	Max       []byte  `cbor:"4,keyasint,omitempty"`
	MaxLength *uint64 `cbor:"5,keyasint,omitempty"`
}

// reads reports whether the outcome reveals something about the stored value. A path does, because wrong_type shows
// that a field exists. x may be nil.
func (x *ComputeOptions) reads() bool {
	return x != nil && (len(x.Path) > 0 || x.Min != nil || x.Max != nil || x.MaxLength != nil)
}

func (x *ComputeOptions) hasInitial() bool { return x != nil && x.Initial != nil }

// size bounds the bytes that the options take in a log entry.
func (x *ComputeOptions) size() int {
	if x == nil {
		return 0
	}
	const heads = 40
	return heads + len(x.Initial) + listSize(x.Path) + len(x.Min) + len(x.Max)
}

// passes returns how many more times the options make an operation read the value.
func (x *ComputeOptions) passes() int {
	if x == nil {
		return 0
	}
	return 1 + 2*len(x.Path)
}

// computeWithOptions is compute for an operation that has Options. depth is that of its operand.
func (c *change) computeWithOptions(op *Operation, old []byte, depth int) ([]byte, *Refusal) {
	x := op.Options
	if op.Kind == OpPatch || len(x.Path) > MaxPath {
		return nil, badRequest("path", "the options do not fit the operation")
	}
	depth += len(x.Path)
	fromInitial := old == nil && x.Initial != nil
	if fromInitial {
		own, ok := jsontext.Depth(x.Initial)
		if !ok {
			return nil, badRequest("initial", "initial is not JSON")
		}
		old, depth = x.Initial, max(depth, own)
	}
	switch {
	case depth > maxDocumentDepth:
		return nil, overLimit("depth", maxDocumentDepth, depth)
	case !c.work.spend(x.passes() * (len(old) + len(op.Value) + x.size())):
		return nil, c.overWork()
	}
	value, no := c.computeAt(op, old, x.Path)
	if value == nil && no == nil && !fromInitial {
		return old, nil
	}
	return value, no
}

// computeAt runs an operation on a field of old, and returns old with the result. nil stands for an absent value.
// It returns nil if OpRemove finds no such field.
func (c *change) computeAt(op *Operation, old []byte, path []string) ([]byte, *Refusal) {
	if len(path) == 0 {
		value, no := verbs[op.Kind].compute(c, op, old)
		if no == nil {
			no = op.Options.checkBounds(value)
		}
		return value, no
	}
	object := old
	if old == nil {
		object = []byte("{}")
	}
	if jsontext.Type(object) != "object" {
		return nil, wrongType(op, old)
	}
	var before []byte
	at, found := findField(object, path[0])
	if found {
		before = at.Of(object)
	}
	field, no := c.computeAt(op, before, path[1:])
	if no != nil || field == nil {
		return nil, no
	}
	value := make([]byte, 0, len(object)-len(before)+len(field)+len(path[0])+len(`,"":`))
	if found {
		return append(append(append(value, object[:at.From]...), field...), object[at.To:]...), nil
	}
	value = append(value, object[:len(object)-1]...)
	return append(jsontext.AppendMember(value, jsontext.QuoteName(path[0]), field), '}'), nil
}

// findField returns where an object has the value of a field.
func findField(object []byte, field string) (at jsontext.Span, found bool) {
	jsontext.EachPart(object, func(name, value jsontext.Span, escaped bool) {
		if found {
			return
		}
		text := object[name.From+1 : name.To-1]
		if escaped {
			text, _ = jsontext.Unquote(name.Of(object))
		}
		at, found = value, string(text) == field
	})
	return at, found
}

// addsToField reports whether the result of an operation is a part of the entry's value.
func (op *Operation) addsToField() bool {
	return op.Kind == OpAdd && op.Options != nil && len(op.Options.Path) > 0
}

// result returns what the caller gets of the value that an operation has computed: the sum, or else all of it.
func (op *Operation) result(value []byte) []byte {
	if !op.addsToField() {
		return value
	}
	for _, field := range op.Options.Path {
		at, _ := findField(value, field)
		value = at.Of(value)
	}
	return append([]byte(nil), value...) // sums are remembered, and must not keep the whole value alive
}

// checkBounds refuses a result that is beyond a bound. opCompute adds the details of the entry.
func (x *ComputeOptions) checkBounds(result []byte) *Refusal {
	if x.MaxLength != nil {
		var items uint64
		jsontext.EachPart(result, func(_, _ jsontext.Span, _ bool) { items++ })
		if items > *x.MaxLength {
			return beyondBound("the list would be longer than max_length")
		}
	}
	return cmp.Or(checkSum(result, x.Min, -1, "the sum would be less than min"),
		checkSum(result, x.Max, +1, "the sum would be greater than max"))
}

// checkSum refuses a sum that is on this side of a bound, if there is one.
func checkSum(sum, bound []byte, side int, message string) *Refusal {
	if bound == nil {
		return nil
	}
	a, badSum, isSum := parseDecimal(sum)
	b, badBound, isBound := parseDecimal(bound)
	switch {
	case !isSum || !isBound:
		return badRequest("min", "min and max must be numbers, and are only for add")
	case badSum != nil || badBound != nil:
		return cmp.Or(badSum, badBound)
	case a.compare(b) == side:
		return beyondBound(message)
	}
	return nil
}

const reasonBound = "bound"

func beyondBound(message string) *Refusal {
	return &Refusal{Code: CodeConflict, Message: message, Details: Details{Reason: reasonBound}}
}
