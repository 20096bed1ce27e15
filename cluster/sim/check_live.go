package sim

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"conclave/cluster"
	"conclave/fsm"
)

// liveWithin bounds, in timeouts, how long a healthy majority may fail to write. It allows for several elections on a
// lossy network. The faults that it looks for last for ever.
const liveWithin = 100

// The kinds of faults that leave a healthy majority whose members reach each other.
var (
	limping    = []string{throttledDisk, crawlingDisk, wrongMTU}
	survivable = append([]string{
		"killed", "stopped", "paused", "isolated", "isolated for long", "deaf", "not heard", "not heard by one",
		"rejected", "slow disk", "hanging disk", "failing disk", "old snapshot", "clock jumps, another killed", cloned,
	}, limping...)
)

// checkLive is the checker for liveness. It keeps a fault in place until the cluster has coped with it: a write has
// succeeded, and a node that limps neither leads nor, if its disk is the cause, invites clients.
func (t *activeFault) checkLive() {
	limps := slices.Contains(limping, t.Kind)
	if !slices.Contains(survivable, t.Kind) || limps && t.opts.Old && !t.programs.upgraded() {
		return
	}
	bound, wrong := liveWithin*t.timeout(), ""
	for began := time.Now(); time.Since(began) < bound; time.Sleep(t.timeout() / 4) {
		victim := t.Node(t.victim)
		switch {
		case !t.writesLarge(t.others[t.rng.IntN(len(t.others))]):
			wrong = "writes fail"
		case !limps || victim == nil:
			return
		case victim.OwnStatus().Leader == victim.ID():
			wrong = victim.ID() + " still leads"
		case t.Kind != wrongMTU && len(victim.WhyNotReady()) == 0:
			wrong = victim.ID() + " is still ready"
		default:
			return
		}
	}
	t.t.Errorf("liveness: %s after %v of %v", wrong, bound, t.Fault)
}

// writesLarge reports whether a write that needs several packets succeeds through a node.
func (c *Cluster) writesLarge(i int) bool {
	node := c.Node(i)
	if node == nil {
		return false
	}
	value := []byte(strconv.Quote(fmt.Sprint(c.probes.Add(1), strings.Repeat("x", mtu))))
	r, err := node.Do(context.Background(), single("probe", fsm.Operation{Kind: fsm.OpPut, Key: "k", Value: value}))
	return err == nil && r.Refusal == nil
}

// timeout returns the nodes' Config.Timeout.
func (c *Cluster) timeout() time.Duration {
	cfg := cluster.Config{Timeout: time.Second}
	if c.opts.Configure != nil {
		c.opts.Configure(&cfg)
	}
	return cfg.Timeout
}
