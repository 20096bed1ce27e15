package socket

import (
	"maps"
	"os"
	"slices"
	"testing"

	"github.com/goccy/go-yaml"
	"github.com/google/go-cmp/cmp"

	"conclave/api/internal/protocol"
	"conclave/internal/tier"
)

// propertiesOf returns the names of the properties of a schema in openapi.yaml, sorted.
func propertiesOf(t *testing.T, schema string) []string {
	var document struct {
		Components struct {
			Schemas map[string]struct{ Properties map[string]any }
		}
	}
	text, err := os.ReadFile("../../openapi.yaml")
	if err == nil {
		err = yaml.Unmarshal(text, &document)
	}
	if err != nil {
		t.Fatal(err)
	}
	return slices.Sorted(maps.Keys(document.Components.Schemas[schema].Properties))
}

func TestOpenAPI_describesTheResultOfEveryVerb(t *testing.T) {
	tier.LongWithRace(t)
	want := slices.Sorted(slices.Values(append(slices.Collect(maps.Keys(verbs)), "hello")))
	if d := cmp.Diff(want, propertiesOf(t, "SocketResults")); d != "" {
		t.Errorf("SocketResults (-server +schema):\n%s", d)
	}
}

// A hello is not refused for unknown fields, so ask its parser.
func TestOpenAPI_describesEveryFieldOfHello(t *testing.T) {
	tier.LongWithRace(t)
	o, err := protocol.ParseObject([]byte(`{"v":1}`), "hello")
	if err != nil {
		t.Fatal(err)
	}
	if _, bad := parseHello(&request{ID: 1, O: o}); bad != nil {
		t.Fatal(bad)
	}
	supported := slices.Compact(slices.Sorted(slices.Values(append(o.Asked, "id", "do"))))
	if d := cmp.Diff(supported, propertiesOf(t, "HelloRequest")); d != "" {
		t.Errorf("the fields of hello (-server +schema):\n%s", d)
	}
}
