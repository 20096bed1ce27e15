package cluster

import (
	"bytes"
	"crypto/rand"
	"errors"
	"strings"
	"testing"
	"time"
)

// Each of these fills the empty stores of a node that takes the name and the address of a stopped member.
var aloneBy = map[string]func(t *testing.T, old *groupNode, backup *bytes.Buffer, former string, cfg *Config){
	"bootstrap": func(_ *testing.T, _ *groupNode, _ *bytes.Buffer, _ string, cfg *Config) { cfg.BootstrapExpect = 1 },
	"restore": func(t *testing.T, _ *groupNode, backup *bytes.Buffer, former string, cfg *Config) {
		to := Stores{cfg.Log, cfg.Stable, cfg.Snapshots}
		if _, err := Restore(backup, former, to, cfg.ID, time.Now(), rand.Reader); err != nil {
			t.Fatal(err)
		}
	},
	"recover": func(t *testing.T, old *groupNode, _ *bytes.Buffer, _ string, cfg *Config) {
		stopped, err := ReadStopped(Stores{old.cfg.Log, old.cfg.Stable, old.cfg.Snapshots})
		if err == nil {
			_, err = stopped.Recover(Stores{cfg.Log, cfg.Stable, cfg.Snapshots}, time.Now(), rand.Reader)
		}
		if err != nil {
			t.Fatal(err)
		}
	},
}

// startAlone starts a cluster of three, and replaces a follower with a cluster of its own. stopMore stops the other
// follower first.
func startAlone(t *testing.T, how string, stopMore bool) (g *group, alone *groupNode) {
	g = startGroup(t, 3)
	g.ready()
	alone = g.follower()
	do(t, alone, put("room", "k", "1"))
	var backup bytes.Buffer
	if err := alone.View().WriteBackup(&backup); err != nil {
		t.Fatal(err)
	}
	name, former, leader := alone.ID(), alone.View().Cluster(), g.leader().ID()
	for id := range g.nodes {
		if id == name || stopMore && id != leader {
			g.stop(id)
		}
	}
	cfg := g.config(name)
	aloneBy[how](t, alone, &backup, former, &cfg)
	alone.cfg = cfg
	g.open(name)
	return g, alone
}

func TestNode_alone_stops_for_a_live_cluster_that_lists_its_name(t *testing.T) {
	for _, how := range []string{"bootstrap", "restore"} {
		t.Run(how, func(t *testing.T) {
			t.Parallel()
			g, alone := startAlone(t, how, false)
			eventually(t, "the node stops", func() bool { return alone.Excluded() != nil })
			if why := alone.Excluded().Error(); !strings.Contains(why, "second cluster") {
				t.Errorf("got %s", why)
			}
			g.stop(alone.ID())
			stores := Stores{alone.cfg.Log, alone.cfg.Stable, alone.cfg.Snapshots}
			if _, err := ReadStopped(stores); err != nil {
				t.Errorf("its data cannot be recovered: %v", err)
			}
			if _, err := Open(alone.cfg); !errors.As(err, new(*FolderError)) {
				t.Errorf("the next start: got %v, want a FolderError", err)
			}
		})
	}
}

func TestNode_restored_is_not_stopped_by_a_member_without_a_majority(t *testing.T) {
	t.Parallel()
	g, alone := startAlone(t, "restore", true)
	eventually(t, "the stale member stops", func() bool {
		for _, node := range g.nodes {
			if node != alone && node.Node != nil {
				return node.Excluded() != nil
			}
		}
		return false
	})
	eventually(t, "the restored node serves", func() bool { return len(alone.WhyNotReady()) == 0 })
}

func TestNode_recovered_is_not_stopped_by_its_former_members(t *testing.T) {
	t.Parallel()
	g, alone := startAlone(t, "recover", false)
	eventually(t, "the recovered node serves", func() bool { return len(alone.WhyNotReady()) == 0 })
	for _, node := range g.nodes {
		if node == alone {
			continue
		}
		call, err := node.announcer.describeSelf(t.Context())
		if call.Certain = true; err != nil || !call.calls(node.env.self, alone.ID()) {
			t.Fatalf("%+v is no call: %v", call, err)
		}
		if err := alone.membership.serveCall(node.env.self, call); err != nil || alone.Excluded() != nil {
			t.Errorf("got %v, %v", err, alone.Excluded())
		}
	}
	eventually(t, "it warns of them", func() bool { return strings.Contains(alone.SplitBrain(), "two clusters") })
}
