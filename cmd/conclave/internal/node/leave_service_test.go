package node

import (
	"slices"
	"strings"
	"testing"
	"time"

	"conclave/cluster"
)

func TestOtherNodes_note(t *testing.T) {
	self := cluster.Member{ID: "n1", Healthy: true}
	with := func(other cluster.Member) *cluster.Status {
		other.ID = "n2"
		return &cluster.Status{ID: "n1", Leader: "n1", FailureTolerance: new(0), Members: []cluster.Member{self, other}}
	}
	var (
		stays      = with(cluster.Member{Healthy: true})
		stops      = with(cluster.Member{Healthy: true, Stopping: true})
		down       = with(cluster.Member{})
		leaderless = &cluster.Status{ID: "n1", Members: stays.Members}
		unknown    = &cluster.Status{ID: "n1", Leader: "n2", Members: down.Members}
	)
	for _, c := range []struct {
		name     string
		statuses []*cluster.Status
		areGone  bool
	}{
		{"another node stays", []*cluster.Status{stays}, false},
		{"the other node stops too", []*cluster.Status{stops}, true},
		{"the other node is down", []*cluster.Status{down}, true},
		{"there is no leader", []*cluster.Status{leaderless}, true},
		{"a busy leader does not respond", []*cluster.Status{unknown, unknown, unknown}, false},
		{"an election is short", []*cluster.Status{stays, leaderless, down}, false},
		{"the others stop later", []*cluster.Status{stays, stops}, true},
		{"the others have exited", []*cluster.Status{stays, with(cluster.Member{Reach: cluster.ReachRefused})}, true},
		{"the leader stays lost", append([]*cluster.Status{stays}, slices.Repeat([]*cluster.Status{leaderless}, 10)...), true},
		{"a leader is elected", []*cluster.Status{leaderless, stays}, false},
	} {
		var others otherNodes
		for _, s := range c.statuses {
			others.note(s)
		}
		if got := others.areGone.Load(); got != c.areGone {
			t.Errorf("%s: got %v, want %v", c.name, got, c.areGone)
		}
		if got := others.outcome(); strings.Contains(got, "no other node") != c.areGone {
			t.Errorf("%s: the log says %q", c.name, got)
		}
	}
}

func TestTimeForClients(t *testing.T) {
	const s = time.Second
	for _, c := range []struct{ left, deadline, want time.Duration }{
		{15 * s, 4 * s, 15 * s / 2},
		{15 * s, s, 15 * s / 2},
		{4 * s, 4 * s, 2 * s},
		{90 * s, 4 * s, 8 * s},
		{90 * s, 20 * s, 40 * s},
	} {
		o := serveOptions{deadline: c.deadline}
		if got := o.timeForClients(c.left); got != c.want {
			t.Errorf("with %v left and --deadline %v: got %v, want %v", c.left, c.deadline, got, c.want)
		}
	}
}
