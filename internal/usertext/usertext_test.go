package usertext

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestRead(t *testing.T) {
	for raw, want := range map[string]string{
		"":                                 "",
		"ü\r\n":                            "ü\r\n",
		Mark + Mark + "ü":                  "ü",
		"\xff\xfe\xfc\x00\x3d\xd8\x00\xde": "ü😀",
		"\xff\xfe\xfd\xff":                 "\ufffd",
		"\xfe\xff\xff\xfd":                 "\ufffd",
		"\xfe\xff\x00\xfc\xd8\x3d\xde\x00": "ü😀",
	} {
		if got, err := Read(strings.NewReader(raw)); string(got) != want || err != nil {
			t.Errorf("%q: got %q, %v", raw, got, err)
		}
	}
	for raw, want := range map[string]string{
		"a\nm\xfcde":                    "save it as UTF-8",
		"a\x00b\x00":                    "save it as UTF-8",
		"\xff\xfea\x00b":                "save it as UTF-8",
		"\xff\xfe\x3d\xd8a\x00":         "save it as UTF-8",
		"\xff\xfe\x00\x00a\x00\x00\x00": "save it as UTF-8",
		"\x1f\x8b\x08":                  "gzip",
		strings.Repeat("1", maxBytes+1): "more than 8 MiB",
	} {
		if _, err := Read(strings.NewReader(raw)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.20q: got %v, want %q", raw, err, want)
		}
	}
}

func TestParseYAML(t *testing.T) {
	aliases := "a0: &a0 [x, x]\n"
	for i := range 40 {
		aliases += fmt.Sprintf("a%d: &a%[1]d [*a%d, *a%[2]d]\n", i+1, i)
	}
	for text, want := range map[string]string{
		"1.10: 007\rnull: 1_000\r\nTrue: true": `{"1.10":"007","True":true,"null":1000}`,
		"%YAML 1.2\n---\na: 1\n---\n":          `{"a":1}`,
		"# about\n---\na: 1\n...\n":            `{"a":1}`,
		"a: &a {x: 1}\nb: {<<: *a, y: 2}":      `{"a":{"x":1},"b":{"x":1,"y":2}}`,
		"{\n\t\"a\": \"“x”\"\n}":               `{"a":"“x”"}`,
		"# nothing":                            `null`,
		"a: 1\n---\nb: 1":                      "2 documents",
		"a:\n  read: *\n  write: x\n":          `line 2: a * at the start`,
		"a:\n  read: *\n":                      `line 2: a * at the start`,
		"a:\n  read: *\n\n# c\nb:\n  c: d\n":   `line 2: a * at the start`,
		"a: {read: *, b: c}":                   `line 1: a * at the start`,
		"a: [*]":                               `line 1: a * at the start`,
		"a: *.example.com":                     `line 1: a * at the start`,
		"a:\n\tb: 1":                           "line 2: a tab",
		"a:\n\u00a0\u00a0b: 1":                 "line 2: there is a no-break space",
		"a: “chat”":                            "typographic quotes",
		"a: 1\nb=2\nc: 3":                      "colon in place of =",
		"a: 1\nb:x\nc: 3":                      "space is missing",
		"a: [::1]:7400":                        "brackets needs quotes",
		`a: "C:\data"`:                         "single quotes",
		"a: 1\na: 2":                           "already defined",
		`{\rtf1 a}`:                            "rich text",
		strings.Repeat("[", 1000):              "too deep",
		aliases:                                "aliases",
	} {
		_, value, err := ParseYAML([]byte(text), Typed)
		got, _ := json.Marshal(value)
		if err == nil && string(got) != want || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%.50q: got %s, %v, want %s", text, got, err, want)
		}
	}
	_, value, err := ParseYAML([]byte("[010, 0x1F, 1.10, 1e3, True, .inf, 1_0]"), AsWritten)
	if got := fmt.Sprint(value); got != "[010 0x1F 1.10 1e3 True .inf 1_0]" {
		t.Errorf("as written: got %s, %v", got, err)
	}
}

func TestCheckPath(t *testing.T) {
	meant := filepath.Join(t.TempDir(), "$MEANT")
	if err := os.Mkdir(meant, 0o700); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{"data", "./~a", "Ada's files/n #1", "a~", "100%", "größe", meant + "/n1"} {
		if err := CheckPath(path); err != nil {
			t.Errorf("%q: %v", path, err)
		}
	}
	for _, path := range []string{
		`"/data"`, "'d'", "~", "~ada/d", "$HOME/d", meant + "/${ID}", "n-$(POD)", "%APPDATA%", "d\r", " /d", "d # here",
		"--http", "s3://backups",
	} {
		if CheckPath(path) == nil {
			t.Errorf("%q is taken", path)
		}
	}
}

func TestURLsIn(t *testing.T) {
	for message, want := range map[string]string{
		`Post "http://u:SECRET@h:1/p?k=SECRET x": refused`:           `Post "http://h:1/p": refused`,
		"http://u:SE/CR@ET@h/p: no":                                  "http://h/p: no",
		"https://h/p?mail=a@b&k=SECRET":                              "https://h/p",
		`add "restore: s3://b/k?endpoint=http://h:1" to it`:          `add "restore: s3://b/k?endpoint=http://h:1" to it`,
		"s3://b/k?endpoint=https%3A%2F%2Fh&k=SECRET&region=eu-1: no": "s3://b/k?endpoint=https%3A%2F%2Fh&region=eu-1: no",
		"s3://b?endpoint=http://u:SECRET%40h&region=SE/CRET":         "s3://b",
		"s3://b?endpoint=http://u:1&SECRET@h":                        "s3://…",
		"https://h/p?region=SECRET":                                  "https://h/p",
		"http://u:SE#CRET@h":                                         "http://…",
		"see http://[::1]:7400, or ask a@b?":                         "see http://[::1]:7400, or ask a@b?",
	} {
		if got := URLsIn(message); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
