package access

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
)

// maxFields limits the fields of one object, so that a set of them is a uint64.
const maxFields = 64

// objectRule lists the fields of an object. They are numbered in the order of their names, so that a refusal does not
// depend on the order in which the policy was written.
type objectRule struct {
	names    []string
	rules    []*valueRule
	required uint64 // has a bit for each field that is not optional
}

// NestedValue returns the first rule that needs the feature "nested_values", or "" if there is none. Older releases
// refuse such a policy.
func (p *Policy) NestedValue() (line string) {
	if p == nil {
		return ""
	}
	return p.nestedValue
}

// isNested reports whether the constraint, which may be nil, has a word of the feature "nested_values".
func (r *valueRule) isNested() bool {
	return r != nil && (r.nullable || r.kind == typeObject || r.kind == typeList)
}

// parseFields reads what follows "fields".
func parseFields(at string, n node) (*objectRule, error) {
	if n.token != json.Delim('{') {
		return nil, errorAt(at, "want an object with a constraint for each field, such as {text: {max_length: 280}}")
	}
	if len(n.members) > maxFields {
		return nil, errorAt(at, "%d fields, more than %d", len(n.members), maxFields)
	}
	byName := map[string]*valueRule{}
	for _, m := range n.members {
		rule, err := parsePart(join(at, m.name), m.value)
		if err != nil {
			return nil, err
		}
		byName[m.name] = rule
	}
	o := &objectRule{names: slices.Sorted(maps.Keys(byName))}
	for i, name := range o.names {
		o.rules = append(o.rules, byName[name])
		o.required |= 1 << i
	}
	return o, nil
}

// parsePart reads the constraint of a field, or that of a list's items.
func parsePart(at string, n node) (*valueRule, error) {
	if _, opens := n.token.(json.Delim); opens && len(n.members)+len(n.items) == 0 {
		return nil, errorAt(at, "is empty; {max_bytes: 500} allows any value of that size")
	}
	return parseValue(at, n)
}

// parseOptional reads what follows "optional". The receiver is nil if the constraint has no fields.
func (o *objectRule) parseOptional(at string, n node) error {
	if o == nil || n.token != json.Delim('[') {
		return errorAt(at, "want a list of names beside fields, as in {fields: {tags: …}, optional: [tags]}")
	}
	for i, item := range n.items {
		name, isText := item.token.(string)
		index, found := slices.BinarySearch(o.names, name)
		if !isText || !found {
			return errorAt(fmt.Sprintf("%s[%d]", at, i), "want the name of one of the fields")
		}
		o.required &^= 1 << index
	}
	return nil
}

// setNestedKind refuses a constraint whose words contradict each other, and notes the type that they imply.
func (r *valueRule) setNestedKind(at string) error {
	kind := ""
	if r.items != nil || r.maxItems > 0 {
		kind = typeList
	}
	if r.object != nil {
		if kind != "" {
			return errorAt(at, "an object has fields, and a list has items; for a list of objects, put fields into items")
		}
		kind = typeObject
	}
	if kind != "" && r.kind != "" {
		return errorAt(at, "type, max_length, min and max do not apply to an object or a list; use max_items or max_bytes")
	}
	r.kind = cmp.Or(kind, r.kind)
	if r.kind == "" && r.maxBytes == 0 {
		return errorAt(at, "nullable needs a constraint beside it; in a list of values, write null, as in [a, b, null]")
	}
	return nil
}
