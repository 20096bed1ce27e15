package api

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"conclave/api/internal/protocol"
	"conclave/client/wire"
	"conclave/cluster"
	"conclave/cluster/sim"
	"conclave/fsm"
	"conclave/internal/memnet"
)

// guestUnderLoad writes and watches until its right is gone, or its node. It notes the greatest revisions of its writes
// and of the events that it got.
type guestUnderLoad struct {
	c          *wsClient
	wrote, saw uint64
	refused    bool
	failed     error
}

func (g *guestUnderLoad) run(i int, written *atomic.Int64) {
	for n := 0; !g.refused; n++ {
		id := g.c.id + 1
		g.c.id = id
		put := fmt.Appendf(nil, `{"id":%d,"do":"put","key":"k/%d","value":%d}`, id, i, n)
		if g.failed = g.c.ws.WriteMessage(1, put); g.failed != nil {
			return
		}
		for {
			f, err := g.c.tryRead()
			if err != nil {
				g.failed = err
				return
			}
			for _, e := range f.Events {
				if e.Key != "" {
					g.saw = max(g.saw, e.Rev)
				}
			}
			if f.ID != id {
				continue
			}
			if f.Error == nil {
				var ok struct{ Rev uint64 }
				g.c.decode(f.OK, &ok)
				g.wrote = max(g.wrote, ok.Rev)
				written.Add(1)
			}
			g.refused = f.Error != nil && f.Error.Code == wire.Forbidden
			break
		}
	}
}

// Fifty guests write through all nodes while the right to write and to read is taken away, and the leader is killed.
// What comes after the policy in the log is judged by it, whichever node took it.
func TestG13_ARightIsTakenAwayUnderLoad(t *testing.T) {
	memnet.Bubble(t, testG13_ARightIsTakenAwayUnderLoad)
}

func testG13_ARightIsTakenAwayUnderLoad(t *testing.T) {
	keys := newKeyFile(t)
	cfg := unhurried()
	cfg.Auth = keys.Verifier
	// With the usual short timeout, the leader may take a busy follower for dead and detach its peers.
	patient := sim.Options{Seed: 1, Configure: func(c *cluster.Config) { c.Timeout = time.Second }}
	nodes, servers := socketServersOn(t, sim.Start(t, patient), cfg)
	leader := nodes.Leader()
	other := servers[(leader+1)%3]
	guests := make([]guestUnderLoad, 50)
	var written atomic.Int64
	var running sync.WaitGroup
	for i := range guests {
		guests[i].c = servers[i%3].join("r", keys.hello(fmt.Sprint("u", i), "guest")+`,"watch":[{"keys":["*"]}]`)
	}
	for i := range guests {
		running.Go(func() { guests[i].run(i, &written) })
	}
	waitFor(t, "some writes", func() bool { return written.Load() > 300 })
	revs := make(chan uint64, 1)
	go func() {
		r := other.overHTTP().do("PUT", "/v1/policy?rooms=*", `{"roles":{"guest":{"join":true}}}`, keys.operator()...)
		for ; r.status != 200; time.Sleep(10 * time.Millisecond) { // the leader may be killed before it answers
			r = other.overHTTP().do("PUT", "/v1/policy?rooms=*", `{"roles":{"guest":{"join":true}}}`, keys.operator()...)
		}
		revs <- r.number("rev")
	}()
	if before := written.Load(); before%2 == 0 { // the policy comes first, or the kill
		waitFor(t, "more writes", func() bool { return written.Load() > before || len(revs) > 0 })
	}
	nodes.Kill(leader)
	rev := <-revs
	for i := leader; i < len(guests); i += 3 {
		guests[i].c.ws.Close() // its process is gone
	}
	running.Wait()
	refused := 0
	for i := range guests {
		g := &guests[i]
		// The first attempt to set the policy may have been applied without an answer: then the right ended even
		// earlier.
		if g.wrote > rev || g.saw > rev {
			t.Errorf("guest %d wrote at %d and saw an event of %d; the policy is of %d", i, g.wrote, g.saw, rev)
		}
		if g.refused {
			refused++
		} else if i%3 != leader {
			t.Errorf("guest %d was not refused: %v", i, g.failed)
		}
	}
	if refused == 0 || written.Load() < 300 {
		t.Errorf("%d guests were refused after %d writes", refused, written.Load())
	}
	other.node.View().Session("r").Entries(protocol.DefaultStore, "", "", func(e *fsm.Entry) bool {
		if e.Rev > rev {
			t.Errorf("%s was written at %d, after the policy of %d", e.Key, e.Rev, rev)
		}
		return true
	})
}
