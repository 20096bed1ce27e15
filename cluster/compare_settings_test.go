package cluster

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"conclave/internal/memnet"
)

func TestSettings_Conclusions(t *testing.T) {
	// A letter is a voter: a and b check tokens with different keys, - checks none, o is too old to say, ? is down.
	kinds := map[rune]*Settings{
		'a': {Tokens: true, Digests: map[string]string{"keys": "a"}}, '-': {}, 'o': nil,
		'b': {Tokens: true, Digests: map[string]string{"keys": "b"}},
	}
	for voters, want := range map[string]string{
		"-aa": "[1 2] true map[0:[auth]]",
		"--a": "[] true map[2:[auth]]",
		"-a?": "[1] true map[0:[auth] 1:[auth]]",
		"-a":  "[1] true map[0:[auth] 1:[auth]]",
		"-??": "[] false map[]",
		"-oo": "[] true map[]",
		"aab": "[0 1 2] true map[2:[keys]]",
		"":    "[] false map[]",
	} {
		var members []raft.Server
		told := map[raft.ServerID]*Settings{}
		for i, kind := range voters {
			members = append(members, raft.Server{ID: raft.ServerID(fmt.Sprint(i))})
			if settings, ok := kinds[kind]; ok {
				told[members[i].ID] = settings
			}
		}
		checking, known := whoChecksTokens(members, told)
		if got := fmt.Sprint(checking, known, oddSettings(members, told)); got != want {
			t.Errorf("%q: got %s, want %s", voters, got, want)
		}
	}
}

func TestSettings_ANodeWithoutTokens(t *testing.T) {
	memnet.Bubble(t, testSettings_ANodeWithoutTokens)
}

func testSettings_ANodeWithoutTokens(t *testing.T) {
	start := func(t *testing.T, others func() Settings) *group {
		g := startGroup(t, 0)
		for _, id := range []string{"n1", "n2", "n3"} {
			g.addrs = append(g.addrs, g.newcomer(id, "127.0.0.1:0").addr)
			g.nodes[id].cfg.Settings = others
		}
		g.nodes["n3"].cfg.Settings = func() Settings { return Settings{} }
		for id, node := range g.nodes {
			node.cfg.Join = g.addrs
			g.open(id)
		}
		return g
	}
	memnet.Step(t, "serves beside nodes that tell nothing", func(t *testing.T) { start(t, nil).ready() })
	memnet.Step(t, "passes nothing on from its first moment, if the others check them", func(t *testing.T) {
		n := start(t, func() Settings { return Settings{Tokens: true} }).nodes["n3"]
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		outcomes := make(chan error, 3)
		go func() { _, err := n.Do(ctx, put("r", "k", "1")); outcomes <- err }()
		go func() { _, err := n.Read(ctx); outcomes <- err }()
		go func() { outcomes <- n.Demote(ctx, "n3", 0) }()
		for range cap(outcomes) {
			if err, ok := (<-outcomes).(*UnavailableError); !ok {
				t.Errorf("got %v, want unavailable", err)
			}
		}
		eventually(t, "it knows why", func() bool { return n.Exposed() != "" })
	})
}

// A rolling restart with a wrong --auth none went on after its first node had refused to serve. Two such nodes are a
// majority, and served the data without a token.
func TestRegression_NoReadyNodeCanStopBesideAnUnreadyOne(t *testing.T) {
	memnet.Bubble(t, testNoReadyNodeCanStopBesideAnUnreadyOne)
}

func testNoReadyNodeCanStopBesideAnUnreadyOne(t *testing.T) {
	for name, spoil := range map[string]func(*Config){
		"it checks no tokens":      func(cfg *Config) { cfg.Settings = func() Settings { return Settings{} } },
		"its process is not ready": func(cfg *Config) { cfg.NotReady = func() []string { return []string{"starting"} } },
	} {
		memnet.Step(t, name, func(t *testing.T) {
			g := startGroup(t, 0)
			for _, id := range []string{"n1", "n2", "n3"} {
				g.addrs = append(g.addrs, g.newcomer(id, "127.0.0.1:0").addr)
			}
			for id, node := range g.nodes {
				node.cfg.Join, node.cfg.Settings = g.addrs, func() Settings { return Settings{Tokens: true} }
				g.open(id)
			}
			canStop := func() (ids string) {
				for _, m := range g.leader().OwnStatus().Members {
					if m.SafeToStop != nil && *m.SafeToStop {
						ids += m.ID
					}
				}
				return ids
			}
			allCanStop := func() bool { return len(canStop()) == len("n1n2n3") }
			eventually(t, "each node can stop", allCanStop)
			right := g.nodes["n1"].cfg
			g.stop("n1")
			spoil(&g.nodes["n1"].cfg)
			g.open("n1")
			time.Sleep(time.Minute)
			if got := canStop(); got != "n1" {
				t.Errorf("%q can stop, want only n1", got)
			}
			g.stop("n1")
			g.nodes["n1"].cfg = right
			g.open("n1")
			eventually(t, "each node can stop again", allCanStop)
		})
	}
}
