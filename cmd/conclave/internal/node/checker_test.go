package node

import (
	"fmt"
	"testing"

	"conclave/cluster"
)

func TestCompareJoin_a_restored_node_knows_its_own_address(t *testing.T) {
	all := []cluster.Member{{ID: "n1", PeerAddr: "n1.placeholder"}, {ID: "n2", PeerAddr: "b:7500"}}
	if got, want := fmt.Sprint(compareJoin(all, []string{"a:7500"}, "n1", "a:7500")), "[a:7500 b:7500] [b:7500]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
