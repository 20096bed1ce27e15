package access

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// maxValueVariables bounds the variables in a list of values. The other items are found without a search.
const maxValueVariables = 8

// The types of values. A policy can ask for the first three.
const (
	typeText    = "text"
	typeNumber  = "number"
	typeBoolean = "boolean"
	typeNull    = "null"
	typeObject  = "object"
	typeList    = "list"
)

func isType(name string) bool { return name == typeText || name == typeNumber || name == typeBoolean }

// valueRule says what a value must be: one of a list, or of a type and a size.
type valueRule struct {
	oneOf     map[scalar]bool // nil if the rule is not a list
	longest   int             // bytes of the longest text in oneOf
	variables []string        // more items of the list

	kind      string // "": any type
	maxLength int    // characters of a text; 0: no bound
	maxBytes  int    // of the JSON; 0: no bound

	min, max *number // nil: no bound

	object   *objectRule // is set if kind is typeObject
	items    *valueRule  // nil allows any items
	maxItems int         // 0 allows any number
	nullable bool
}

// scalar is a JSON value in a form that is the same for equal values. Arrays and objects have no text.
type scalar struct{ kind, text string }

// value is a value that a caller wants to store. It is read once, however many lines look at it.
type value struct {
	scalar
	length, bytes int
	number        *number // see scalar.asNumber
}

// readValue reads compact JSON.
func readValue(data []byte) value {
	v := value{bytes: len(data)}
	if len(data) == 0 {
		return v
	}
	switch data[0] {
	case '{':
		v.kind = typeObject
	case '[':
		v.kind = typeList
	case 't', 'f':
		v.scalar = scalar{typeBoolean, string(data)}
	case 'n':
		v.kind = typeNull
	case '"':
		var text string
		if bytes.IndexByte(data, '\\') < 0 {
			text = string(bytes.Trim(data, `"`))
		} else if json.Unmarshal(data, &text) != nil {
			return v
		}
		v.scalar, v.length = scalar{typeText, text}, utf8.RuneCountInString(text)
	default:
		v.scalar = scalar{typeNumber, canonicalNumber(string(data))}
		v.number = v.asNumber()
	}
	return v
}

// canonicalNumber returns the same text for 10, 10.0 and 1e1. It does not round, so large ids stay different.
func canonicalNumber(number string) string {
	mantissa, exponent, scaled := strings.Cut(strings.ToLower(number), "e")
	power, err := strconv.ParseInt(exponent, 10, 32)
	if scaled && err != nil {
		return number
	}
	unsigned := strings.TrimPrefix(mantissa, "-")
	sign := mantissa[:len(mantissa)-len(unsigned)]
	whole, fraction, _ := strings.Cut(unsigned, ".")
	digits := strings.TrimRight(whole+fraction, "0")
	if digits == "" {
		return "0"
	}
	return sign + strings.TrimLeft(digits, "0") + "e" + strconv.FormatInt(power+int64(len(whole)-len(digits)), 10)
}

// violated returns the kind of constraint that a value breaks, or "". It does not look at fields and items.
func (r *valueRule) violated(who *Who, v *value) string {
	switch {
	case r.oneOf != nil && !r.lists(who, v):
		return "one_of"
	case r.kind != "" && r.kind != v.kind, r.isBounded() && v.number == nil:
		return "type"
	case r.min != nil && r.min.compare(v.number) > 0:
		return "min"
	case r.max != nil && r.max.compare(v.number) < 0:
		return "max"
	case r.maxLength > 0 && v.length > r.maxLength:
		return "max_length"
	case r.maxBytes > 0 && v.bytes > r.maxBytes:
		return "max_bytes"
	}
	return ""
}

// lists reports whether the value is in the rule's list. A variable without a value matches nothing.
func (r *valueRule) lists(who *Who, v *value) bool {
	if len(v.text) <= r.longest && r.oneOf[v.scalar] {
		return true
	}
	return v.kind == typeText && v.text != "" &&
		slices.ContainsFunc(r.variables, func(name string) bool { return who.value(name) == v.text })
}

// parseValue reads what follows "value": one value, a list of values, or an object with a type and a size.
func parseValue(at string, n node) (*valueRule, error) {
	if n.token == json.Delim('{') {
		return parseShape(at, n)
	}
	if word, _ := n.token.(string); isType(word) {
		return nil, errorAt(at, "write {type: %s} for any %[1]s, or [%[1]s] for this word", word)
	}
	r := &valueRule{oneOf: map[scalar]bool{}}
	if n.token != json.Delim('[') {
		return r, r.add(at, n)
	}
	if len(n.items) == 0 {
		return nil, errorAt(at, "the list is empty; leave value out to allow any")
	}
	for i, item := range n.items {
		if err := r.add(fmt.Sprintf("%s[%d]", at, i), item); err != nil {
			return nil, err
		}
	}
	return r, nil
}

// add adds a value or a variable to the list.
func (r *valueRule) add(at string, n node) error {
	variable, err := parseScalar(at, n)
	switch {
	case err != nil:
		return err
	case variable == "":
		v := readValue(n.append(nil))
		r.oneOf[v.scalar], r.longest = true, max(r.longest, len(v.text))
	case len(r.variables) == maxValueVariables:
		return errorAt(at, "the list has more than %d variables", maxValueVariables)
	default:
		r.variables = append(r.variables, variable)
	}
	return nil
}

// parseScalar checks a value of a condition or of a list. variable is the name of the variable, if it is one.
func parseScalar(at string, n node) (variable string, err error) {
	switch token := n.token.(type) {
	case json.Delim:
		return "", errorAt(at, "want a string, a number, true, false or null")
	case string:
		if name, ok := strings.CutPrefix(token, "$"); ok && IsVariable(name) {
			return name, nil
		}
		if strings.Contains(token, "$") {
			return "", errorAt(at, "%s has a $: a variable must be the whole value", quote(token))
		}
	}
	return "", nil
}

func parseShape(at string, n node) (r *valueRule, err error) {
	if len(n.members) == 0 {
		return nil, errorAt(at, "the object is empty; leave value out to allow any")
	}
	r = &valueRule{}
	var optional *node
	for _, m := range n.members {
		switch at := join(at, m.name); m.name {
		case "type":
			if r.kind, _ = m.value.token.(string); !isType(r.kind) {
				err = errorAt(at, "want text, number or boolean; an object is described by fields, and a list by items")
			}
		case "max_length":
			r.maxLength, err = parseSize(at, m.value)
		case "max_bytes":
			r.maxBytes, err = parseSize(at, m.value)
		case "min":
			r.min, err = parseNumber(at, m.value)
		case "max":
			r.max, err = parseNumber(at, m.value)
		case "fields":
			r.object, err = parseFields(at, m.value)
		case "optional":
			optional = &m.value
		case "items":
			r.items, err = parsePart(at, m.value)
		case "max_items":
			r.maxItems, err = parseSize(at, m.value)
		case "nullable":
			r.nullable = true
			if m.value.token != true {
				err = errorAt(at, "want true; leave it out to refuse null")
			}
		default:
			err = errorAt(at, "no such member; there are type, max_length, max_bytes, min, max, fields, optional, "+
				"items, max_items and nullable")
		}
		if err != nil {
			return nil, err
		}
	}
	if optional != nil {
		if err := r.object.parseOptional(join(at, "optional"), *optional); err != nil {
			return nil, err
		}
	}
	if r.isBounded() {
		if r.kind != "" && r.kind != typeNumber {
			return nil, errorAt(at, "only a number has a min or a max")
		}
		if r.min != nil && r.max != nil && r.min.compare(r.max) > 0 {
			return nil, errorAt(at, "min is greater than max")
		}
		r.kind = typeNumber
	}
	if r.maxLength > 0 {
		if r.kind != "" && r.kind != typeText {
			return nil, errorAt(join(at, "max_length"), "only a text has a length; max_bytes bounds any value")
		}
		r.kind = typeText
	}
	return r, r.setNestedKind(at)
}

func parseSize(at string, n node) (int, error) {
	number, _ := n.token.(json.Number)
	size, err := strconv.ParseInt(number.String(), 10, 32)
	if err != nil || size < 1 {
		return 0, errorAt(at, "want a whole number from 1 to 2^31-1")
	}
	return int(size), nil
}
