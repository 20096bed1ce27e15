package access

import (
	"cmp"
	"math/bits"
	"slices"
	"strconv"
	"strings"

	"conclave/internal/jsontext"
)

const (
	// partCost is the work of checking one field or item, on top of its bytes.
	partCost = 128
	// escapeCost is the work for each byte of a string that has escapes, and so must be decoded.
	escapeCost = 4
	// maxShownName limits how many bytes of a field's name a Mismatch repeats.
	maxShownName = 64
)

// Budget is a State that is charged for the work of checking objects and lists.
type Budget interface {
	State
	// Spend charges work, in bytes. If it returns false, the check ends, and its rule does not allow the value.
	Spend(bytes int) bool
}

// Mismatch says which part of a value a rule refuses. It never contains an allowed value.
type Mismatch struct {
	// Field is a path such as "tags[2]" or "card.title". It is "" for the value as a whole.
	Field string
	// Constraint is type, one_of, max_length, min, max, max_bytes, max_items, missing, unknown or duplicate.
	Constraint string
}

// String describes the mismatch, as in `the field "text" exceeds max_length`.
func (m Mismatch) String() string {
	subject := "it "
	if m.Field != "" || m.Constraint == "unknown" { // a caller can send a field whose name is empty
		subject = "the field " + strconv.Quote(m.Field) + " "
	}
	switch m.Constraint {
	case "type":
		return subject + "has the wrong type"
	case "one_of":
		return subject + "is not one of the allowed values"
	case "min":
		return subject + "is below min"
	case "missing", "unknown":
		return subject + "is " + m.Constraint
	case "duplicate":
		return subject + "occurs twice"
	}
	return subject + "exceeds " + m.Constraint
}

// ExplainValue returns why the value of a write or a message is refused. If several rules match the request, it chooses
// the one that has accepted the most fields and items. line is "" if no rule refuses the value.
func (p *Policy) ExplainValue(who Who, do Action, store, name string, data []byte, state State) (line string, m Mismatch) {
	if do == Send {
		store = defaultStore
	}
	given, most := lazyValue{data: data}, -1
	for i, rules := 0, p.rulesFor(who.Role, do); i < len(rules); i++ {
		r := &rules[i]
		if r.value == nil || !r.allows(&who, store, name, state) || !r.counterpartExists(&who, store, name, state) {
			continue
		}
		c := valueCheck{who: who, state: state}
		if c.allows(r.value, given.value(), data) {
			continue
		}
		c.Field = strings.TrimPrefix(c.Field, ".")
		// A tie must not depend on the order of the rules, which differs after a snapshot.
		if cmp.Or(c.accepted-most, cmp.Compare(m.Field, c.Field), cmp.Compare(m.Constraint, c.Constraint)) > 0 {
			line, m, most = r.line, c.Mismatch, c.accepted
		}
	}
	return line, m
}

// valueCheck checks one value against one rule. It ends at the first mismatch.
type valueCheck struct {
	Mismatch
	who      Who
	state    State
	accepted int // counts the fields and items that have passed
}

// allows reports whether the rule allows v, whose JSON is data.
func (c *valueCheck) allows(r *valueRule, v *value, data []byte) bool {
	if r.nullable && v.kind == typeNull {
		return true
	}
	c.Constraint = r.violated(&c.who, v)
	if c.Constraint != "" {
		return false
	}
	switch r.kind {
	case typeObject:
		return c.spend(len(data)) && c.allowsFields(r.object, data)
	case typeList:
		return c.spend(len(data)) && c.allowsItems(r, data)
	}
	return true
}

func (c *valueCheck) allowsFields(o *objectRule, data []byte) bool {
	var seen uint64
	ok := true
	valid := jsontext.EachPart(data, func(quoted, part jsontext.Span, _ bool) {
		if !ok {
			return
		}
		name, _ := jsontext.String(quoted.Of(data))
		switch i, known := slices.BinarySearch(o.names, name); {
		case !known:
			ok, c.Constraint = false, "unknown"
		case seen&(1<<i) != 0:
			ok, c.Constraint = false, "duplicate"
		default:
			seen |= 1 << i
			ok = c.allowsPart(o.rules[i], part.Of(data))
		}
		if !ok {
			c.prependField(name)
		}
	})
	if missing := o.required &^ seen; ok && missing != 0 {
		ok, c.Constraint = false, "missing"
		c.prependField(o.names[bits.TrailingZeros64(missing)])
	}
	return ok && valid
}

func (c *valueCheck) allowsItems(r *valueRule, data []byte) bool {
	ok, index := true, 0
	valid := jsontext.EachPart(data, func(_, part jsontext.Span, _ bool) {
		switch {
		case !ok:
		case r.maxItems > 0 && index == r.maxItems:
			ok, c.Constraint = false, "max_items"
		case r.items != nil && !c.allowsPart(r.items, part.Of(data)):
			ok, c.Field = false, "["+strconv.Itoa(index)+"]"+c.Field
		}
		index++
	})
	return ok && valid
}

func (c *valueCheck) allowsPart(r *valueRule, data []byte) bool {
	v := readValue(data)
	cost := partCost
	if v.kind == typeText {
		cost += decodingCost(data)
	}
	if !c.spend(cost) || !c.allows(r, &v, data) {
		return false
	}
	c.accepted++
	return true
}

func (c *valueCheck) prependField(name string) {
	c.Field = "." + strings.ToValidUTF8(name[:min(len(name), maxShownName)], "") + c.Field
}

func (c *valueCheck) spend(bytes int) bool {
	budget, charges := c.state.(Budget)
	return !charges || budget.Spend(bytes)
}
