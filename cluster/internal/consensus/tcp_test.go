package consensus_test

import (
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"conclave/cluster"
	"conclave/cluster/internal/consensus"
	"conclave/cluster/tcp"
)

func init() { consensus.OpenTCP = openTCP }

func openTCP(t testing.TB, self raft.ServerID, addrs *sync.Map, timeout time.Duration) (raft.Transport, string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	network := tcp.New(l, tcp.Options{Timeout: timeout})
	t.Cleanup(func() { network.Close() })
	node, dir, _ := strings.Cut(string(self), ".")
	transport, _, err := network.Open(cluster.Identity{Node: node, Dir: dir}, func(id raft.ServerID) (string, bool) {
		known, _ := addrs.Load(id)
		addr, ok := known.(string)
		return addr, ok
	})
	if err != nil {
		t.Fatal(err)
	}
	return transport, l.Addr().String()
}
