package fsm

import (
	"slices"
	"strconv"
	"strings"

	"conclave/internal/jsontext"
)

// JSON patches are implemented here, because evanphx/json-patch compares numbers as text, deviates from the RFC in
// other cases, and does not bound its work. Upgrading a library could also make replicas diverge.

// maxPatchSteps bounds the operations of one JSON patch.
const maxPatchSteps = 1000

// step is one operation of a JSON patch (RFC 6902).
type step struct {
	op         string
	path, from []string // reference tokens (RFC 6901), decoded
	value      []byte
}

// patch applies a JSON patch, all of it or nothing. It checks the size and the depth of the document after
// every step, so that no sequence of copies can make it too large. A failed test or a missing location is a
// conflict. A location inside a value that is neither an array nor an object is refused with wrong_type.
func (c *change) patch(op *Operation, old []byte) ([]byte, *Refusal) {
	steps, no := parseSteps(op.Value, c.has(patchesTestAbsence))
	if no != nil {
		return nil, no
	}
	d := &document{c: c, op: op}
	if old != nil {
		d.root = &part{text: old, size: len(old)}
	}
	for i := range steps {
		if no := d.apply(&steps[i]); no != nil {
			return nil, no
		}
		if lim := c.ses.Limits.ValueBytes; d.root.size > lim {
			return nil, overLimit("value_bytes", lim, d.root.size)
		}
	}
	if d.root == nil {
		return nil, d.conflict("path")
	}
	return d.root.appendTo(make([]byte, 0, d.root.size)), nil
}

// parseSteps checks the form of all steps before any is applied. It ignores members that RFC 6902 does not
// name, as the RFC requires.
func parseSteps(text []byte, withAbsent bool) ([]step, *Refusal) {
	list, ok := jsontext.SplitArray(text)
	if !ok {
		return nil, badRequest("ops", "ops must be an array")
	}
	if len(list) > maxPatchSteps {
		return nil, overLimit("patch_operations", maxPatchSteps, len(list))
	}
	steps := make([]step, len(list))
	for i, item := range list {
		members, ok := jsontext.SplitObject(item)
		wrong := "must be an object"
		if ok {
			wrong = steps[i].parse(members, withAbsent)
		}
		if wrong != "" {
			return nil, badRequest("ops", "operation "+strconv.Itoa(i)+" of ops: "+wrong)
		}
	}
	return steps, nil
}

// parse takes the members of an operation. It returns what is wrong with them, "" if nothing is.
func (s *step) parse(members []jsontext.Member, withAbsent bool) string {
	var hasPath, hasFrom bool
	for _, m := range members {
		switch m.Name {
		case "op":
			s.op, _ = jsontext.String(m.Value)
		case "path":
			s.path, hasPath = parsePointer(m.Value)
		case "from":
			s.from, hasFrom = parsePointer(m.Value)
		case "value":
			s.value = m.Value
		}
	}
	switch s.op {
	case "add", "replace", "test":
		if s.value == nil {
			return "value is missing"
		}
	case "remove":
		if hasPath && len(s.path) == 0 {
			return "the whole value cannot be removed; delete the entry"
		}
	case "copy", "move":
		if !hasFrom {
			return `from must be a JSON pointer, like "/a/b"`
		}
		if s.op == "move" && len(s.path) > len(s.from) && slices.Equal(s.from, s.path[:len(s.from)]) {
			return "a value cannot be moved into itself"
		}
	default:
		if s.op != "absent" || !withAbsent {
			return "op must be add, remove, replace, move, copy or test"
		}
		if hasPath && len(s.path) == 0 {
			return "absent needs the path of a field"
		}
	}
	if !hasPath {
		return `path must be a JSON pointer, like "/a/b"`
	}
	return ""
}

// parsePointer decodes a JSON pointer into its tokens. The pointer to the whole document has none.
func parsePointer(text []byte) ([]string, bool) {
	s, ok := jsontext.String(text)
	switch {
	case !ok || s != "" && s[0] != '/':
		return nil, false
	case s == "":
		return nil, true
	}
	tokens := strings.Split(s[1:], "/")
	for i, token := range tokens {
		if !strings.Contains(token, "~") {
			continue
		}
		rest := strings.ReplaceAll(strings.ReplaceAll(token, "~0", ""), "~1", "")
		if strings.Contains(rest, "~") {
			return nil, false
		}
		tokens[i] = strings.ReplaceAll(strings.ReplaceAll(token, "~1", "/"), "~0", "~")
	}
	return tokens, true
}

// document is a value while a patch is applied to it.
type document struct {
	c    *change
	op   *Operation
	root *part // nil while the entry is absent
}

func (d *document) apply(s *step) *Refusal {
	switch s.op {
	case "add":
		return d.add(s.path, s.value)
	case "remove":
		_, no := d.remove(s.path)
		return no
	case "replace":
		if _, no := d.find(s.path); no != nil {
			return no
		}
		if len(s.path) > 0 {
			return d.set(s.path, s.value)
		}
		return d.add(s.path, s.value)
	case "test":
		return d.test(s)
	case "absent":
		return d.absent(s.path)
	}
	from, no := d.find(s.from)
	switch {
	case no != nil:
		return no
	case s.op != "move":
	case slices.Equal(s.from, s.path):
		return nil
	default:
		if _, no := d.remove(s.from); no != nil {
			return no
		}
	}
	if !d.c.work.spend(from.size) {
		return d.c.overWork()
	}
	return d.add(s.path, from.appendTo(make([]byte, 0, from.size)))
}

// test compares like a condition: numbers by value, the members of objects in any order.
func (d *document) test(s *step) *Refusal {
	p, no := d.find(s.path)
	if no != nil {
		return no
	}
	if !d.c.work.spend(2*p.size + 2*len(s.value)) { // comparing parses both
		return d.c.overWork()
	}
	if !EqualJSON(p.appendTo(nil), s.value) {
		return d.conflict("test")
	}
	return nil
}

// absent tests that an object exists and lacks a field, which RFC 6902 cannot express.
func (d *document) absent(path []string) *Refusal {
	chain, _, found, no := d.parent(path)
	if no == nil && (found || chain[len(chain)-1].kind != '{') {
		return d.conflict("test")
	}
	return no
}

// find returns the part at a location.
func (d *document) find(path []string) (*part, *Refusal) {
	chain, no := d.walk(path)
	if no != nil {
		return nil, no
	}
	return chain[len(chain)-1], nil
}

// walk returns the parts from the whole document to the one at a location.
func (d *document) walk(path []string) ([]*part, *Refusal) {
	if d.root == nil {
		return nil, d.conflict("path")
	}
	chain := make([]*part, 1, min(len(path), maxDocumentDepth)+1)
	chain[0] = d.root
	for i, token := range path {
		p := chain[i]
		if no := d.open(p); no != nil {
			return nil, no
		}
		at, ok := p.index(token)
		if !ok || at == len(p.parts) {
			return nil, d.conflict("path")
		}
		chain = append(chain, p.child(at))
	}
	return chain, nil
}

// open splits a part into its items or members, so that they can be found and changed. It does so only once.
func (d *document) open(p *part) *Refusal {
	if !d.c.work.spend(16 + len(p.parts)) { // for the search, or for moving the parts that follow
		return d.c.overWork()
	}
	if p.kind != 0 {
		return nil
	}
	if !d.c.work.spend(p.size) {
		return d.c.overWork()
	}
	if !p.split() {
		return wrongType(d.op, p.text)
	}
	return nil
}

// parent opens the part that holds a location. It returns the parts down to it and the index of the location
// in it; ok is as for part.index.
func (d *document) parent(path []string) (chain []*part, at int, ok bool, no *Refusal) {
	chain, no = d.walk(path[:len(path)-1])
	if no != nil {
		return nil, 0, false, no
	}
	p := chain[len(chain)-1]
	if no := d.open(p); no != nil {
		return nil, 0, false, no
	}
	at, ok = p.index(path[len(path)-1])
	return chain, at, ok, nil
}

// add sets a location as RFC 6902 section 4.1 says: it replaces a member of an object, and inserts an item
// into an array.
func (d *document) add(path []string, text []byte) *Refusal {
	value := &part{text: text, size: len(text)}
	depth, _ := jsontext.Depth(text)
	switch {
	case !d.c.work.spend(len(text)):
		return d.c.overWork()
	case depth+len(path) > maxDocumentDepth:
		return overLimit("depth", maxDocumentDepth, depth+len(path))
	case len(path) == 0:
		d.root = value
		return nil
	}
	chain, at, ok, no := d.parent(path)
	if no != nil {
		return no
	}
	p := chain[len(chain)-1]
	switch {
	case p.kind == '[' && !ok:
		return d.conflict("path")
	case p.kind == '{' && ok:
		return d.set(path, text)
	case p.kind == '{':
		name := path[len(path)-1]
		at, value.name, value.quoted = len(p.parts), name, jsontext.QuoteName(name)
	}
	resize(chain, value.width()+comma(p))
	p.parts = slices.Insert(p.parts, at, p.adopt(value))
	return nil
}

// set replaces the value at a location that exists.
func (d *document) set(path []string, text []byte) *Refusal {
	if depth, _ := jsontext.Depth(text); depth+len(path) > maxDocumentDepth {
		return overLimit("depth", maxDocumentDepth, depth+len(path))
	}
	chain, at, _, no := d.parent(path)
	if no != nil {
		return no
	}
	p := chain[len(chain)-1]
	old := p.child(at)
	resize(chain, len(text)-old.size)
	*old = part{text: text, size: len(text), name: old.name, quoted: old.quoted}
	return nil
}

// remove removes the part at a location and returns it.
func (d *document) remove(path []string) (*part, *Refusal) {
	if len(path) == 0 {
		return nil, badRequest("ops", "the whole value cannot be taken away")
	}
	chain, at, ok, no := d.parent(path)
	if no != nil {
		return nil, no
	}
	p := chain[len(chain)-1]
	if !ok || at == len(p.parts) {
		return nil, d.conflict("path")
	}
	old := p.child(at)
	p.made[p.parts[at].made-1] = nil
	p.parts = slices.Delete(p.parts, at, at+1)
	resize(chain, -(old.width() + comma(p)))
	return old, nil
}

// comma returns 1 if a part that comes or goes brings a comma with it: the container has others.
func comma(p *part) int { return min(len(p.parts), 1) }

// resize adds a number of bytes to the size of a part and of all parts around it.
func resize(chain []*part, by int) {
	for _, p := range chain {
		p.size += by
	}
}

// conflict refuses a patch whose test failed (reason "test") or whose location is missing ("path"). The caller
// adds the details of the entry.
func (d *document) conflict(reason string) *Refusal {
	return &Refusal{
		Code: CodeConflict, Message: "the value is not as the patch expects", Details: Details{Reason: reason},
	}
}
