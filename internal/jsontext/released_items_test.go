package jsontext

import (
	"hash/maphash"
	"math/bits"
)

// This is how release 41fff5e finds equal items in arrays: equal values have equal sums, and values with equal sums are
// compared.

var sumSeeds = func() (seeds [2]uint64) {
	for i := range seeds {
		seeds[i] = maphash.String(maphash.MakeSeed(), "")
	}
	return seeds
}()

// mix combines two sums. mix(a, b) differs from mix(b, a).
func mix(a, b uint64) uint64 {
	high, low := bits.Mul64(a^sumSeeds[0], b^sumSeeds[1])
	return high ^ low
}

// sumValue returns the sum of the value at an index of a text, and the index after it: -1 if there
// is no value. depth is the number of arrays and objects around it.
func sumValue(text []byte, at, depth int) (sum uint64, end int) {
	if at >= len(text) {
		return 0, -1
	}
	switch c := text[at]; c {
	case '"':
		return sumString(text, at)
	case '[', '{':
		if depth++; depth > maxDepth {
			return 0, -1
		}
		return sumParts(text, at, depth)
	case 't':
		return 1, passWord(text, at, "true")
	case 'f':
		return 2, passWord(text, at, "false")
	case 'n':
		return 3, passWord(text, at, "null")
	}
	return sumNumber(text, at)
}

// sumParts is sumValue for an array or an object.
func sumParts(text []byte, at, depth int) (sum uint64, end int) {
	c := text[at]
	sum = uint64(c)
	at, more := nextPart(text, at+1, c+2, true) // the code of ] is that of [ plus 2; the same holds for braces
	for more {
		name, value := uint64(0), uint64(0)
		if c == '{' {
			if at >= len(text) || text[at] != '"' {
				return 0, -1
			}
			if name, at = sumString(text, at); at < 0 {
				return 0, -1
			}
			if at = passColon(text, at); at < 0 {
				return 0, -1
			}
		}
		if value, at = sumValue(text, at, depth); at < 0 {
			return 0, -1
		}
		if c == '{' { // members have no order
			sum += mix(name, value)
		} else {
			sum = mix(sum, value)
		}
		at, more = nextPart(text, at, c+2, false)
	}
	return sum, at
}

// nextPart goes from the end of an item or member to the next one: first says that there was none
// yet, last is the byte that closes the array or object. more is false after the end. Then next is
// -1 if the text is malformed.
func nextPart(text []byte, at int, last byte, first bool) (next int, more bool) {
	if at = passSpace(text, at); at >= len(text) {
		return -1, false
	}
	switch c := text[at]; {
	case c == last:
		return at + 1, false
	case first:
		return at, true
	case c == ',':
		return passSpace(text, at+1), true // an item must follow: the caller finds out if it does not
	}
	return -1, false
}

// passSpace returns the index of the first byte that is no white space.
func passSpace(text []byte, at int) int {
	for at < len(text) && text[at] <= ' ' && (text[at] == ' ' || text[at] == '\t' || text[at] == '\n' || text[at] == '\r') {
		at++
	}
	return at
}

// passColon passes the colon after a member's name, and the white space around it.
func passColon(text []byte, at int) int {
	if at = passSpace(text, at); at < len(text) && text[at] == ':' {
		return passSpace(text, at+1)
	}
	return -1
}

// passWord passes true, false or null.
func passWord(text []byte, at int, word string) int {
	if len(text)-at >= len(word) && string(text[at:at+len(word)]) == word {
		return at + len(word)
	}
	return -1
}

// sumString returns the sum of a string's characters: escapes make no difference.
func sumString(text []byte, at int) (sum uint64, end int) {
	for at++; ; at += 8 {
		word := wordAt(text, at)
		mark := special(word)
		if mark == 0 {
			sum = mix(sum, word)
			continue
		}
		at += markedByte(mark)
		if at < len(text) && text[at] == '"' {
			return mix(sum, before(word, mark)), at + 1
		}
		return sumEscaped(text, at, sum, before(word, mark), markedByte(mark))
	}
}

// sumEscaped continues sumString at the first escape. last has the n bytes that are not in the sum yet.
func sumEscaped(text []byte, at int, sum, last uint64, n int) (uint64, int) {
	add := func(c byte) {
		last = last&^(1<<(8*n)) | uint64(c)<<(8*n)
		if n++; n == 8 {
			sum, last, n = mix(sum, last), 0, 0
		}
		last |= 1 << (8 * n)
	}
	for ; at < len(text); at++ {
		switch c := text[at]; {
		case c == '"':
			return mix(sum, last), at + 1
		case c < ' ':
			return 0, -1
		case c != '\\':
			add(c)
			continue
		}
		var spare [4]byte
		p := scanner{text: text, at: at + 1}
		decoded, ok := p.escape(spare[:0])
		if !ok {
			return 0, -1
		}
		for _, c := range decoded {
			add(c)
		}
		at = p.at - 1
	}
	return 0, -1
}

// sumNumber returns the sum of a number's digits and magnitude: 1, 1.0 and 10e-1 have the same.
func sumNumber(text []byte, at int) (sum uint64, end int) {
	// This is what shortDecimal gives for one digit. A list may have very many such numbers.
	if at+1 < len(text) && text[at]-'1' < 9 && !inNumber(text[at+1]) {
		return mix(1, uint64(text[at])|1<<8), at + 1
	}
	if digits, exp, end := shortDecimal(text, at); end > 0 {
		return mix(uint64(exp), digits), end
	}
	p := scanner{text: text, at: at}
	n, ok := p.scanNumber()
	switch {
	case !ok:
		return 0, -1
	case n.zero():
		return 4, p.at
	case n.huge:
		return sumBytes(5, text[at:p.at]), p.at
	}
	sum = uint64(n.exp)
	if n.neg {
		sum = ^sum
	}
	return sumBytes(sum, n.digits(text)), p.at
}

// sumBytes adds bytes to a sum.
func sumBytes(sum uint64, text []byte) uint64 {
	for ; len(text) >= 8; text = text[8:] {
		sum = mix(sum, wordAt(text, 0))
	}
	return mix(sum, before(wordAt(text, 0), 0x80<<(8*len(text))))
}

// nonDigit marks the first byte of a word that is no digit, as special does.
func nonDigit(word uint64) uint64 {
	digits := word ^ eachByte*'0'
	marks := (digits + eachByte*(0x80-10) | digits) & eachHigh
	return marks & -marks
}

// shortDecimal reads a number of up to seven digits without an exponent. It returns the same digits and exp for equal
// numbers, others for others. end is 0 if it does not read this number.
func shortDecimal(text []byte, at int) (digits uint64, exp, end int) {
	neg := at < len(text) && text[at] == '-'
	if neg {
		at++
	}
	digits = wordAt(text, at)
	mark := nonDigit(digits)
	exp = markedByte(mark)
	if mark <= 1<<7 || byte(digits) == '0' {
		return 0, 0, 0
	}
	n, next := exp, byte(digits>>(8*exp))
	end = at + n
	if next == '.' {
		fraction := wordAt(text, end+1)
		more := markedByte(nonDigit(fraction))
		if n += more; more == 0 || n > 7 {
			return 0, 0, 0
		}
		digits, next = digits&(mark>>7-1)|fraction<<(8*exp), byte(fraction>>(8*more))
		end += 1 + more
	}
	if next|0x20 == 'e' {
		return 0, 0, 0
	}
	zeros := bits.LeadingZeros64((digits^eachByte*'0')<<(8*(8-n))) / 8
	if neg {
		exp = ^exp
	}
	return before(digits, 0x80<<(8*(n-zeros))), exp, end
}

// before returns the bytes of a word that come before a mark, and a 1 in place of the marked byte.
func before(word, mark uint64) uint64 { return word&(mark>>7-1) | mark>>7 }

// itemSet finds the given item that is equal, as a JSON value, to another one. It is a hash table
// by sums.
type itemSet struct {
	items    [][]byte
	sums     []uint32
	distinct []int    // indices of the items, without repeated ones
	slots    []uint32 // the index of an item plus 1; 0: free, which at least half of them are
}

func newItemSet(items [][]byte) *itemSet {
	s := &itemSet{items: items, sums: make([]uint32, len(items)), slots: make([]uint32, 2<<bits.Len(uint(len(items))))}
	for i, item := range items {
		sum, _ := sumValue(item, 0, 1)
		s.sums[i] = uint32(sum)
		if slot := s.slot(item, s.sums[i]); *slot == 0 {
			*slot = uint32(i + 1)
			s.distinct = append(s.distinct, i)
		}
	}
	return s
}

// find returns the index of the item that is equal to one with this sum, -1 if none is.
func (s *itemSet) find(item []byte, sum uint32) int { return int(*s.slot(item, sum)) - 1 }

// slot returns the slot of an item, or the free one where it belongs.
func (s *itemSet) slot(item []byte, sum uint32) *uint32 {
	for at := sum; ; at++ {
		slot := &s.slots[int(at)&(len(s.slots)-1)]
		if *slot == 0 || s.sums[*slot-1] == sum && releasedEqual(s.items[*slot-1], item) {
			return slot
		}
	}
}
