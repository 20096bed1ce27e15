package protocol

import (
	"strings"
	"testing"

	"conclave/fsm"
)

// An error must not garble the name of a member that has a percent sign.
func TestRegression_APercentSignInAMemberName(t *testing.T) {
	o, _ := ParseObject([]byte(`{"100%d":1}`), "body")
	o.Store()
	const want = "100%d: unknown member; supported here: store"
	if got := o.Done(); got == nil || got.Message != want {
		t.Errorf("got %v, want %q", got, want)
	}
}

func TestCheckSize(t *testing.T) {
	value := []byte(`"` + strings.Repeat("x", 1<<20) + `"`)
	put := fsm.Operation{Kind: fsm.OpPut, Store: "default", Key: "k", Value: value}
	small := &fsm.Command{Txn: &fsm.Txn{Then: []fsm.Operation{put}}}
	if err := CheckSize(small); err != nil {
		t.Error(err)
	}
	large := &fsm.Command{Txn: &fsm.Txn{Then: []fsm.Operation{put, put}}}
	if err := CheckSize(large); err == nil || err.Code != "limit_exceeded" || err.Details["limit"] != "command_bytes" {
		t.Errorf("got %v, want limit_exceeded of command_bytes", err)
	}
}
