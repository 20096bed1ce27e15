package roomfile

import (
	"strings"
	"testing"
)

func TestRead_NamesTheFieldThatHasTheWrongType(t *testing.T) {
	for text, want := range map[string]string{
		`{"stores":{"s":{"k":1}},"ttl_ms":{"s":{"k":60000.0}}}`: `"ttl_ms.s.k" must be an integer without a fraction`,
		`{"stores":{"s":[1]}}`:          `"stores.s" must be an object, got array`,
		`{"stores":{},"lasting":"yes"}`: `"lasting" must be true or false`,
		`{"stores":{},"profile":1}`:     `"profile" must be a string`,
		`[]`:                            `the text must be an object`,
	} {
		if _, err := Read("-", strings.NewReader(text)); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
}
