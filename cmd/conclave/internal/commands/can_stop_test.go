package commands

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"
	"conclave/cmd/conclave/internal/exitcode"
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
