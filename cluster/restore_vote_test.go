package cluster

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"conclave/internal/memnet"
)

// n0 and n1 can restore, u0 and u1 have an unusable backup, and e0 and e1 are ordinary empty nodes.
func TestRestoreTurn_AmongNodesThatDoNotRestore(t *testing.T) {
	type join []string // for each item, the nodes that DNS shows; none for the own address
	for _, test := range []struct {
		name     string
		expect   int
		joins    [2]join
		restores []string
		says     string
	}{
		{"both list only the same empty node", 0, [2]join{{"e0"}, {"e0"}}, []string{"n0"}, "n0 was chosen"},
		{"a name shows overlapping majorities", 3, [2]join{{"n0 e0"}, {"n1 e0"}}, []string{"n0"}, "n0 was chosen"},
		{"a name shows two halves of a known size", 4, [2]join{{"n0 e0"}, {"n1 e1"}}, nil, "only 2 of 4"},
		{"one node restores, and lists one of five", 5, [2]join{{"e0"}}, []string{"n0"}, ""},
		{"the others cannot use their backup", 0, [2]join{{"n0 u0"}, {"n1 u1"}}, nil, "set --bootstrap-expect"},
		{"one of them has asked first", 0, [2]join{{"u0", "e0"}}, []string{"n0"}, ""},
		{"a list without the machines that are gone", 5, [2]join{{"", "e0"}}, []string{"n0"}, ""},
		{"one node is set to restore, and the size is unknown", 0, [2]join{{"n0 e0 e1"}}, []string{"n0"}, ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			memnet.Bubble(t, func(t *testing.T) {
				turns, addrs := mixedNodes(t, test.expect)
				if _, err := turns["u0"].Try(t.Context(), [][]string{{addrs["e0"]}}); err != nil {
					t.Fatal(err)
				}
				var restores []string
				for i, node := range []string{"n0", "n1"} {
					if test.joins[i] == nil {
						continue
					}
					list := make([][]string, len(test.joins[i]))
					for item, shown := range test.joins[i] {
						for name := range strings.FieldsSeq(shown) {
							list[item] = append(list[item], addrs[name])
						}
					}
					if _, err := turns[node].Try(t.Context(), list); err == nil {
						restores = append(restores, node)
					} else if !strings.Contains(err.Error(), test.says) {
						t.Errorf("%s: got %q, want %q", node, err, test.says)
					}
				}
				if !slices.Equal(restores, test.restores) {
					t.Errorf("nodes that restore: got %v, want %v", restores, test.restores)
				}
			})
		})
	}
}

func TestRestoreTurn_AVoteLapsesWhenItsNodeNoLongerRestores(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		turns, addrs := mixedNodes(t, 0)
		failed := turns["n1"].asker.RestoreTurn("e1", "a backup", 0) // e1 before it started again as an ordinary node
		if _, err := failed.Try(t.Context(), [][]string{{addrs["e0"]}}); err != nil {
			t.Fatal(err)
		}
		if _, err := turns["n0"].Try(t.Context(), [][]string{{addrs["e0"]}, {addrs["e1"]}}); err != nil {
			t.Error(err)
		}
	})
}

func TestRestoreTurn_AVoteSurvivesARestart(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		turns, _ := mixedNodes(t, 0)
		g := startGroup(t, 0)
		join := [][]string{{g.newcomer("voter", "127.0.0.1:0").addr}}
		g.open("voter")
		if _, err := turns["n0"].Try(t.Context(), join); err != nil {
			t.Fatal(err)
		}
		g.stop("voter")
		g.open("voter")
		if _, err := turns["n1"].Try(t.Context(), join); err == nil || !strings.Contains(err.Error(), "n0 was chosen") {
			t.Errorf("got %v, want a refusal", err)
		}
	})
}

func mixedNodes(t *testing.T, expect int) (turns map[string]*RestoreTurn, addrs map[string]string) {
	t.Helper()
	g := startGroup(t, 0)
	turns, addrs = map[string]*RestoreTurn{}, map[string]string{}
	for _, name := range []string{"e0", "e1"} {
		addrs[name] = g.newcomer(name, "127.0.0.1:0").addr
		g.open(name)
	}
	for name, backup := range map[string]string{"n0": "a backup", "n1": "a backup", "u0": "", "u1": ""} {
		listener := g.listen("127.0.0.1:0")
		network := NewTCP(listener, 0)
		t.Cleanup(func() { network.Close() })
		asker, err := NewAsker(network, name)
		if err != nil {
			t.Fatal(err)
		}
		turns[name], addrs[name] = asker.RestoreTurn(name, backup, expect), listener.Addr().String()
	}
	return turns, addrs
}

func TestRestoreTurn_GoesOnAfterAFailedDownload(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		turns, addrs := mixedNodes(t, 0)
		join := [][]string{{addrs["n0"]}, {addrs["n1"]}, {addrs["u0"]}, {addrs["e0"]}}
		expect := func(node, says string) {
			t.Helper()
			if _, err := turns[node].Try(t.Context(), join); !strings.Contains(fmt.Sprint(err), says) {
				t.Fatalf("%s: got %v, want %q", node, err, says)
			}
		}
		const restores = "<nil>"
		expect("n0", restores)
		turns["n0"].Offer("", true)
		expect("n1", restores)
		turns["n0"].Offer("a backup", false)
		expect("n0", "n1 restores") // although it has the lower name
		turns["n1"].Offer("", true)
		turns["n0"].Offer("", true)
		expect("u0", "still looking")
		turns["n0"].Offer("a newer backup", false)
		turns["n1"].Offer("a backup", false)
		expect("n0", ErrOtherBackup.Error())
		turns["n1"].Offer("a newer backup", false)
		expect("n0", restores)
		expect("n1", "n0 restores")
	})
}
