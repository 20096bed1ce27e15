package fsm

import (
	"cmp"
	"math/big"
	"strings"

	"conclave/internal/jsontext"
)

// Bounds of OpAdd. Within them sums are exact; beyond them they are refused, never rounded. A
// reader that uses IEEE doubles rounds integers beyond 2^53, but the stored digits are right. Sums
// below 1e308 are finite for all readers. Floating point would be wrong above 2^53, and for 0.1 + 0.2.
const (
	maxNumberDigits   = 64  // significant digits of an operand, or from the first to the last digit of a sum
	maxNumberExponent = 308 // a sum is smaller than 10 to this
)

// decimal is 0.text × 10^exp; text has no outer zeros, and is empty for 0.
type decimal struct {
	neg  bool
	text string
	exp  int64
}

// parseDecimal parses a JSON number. ok is false if the text is no number; a number out of bounds
// is refused.
func parseDecimal(text []byte) (d decimal, no *Refusal, ok bool) {
	neg, digits, exp, ok := jsontext.Number(text)
	switch {
	case !ok:
		return d, nil, false
	case strings.Trim(digits, "0123456789") != "": // the exponent has 18 digits or more
		return d, overLimit("number_exponent", maxNumberExponent, 1<<53), true
	case len(digits) > maxNumberDigits:
		return d, overLimit("number_digits", maxNumberDigits, len(digits)), true
	}
	return decimal{neg, digits, exp}, nil, true
}

// low returns the power of ten of the last digit.
func (d decimal) low() int64 { return d.exp - int64(len(d.text)) }

// compare returns -1, 0 or +1 if d is less than, equal to or greater than e.
func (d decimal) compare(e decimal) int {
	magnitude := cmp.Or(cmp.Compare(d.exp, e.exp), cmp.Compare(d.text, e.text))
	return cmp.Or(cmp.Compare(d.sign(), e.sign()), d.sign()*magnitude)
}

func (d decimal) sign() int {
	switch {
	case d.text == "":
		return 0
	case d.neg:
		return -1
	}
	return 1
}

// add returns the exact sum.
func (d decimal) add(e decimal) (decimal, *Refusal) {
	sum := d
	switch {
	case d.text == "":
		sum = e
	case e.text != "":
		low := min(d.low(), e.low())
		if span := max(d.exp, e.exp) - low; span > maxNumberDigits {
			return d, overLimit("number_digits", maxNumberDigits, int(span))
		}
		sum = newDecimal(new(big.Int).Add(d.scaled(low), e.scaled(low)), low)
	}
	switch {
	case len(sum.text) > maxNumberDigits:
		return d, overLimit("number_digits", maxNumberDigits, len(sum.text))
	case sum.text != "" && sum.exp > maxNumberExponent:
		return d, overLimit("number_exponent", maxNumberExponent, int(sum.exp))
	}
	return sum, nil
}

// scaled returns d / 10^low. low is at most d.low(), so that the result is an integer.
func (d decimal) scaled(low int64) *big.Int {
	n, _ := new(big.Int).SetString(d.text+strings.Repeat("0", int(d.low()-low)), 10)
	if d.neg {
		n.Neg(n)
	}
	return n
}

// newDecimal returns n × 10^low.
func newDecimal(n *big.Int, low int64) decimal {
	text := new(big.Int).Abs(n).String()
	d := decimal{neg: n.Sign() < 0, text: strings.TrimRight(text, "0"), exp: low + int64(len(text))}
	if d.text == "" {
		return decimal{}
	}
	return d
}

// appendTo appends the number without outer zeros. It uses an exponent only if the number would
// have more than maxNumberDigits digits without.
func (d decimal) appendTo(b []byte) []byte {
	n := int64(len(d.text))
	if d.text == "" {
		return append(b, '0')
	}
	if d.neg {
		b = append(b, '-')
	}
	switch {
	case d.exp >= n && d.exp <= maxNumberDigits:
		return append(append(b, d.text...), strings.Repeat("0", int(d.exp-n))...)
	case d.exp > 0 && d.exp < n:
		return append(append(append(b, d.text[:d.exp]...), '.'), d.text[d.exp:]...)
	case d.exp <= 0 && n-d.exp <= maxNumberDigits:
		b = append(append(b, "0."...), strings.Repeat("0", int(-d.exp))...)
		return append(b, d.text...)
	}
	b = append(b, d.text[0])
	if n > 1 {
		b = append(append(b, '.'), d.text[1:]...)
	}
	return big.NewInt(d.exp-1).Append(append(b, 'e'), 10)
}
