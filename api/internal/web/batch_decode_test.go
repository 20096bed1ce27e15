package web

import (
	"strings"
	"testing"
)

func TestDecodeParts_keeps_the_bytes_of_bodies_and_paths(t *testing.T) {
	for _, body := range []string{`null`, `{"a":1, "a":2}`, "\"\xff\"", `"\ud800"`, `1e999`} {
		parts, bad := decodeParts([]byte(` {"requests":[{"path":"/\ud800","headers":null,"body":` + body + `}]} `))
		if bad != nil {
			t.Fatalf("%q: %v", body, bad)
		}
		if string(parts[0].Body) != body || strings.Contains(parts[0].Path, "\ufffd") {
			t.Errorf("%q: got the body %q and the path %q", body, parts[0].Body, parts[0].Path)
		}
	}
}

func TestDecodeParts_names_what_is_malformed(t *testing.T) {
	for body, field := range map[string]string{
		`{"requests":[{}]} x`:                "body",
		`{"requests":[{}]}{}`:                "body",
		`{"requests":[{}],"requests":[{}]}`:  "body",
		`{"requests":[{},`:                   "body",
		`{"requests":[{"body":01}]}`:         "body",
		`{"requests":null}`:                  "body",
		`{"requests":[]}`:                    "requests",
		`{"requests":[{},null]}`:             "requests[1]",
		`{"requests":[{"Path":"/"}]}`:        "requests[0]",
		`{"requests":[{"path":null}]}`:       "requests[0]",
		`{"requests":[{"headers":{"a":1}}]}`: "requests[0]",
	} {
		if _, bad := decodeParts([]byte(body)); bad == nil || bad.Details["field"] != field {
			t.Errorf("%s: got %v, want a refusal of %s", body, bad, field)
		}
	}
}
