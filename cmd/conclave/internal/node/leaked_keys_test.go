package node

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestLeakedKeys_are_never_misread_in_silence(t *testing.T) {
	dir := t.TempDir()
	o := &serveOptions{keys: filepath.Join(dir, "keys.yaml")}
	for _, test := range []struct {
		text, want string
		refused    bool
	}{
		{"\ufeffa \r\n\r\n\"b c\" # in May\r\n", "a|b c", false},
		{"\xff\xfea\x00\r\x00\n\x00b\x00", "a|b", false},
		{"a\rb\r", "a|b", false},
		{"operator\nb\x00\r\x00\n\x00", "", true}, // PowerShell's >>
		{"a, b\nc", "c", true},
		{"- a\n", "", true},
	} {
		if err := os.WriteFile(filepath.Join(dir, "leaked-keys"), []byte(test.text), 0o600); err != nil {
			t.Fatal(err)
		}
		if ids, err := o.leakedKeys(); strings.Join(ids, "|") != test.want || (err != nil) != test.refused {
			t.Errorf("%q: got %q, %v", test.text, ids, err)
		}
	}
}
