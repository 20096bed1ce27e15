package errno

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
)

func TestIs(t *testing.T) {
	for _, test := range []struct {
		system    string
		got, want syscall.Errno
		matches   bool
	}{
		{"linux", syscall.ECONNRESET, syscall.ECONNRESET, true},
		{"windows", 10054, syscall.ECONNRESET, true},
		{"windows", 64, syscall.ECONNRESET, true},
		{"linux", 64, syscall.ECONNRESET, false}, // another error there
		{"windows", 10054, syscall.ECONNREFUSED, false},
	} {
		if isOn(test.system, os.NewSyscallError("read", test.got), []syscall.Errno{test.want}) != test.matches {
			t.Errorf("%+v: got the opposite", test)
		}
	}
	if Is(nil, syscall.EPIPE) {
		t.Error("nil matches")
	}
}

func TestPortableCodeComparesErrorNumbersWithIs(t *testing.T) {
	number, ofOnePlatform := regexp.MustCompile(`syscall\.E[A-Z]+\b`), regexp.MustCompile(`_(test|unix|linux)\.go$`)
	err := filepath.WalkDir("../..", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.Name() == "node_modules" || d.Name() == "errno" || d.Name() == "bench":
			return fs.SkipDir
		case !strings.HasSuffix(path, ".go") || ofOnePlatform.MatchString(path):
			return nil
		}
		text, err := os.ReadFile(path)
		for line := range strings.Lines(string(text)) {
			makesOne := strings.Contains(line, "os.NewSyscallError(")
			if number.MatchString(line) && !makesOne && !strings.Contains(line, "errno.Is(") {
				t.Errorf("%s: this never matches on Windows; use errno.Is:\n%s", path, line)
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestIsSystemFault(t *testing.T) {
	for number, want := range map[syscall.Errno]bool{
		syscall.EIO: true, syscall.ENFILE: true, syscall.EMFILE: true, syscall.ENOMEM: true,
		syscall.ENOENT: false, syscall.EACCES: false, syscall.EPERM: false, syscall.EISDIR: false, syscall.ENOTDIR: false,
	} {
		if got := IsSystemFault(&fs.PathError{Op: "open", Path: "f", Err: number}); got != want {
			t.Errorf("%v: got %v", number, got)
		}
	}
	if IsSystemFault(syscall.ECONNRESET) || IsSystemFault(nil) {
		t.Error("an error without a file counts")
	}
}
