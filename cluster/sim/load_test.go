package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"conclave/fsm"
)

// distant is a cluster whose nodes are all a round trip apart.
func distant(seed uint64, trip time.Duration) Options {
	return Options{
		Seed: seed, Sync: 700 * time.Microsecond, Net: Conditions{Delay: trip / 2, Jitter: 100 * time.Microsecond},
	}
}

// putKey returns a write that no history records.
func putKey(i int) *fsm.Command {
	return single(hall, fsm.Operation{Kind: fsm.OpPut, Key: fmt.Sprint("k", i), Value: []byte("1")})
}

// latencies are the times that requests to one node took.
type latencies struct {
	writes, reads []time.Duration
}

// quantile returns the time that a part of the requests did not exceed.
func quantile(times []time.Duration, part float64) time.Duration {
	return slices.Sorted(slices.Values(times))[int(part*float64(len(times)-1))]
}

// load has 64 clients on each of some nodes send requests at random moments: 100 writes and as many reads a second on
// each node. It returns their latencies by node.
func (c *Cluster) load(on []int, length time.Duration) map[int]*latencies {
	const clients, perSecond = 64, 200
	var mu sync.Mutex
	var all sync.WaitGroup
	byNode, end := map[int]*latencies{}, time.Now().Add(length)
	for _, at := range on {
		node, took := c.Node(at), new(latencies)
		byNode[at] = took
		for i := range clients {
			rng := rand.New(rand.NewPCG(c.opts.Seed, uint64(at*clients+i)))
			all.Go(func() {
				for {
					pause := time.Duration(rng.ExpFloat64() * clients / perSecond * float64(time.Second))
					if time.Until(end) < pause {
						return
					}
					time.Sleep(pause)
					var err error
					began, list := time.Now(), &took.writes
					if rng.IntN(2) == 0 {
						_, err = node.Do(context.Background(), putKey(i))
					} else {
						list = &took.reads
						_, err = node.Read(context.Background())
					}
					if err != nil {
						c.t.Errorf("a request to n%d: %v", at+1, err)
					}
					mu.Lock()
					*list = append(*list, time.Since(began))
					mu.Unlock()
				}
			})
		}
	}
	all.Wait()
	return byNode
}
