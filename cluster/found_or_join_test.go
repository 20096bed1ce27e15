package cluster

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"conclave/cluster/internal/consensus"
	"conclave/internal/memnet"
)

// newcomer is an empty node that has not been opened. They all are told of the same addresses.
func (g *group) newcomer(id, addr string) *groupNode {
	g.t.Helper()
	listener := g.listen(addr)
	node := &groupNode{addr: listener.Addr().String(), cfg: g.config(id), net: NewTCP(listener, 0)}
	node.cfg.Join, node.cfg.BootstrapExpect = g.addrs, 3
	g.nodes[id] = node
	return node
}

// emptyNode is a peer that answers as an empty node does. It holds a promise, and is told
// what others ask it to promise.
type emptyNode struct {
	*tcpNode
	holds atomic.Pointer[promiseRequest]
	asked chan promiseRequest
}

func newEmptyNode(g *group, self Identity, addr string) *emptyNode {
	e := &emptyNode{tcpNode: newTCPNode(g.t, self, g.listen(addr), time.Second), asked: make(chan promiseRequest, 100)}
	e.Handle(func(_ Identity, m Method, req []byte, reply func([]byte, error)) {
		switch m {
		case methodProbe:
			var answer probeAnswer
			if held := e.holds.Load(); held != nil {
				answer.Promise = encode(held)
			}
			reply(encode(answer), nil)
		case methodPromise: // no answer
			var r promiseRequest
			if err := decode(req, &r); err != nil {
				g.t.Error(err)
			}
			e.asked <- r
		}
	})
	return e
}

// The third node dies when it is asked for its promise, and comes back without its folder.
// The other two had promised to found the cluster with the first one, for ever.
func TestRegression_AnInterruptedFirstStartIsFinished(t *testing.T) {
	memnet.Bubble(t, testRegression_AnInterruptedFirstStartIsFinished)
}

func testRegression_AnInterruptedFirstStartIsFinished(t *testing.T) {
	g := startGroup(t, 0)
	third := newEmptyNode(g, Identity{"n3", "0000"}, "127.0.0.1:0")
	g.addrs = []string{third.at}
	for _, id := range []string{"n1", "n2"} {
		g.addrs = append(g.addrs, g.newcomer(id, "127.0.0.1:0").addr)
	}
	for _, id := range []string{"n1", "n2"} {
		g.nodes[id].cfg.Join = g.addrs
		g.open(id)
	}
	<-third.asked
	if _, held, err := foundingPromise(g.nodes["n2"].raft.Stable); err != nil || len(held) == 0 {
		t.Fatalf("n2 has not promised anything: %v", err)
	}
	third.close()
	g.newcomer("n3", third.at)
	g.open("n3")
	g.ready()
	g.works("key")
	if got := len(g.leader().members.configuration().Servers); got != 3 {
		t.Errorf("%d members", got)
	}
}

// A request by somebody who is no founder used to keep a node from ever founding.
func TestRegression_AStrangersFoundingPreventsNoOther(t *testing.T) {
	memnet.Bubble(t, testRegression_AStrangersFoundingPreventsNoOther)
}

func testRegression_AStrangersFoundingPreventsNoOther(t *testing.T) {
	g := startGroup(t, 0)
	for _, id := range []string{"n1", "n2", "n3"} {
		g.addrs = append(g.addrs, g.newcomer(id, "127.0.0.1:0").addr)
	}
	for _, node := range g.nodes {
		node.cfg.Join = g.addrs
	}
	g.open("n2")
	n2 := g.nodes["n2"]
	stranger := g.hostile(Identity{"zz", "0011"}, listen(t))
	for _, addr := range []string{"127.0.0.1:1", stranger.at, n2.addr} {
		r := promiseRequest{By: "zz.0011", Members: []memberAddress{{"zz.0011", addr}, {string(n2.env.self.ServerID()), n2.addr}}}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		if _, _, err := stranger.Dial(ctx, n2.addr, methodPromise, encode(r)); err == nil {
			t.Errorf("a founding by nobody at %s was promised", addr)
		}
		cancel()
	}
	g.open("n1")
	g.open("n3")
	g.ready()
}

// A promise is kept while its founder may have founded, and it alone knows.
func TestPromise_IsReplacedOnlyOnceItsFounderHasLeftIt(t *testing.T) {
	memnet.Bubble(t, testPromise_IsReplacedOnlyOnceItsFounderHasLeftIt)
}

func testPromise_IsReplacedOnlyOnceItsFounderHasLeftIt(t *testing.T) {
	g := startGroup(t, 0)
	n := g.newcomer("n5", "127.0.0.1:0")
	g.open("n5")
	first := newEmptyNode(g, Identity{"n1", "11"}, "127.0.0.1:0")
	second := newEmptyNode(g, Identity{"n2", "22"}, "127.0.0.1:0")
	by := func(e *emptyNode, number uint64) promiseRequest {
		return promiseRequest{
			By: string(e.id()), Number: number,
			Members: []memberAddress{{string(e.id()), e.at}, {string(n.env.self.ServerID()), n.addr}},
		}
	}
	ask := func(e *emptyNode, r promiseRequest, refusal string) {
		t.Helper()
		_, _, err := e.Dial(t.Context(), n.addr, methodPromise, encode(r))
		switch {
		case refusal == "" && err != nil:
			t.Errorf("refused: %v", err)
		case refusal != "" && (err == nil || !strings.Contains(err.Error(), refusal)):
			t.Errorf("got %v, want a refusal with %q", err, refusal)
		}
	}
	a1, a2, b1 := by(first, 1), by(first, 2), by(second, 1)
	ask(first, a1, "does not confirm")
	first.holds.Store(&a1)
	ask(first, a1, "")
	ask(first, a1, "")
	second.holds.Store(&b1)
	ask(second, b1, "n5 has promised to bootstrap a cluster with n1.11 at "+first.at)

	first.holds.Store(&a2) // it asks anew
	ask(first, a2, "")
	ask(first, a1, "does not confirm") // that one was late
	ask(second, b1, "rename the directory of n5")

	first.close()
	ask(second, b1, "rename the directory of n5")
	first = newEmptyNode(g, first.self, first.at)
	first.holds.Store(&b1) // it goes with the second one
	ask(second, b1, "")
	if held, _, err := foundingPromise(n.raft.Stable); err != nil || held.By != string(second.id()) {
		t.Errorf("the node has promised %+v, %v", held, err)
	}
}

// TestRegression_TheFounderIsGone: the founder has lost its disk after the others had promised to found with it. It may
// have founded, so the others wait; they say for whom, and what to do.
func TestRegression_TheFounderIsGone(t *testing.T) {
	memnet.Bubble(t, testRegression_TheFounderIsGone)
}

func testRegression_TheFounderIsGone(t *testing.T) {
	g := startGroup(t, 0)
	founder := newEmptyNode(g, Identity{"n1", "11"}, "127.0.0.1:0")
	g.addrs = []string{founder.at}
	n2 := g.newcomer("n2", "127.0.0.1:0")
	n2.cfg.Join = g.addrs
	g.open("n2")
	r := promiseRequest{
		By:      string(founder.id()),
		Members: []memberAddress{{string(founder.id()), founder.at}, {string(n2.env.self.ServerID()), n2.addr}},
	}
	founder.holds.Store(&r)
	if _, _, err := founder.Dial(t.Context(), n2.addr, methodPromise, encode(r)); err != nil {
		t.Fatal(err)
	}
	says := func(empty string) {
		t.Helper()
		want := "n2 has promised to bootstrap a cluster with n1.11 at " + founder.at
		eventually(t, "n2 says what it waits for", func() bool {
			reasons := strings.Join(n2.WhyNotReady(), "\n")
			return strings.Contains(reasons, empty) && strings.Contains(reasons, want) && strings.Contains(reasons, "rename the directory of n2")
		})
	}
	founder.close()
	says("1 empty nodes respond, 3 are expected")
	newEmptyNode(g, Identity{"n1", "22"}, founder.at) // it comes back without its folder
	says("2 empty nodes respond, 3 are expected")
}

// Raft has written the founder's term, and not its first log entry.
func TestRegression_AFoundingIsInterruptedBetweenRaftsTwoWrites(t *testing.T) {
	memnet.Bubble(t, testRegression_AFoundingIsInterruptedBetweenRaftsTwoWrites)
}

func testRegression_AFoundingIsInterruptedBetweenRaftsTwoWrites(t *testing.T) {
	g := startGroup(t, 0)
	folder := openFolder(t, t.TempDir())
	if err := folder.Stable.SetUint64([]byte(consensus.KeyTerm), 1); err != nil {
		t.Fatal(err)
	}
	cfg := &g.newcomer("n1", "127.0.0.1:0").cfg
	cfg.Log, cfg.Stable, cfg.Snapshots, cfg.BootstrapExpect = folder.Log, folder.Stable, folder.Snapshots, 1
	g.open("n1")
	defer g.stop("n1")
	g.ready()
}
