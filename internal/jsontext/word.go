package jsontext

import (
	"encoding/binary"
	"math/bits"
)

// Strings are read eight bytes at a time. The first byte of a word is its lowest.

const (
	eachByte = 0x0101010101010101
	eachHigh = 0x8080808080808080
)

// wordAt returns the eight bytes from an index on, with zeros after the end of the text.
func wordAt(text []byte, at int) uint64 {
	if at+8 <= len(text) {
		return binary.LittleEndian.Uint64(text[at:])
	}
	return lastWord(text, at)
}

func lastWord(text []byte, at int) uint64 {
	var b [8]byte
	if at < len(text) {
		copy(b[:], text[at:])
	}
	return binary.LittleEndian.Uint64(b[:])
}

// special marks the quotation marks, backslashes and control characters of a word: it has the highest bit of the first
// of them, and no bit below. The subtractions can carry only into bytes that follow.
func special(word uint64) uint64 {
	quote, backslash := word^eachByte*'"', word^eachByte*'\\'
	marks := ((quote-eachByte)&^quote | (backslash-eachByte)&^backslash | (word-eachByte*' ')&^word) & eachHigh
	return marks & -marks
}

// passPlain returns the index of the first quotation mark, backslash or control character.
func passPlain(text []byte, at int) int {
	for ; at < len(text); at += 8 {
		if mark := special(wordAt(text, at)); mark != 0 {
			return min(at+markedByte(mark), len(text))
		}
	}
	return len(text)
}

// markedByte returns the index of a marked byte.
func markedByte(mark uint64) int { return bits.TrailingZeros64(mark) / 8 }
