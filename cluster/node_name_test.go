package cluster

import (
	"errors"
	"fmt"
	"testing"

	"github.com/hashicorp/raft"

	"conclave/cluster/internal/consensus"
	"conclave/internal/memnet"
)

func TestOpen_RefusesABadNameForEmptyStores(t *testing.T) {
	memnet.Bubble(t, testOpen_RefusesABadNameForEmptyStores)
}

func testOpen_RefusesABadNameForEmptyStores(t *testing.T) {
	cfg := startGroup(t, 0).config("n1.example.com")
	if _, err := Open(cfg); !errors.As(err, new(*FolderError)) {
		t.Errorf("got %v, want a FolderError", err)
	}
	if stored, err := storedIdentity(cfg.Stable); err != nil || stored != (Identity{}) {
		t.Errorf("it has stored %v, %v", stored, err)
	}
}

func TestOpen_StoresThatWereMadeForNamesWithDots(t *testing.T) {
	for _, tc := range []struct {
		given, want string
		founded     bool
	}{{"n%d.example.com", "n%d", true}, {"10.0.0.%d", "10-0-0-%d", false}} {
		memnet.Run(t, tc.given, func(t *testing.T) {
			g := startGroup(t, 0)
			var members raft.Configuration
			for i := range 3 {
				node := g.newcomer(fmt.Sprintf(tc.want, i), "127.0.0.1:0")
				node.cfg.ID = fmt.Sprintf(tc.given, i)
				id := node.cfg.ID + ".0123456789abcdef"
				node.cfg.Stable.Set(keyIdentity, []byte(id))
				g.addrs = append(g.addrs, node.addr)
				members.Servers = append(members.Servers,
					raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(node.addr)})
			}
			for name, node := range g.nodes {
				if node.cfg.Join = g.addrs; tc.founded {
					node.cfg.Stable.SetUint64([]byte(consensus.KeyTerm), 1)
					node.cfg.Log.StoreLog(&raft.Log{
						Index: 1, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(members),
					})
				}
				g.open(name)
			}
			g.ready()
			for name, node := range g.nodes {
				if _, member := node.members.named(name); !member || node.ID() != name {
					t.Errorf("%s is called %s; a member: %v", name, node.ID(), member)
				}
				for id, want := range map[string]bool{name: true, node.cfg.ID: true, name + ".example.org": false} {
					if got, err := identity(node.cfg.Stable, id, nil); (got == node.env.self) != want {
						t.Errorf("%s starts again as %s: %v, %v", name, id, got, err)
					}
				}
			}
		})
	}
}
