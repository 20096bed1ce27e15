package cluster_test

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	"conclave/cluster"
	"conclave/cluster/tcp"
)

func TestRestoreTurn_AtMostOneNodeRestores(t *testing.T) {
	type view [][]int // for each name in --join, the nodes that DNS shows
	halves := []view{{{0, 1}}, {{0, 1}}, {{2, 3}}, {{2, 3}}}
	everybody := func(v view) []view { return slices.Repeat([]view{v}, 4) }
	for _, test := range []struct {
		name     string
		expect   int
		views    []view
		restores []int
		says     string
	}{
		{"a name shows two halves", 0, halves, nil, "set --bootstrap-expect"},
		{"a name shows two halves to nodes that may begin alone", 1, halves, nil, "set --bootstrap-expect"},
		{"a name shows two halves of a known size", 4, halves, nil, "only 2 of 4"},
		{"a name shows one other node", 0, []view{{{1}}, {{0}}, {{3}}, {{2}}}, nil, "set --bootstrap-expect"},
		{"two names have two nodes each", 0, everybody(view{{0, 1}, {2, 3}}), nil, "set --bootstrap-expect"},
		{"a name shows all nodes of a known size", 4, everybody(view{{0, 1, 2, 3}}), []int{0}, "n0 restores"},
		{"each node has a name, and one has two addresses", 0, everybody(view{{0}, {1, 1}, {2}, {3}}), []int{0}, "n0 restores"},
		{"overlapping lists", 0, []view{{{0}, {2}}, {{1}, {2}}, {{0}, {1}}, {{0}, {1}}}, []int{0}, "n0 "},
	} {
		t.Run(test.name, func(t *testing.T) {
			turns, addrs := waitingNodes(t, len(test.views), test.expect)
			var restores []int
			for i, v := range test.views {
				join := make([][]string, len(v))
				for name, nodes := range v {
					for _, node := range nodes {
						join[name] = append(join[name], addrs[node])
					}
				}
				if _, err := turns[i].Try(t.Context(), join); err == nil {
					restores = append(restores, i)
				} else if !strings.Contains(err.Error(), test.says) {
					t.Errorf("n%d: got %q, want %q", i, err, test.says)
				}
			}
			if !slices.Equal(restores, test.restores) {
				t.Errorf("nodes that restore: got %v, want %v", restores, test.restores)
			}
		})
	}
}

// waitingNodes starts empty nodes that are all set to restore the same backup.
func waitingNodes(t *testing.T, count, expect int) (turns []*cluster.RestoreTurn, addrs []string) {
	t.Helper()
	for i := range count {
		listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		network := tcp.New(listener, tcp.Options{})
		t.Cleanup(func() { network.Close() })
		asker, err := cluster.NewAsker(network, fmt.Sprint("n", i))
		if err != nil {
			t.Fatal(err)
		}
		turns = append(turns, asker.RestoreTurn(fmt.Sprint("n", i), "a backup", expect))
		addrs = append(addrs, listener.Addr().String())
	}
	return turns, addrs
}
