package client

import (
	"encoding/json"
	"reflect"
	"testing"
)

func TestMarshalPut_says_what_marshalRequest_says(t *testing.T) {
	for _, key := range []string{"k", `a"b\c`, "é/\u2028<😀>", "\x00\n\x7f"} {
		op := putOp(key, map[string]any{key: []int{1}})
		general, err := marshalRequest(&op.Op)
		if err != nil {
			t.Fatal(err)
		}
		var got, want any
		if err := json.Unmarshal(general, &want); err != nil {
			t.Fatal(err)
		}
		short := marshalPut(key, op.Value)
		if err := json.Unmarshal(short, &got); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %s (%v), want %s", short, err, general)
		}
	}
}
