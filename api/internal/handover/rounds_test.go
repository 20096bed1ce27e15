package handover

import (
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// stopping is a node to which some clients come back. The other nodes admit one client after the other.
type stopping struct {
	comesBack func(id, close int) bool // close counts the closes of all clients
	each      time.Duration            // the time that an admission on another node takes
	observers bool

	busyUntil      time.Time
	here           map[int]bool
	returning      map[int]time.Time
	accepted       int
	refusing       bool
	closes, barred int
}

const returnTakes = 60 * time.Millisecond

type routed struct {
	*stopping
	id int
}

func (c routed) SendAway() func() (arrived, cameBack bool) {
	delete(c.here, c.id)
	c.closes++
	returns := c.comesBack(c.id, c.closes)
	arrives := time.Now().Add(returnTakes)
	if returns {
		c.returning[c.id] = arrives
	} else {
		if c.busyUntil.After(arrives) {
			arrives = c.busyUntil
		}
		arrives = arrives.Add(c.each)
		c.busyUntil = arrives
	}
	if c.observers {
		return nil
	}
	return func() (bool, bool) {
		arrived := !time.Now().Before(arrives)
		return arrived, arrived && returns
	}
}

// admit accepts or refuses the clients that have come back by now.
func (n *stopping) admit() {
	for id, at := range n.returning {
		if time.Now().Before(at) {
			continue
		}
		delete(n.returning, id)
		if n.refusing {
			n.barred++
			continue
		}
		n.here[id] = true
		n.accepted++
	}
}

func (n *stopping) Clients() (clients []Client) {
	n.admit()
	for _, id := range slices.Sorted(maps.Keys(n.here)) {
		clients = append(clients, routed{n, id})
	}
	return clients
}

func (n *stopping) Accepted() int {
	n.admit()
	return n.accepted
}

func (n *stopping) SetRefusing(refuse bool) { n.refusing = refuse }

func TestRun_ClientsThatComeBack(t *testing.T) {
	const count, limit = 6000, time.Minute
	const ms, s = time.Millisecond, time.Second
	all := func(int, int) bool { return true }
	aThird := func(_, close int) bool { return close%3 == 0 }
	allButAFifth := func(id, _ int) bool { return id%5 > 0 }
	aTenth := func(id, _ int) bool { return id%10 == 0 }
	for _, c := range []struct {
		name                 string
		node                 stopping
		mostLeft, mostCloses int
		most                 time.Duration // of the whole handover
		rushes               bool
	}{
		{"all know one address", stopping{comesBack: all}, count, 100, s, false},
		{"all are event streams with one address", stopping{comesBack: all, observers: true}, count, count, 15 * s, false},
		{"a balancer sends a third back", stopping{comesBack: aThird, each: 8 * ms}, FewClients, count * 3 / 2, 50 * s, false},
		{"later rounds get their time", stopping{comesBack: aThird, each: 20 * ms}, count / 20, count * 3 / 2, limit, true},
		{"a minority has one address", stopping{comesBack: aTenth, each: 8 * ms}, count / 10, count + 600, 47 * s, false},
		{
			"a hurry that ends early is no lack of time",
			stopping{comesBack: allButAFifth, each: 20 * ms},
			count, count + 600, 30 * s, false,
		},
		{
			"half come back, faster than the others move",
			stopping{comesBack: func(id, _ int) bool { return id%2 == 0 }, each: 8 * ms},
			count / 2, count + 600, 30 * s, false,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := &c.node
				n.here, n.returning = map[int]bool{}, map[int]time.Time{}
				for id := range count {
					n.here[id] = true
				}
				began := time.Now()
				rushed := Run(n, Plan{Limit: limit, Futile: func() bool { return false }})
				took := time.Since(began)
				time.Sleep(returnTakes)
				if left := len(n.Clients()); left > c.mostLeft || n.closes > c.mostCloses || took > c.most {
					t.Errorf("%d clients are left after %d closes in %v, want at most %d after %d in %v",
						left, n.closes, took, c.mostLeft, c.mostCloses, c.most)
				}
				if n.barred > 0 || rushed > 0 != c.rushes {
					t.Errorf("%d clients were refused, and %d rushed", n.barred, rushed)
				}
			})
		})
	}
}
