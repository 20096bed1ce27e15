package sim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"conclave/fsm"
)

// liveWithin bounds, in timeouts, how long a healthy majority may fail to write. It allows for several elections on a
// lossy network. The faults that it looks for last for ever.
const liveWithin = 100

// The kinds of faults that leave a healthy majority whose members reach each other.
var (
	limping    = []string{throttledDisk, crawlingDisk, wrongMTU, wrongMTUTo, wrongMTUBoth}
	survivable = append([]string{
		"killed", "stopped", "paused", "isolated", "isolated for long", "deaf", "not heard", "not heard by one",
		"rejected", "slow disk", "hanging disk", "failing disk", "old snapshot", "clock jumps, another killed", cloned,
	}, limping...)
)

// checkLive is the checker for liveness. It keeps a fault in place until the cluster has coped with it: a write, a read
// and a renewal have succeeded, and a node that limps neither leads nor, if its disk is the cause, invites clients.
func (t *activeFault) checkLive() {
	if t.isFirewall() {
		t.checkMajorityServes()
		return
	}
	limps := slices.Contains(limping, t.Kind)
	if !slices.Contains(survivable, t.Kind) || limps && t.opts.Old && !t.programs.upgraded() {
		return
	}
	bound, wrong := liveWithin*t.timeout(), ""
	for began := time.Now(); time.Since(began) < bound; time.Sleep(t.timeout() / 4) {
		victim := t.Node(t.victim)
		switch wrong = t.notServed(t.others[t.rng.IntN(len(t.others))]); {
		case wrong != "":
		case !limps || victim == nil:
			return
		case victim.OwnStatus().Leader == victim.ID():
			wrong = victim.ID() + " still leads"
		case (t.Kind == throttledDisk || t.Kind == crawlingDisk) && len(victim.WhyNotReady()) == 0:
			wrong = victim.ID() + " is still ready"
		default:
			return
		}
	}
	t.t.Errorf("liveness: %s after %v of %v", wrong, bound, t.Fault)
}

// checkHealed checks that every running node serves within a time after the faults have ended.
func (c *Cluster) checkHealed(within time.Duration) {
	began := time.Now()
	for _, s := range c.Servers() {
		wrong := c.notServed(s.number())
		for wrong != "" && s.Node() != nil && time.Since(began) <= within {
			time.Sleep(c.timeout() / 4)
			wrong = c.notServed(s.number())
		}
		if took := time.Since(began); took > within {
			c.t.Errorf("liveness: %s on %s %v after healing", cmp.Or(wrong, "requests are late"), s.Name, took)
			return
		}
	}
}

// notServed returns which requests fail on a node; "" if it serves writes, linearizable reads and renewals.
func (c *Cluster) notServed(i int) string {
	node := c.Node(i)
	if node == nil || !c.writesLarge(i) {
		return "writes fail"
	}
	if _, err := node.Read(context.Background()); err != nil {
		return "reads fail"
	}
	// Nobody holds this lease. Its refusal needs the leader and a majority, as a renewal does.
	_, err := node.Renew(context.Background(), fsm.LeaseRef{Room: "probe", Store: store, Key: "k", Fence: 1})
	if _, refused := errors.AsType[*fsm.Refusal](err); !refused {
		return "renewals fail"
	}
	return ""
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

// timeout returns the Config.Timeout of the node that has started last.
func (c *Cluster) timeout() time.Duration { return c.Net.nodeTimeout() }
