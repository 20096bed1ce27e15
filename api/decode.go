package api

import (
	"slices"
	"strconv"
	"strings"

	"conclave/client/wire"
	"conclave/fsm/jsontext"
)

// maxNumber is above all revisions, versions, fences and durations: JavaScript represents integers exactly
// only below it.
const maxNumber = 1 << 53

// object is a JSON object of a request. Its methods take one member each and check its type; done refuses
// members that were not taken. The first error is kept for the whole request, so a handler takes all
// members and then checks once. A method returns the zero value for a member that is absent or wrong.
type object struct {
	path    string // where the object is in the request, with a dot: "then[2]."
	members []rawMember
	asked   []string // the members that its readers take, which an error about another one lists
	fault   *fault
}

type rawMember struct {
	name  []byte // unescaped
	raw   []byte // compact JSON
	taken bool
}

// fault is the first error of a request.
type fault struct{ err *wire.Error }

// maxDepth bounds how deeply arrays and objects of a request are nested, the request itself included. It
// limits the recursion here and in every replica.
const maxDepth = 128

// compactJSON checks a JSON text and drops its white space; what names it in errors. The result may alias data.
func compactJSON(data []byte, what string) ([]byte, *wire.Error) {
	text, err := jsontext.Compact(data, maxDepth)
	if err != nil {
		return nil, badRequest(what, "%v", err)
	}
	return text, nil
}

// parseObject parses a request that must be one JSON object; what names it in errors. The values that the
// object's methods return alias data, which must not change afterwards.
func parseObject(data []byte, what string) (*object, *wire.Error) {
	return new(objectSpace).parse(data, what)
}

// objectSpace has all the memory that most requests need to be parsed.
type objectSpace struct {
	object
	fault fault
	few   [6]rawMember
	names [12]string
}

// parse is like parseObject. The space must be empty.
func (s *objectSpace) parse(data []byte, what string) (*object, *wire.Error) {
	compact, err := compactJSON(data, what)
	if err != nil {
		return nil, err
	}
	if compact[0] != '{' {
		return nil, badRequest(what, "must be a JSON object")
	}
	s.object.fault, s.members, s.asked = &s.fault, s.few[:0], s.names[:0]
	s.parseMembers(compact)
	return &s.object, nil
}

// newObject is an object inside a request.
func newObject(raw []byte, path string, f *fault) *object {
	o := &object{path: path, fault: f, members: make([]rawMember, 0, 8), asked: make([]string, 0, 12)}
	o.parseMembers(raw)
	return o
}

// parseMembers splits a compact object into its members. It skips over the values, so each value is
// checked and copied once, however deeply it is nested.
func (o *object) parseMembers(raw []byte) {
	for i := 1; raw[i] != '}'; {
		start := i
		i = jsontext.End(raw, i)
		name, _ := jsontext.Unquote(raw[start:i])
		i++ // the colon
		start = i
		i = jsontext.End(raw, i)
		if len(o.members) == cap(o.members) { // append alone would copy a long list more often
			o.members = slices.Grow(o.members, len(o.members))
		}
		o.members = append(o.members, rawMember{name: name, raw: raw[start:i:i]})
		if raw[i] == ',' {
			i++
		}
	}
}

// refuse records an error of a member, unless there is an earlier one.
func (o *object) refuse(name, format string, args ...any) {
	if o.fault.err != nil {
		return
	}
	o.fault.err = badRequest(o.path+name, format, args...)
}

// atMost refuses a request that asks for more than a limit allows, unless there is an earlier error.
func (o *object) atMost(limit string, max, actual int) {
	if actual > max && o.fault.err == nil {
		o.fault.err = overLimit(limit, int64(max), int64(actual))
	}
}

// done returns the first error of the request. A member that was not taken is an error.
func (o *object) done() *wire.Error {
	for _, m := range o.members {
		if !m.taken {
			o.refuse(string(m.name), "unknown member; supported here: %s", strings.Join(o.asked, ", "))
		}
	}
	return o.fault.err
}

// ignored returns the names of members that were not taken, at most eight.
func (o *object) ignored() (names []string) {
	for _, m := range o.members {
		if !m.taken && len(names) < 8 {
			names = append(names, string(m.name))
		}
	}
	return names
}

// has reports whether a member is there. It does not take it.
func (o *object) has(name string) bool {
	for i := range o.members {
		if string(o.members[i].name) == name {
			return true
		}
	}
	return false
}

// count returns how many members an object has that is a member, without the one called except. It does not take it.
func (o *object) count(name, except string) (n int) {
	at := slices.IndexFunc(o.members, func(m rawMember) bool { return string(m.name) == name })
	if at < 0 || o.members[at].raw[0] != '{' {
		return 0
	}
	for raw, i := o.members[at].raw, 1; raw[i] != '}'; {
		start := i
		i = jsontext.End(raw, i)
		if name, _ := jsontext.Unquote(raw[start:i]); string(name) != except {
			n++
		}
		if i = jsontext.End(raw, i+1); raw[i] == ',' {
			i++
		}
	}
	return n
}

// raw takes a member of any type as compact JSON, nil if it is absent.
func (o *object) raw(name string) []byte {
	o.asked = append(o.asked, name)
	for i := range o.members {
		if string(o.members[i].name) == name {
			o.members[i].taken = true
			return o.members[i].raw
		}
	}
	return nil
}

// str takes a string.
func (o *object) str(name string) (s string, ok bool) {
	raw := o.raw(name)
	if raw == nil {
		return "", false
	}
	if s, ok = decodeString(raw); !ok {
		o.refuse(name, "must be a string of valid Unicode")
	}
	return s, ok
}

// decodeString decodes a JSON string. ok is false if raw is not a string, or holds half a surrogate pair.
func decodeString(raw []byte) (_ string, ok bool) {
	if raw[0] != '"' {
		return "", false
	}
	b, whole := jsontext.Unquote(raw)
	return string(b), whole
}

// bounded takes a string of at most max bytes.
func (o *object) bounded(name string, max int) string {
	s, _ := o.str(name)
	if len(s) > max {
		o.refuse(name, "must have at most %d bytes", max)
	}
	return s
}

// optional is bounded for a member whose absence differs from an empty string: then it returns nil.
func (o *object) optional(name string, max int) *string {
	s := o.bounded(name, max)
	if !o.has(name) {
		return nil
	}
	return &s
}

// number takes an integer from min to max.
func (o *object) number(name string, min, max int64) (n int64, ok bool) {
	raw := o.raw(name)
	if raw == nil {
		return 0, false
	}
	n, err := strconv.ParseInt(string(raw), 10, 64)
	if err != nil || n < min || n > max {
		o.refuse(name, "must be an integer from %d to %d", min, max)
		return 0, false
	}
	return n, true
}

// counter takes a revision, version, fence or request id, nil if it is absent.
func (o *object) counter(name string, min int64) *uint64 {
	n, ok := o.number(name, min, maxNumber-1)
	if !ok {
		return nil
	}
	u := uint64(n)
	return &u
}

// flag takes a boolean.
func (o *object) flag(name string) bool {
	switch raw := o.raw(name); {
	case raw == nil || string(raw) == "false":
		return false
	case string(raw) == "true":
		return true
	}
	o.refuse(name, "must be true or false")
	return false
}

// onlyTrue takes a member that can only be true.
func (o *object) onlyTrue(name string) bool {
	raw := o.raw(name)
	if raw != nil && string(raw) != "true" {
		o.refuse(name, "must be true, or left out")
	}
	return raw != nil
}

// object takes an object, nil if it is absent.
func (o *object) object(name string) *object {
	raw := o.raw(name)
	if raw == nil {
		return nil
	}
	if raw[0] != '{' {
		o.refuse(name, "must be an object")
		return nil
	}
	return newObject(raw, o.path+name+".", o.fault)
}

// array takes an array of at most max items, each as compact JSON.
func (o *object) array(name string, max int) (items [][]byte) {
	raw := o.raw(name)
	if raw == nil {
		return nil
	}
	if raw[0] != '[' {
		o.refuse(name, "must be an array")
		return nil
	}
	for i := 1; raw[i] != ']'; {
		start := i
		i = jsontext.End(raw, i)
		items = append(items, raw[start:i:i])
		if raw[i] == ',' {
			i++
		}
	}
	if len(items) > max {
		o.refuse(name, "must have at most %d items", max)
		return nil
	}
	return items
}

// texts takes an object of strings, nil if it is absent.
func (o *object) texts(name string) map[string]string {
	from := o.object(name)
	if from == nil {
		return nil
	}
	all := make(map[string]string, len(from.members))
	for i := range from.members {
		name := string(from.members[i].name)
		all[name], _ = from.str(name)
	}
	return all
}

// objects takes an array of objects.
func (o *object) objects(name string, max int) (items []*object) {
	for i, raw := range o.array(name, max) {
		at := name + "[" + strconv.Itoa(i) + "]"
		if raw[0] != '{' {
			o.refuse(at, "must be an object")
			return nil
		}
		items = append(items, newObject(raw, o.path+at+".", o.fault))
	}
	return items
}

// store takes the name of a store; "default" if it is absent.
func (o *object) store() string {
	s, ok := o.str("store")
	if !ok {
		return defaultStore
	}
	if wrong := badStore(s); wrong != "" {
		o.refuse("store", "%s", wrong)
	}
	return s
}

// key takes the name of a key, which is required.
func (o *object) key() string {
	s, _ := o.str("key")
	if wrong := badKey(s); wrong != "" {
		o.refuse("key", "%s", wrong)
	}
	return s
}
