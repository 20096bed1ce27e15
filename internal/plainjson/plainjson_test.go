package plainjson_test

import (
	"encoding/json"
	"strings"
	"testing"

	"conclave/internal/plainjson"
)

func TestValuesKeepTheirBytes(t *testing.T) {
	const raw = "\"<a>&\u2028\u2029 \\u2028 \\u00e9 \\ud800\""
	v := map[string]any{"raw": json.RawMessage(" " + raw), "text": "<\u2028", "nil": []int(nil)}
	want := `{"nil":null,"raw":` + raw + `,"text":"<` + "\u2028" + `"}`
	if got, err := plainjson.Marshal(v); err != nil || string(got) != want {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
	var line, indented strings.Builder
	if err := plainjson.WriteLine(&line, v); err != nil || line.String() != want+"\n" {
		t.Errorf("the line is %q, %v", &line, err)
	}
	if err := plainjson.WriteIndented(&indented, v); err != nil ||
		!strings.Contains(indented.String(), "\n  \"raw\": "+raw+",\n") {
		t.Errorf("the indented text is %q, %v", &indented, err)
	}
}
