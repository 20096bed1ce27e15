package cli

import (
	"regexp"
	"strings"
)

var unquotedWord = regexp.MustCompile(`^[\w./:@+-]+$`)

// ShellWords quotes names for a command that people will copy.
func ShellWords(words ...string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		if !unquotedWord.MatchString(word) {
			word = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
		quoted[i] = word
	}
	return strings.Join(quoted, " ")
}
