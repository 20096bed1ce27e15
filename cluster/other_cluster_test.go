package cluster

import (
	"bytes"
	"crypto/rand"
	"errors"
	"strings"
	"testing"
	"time"

	"conclave/internal/memnet"
)

// A backup was restored as a new cluster, and one node still has its old folder. Its state knows nothing after a start,
// only its log does.
func TestNode_with_the_folder_of_another_cluster(t *testing.T) {
	memnet.Bubble(t, testNode_with_the_folder_of_another_cluster)
}

func testNode_with_the_folder_of_another_cluster(t *testing.T) {
	g := startGroup(t, 3)
	g.ready()
	old := g.follower()
	do(t, old, put("room", "k", "1"))
	name, former := old.ID(), old.View().Cluster()
	var backup bytes.Buffer
	if err := old.View().WriteBackup(&backup); err != nil {
		t.Fatal(err)
	}
	for id := range g.nodes {
		g.stop(id)
	}
	restart := func(t *testing.T, next *group) {
		old.cfg.Join = next.addrs
		g.open(name)
		t.Cleanup(func() { g.stop(name) })
	}

	memnet.Step(t, "meets a cluster of no relation", func(t *testing.T) {
		next := startGroup(t, 1)
		next.ready()
		restart(t, next)
		id := next.leader().View().Cluster()
		eventually(t, "the node says so", func() bool {
			why := strings.Join(old.WhyNotReady(), "; ")
			return strings.Contains(why, "data directory of another cluster ("+former+")") && strings.Contains(why, id) &&
				strings.Contains(why, "rename its directory")
		})
		err := next.leader().AddMember(t.Context(), name, old.addr, false, 0)
		if err == nil || !strings.Contains(err.Error(), "data directory of another cluster") {
			t.Errorf("the other cluster takes the node: %v", err)
		}
	})
	g.stop(name)
	memnet.Step(t, "meets the cluster that has taken the place of its own", func(t *testing.T) {
		next := &group{t: t, nodes: map[string]*groupNode{}}
		cfg := next.config("n9")
		to := Stores{Log: cfg.Log, Stable: cfg.Stable, Snapshots: cfg.Snapshots}
		if _, err := Restore(&backup, former, to, "n9", time.Now(), rand.Reader); err != nil {
			t.Fatal(err)
		}
		listener := next.listen("127.0.0.1:0")
		next.addrs = []string{listener.Addr().String()}
		next.nodes["n9"] = &groupNode{addr: next.addrs[0], cfg: cfg, net: NewTCP(listener, 0)}
		next.open("n9")
		t.Cleanup(func() { next.stop("n9") })
		next.ready()
		restart(t, next)
		select {
		case <-old.Removed():
		case <-time.After(30 * time.Second):
			t.Fatalf("the node goes on: %v", old.WhyNotReady())
		}
		if why := new(FormerMemberError); !errors.As(old.Excluded(), &why) {
			t.Errorf("got %v, want a FormerMemberError", old.Excluded())
		}
	})
}
