package main

import (
	"context"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"conclave/client/wire"
	"conclave/cmd/conclave/cli"
	"conclave/cmd/conclave/internal/exitcode"
	"conclave/internal/tier"
)

func TestAwaitSpare(t *testing.T) {
	// A letter is what the node says, once a second: safe to stop (y), not safe (n), no leader (-), only two voters (2).
	for answers, want := range map[string]int{
		"y": cli.ExitDone, "nnn--ny": cli.ExitDone, "nnnnnnnnn": cli.ExitTimedOut, "n---": cli.ExitUnavailable,
		"222222222": cli.ExitRefused, "2222y": cli.ExitDone,
	} {
		synctest.Test(t, func(t *testing.T) {
			left := answers
			_, err := awaitSpare(t.Context(), func(context.Context) (*wire.Cluster, error) {
				says := left[0]
				left = left[1:]
				self := wire.Member{ID: "n1", Voter: true}
				if says != '-' {
					self.SafeToStop = new(says == 'y')
				}
				return &wire.Cluster{ID: "n1", Members: []wire.Member{self, {Voter: true}, {Voter: says != '2'}}}, nil
			}, 8*time.Second, 3*time.Second)
			if exitcode.Of(err) != want || left != "" {
				t.Errorf("%s: got %v before %q, want exit code %d at the end", answers, err, left, want)
			}
		})
	}
}

// A node that drains still answers. If it counted, a script would stop a second one, and the majority would be lost.
func TestRegression_no_node_can_stop_while_another_drains(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := startCluster(t, 3, "--drain-delay", "10m")
	canStop := func() bool {
		_, _, code := c.conclave([]string{c.nodes[0].url()}, "cluster", "can-stop")
		return code == cli.ExitDone
	}
	eventually(t, "n1 can stop", canStop)
	c.nodes[2].signal(syscall.SIGTERM)
	eventually(t, "n3 is shown as stopping", func() bool { return c.nodes[0].member("n3").Stopping })
	if canStop() {
		t.Error("n1 can stop")
	}
}
