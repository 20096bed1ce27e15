package wire

import (
	"fmt"
	"strings"
	"testing"
)

func TestCluster_Explain_NamesTheRemovalOfADeadVoter(t *testing.T) {
	for silentMs, want := range map[int64]bool{500: false, 60_000: true} {
		leader := "n1"
		c := Cluster{Leader: &leader, Members: []Member{{ID: "n2", Voter: true, Reach: "timeout", LastContactMs: silentMs}}}
		if got := fmt.Sprint(c.Explain()); strings.Contains(got, "conclave cluster remove n2") != want {
			t.Errorf("after %d ms: %s", silentMs, got)
		}
	}
}
