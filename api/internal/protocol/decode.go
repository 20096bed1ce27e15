package protocol

import (
	"slices"
	"strconv"
	"strings"

	"conclave/client/wire"
	"conclave/fsm"
	"conclave/internal/jsontext"
)

// MaxNumber is above all revisions, versions, fences and durations: JavaScript represents integers exactly
// only below it.
const MaxNumber = 1 << 53

// Object is a JSON object of a request. Its methods take one member each and check its type; done refuses
// members that were not taken. The first error is kept for the whole request, so a handler takes all
// members and then checks once. A method returns the zero value for a member that is absent or wrong.
type Object struct {
	Path    string // where the object is in the request, with a dot: "then[2]."
	Members []rawMember
	Asked   []string // the members that its readers take, which an error about another one lists
	Fault   *Fault
}

type rawMember struct {
	Name  []byte // unescaped
	Raw   []byte // compact JSON
	taken bool
}

// Fault is the first error of a request.
type Fault struct{ Err *wire.Error }

// maxDepth bounds how deeply arrays and objects of a request are nested, the request itself included. It
// limits the recursion here and in every replica.
const maxDepth = 128

// CompactJSON checks a JSON text and drops its white space; what names it in errors. The result may alias data.
func CompactJSON(data []byte, what string) ([]byte, *wire.Error) {
	text, err := jsontext.Compact(data, maxDepth)
	if err != nil {
		return nil, BadRequest(what, "%v", err)
	}
	return text, nil
}

// ParseObject parses a request that must be one JSON object; what names it in errors. The values that the
// object's methods return alias data, which must not change afterwards.
func ParseObject(data []byte, what string) (*Object, *wire.Error) {
	return new(ObjectSpace).Parse(data, what)
}

// ObjectSpace has all the memory that most requests need to be parsed.
type ObjectSpace struct {
	Object
	fault Fault
	few   [6]rawMember
	names [12]string
}

// Parse is like ParseObject. The space must be empty.
func (s *ObjectSpace) Parse(data []byte, what string) (*Object, *wire.Error) {
	compact, err := CompactJSON(data, what)
	if err != nil {
		return nil, err
	}
	if compact[0] != '{' {
		return nil, BadRequest(what, "must be a JSON object")
	}
	s.Fault, s.Members, s.Asked = &s.fault, s.few[:0], s.names[:0]
	s.parseMembers(compact)
	if s.fault.Err != nil {
		return nil, s.fault.Err
	}
	return &s.Object, nil
}

// newObject is an object inside a request.
func newObject(raw []byte, path string, f *Fault) *Object {
	o := &Object{Path: path, Fault: f, Members: make([]rawMember, 0, 8), Asked: make([]string, 0, 12)}
	o.parseMembers(raw)
	return o
}

// parseMembers splits a compact object into its members. It skips over the values, so each value is
// checked and copied once, however deeply it is nested. It stops when there are more than any request may have.
func (o *Object) parseMembers(raw []byte) {
	for name, value := range parts(raw) {
		if len(o.Members) == cap(o.Members) { // append alone would copy a long list more often
			o.Members = slices.Grow(o.Members, len(o.Members))
		}
		o.Members = append(o.Members, rawMember{Name: name, Raw: value})
		if len(o.Members) > fsm.MaxStoreKeys {
			o.Refuse(string(o.Members[0].Name), "is one of too many keys; at most %d are allowed", fsm.MaxStoreKeys)
			return
		}
	}
}

// Refuse records an error of a member, unless there is an earlier one.
func (o *Object) Refuse(name, format string, args ...any) {
	if o.Fault.Err != nil {
		return
	}
	o.Fault.Err = BadRequest(o.Path+name, format, args...)
}

// AtMost refuses a request that asks for more than a limit allows, unless there is an earlier error.
func (o *Object) AtMost(limit string, max, actual int) {
	if actual > max && o.Fault.Err == nil {
		o.Fault.Err = OverLimit(limit, int64(max), int64(actual))
	}
}

// Done returns the first error of the request. A member that was not taken is an error.
func (o *Object) Done() *wire.Error {
	for _, m := range o.Members {
		if !m.taken {
			o.Refuse(string(m.Name), "unknown member; supported here: %s", strings.Join(o.Asked, ", "))
		}
	}
	return o.Fault.Err
}

// Ignored returns the names of members that were not taken, at most eight.
func (o *Object) Ignored() (names []string) {
	for _, m := range o.Members {
		if !m.taken && len(names) < 8 {
			names = append(names, string(m.Name))
		}
	}
	return names
}

// Has reports whether a member is there. It does not take it.
func (o *Object) Has(name string) bool {
	for i := range o.Members {
		if string(o.Members[i].Name) == name {
			return true
		}
	}
	return false
}

// Count returns how many members an object has that is a member, without the one called except. It does not take it.
func (o *Object) Count(name, except string) (n int) {
	at := slices.IndexFunc(o.Members, func(m rawMember) bool { return string(m.Name) == name })
	if at < 0 || o.Members[at].Raw[0] != '{' {
		return 0
	}
	for name := range parts(o.Members[at].Raw) {
		if string(name) != except {
			n++
		}
	}
	return n
}

// Raw takes a member of any type as compact JSON, nil if it is absent.
func (o *Object) Raw(name string) []byte {
	o.Asked = append(o.Asked, name)
	for i := range o.Members {
		if string(o.Members[i].Name) == name {
			o.Members[i].taken = true
			return o.Members[i].Raw
		}
	}
	return nil
}

// Str takes a string.
func (o *Object) Str(name string) (s string, ok bool) {
	raw := o.Raw(name)
	if raw == nil {
		return "", false
	}
	if s, ok = DecodeString(raw); !ok {
		o.Refuse(name, "must be a string of valid Unicode")
	}
	return s, ok
}

// DecodeString decodes a JSON string. ok is false if raw is not a string, or holds half a surrogate pair.
func DecodeString(raw []byte) (_ string, ok bool) {
	if raw[0] != '"' {
		return "", false
	}
	b, whole := jsontext.Unquote(raw)
	return string(b), whole
}

// Bounded takes a string of at most max bytes.
func (o *Object) Bounded(name string, max int) string {
	s, _ := o.Str(name)
	if len(s) > max {
		o.Refuse(name, "must have at most %d bytes", max)
	}
	return s
}

// Optional is bounded for a member whose absence differs from an empty string: then it returns nil.
func (o *Object) Optional(name string, max int) *string {
	s := o.Bounded(name, max)
	if !o.Has(name) {
		return nil
	}
	return &s
}

// Number takes an integer from min to max.
func (o *Object) Number(name string, min, max int64) (n int64, ok bool) {
	raw := o.Raw(name)
	if raw == nil {
		return 0, false
	}
	n, err := strconv.ParseInt(string(raw), 10, 64)
	if err != nil || n < min || n > max {
		o.Refuse(name, "must be an integer from %d to %d", min, max)
		return 0, false
	}
	return n, true
}

// Counter takes a revision, version, fence or request id, nil if it is absent.
func (o *Object) Counter(name string, min int64) *uint64 {
	n, ok := o.Number(name, min, MaxNumber-1)
	if !ok {
		return nil
	}
	u := uint64(n)
	return &u
}

// Flag takes a boolean.
func (o *Object) Flag(name string) bool {
	switch raw := o.Raw(name); {
	case raw == nil || string(raw) == "false":
		return false
	case string(raw) == "true":
		return true
	}
	o.Refuse(name, "must be true or false")
	return false
}

// onlyTrue takes a member that can only be true.
func (o *Object) onlyTrue(name string) bool {
	raw := o.Raw(name)
	if raw != nil && string(raw) != "true" {
		o.Refuse(name, "must be true, or left out")
	}
	return raw != nil
}

// Object takes an object, nil if it is absent.
func (o *Object) Object(name string) *Object {
	raw := o.Raw(name)
	if raw == nil {
		return nil
	}
	if raw[0] != '{' {
		o.Refuse(name, "must be an object")
		return nil
	}
	return newObject(raw, o.Path+name+".", o.Fault)
}

// Array takes an array of at most max items, each as compact JSON.
func (o *Object) Array(name string, max int) (items [][]byte) {
	raw := o.Raw(name)
	if raw == nil {
		return nil
	}
	if raw[0] != '[' {
		o.Refuse(name, "must be an array")
		return nil
	}
	for _, item := range parts(raw) {
		if len(items) == max {
			o.Refuse(name, "must have at most %d items", max)
			return nil
		}
		items = append(items, item)
	}
	return items
}

// Texts takes an object of strings, nil if it is absent.
func (o *Object) Texts(name string) map[string]string {
	from := o.Object(name)
	if from == nil {
		return nil
	}
	all := make(map[string]string, len(from.Members))
	for i := range from.Members {
		name := string(from.Members[i].Name)
		all[name], _ = from.Str(name)
	}
	return all
}

// objects takes an array of objects.
func (o *Object) objects(name string, max int) (items []*Object) {
	for i, raw := range o.Array(name, max) {
		at := name + "[" + strconv.Itoa(i) + "]"
		if raw[0] != '{' {
			o.Refuse(at, "must be an object")
			return nil
		}
		items = append(items, newObject(raw, o.Path+at+".", o.Fault))
	}
	return items
}

// Store takes the name of a store; "default" if it is absent.
func (o *Object) Store() string {
	s, ok := o.Str("store")
	if !ok {
		return DefaultStore
	}
	if wrong := BadStore(s); wrong != "" {
		o.Refuse("store", "%s", wrong)
	}
	return s
}

// Key takes the name of a key, which is required.
func (o *Object) Key() string {
	s, _ := o.Str("key")
	if wrong := BadKey(s); wrong != "" {
		o.Refuse("key", "%s", wrong)
	}
	return s
}
