package cluster

import (
	"context"
	"net"
	"sync"
	"testing"
	"time"

	"conclave/internal/memnet"
)

// TestMachine is a node's place on a network in which connecting takes time, unlike in the simulation.
type TestMachine struct {
	*memnet.Listener
	trip time.Duration

	mu     sync.Mutex
	frozen bool
	dialed []*memnet.Conn
}

func (m *TestMachine) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	time.Sleep(m.trip) // TCP's handshake
	conn, err := TestMemory.DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.dialed = append(m.dialed, conn.(*memnet.Conn))
	conn.(*memnet.Conn).Hold(m.frozen)
	return conn, nil
}

func (m *TestMachine) freeze(on bool) {
	m.Hold(on)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.frozen = on
	for _, conn := range m.dialed {
		conn.Hold(on)
	}
}

// Three round trips are the followers' patience. The poll, the vote, the barrier and the write take one each, and the
// leader's last request half a one. Connections would add four.
func TestSilentLeader_TheElectionWaitsForNoConnection(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		const trip = 20 * time.Millisecond
		g, machines := startGroup(t, 3), map[*groupNode]*TestMachine{}
		g.ready()
		restart := func(node *groupNode) {
			g.stop(node.cfg.ID)
			m := &TestMachine{Listener: g.listen(node.addr).(*memnet.Listener), trip: trip}
			m.Delay(trip / 2)
			machines[node], node.net, node.cfg.Timeout = m, NewTCP(m, time.Second), time.Second
			g.open(node.cfg.ID)
			time.Sleep(20 * time.Second)
		}
		for _, node := range g.nodes {
			restart(node)
		}
		leader := g.leader()
		for _, node := range g.nodes {
			if node != leader {
				restart(node) // it loses the connections of earlier elections
			}
		}
		do(t, leader, put("room", "key", "1"))
		machines[leader].freeze(true)
		defer machines[leader].freeze(false)
		began, took := time.Now(), make(chan time.Duration, 2)
		var writing sync.WaitGroup
		for _, node := range g.nodes {
			if node != leader {
				writing.Go(func() {
					do(t, node, put("room", "key", "2"))
					took <- time.Since(began)
				})
			}
		}
		writing.Wait()
		gap, most := <-took, 350*time.Millisecond+trip*17/2
		if t.Log(gap); gap > most {
			t.Errorf("the first write took %v, want at most %v", gap, most)
		}
	})
}
