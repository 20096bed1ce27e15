package repotest

import (
	"testing"

	"conclave/api"
	"conclave/cluster"
	"conclave/fsm"
)

//lint:file-ignore SA1019 This file uses the deprecated names as programs for earlier releases do.

var (
	_ func(*cluster.Node) api.Store = api.Of
	_                               = []func(*cluster.Node) []string{(*cluster.Node).Features, (*cluster.Node).Ready}
	_                               = cluster.Config{Features: api.Features()}
)

func TestOlderNames_encode_and_decode_a_log_entry(t *testing.T) {
	data, err := fsm.EncodeProposal(&fsm.Proposal{V: 1, Time: 7})
	if err != nil {
		t.Fatal(err)
	}
	if got, err := fsm.DecodeProposal(data); err != nil || got.Time != 7 {
		t.Errorf("got %+v, %v", got, err)
	}
}
