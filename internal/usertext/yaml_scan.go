package usertext

import "strings"

const (
	// maxRescanned bounds how many bytes the lexer reads again, which takes it a fraction of a second.
	maxRescanned = 256 << 20
	// emptyLineCost is how much slower the lexer is at trimming an empty line than at reading a byte again.
	emptyLineCost = 8
)

// checkScan refuses a text that would take the lexer too much time. In three places, its work grows with the square of
// the text's length: it copies the rest of the text at each "<", reads the rest of the line at each tab in double
// quotes, and copies a block scalar once for each empty line at its end. Without tokens, this function cannot tell what
// is quoted or in a block, so it errs on the expensive side.
func checkScan(source string) error {
	var rescanned, inBlock int64 // inBlock: the bytes since the first line that may begin a block scalar
	number, rest, wasEmpty := 0, int64(len(source)), false
	for line := range strings.Lines(source) {
		number++
		length, empty := int64(len(line)), strings.TrimSpace(line) == ""
		rescanned += int64(strings.Count(line, "<")) * rest
		rescanned += int64(strings.Count(line, "\t")) * length
		if inBlock > 0 || strings.ContainsAny(line, "|>") {
			inBlock += length
		}
		if empty && wasEmpty {
			rescanned += emptyLineCost * inBlock
		}
		if rescanned > maxRescanned {
			return &YAMLError{Line: number, Advice: `so many tabs, empty lines or "<" would take too long to read`}
		}
		rest, wasEmpty = rest-length, empty
	}
	return nil
}
