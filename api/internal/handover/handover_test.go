package handover

import (
	"testing"
	"testing/synctest"
	"time"
)

// others are the nodes that stay. They admit one client after the other.
type others struct {
	each, distance time.Duration // the time that an admission takes, and that of the round trips before it
	busyUntil      time.Time
	longestWait    time.Duration
	sent           []time.Duration // when each client was sent away
	began          time.Time
}

type client struct {
	*others
	isObserver, staysAway bool
	hasLeft               bool
}

func (c client) SendAway() func() (arrived, cameBack bool) {
	c.sent = append(c.sent, time.Since(c.began))
	if c.staysAway || c.hasLeft {
		return func() (bool, bool) { return c.hasLeft, false }
	}
	arrives := time.Now().Add(c.distance)
	if c.busyUntil.After(arrives) {
		arrives = c.busyUntil
	}
	arrives = arrives.Add(c.each)
	c.busyUntil, c.longestWait = arrives, max(c.longestWait, time.Until(arrives))
	if c.isObserver {
		return nil
	}
	return func() (bool, bool) { return !time.Now().Before(arrives), false }
}

// leftForGood is a node to which no client comes back.
type leftForGood []Client

func (n *leftForGood) Clients() (clients []Client) {
	clients, *n = *n, nil
	return clients
}
func (*leftForGood) Accepted() int    { return 0 }
func (*leftForGood) SetRefusing(bool) {}

func TestRun(t *testing.T) {
	const count, limit, whileFutile = 6000, time.Minute, 5 * time.Second
	const ms, s = time.Millisecond, time.Second
	none, all := func(int) bool { return false }, func(int) bool { return true }
	everyOther, everyEighth := func(i int) bool { return i%2 == 0 }, func(i int) bool { return i%8 == 0 }
	for _, c := range []struct {
		name                    string
		each, distance          time.Duration
		isObserver, staysAway   func(i int) bool
		futileFrom, futileUntil time.Duration
		least, most             time.Duration // of the whole handover
		longestWait             time.Duration // of one client; 0: any
		rushes                  bool
	}{
		{"fast nodes take all at once", ms / 10, 0, none, none, 0, 0, 0, 2 * s, 50 * ms, false},
		{"slow nodes get no queue", 8 * ms, 0, none, none, 0, 0, 45 * s, 48 * s, 500 * ms, false},
		{"distance is no queue", ms, 650 * ms, none, none, 0, 0, 30 * s, 35 * s, s, false},
		{"distance is no hurry", ms, 1500 * ms, none, none, 0, 0, 59 * s, limit, 1600 * ms, false},
		{"the limit holds for nodes that are too slow", 20 * ms, 0, none, none, 0, 0, limit - s, limit, 0, true},
		{"a client that stays away frees its slot", ms, 0, none, everyEighth, 0, 0, 10 * s, 16 * s, 0, false},
		{"observers alone have a pace", ms, 0, all, none, 0, 0, 11 * s, 14 * s, 200 * ms, false},
		{"observers follow the pace of peers", 8 * ms, 0, everyOther, none, 0, 0, 45 * s, 50 * s, 1500 * ms, false},
		{"nobody can take them", ms, 0, none, all, 0, limit, whileFutile - 20*ms, whileFutile, 0, false},
		{"the others go too", 8 * ms, 0, none, none, 10 * s, limit, 13 * s, 15 * s, 0, false},
		{"a leader is elected after all", 8 * ms, 0, none, none, 0, 100 * ms, 45 * s, 48 * s, 1100 * ms, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o := &others{each: c.each, distance: c.distance, began: time.Now()}
				clients := make(leftForGood, count)
				for i := range clients {
					clients[i] = client{o, c.isObserver(i), c.staysAway(i), i%50 == 49}
				}
				futile := func() bool { return time.Since(o.began) >= c.futileFrom && time.Since(o.began) < c.futileUntil }
				rushed := Run(&clients, Plan{Limit: limit, Futile: futile, WhileFutile: whileFutile})
				if took := time.Since(o.began); len(o.sent) != count || took < c.least || took > c.most {
					t.Errorf("sent %d clients in %v, want %d in %v to %v", len(o.sent), took, count, c.least, c.most)
				}
				if c.longestWait > 0 && o.longestWait > c.longestWait {
					t.Errorf("a client has waited for %v, want at most %v", o.longestWait, c.longestWait)
				}
				if rushed > 0 != c.rushes {
					t.Errorf("rushed %d clients", rushed)
				}
				for i, at := range o.sent {
					if even := limit / count * time.Duration(i+1); at > even+pollInterval {
						t.Fatalf("client %d was sent after %v, behind the even pace of %v", i, at, even)
					}
				}
			})
		})
	}
}
