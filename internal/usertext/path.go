package usertext

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
)

// pathMistakes are signs that a path was written for a shell or another system, and has arrived unchanged.
var pathMistakes = []struct {
	sign  *regexp.Regexp
	cause string
}{
	{regexp.MustCompile(`^["'“‘„]|["”]$`), "the quotes are part of the path: leave them out"},
	{regexp.MustCompile(`^~|/~/`), "only a shell replaces ~: write the whole path"},
	{regexp.MustCompile(`\$[{(A-Z]|(^|/)\$\w|%\w+%|\{\{`), "the variable in the path was not replaced: write its value"},
	{regexp.MustCompile(`[\pC]`), "the path has a line break or another invisible character: remove it"},
	{regexp.MustCompile(`^\pZ|\pZ$`), "the path begins or ends with a space: remove it"},
	{regexp.MustCompile(` # `), "the comment is part of the path: put it on a line of its own"},
	{regexp.MustCompile(`^--\w`), "this is the next flag: the path before it is missing"},
	{regexp.MustCompile(`^\w\w+://`), "this is a URL: write a path on this machine"},
	{regexp.MustCompile(`^[A-Za-z]:[\\/]|^\.\\`), "this is a path of Windows: write a path on this machine"},
}

// CheckPath says why a path is probably not meant as it stands. The part of an absolute path that exists is meant so.
func CheckPath(path string) error {
	if filepath.IsAbs(path) {
		missing := ""
		for path = filepath.Clean(path); path != filepath.Dir(path); path = filepath.Dir(path) {
			if _, err := os.Lstat(path); err == nil {
				break
			}
			missing = filepath.Join(filepath.Base(path), missing)
		}
		path = missing
	}
	for _, m := range pathMistakes {
		if m.sign.MatchString(filepath.ToSlash(path)) {
			return errors.New(m.cause)
		}
	}
	return nil
}
