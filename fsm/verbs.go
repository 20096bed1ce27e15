package fsm

import "iter"

// Verb describes a kind of operation. A verb that computes a value is declared by its row in the table and nowhere
// else: its form, rights, cost and request, and the shape of its result, all follow from there.
type Verb struct {
	Kind OpKind
	Name string // in the protocol

	// For verbs that compute: the field of a request that has the operand, and the JSON type that the operand must have
	// ("" for any). Operand is "" if the request has a form of its own.
	Operand, OperandType string

	// compute returns the value to store. old is the stored one, nil if there is none. Both are JSON texts.
	compute func(c *change, op *Operation, old []byte) ([]byte, *Refusal)
	// passes is how often compute reads the stored value and the operand: see Session.Cost.
	passes int
}

// verbs has a row for each OpKind, at its number.
var verbs = [...]Verb{
	OpGet:          {Name: "get"},
	OpPut:          {Name: "put"},
	OpDelete:       {Name: "delete"},
	OpAcquire:      {Name: "acquire"},
	OpRelease:      {Name: "release"},
	OpUpdate:       {Name: "update", Operand: "value", compute: (*change).updateValue, passes: 1},
	OpAppend:       {Name: "append", Operand: "values", OperandType: "array", compute: (*change).appendItems, passes: 1},
	OpRemove:       {Name: "remove", Operand: "values", OperandType: "array", compute: (*change).removeItems, passes: 1},
	OpAdd:          {Name: "add", Operand: "by", OperandType: "number", compute: (*change).addNumber, passes: 1},
	OpPatch:        {Name: "patch", compute: (*change).patchValue, passes: 2},
	OpMerge:        {Name: "merge"},
	OpReplace:      {Name: "replace"},
	OpDeletePrefix: {Name: "delete"},
	OpSend:         {Name: "send"},

	OpDeleteMessage: {Name: "delete_message"},
}

// Name returns the verb of an operation in the protocol.
func (kind OpKind) Name() string { return verbs[kind].Name }

// Computes reports whether an operation computes the value that it stores from the stored one.
func (kind OpKind) Computes() bool { return int(kind) < len(verbs) && verbs[kind].passes > 0 }

// Stores reports whether an operation stores one entry.
func (kind OpKind) Stores() bool { return kind == OpPut || kind.Computes() }

// ComputingVerbs yields the verbs that compute a value.
func ComputingVerbs() iter.Seq[Verb] {
	return func(yield func(Verb) bool) {
		for kind, verb := range verbs {
			if verb.Kind = OpKind(kind); verb.Kind.Computes() && !yield(verb) {
				return
			}
		}
	}
}
