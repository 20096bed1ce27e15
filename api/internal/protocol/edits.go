package protocol

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
	"strings"

	"conclave/fsm"
)

// The members of the verbs that compute a new value from the present one, and of those that change several keys of a
// store. Only their form is checked here. The state machine computes the result, which depends on the state.

// computing has the verbs that compute, by name.
var computing = func() map[string]fsm.Verb {
	all := map[string]fsm.Verb{}
	for verb := range fsm.ComputingVerbs() {
		all[verb.Name] = verb
	}
	return all
}()

// computation takes the operand of a verb that computes, from a field of the request, and its options.
func (o *Object) computation(verb *fsm.Verb, field string, op *fsm.Operation) {
	switch op.Kind = verb.Kind; {
	case verb.Kind == fsm.OpPatch:
		o.patch(op)
	case verb.OperandType == "array":
		op.Value = o.items(field)
	case verb.OperandType == "number":
		op.Value = o.numberText(field)
	default:
		op.Value = o.required(field)
	}
	op.Unique = verb.Kind == fsm.OpAppend && o.Flag("unique")
	if verb.Kind != fsm.OpPatch {
		op.Options = o.computeOptions(verb.Kind)
	}
}

// computeOptions takes the initial value, the path and the bounds, as far as the verb has them. It returns nil if there
// are none.
func (o *Object) computeOptions(kind fsm.OpKind) *fsm.ComputeOptions {
	x := fsm.ComputeOptions{Initial: o.Raw("initial")}
	if kind != fsm.OpUpdate {
		for _, raw := range o.Array("path", fsm.MaxPath) {
			field, ok := DecodeString(raw)
			if !ok {
				o.Refuse("path", "must be an array of field names")
			}
			x.Path = append(x.Path, field)
		}
	}
	if kind == fsm.OpAppend {
		x.MaxLength = o.Counter("max_length", 0)
	}
	if kind == fsm.OpAdd {
		x.Min, x.Max = o.asNumber("min", o.Raw("min")), o.asNumber("max", o.Raw("max"))
	}
	if x.Initial == nil && x.Path == nil && x.MaxLength == nil && x.Min == nil && x.Max == nil {
		return nil
	}
	return new(x)
}

func (o *Object) patch(op *fsm.Operation) {
	if o.Has("merge") == o.Has("ops") {
		o.Refuse("merge", "send either merge or ops")
	}
	if op.Steps = o.Has("ops"); op.Steps {
		op.Value = o.items("ops")
	} else {
		op.Value = o.Raw("merge")
	}
}

// KeyPatch takes a body whose one operand is named after its verb.
func (o *Object) KeyPatch(op *fsm.Operation) {
	var names []string
	for verb := range fsm.ComputingVerbs() {
		switch {
		case verb.Operand == "":
		case o.Has(verb.Name):
			o.computation(&verb, verb.Name, op)
			return
		default:
			names = append(names, verb.Name)
		}
	}
	o.Refuse("body", "must have one of the members %s", strings.Join(names, ", "))
}

// items takes an array, which is required, as JSON.
func (o *Object) items(name string) []byte {
	raw := o.required(name)
	if raw != nil && raw[0] != '[' {
		o.Refuse(name, "must be an array")
	}
	return raw
}

// numberText takes a number, which is required, with all its digits.
func (o *Object) numberText(name string) []byte { return o.asNumber(name, o.required(name)) }

// asNumber refuses a field that is there and is no number.
func (o *Object) asNumber(name string, raw []byte) []byte {
	if raw != nil && raw[0] != '-' && (raw[0] < '0' || raw[0] > '9') {
		o.Refuse(name, "must be a number")
	}
	return raw
}

// StoreEdit takes the members of merge and replace.
func (o *Object) StoreEdit(do string, op *fsm.Operation) {
	op.Fences = o.fences()
	if do == "replace" {
		op.Kind, op.Set = fsm.OpReplace, o.entries("data")
		if !o.Has("data") {
			o.Refuse("data", "is missing")
		}
		return
	}
	op.Kind, op.Set, op.Delete = fsm.OpMerge, o.entries("set"), o.keys("delete")
	op.AsPut = o.Flag("as_put")
	if !o.Has("set") && !o.Has("delete") {
		o.Refuse("set", "is missing; send set, delete or both")
	}
	for _, key := range op.Delete {
		of := func(kv fsm.KeyValue, key string) int { return cmp.Compare(kv.Key, key) }
		if _, both := slices.BinarySearchFunc(op.Set, key, of); both {
			o.Refuse("delete", "%q is also in set; a key can be in one of them only", key)
		}
	}
}

// deletePrefix takes the members of a delete of all keys with a prefix. The empty prefix means all keys.
func (o *Object) deletePrefix(op *fsm.Operation) {
	op.Kind, op.Fences = fsm.OpDeletePrefix, o.fences()
	op.Key = o.prefix()
}

// prefix takes the beginning of keys.
func (o *Object) prefix() string {
	prefix, _ := o.Str("prefix")
	if !ValidPattern(prefix + "*") {
		o.Refuse("prefix", `must have at most %d bytes, without "*" and control characters`, MaxKeyBytes)
	}
	return prefix
}

// entries takes an object of keys and their values.
func (o *Object) entries(name string) []fsm.KeyValue {
	if keys := o.Object(name); keys != nil {
		return keys.AsEntries()
	}
	return nil
}

// AsEntries takes all members as keys with their values, in the order that the state machine needs.
func (o *Object) AsEntries() (set []fsm.KeyValue) {
	set = slices.Grow(set, len(o.Members))
	for _, m := range o.asKeys() {
		set = append(set, fsm.KeyValue{Key: string(m.Name), Value: m.Raw})
	}
	return set
}

// fences takes the fences of locked keys: {key: fence}.
func (o *Object) fences() []fsm.KeyFence {
	if keys := o.Object("fences"); keys != nil {
		return keys.AsFences()
	}
	return nil
}

func (o *Object) AsFences() (fences []fsm.KeyFence) {
	for _, m := range o.asKeys() {
		n, err := strconv.ParseUint(string(m.Raw), 10, 64)
		if err != nil || n == 0 || n >= MaxNumber {
			o.Refuse(string(m.Name), "must be an integer from 1 to %d", MaxNumber-1)
		}
		fences = append(fences, fsm.KeyFence{Key: string(m.Name), Fence: n})
	}
	return fences
}

// asKeys takes all members of an object whose members are keys, and sorts them.
func (o *Object) asKeys() []rawMember {
	for i := range o.Members {
		m := &o.Members[i]
		m.taken = true
		if wrong := BadKey(string(m.Name)); wrong != "" {
			o.Refuse(string(m.Name), "the name of a key %s", wrong)
		}
	}
	slices.SortFunc(o.Members, func(a, b rawMember) int { return bytes.Compare(a.Name, b.Name) })
	return o.Members
}

// keys takes an array of keys, sorts them and drops duplicates.
func (o *Object) keys(name string) (keys []string) {
	for _, raw := range o.Array(name, fsm.MaxStoreKeys) {
		key, _ := DecodeString(raw)
		if wrong := BadKey(key); wrong != "" {
			o.Refuse(name, "the name of a key %s", wrong)
		}
		keys = append(keys, key)
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}
