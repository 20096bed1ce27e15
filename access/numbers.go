package access

import (
	"cmp"
	"encoding/json"
	"math/big"
	"strconv"
	"strings"
)

// maxDigits bounds the digits of a number before and after its decimal point. Bounds and steps allow no other numbers, so
// that their arithmetic is exact and cheap.
const maxDigits = 64

// number is 0.digits × 10^point. digits has no outer zeros, and is empty for 0.
type number struct {
	sign   int
	digits string
	point  int
}

// asNumber returns nil if the scalar is no number, or exceeds maxDigits.
func (s scalar) asNumber() *number {
	if s == (scalar{typeNumber, "0"}) {
		return new(number)
	}
	if s.kind != typeNumber || len(s.text) > 3*maxDigits {
		return nil
	}
	mantissa, exponent, _ := strings.Cut(s.text, "e") // see canonicalNumber
	n := &number{sign: 1, digits: strings.TrimPrefix(mantissa, "-")}
	if n.digits != mantissa {
		n.sign = -1
	}
	power, err := strconv.ParseInt(exponent, 10, 16)
	n.point = int(power) + len(n.digits)
	if err != nil || power < -maxDigits || n.point > maxDigits {
		return nil
	}
	return n
}

func (n *number) compare(m *number) int {
	return cmp.Or(cmp.Compare(n.sign, m.sign), n.sign*cmp.Or(cmp.Compare(n.point, m.point), cmp.Compare(n.digits, m.digits)))
}

// scaled returns n × 10^maxDigits, which is an integer.
func (n *number) scaled() *big.Int {
	i, _ := new(big.Int).SetString("0"+n.digits+strings.Repeat("0", maxDigits+n.point-len(n.digits)), 10)
	return i.Mul(i, big.NewInt(int64(n.sign)))
}

// difference returns after - before. A nil before is an absent entry, which counts as 0. It returns nil unless both are
// numbers.
func difference(before []byte, after *value) *value {
	from := new(number)
	if before != nil {
		from = readValue(before).number
	}
	if from == nil || after.number == nil {
		return nil
	}
	step := new(big.Int).Sub(after.number.scaled(), from.scaled())
	return new(readValue([]byte(step.String() + "e-" + strconv.Itoa(maxDigits))))
}

// isBounded reports whether the rule, which may be nil, has a min or a max.
func (r *valueRule) isBounded() bool { return r != nil && (r.min != nil || r.max != nil) }

func parseNumber(at string, n node) (*number, error) {
	text, _ := n.token.(json.Number)
	if parsed := readValue([]byte(text)).number; parsed != nil {
		return parsed, nil
	}
	return nil, errorAt(at, "want a number with at most %d digits before and after its decimal point", maxDigits)
}

// parseStep reads what follows "step": one number, a list of numbers, or an object with min and max.
func parseStep(at string, do Action, n node) (*valueRule, error) {
	if do != Create && do != Change {
		return nil, errorAt(at, "%s takes no step; create, change and write do", do)
	}
	numbers := []node{n}
	switch n.token {
	case json.Delim('['):
		numbers = n.items
	case json.Delim('{'):
		numbers = nil
		for _, m := range n.members {
			if m.name != "min" && m.name != "max" {
				return nil, errorAt(join(at, m.name), "no such member; there are min and max")
			}
		}
	}
	for _, item := range numbers {
		if _, err := parseNumber(at, item); err != nil {
			return nil, errorAt(at, "want a number, a list of numbers, or an object with min and max")
		}
	}
	return parseValue(at, n)
}
