package health

import "testing"

func TestG16_TheSuccessorOfAnUnreachableLeader(t *testing.T) {
	able := Member{Voter: true, Reachable: true}
	for name, test := range map[string]struct {
		a      Member // has the longer log
		twoWay int    // of a
		want   string
	}{
		"the one with the longer log":       {able, 1, "a"},
		"not one that Raft does not reach":  {Member{Voter: true}, 1, "b"},
		"not one that receives a snapshot":  {Member{Voter: true, Reachable: true, Restoring: true}, 1, "b"},
		"not one that connects with nobody": {able, 0, "b"},
	} {
		t.Run(name, func(t *testing.T) {
			all := Verdicts{{Member: able}, {Member: test.a, Condition: Silent}, {Member: able, Condition: Silent}}
			all[0].ID, all[1].ID, all[2].ID, all[1].Match = "l", "a", "b", 2
			found := map[string]Connections{"a": {TwoWay: test.twoWay}, "b": {TwoWay: 1}}
			if got, ok := all.BetterConnected("l", found); !ok || got.ID != test.want {
				t.Errorf("got %q, %v, want %q", got.ID, ok, test.want)
			}
			found["b"] = Connections{}
			if got, ok := all.BetterConnected("l", found); ok != (test.want == "a") {
				t.Errorf("if b connects with nobody: got %q, %v", got.ID, ok)
			}
		})
	}
}
