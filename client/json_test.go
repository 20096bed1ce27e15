package client

import (
	"encoding/json"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestMarshal_leavesMarkupAsItIs(t *testing.T) {
	got, err := marshal(map[string]string{"text": "a <b> & c"})
	if err != nil {
		t.Fatal(err)
	}
	if want := `{"text":"a <b> & c"}`; string(got) != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestUnmarshalExact_keeps_only_the_digits_that_would_be_lost(t *testing.T) {
	type item struct{ Any any }
	type value struct {
		Fields map[string]any
		Items  map[string]item
		Next   *item
		Number json.Number
	}
	const text = `{"Fields":{"id":1234567890123456789,"list":[1,-9007199254740993,{"f":0.12345678901234567890}],
		"power":1152921504606846976,"round":9007199254740992,"none":null},"Items":{"a":{"Any":2}},"Next":{"Any":3},"Number":4}`
	want := value{
		Fields: map[string]any{
			"id":    json.Number("1234567890123456789"),
			"list":  []any{1.0, json.Number("-9007199254740993"), map[string]any{"f": 0.12345678901234568}},
			"power": json.Number("1152921504606846976"), "round": 9007199254740992.0, "none": nil,
		},
		Items: map[string]item{"a": {2.0}}, Next: &item{3.0}, Number: "4",
	}
	var got value
	if err := unmarshalExact([]byte(text), &got); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}
