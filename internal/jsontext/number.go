package jsontext

// Number parses a text that is one number to its decimal form 0.digits × 10^exp. digits has no outer zeros, and is
// empty for 0. If the exponent has 18 digits or more, digits is the whole number as it is written.
func Number(text []byte) (neg bool, digits string, exp int64, ok bool) {
	p := scanner{text: text}
	p.space()
	neg, digits, exp, ok = p.number()
	p.space()
	return neg, digits, exp, ok && p.at == len(text)
}

func (p *scanner) number() (neg bool, text string, exp int64, ok bool) {
	start := p.at
	n, ok := p.scanNumber()
	switch {
	case !ok || n.zero():
		return false, "", 0, ok
	case n.huge: // too large to calculate with: it is equal only to the same text
		return n.neg, p.cut(start, p.at), 0, true
	case n.fraction.Empty():
		text = p.cut(n.whole.From, n.whole.To)
	case n.whole.Empty():
		text = p.cut(n.fraction.From, n.fraction.To)
	default:
		text = string(p.text[n.whole.From:n.whole.To]) + string(p.text[n.fraction.From:n.fraction.To])
	}
	return n.neg, text, n.exp, true
}

// scannedNumber is a number by the places of its digits, without outer zeros.
type scannedNumber struct {
	neg             bool
	whole, fraction Span  // digits before and after the point
	exp             int64 // the number is 0.<digits> × 10^exp
	huge            bool  // the exponent has 18 digits or more; exp is not set
}

func (n *scannedNumber) zero() bool { return n.whole.Empty() && n.fraction.Empty() }

// numberParts are the parts of a number as it is written.
type numberParts struct {
	neg, down                 bool // the signs of the number and of its exponent
	whole, fraction, exponent Span
}

func (p *scanner) numberParts() (n numberParts, ok bool) {
	n.neg = p.takeByte('-')
	n.whole = p.digitSpan()
	if n.whole.Empty() || n.whole.To-n.whole.From > 1 && p.text[n.whole.From] == '0' {
		return n, false
	}
	if p.takeByte('.') {
		if n.fraction = p.digitSpan(); n.fraction.Empty() {
			return n, false
		}
	}
	if p.takeByte('e') || p.takeByte('E') {
		if n.down = p.takeByte('-'); !n.down {
			p.takeByte('+')
		}
		n.exponent = p.digitSpan()
		return n, !n.exponent.Empty()
	}
	return n, true
}

func (p *scanner) scanNumber() (n scannedNumber, ok bool) {
	written, ok := p.numberParts()
	if !ok {
		return n, false
	}
	n.neg, n.whole, n.fraction = written.neg, written.whole, written.fraction
	exponent := written.exponent
	n.exp = int64(n.whole.To - n.whole.From)
	if p.text[n.whole.From] == '0' {
		n.whole.From, n.exp = n.whole.To, 0
		for ; !n.fraction.Empty() && p.text[n.fraction.From] == '0'; n.fraction.From++ {
			n.exp--
		}
	}
	for !n.fraction.Empty() && p.text[n.fraction.To-1] == '0' {
		n.fraction.To--
	}
	for n.fraction.Empty() && !n.whole.Empty() && p.text[n.whole.To-1] == '0' {
		n.whole.To--
	}
	for !exponent.Empty() && p.text[exponent.From] == '0' {
		exponent.From++
	}
	if n.huge = exponent.To-exponent.From > 17; n.huge {
		return n, true
	}
	by := int64(0)
	for _, c := range p.text[exponent.From:exponent.To] {
		by = 10*by + int64(c-'0')
	}
	if written.down {
		by = -by
	}
	n.exp += by
	return n, true
}

func (p *scanner) digitSpan() Span {
	from := p.at
	for p.at < len(p.text) && p.text[p.at]-'0' <= 9 {
		p.at++
	}
	return Span{from, p.at}
}
