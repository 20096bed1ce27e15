package sim

import (
	"testing"
	"time"

	"conclave/fsm"
)

// The followers store the end of a session, and all nodes die before it is committed. After the restart, each node
// applies the start and the end in one publication. The history must have the end, because it is acknowledged.
func TestHistory_HasTheEndOfASessionThatOnlyAReplayPublished(t *testing.T) {
	inBubble(t, ordinary(9083), func(t *testing.T, c *Cluster, h *History) {
		leader := c.settled()
		k := c.NewClient(h, "ada").On(leader)
		session := k.put("k").Result.Session
		c.Settle()
		for _, i := range c.Followers() {
			c.Net.Cut(c.Server(i).Name, c.Server(leader).Name)
		}
		ended := make(chan *Op)
		go func() { ended <- k.Do(&fsm.Command{Kind: fsm.CommandEnd, Room: hall, Session: session}) }()
		time.Sleep(50 * time.Millisecond)
		for i := range c.Servers() {
			c.Kill(i)
		}
		c.Net.Heal()
		for i := range c.Servers() {
			c.Restart(i)
		}
		if op := <-ended; op.Outcome != Applied || !op.Result.Repeated {
			t.Fatalf("got %v with %+v, want the remembered answer of the first attempt", op, op.Result)
		}
		k.put("next") // another key: the model of registers knows no ends of sessions
	})
}
