package sim

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"conclave/fsm"
)

// In a quiet cluster, each change of leader used to add up to ten seconds to every deadline.
func TestG5_AChangeOfLeaderDelaysADeadlineByTheOutageAndASecond(t *testing.T) {
	const ttl = 30 * time.Second
	changes := map[string]func(*testing.T, *Cluster){
		"a handover": func(t *testing.T, c *Cluster) {
			if err := c.Node(c.Leader()).Transfer(t.Context(), ""); err != nil {
				t.Fatal(err)
			}
		},
		"a crash": func(_ *testing.T, c *Cluster) { c.Kill(c.Leader()) },
		"a restart of all": func(_ *testing.T, c *Cluster) {
			for i := range 3 {
				c.Kill(i)
			}
			for i := range 3 {
				c.Restart(i)
			}
		},
	}
	for name, change := range changes {
		for _, after := range []time.Duration{700 * time.Millisecond, 9500 * time.Millisecond, 19 * time.Second} {
			t.Run(fmt.Sprint(name, " after ", after), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c := Start(t, ordinary(1))
					k := c.NewClient(NewHistory(), "ada")
					k.patient = true
					sent := time.Now()
					k.Do(single(hall, fsm.Operation{Kind: fsm.OpPut, Key: "open", Value: k.value(), TTL: ttl.Milliseconds()}))
					time.Sleep(after)
					began := time.Now()
					change(t, c)
					node := c.Node(c.Leader())
					c.Await("the new leader to serve", func() bool {
						_, err := node.Read(t.Context())
						return err == nil
					})
					outage := time.Since(began)
					c.Await("the key to expire", func() bool { return node.View().Session(hall).Entry(store, "open") == nil })
					if late := time.Since(sent) - ttl; late < 0 || late > outage+time.Second {
						t.Errorf("it is %v late after an outage of %v", late, outage)
					}
				})
			})
		}
	}
}

func TestLeader_LogsNoTimeWithoutADeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, ordinary(1))
		k := c.NewClient(NewHistory(), "ada")
		k.patient = true
		k.Do(single(hall, fsm.Operation{Kind: fsm.OpPut, Key: "k", Value: k.value(), TTL: time.Hour.Milliseconds()}))
		k.Do(&fsm.Command{Kind: fsm.CommandEnd, Room: hall})
		time.Sleep(time.Minute)
		node := c.Node(c.Leader())
		before := node.View().Index()
		if time.Sleep(time.Minute); node.View().Index() != before {
			t.Errorf("an idle cluster has logged %d entries in a minute", node.View().Index()-before)
		}
	})
}
