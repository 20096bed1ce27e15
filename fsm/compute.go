package fsm

import (
	"weak"

	"conclave/internal/jsontext"
)

// An operation that computes gets the stored value, nil if there is none, and returns the value to
// store. Both are JSON texts.

// maxDocumentDepth bounds the nesting of a computed value. The api has the same bound for requests,
// so no stored value is nested deeper.
const maxDocumentDepth = 128

// work is how many bytes a transaction may still split, compare or copy to compute values. One
// goroutine applies the commands of all rooms, and a short patch can ask for much work.
type work int

// minWork is the least work that a session allows a transaction.
const minWork = 4 << 20

// worksFor returns the work that a session allows a transaction: enough to compare everything that
// the session may hold, and to split its largest value many times.
func worksFor(lim *Limits) work { return work(max(minWork, 16*lim.ValueBytes) + lim.SessionBytes) }

// spend takes n bytes from the work that is left. It returns false if that is not enough.
func (w *work) spend(n int) bool {
	*w -= work(n)
	return *w >= 0
}

func (c *change) overWork() *Refusal {
	most := int(worksFor(&c.ses.Limits))
	return overLimit("work_bytes", most, most-int(c.work))
}

// compute runs an operation on the stored value. The refusals bad_request (malformed) and
// limit_exceeded (too large) are about the request, all others about the stored value.
func (c *change) compute(op *Operation, old []byte) ([]byte, *Refusal) {
	c.touched += itemsCost(op.Value)
	depth, ok := jsontext.Depth(op.Value)
	switch {
	case !ok:
		return nil, badRequest("value", "value is not JSON")
	case depth > maxDocumentDepth:
		return nil, overLimit("depth", maxDocumentDepth, depth)
	case !c.work.spend(len(old) + len(op.Value)):
		return nil, c.overWork()
	case op.Options != nil:
		return c.computeWithOptions(op, old, depth)
	}
	return verbs[op.Kind].compute(c, op, old)
}

// patchValue applies a JSON patch or a merge patch.
func (c *change) patchValue(op *Operation, old []byte) ([]byte, *Refusal) {
	if op.Steps {
		return c.patch(op, old)
	}
	m := merger{work: &c.work}
	value := m.merge(old, op.Value)
	switch {
	case m.over:
		return nil, c.overWork()
	case m.malformed:
		return nil, badRequest("merge", "merge has a member twice")
	}
	return value, nil
}

func wrongType(op *Operation, text []byte) *Refusal {
	return &Refusal{
		Code: CodeWrongType, Message: "the value is of another type",
		Details: Details{Store: op.Store, Key: op.Key, Type: jsontext.Type(text)},
	}
}

// updateValue appends an array to a stored array and sets the members of an object in a stored
// object. In all other cases it replaces the stored value.
func (*change) updateValue(op *Operation, old []byte) ([]byte, *Refusal) {
	kind := jsontext.Type(op.Value)
	if kind != "object" && kind != "array" || jsontext.Type(old) != kind {
		return op.Value, nil
	}
	if kind == "array" {
		return concatenate(op, old, op.Value)
	}
	add, ok := jsontext.SplitObject(op.Value)
	if !ok {
		return nil, badRequest("value", "value has a member twice")
	}
	given, named := jsontext.IndexOf(add), make([]bool, len(add))
	value, ok := jsontext.EditMembers(newObject(len(old)+len(op.Value)), old, &given, func(at int, _ []byte) []byte {
		named[at] = true
		return add[at].Value
	})
	if !ok {
		return nil, wrongType(op, old)
	}
	for i := range add {
		if !named[i] {
			value = jsontext.AppendMember(value, add[i].Quoted, add[i].Value)
		}
	}
	return append(value, '}'), nil
}

// newObject returns the opening brace of an object that will take about size bytes.
func newObject(size int) []byte { return append(make([]byte, 0, size), '{') }

// concatenate appends the items of an array to a stored array, which it does not split.
func concatenate(op *Operation, old, more []byte) ([]byte, *Refusal) {
	items, ok := jsontext.SplitArray(more)
	switch {
	case !ok:
		return nil, badRequest("value", "value is not an array")
	case len(old) < 2 || old[0] != '[' || old[len(old)-1] != ']':
		return nil, wrongType(op, old)
	case len(items) == 0:
		return old, nil
	case len(old) == 2:
		return jsontext.JoinArray(items), nil
	}
	tail := jsontext.JoinArray(items)
	value := append(make([]byte, 0, len(old)+len(tail)), old[:len(old)-1]...)
	value = append(value, ',')
	return append(value, tail[1:]...), nil
}

// appendItems appends items to an array; with Unique only those that the array does not have.
func (c *change) appendItems(op *Operation, old []byte) ([]byte, *Refusal) {
	if jsontext.Type(op.Value) != "array" {
		return nil, badRequest("values", "values must be an array")
	}
	if old == nil {
		old = []byte("[]")
	}
	if jsontext.Type(old) != "array" {
		return nil, wrongType(op, old)
	}
	if !op.Unique {
		return concatenate(op, old, op.Value)
	}
	x := c.itemsOf(op, old)
	if x == nil {
		return nil, wrongType(op, old)
	}
	return x.Add(op.Value), nil
}

// itemsOf returns the index of the array that a key has. It returns nil if the text is no array.
func (c *change) itemsOf(op *Operation, array []byte) *jsontext.ItemIndex {
	at := place(op.Store, op.Key)
	x := c.indices[at]
	if x == nil {
		x = c.newItemIndex(len(array))
		if c.indices == nil {
			c.indices = make(map[string]*jsontext.ItemIndex)
		}
		c.indices[at] = x
	}
	if !x.HasRead(array) {
		c.touched += storedItemsCost(array)
	}
	if !x.Read(array) {
		return nil
	}
	return x
}

// newItemIndex returns an empty index for an array of so many bytes. The index of a long list has twenty times its size,
// and allocating it costs more than the command is charged. So a command's first array reuses an earlier index, unless
// it is too small to pay for clearing that, or so large that smaller ones could not. The state refers to the index only
// weakly, because nobody is charged for its memory.
func (c *change) newItemIndex(size int) *jsontext.ItemIndex {
	if len(c.indices) > 0 || size < 4<<10 || size > 128<<10 {
		return new(jsontext.ItemIndex)
	}
	x := c.s.itemIndex.Value()
	if x == nil {
		x = new(jsontext.ItemIndex)
		c.s.itemIndex = weak.Make(x)
	}
	x.Reset()
	return x
}

// removeItems removes all items of an array that are equal to one of the given ones.
func (c *change) removeItems(op *Operation, old []byte) ([]byte, *Refusal) {
	if jsontext.Type(op.Value) != "array" {
		return nil, badRequest("values", "values must be an array")
	}
	if old == nil {
		return nil, nil
	}
	x := c.itemsOf(op, old)
	if x == nil {
		return nil, wrongType(op, old)
	}
	return x.Remove(op.Value), nil
}

// addNumber adds two numbers exactly; see decimal. Adding 0 does not change how the number is written.
func (*change) addNumber(op *Operation, old []byte) ([]byte, *Refusal) {
	by, no, ok := parseDecimal(op.Value)
	switch {
	case !ok:
		return nil, badRequest("by", "by must be a number")
	case no != nil:
		return nil, no
	case old == nil:
		old = []byte("0")
	}
	n, no, ok := parseDecimal(old)
	switch {
	case !ok:
		return nil, wrongType(op, old)
	case by.text == "":
		return old, nil
	case no != nil:
		return nil, no
	}
	if n, no = n.add(by); no != nil {
		return nil, no
	}
	return n.appendTo(nil), nil
}

// merger applies an RFC 7396 merge patch. Members keep their order, and new ones follow in the
// patch's order. Each level splits its part of the text again, which counts as work.
type merger struct {
	work            *work
	over, malformed bool // too much work, or the patch has a name twice: there is no result
}

func (m *merger) merge(target, patch []byte) []byte {
	if jsontext.Type(patch) != "object" {
		return patch
	}
	if !m.work.spend(len(target) + len(patch)) {
		m.over = true
		return nil
	}
	changes, ok := jsontext.SplitObject(patch)
	if !ok {
		m.malformed = true
		return nil
	}
	given, named := jsontext.IndexOf(changes), make([]bool, len(changes))
	// A target that is no object counts as an empty one.
	merged := newObject(len(target) + len(patch))
	merged, _ = jsontext.EditMembers(merged, target, &given, func(at int, value []byte) []byte {
		if named[at] = true; jsontext.Type(changes[at].Value) == "null" {
			return nil
		}
		return m.merge(value, changes[at].Value)
	})
	for i := range changes {
		if c := &changes[i]; !named[i] && jsontext.Type(c.Value) != "null" {
			merged = jsontext.AppendMember(merged, c.Quoted, m.merge(nil, c.Value))
		}
	}
	if m.over || m.malformed {
		return nil
	}
	return append(merged, '}')
}

// EqualJSON reports whether two values are equal for conditions, patches and lists without doubles.
func EqualJSON(a, b []byte) bool { return jsontext.Equal(a, b) }
