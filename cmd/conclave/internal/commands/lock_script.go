package commands

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"regexp"
	"strings"
	"syscall"

	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/errno"
)

// brokenByCR matches first lines whose carriage return becomes part of the interpreter's name, or of a shell's options.
// Others work, such as "#!/usr/bin/perl -w".
var brokenByCR = regexp.MustCompile(`^#![ \t]*(\S+|\S*/env[ \t]+\S+|\S*sh[ \t]+(-\w+)?)\r$`)

// checkScript refuses a script that an editor has saved in a way that the system cannot run. The system's own error
// would be "no such file or directory".
func checkScript(path string) error {
	switch line := firstLineOf(path); {
	case brokenByCR.MatchString(line):
		return cli.Usagef("%s has the line ends of Windows (CRLF): save it with LF", path)
	case strings.HasPrefix(line, "\ufeff#!"):
		return cli.Usagef("%s begins with a byte-order mark: save it as UTF-8 without one", path)
	}
	return nil
}

// startError explains why a command that exists did not start.
func startError(path string, err error) error {
	interpreter, script := strings.CutPrefix(firstLineOf(path), "#!")
	switch {
	case script && errors.Is(err, fs.ErrNotExist):
		return cli.Usagef("the first line of %s names %q, which does not exist", path, interpreter)
	case errno.Is(err, syscall.ENOEXEC):
		return cli.Usagef("%s is no program for this machine; a script needs a first line such as #!/bin/sh", path)
	}
	return &cli.UsageError{Err: err}
}

// firstLineOf returns "" if the file cannot be read: it may be a program all the same.
func firstLineOf(path string) string {
	f, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer f.Close()
	head, _ := io.ReadAll(io.LimitReader(f, 256))
	line, _, _ := strings.Cut(string(head), "\n")
	return line
}
