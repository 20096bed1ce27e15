package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"time"

	"conclave/access/token"
	"conclave/api"
	"conclave/cluster"
	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/dialer"
)

const (
	checkEvery   = 2 * time.Second
	readyEvery   = checkEvery / 10 // a node that becomes ready is checked at once
	resolveEvery = time.Minute     // the names in --join, unless they or the members change
)

// checker keeps the warnings about what would stop the node's next start, or needs an operator soon. Only run uses it.
type checker struct {
	o            *serveOptions
	node         *cluster.Node
	peerAddr     string // as the node advertises it
	peerBound    net.Addr
	front        *api.Server
	certificates certificates
	keys         *token.Verifier // nil without a keys file
	log          *slog.Logger

	resolved   string // the addresses that were last compared
	resolvedAt time.Time
	gone       []string // those of --join at which there was no member
	restorable []string // the clusters of the backups of --restore; nil until they were read
}

// run checks until ctx ends.
func (c *checker) run(ctx context.Context) {
	c.o.warnings.advise(c.log, "peer", c.o.loopbackName(c.peerBound))
	files := findDataFiles(c.o.data)
	for w := &c.o.warnings; ; {
		c.checkDataFiles(files)
		w.set(c.log, "settings", c.o.next.problem(c.o), c.keysProblem(), c.monitorProblem())
		w.set(c.log, "certificate files", c.certificates.problems()...)
		w.set(c.log, "disk", c.o.backups.DiskProblem(), c.o.backups.Overdue())
		w.set(c.log, "another cluster", c.node.SplitBrain())
		w.setError(c.log, "join", c.wrongJoinPort(ctx))
		w.set(c.log, "overload", c.front.OverloadWarning())
		w.set(c.log, "responses", c.front.ResponseWarning())
		w.advise(c.log, "clients", c.front.ClientWarnings()...)
		ready := len(c.node.WhyNotReady()) == 0
		if ready { // otherwise it may not know the members
			risk, advice := c.membershipProblems(ctx)
			ignored, left := c.ignoredRestore(ctx)
			w.set(c.log, "members", risk, ignored, c.revokeLeakedKeys(ctx))
			w.advise(c.log, "members", append(advice, left)...)
			w.advise(c.log, "policy", c.o.policyAdvice(c.node))
			w.advise(c.log, "keys", c.revokedKeys()...)
		}
		for range checkEvery / readyEvery {
			select {
			case <-ctx.Done():
				return
			case <-time.After(readyEvery):
			}
			if !ready && len(c.node.WhyNotReady()) == 0 {
				break
			}
		}
	}
}

// checkDataFiles refuses writes that only deleted files would hold.
func (c *checker) checkDataFiles(files dataFiles) {
	alone := isOnlyVoter(c.node.OwnStatus())
	problem, refusal := files.problem(alone), ""
	if problem != "" && alone {
		refusal = "the only voter's data directory was deleted, so it takes no writes: see conclave cluster status"
	}
	c.node.RefuseWrites(refusal)
	c.o.warnings.set(c.log, "data directory", problem)
}

func (c *checker) keysProblem() string {
	if c.keys == nil {
		return ""
	}
	if err := c.keys.Problem(); err != nil {
		return fmt.Sprintf("the keys file cannot be used, so the old keys stay in use, and the node will not start "+
			"again until you fix it: %v", err)
	}
	return ""
}

func (c *checker) monitorProblem() string {
	if c.o.monitorFile == "" {
		return ""
	}
	if _, err := cli.ReadMonitorSecrets(c.o.monitorFile); err != nil {
		return fmt.Sprintf("the node will not start again until you fix this: %v", err)
	}
	return ""
}

// membershipProblems compares the members with the settings that the node would use after it has lost its data.
func (c *checker) membershipProblems(ctx context.Context) (risk string, all []string) {
	next, ofInit := c.o.next.membership, c.o.ofInit()
	members, missing := compareJoin(c.node.OwnStatus().Members, next.join, c.node.ID(), c.peerAddr)
	step := func(byHand string) string {
		if ofInit {
			return "run conclave init update in this node's directory, and in your private copy"
		}
		return byHand
	}
	if next.alone && len(members) >= 3 {
		risk = "this member is set to bootstrap a cluster alone (bootstrap-expect: 1), so it could start a " +
			"second one after losing its data: " + step("set --bootstrap-expect 0, and list the members in --join")
	}
	if next.restores && ofInit { // it would not wait beside its newer backups
		all = append(all, "this node is still set to restore a backup, and would return to that one if it lost its data "+
			"again: run conclave init update in this node's directory")
	}
	var faults []string
	if gone := c.withoutMember(ctx, next.join, members); len(gone) > 0 {
		faults = append(faults, "names "+strings.Join(gone, " and ")+", where there is no member")
	}
	if ofInit && len(missing) > 0 { // by hand, any one member will do
		faults = append(faults, "lacks "+strings.Join(missing, " and "))
	}
	if faults != nil {
		all = append(all, "the join list is out of date, which can block a recovery. It "+strings.Join(faults, ", and ")+
			": "+step("list the present members in --join"))
	}
	return risk, all
}

// compareJoin returns the members' addresses, and those of the other members that join lacks. The node's own address is
// the one that it advertises, because a restored cluster begins with a placeholder.
func compareJoin(all []cluster.Member, join []string, self, addr string) (members, missing []string) {
	for _, m := range all {
		if m.ID == self {
			m.PeerAddr = addr
		} else if !slices.Contains(join, m.PeerAddr) {
			missing = append(missing, m.PeerAddr)
		}
		members = append(members, m.PeerAddr)
	}
	return members, missing
}

// withoutMember returns the addresses of join that are no member's, under any name.
func (c *checker) withoutMember(ctx context.Context, join, members []string) []string {
	key := fmt.Sprint(join, members)
	if key == c.resolved && time.Since(c.resolvedAt) < resolveEvery {
		return c.gone
	}
	c.resolved, c.resolvedAt = key, time.Now()
	c.gone = slices.DeleteFunc(slices.Clone(join), func(addr string) bool { return slices.Contains(members, addr) })
	if len(c.gone) == 0 || c.o.ofInit() { // init writes the members' own addresses
		return c.gone
	}
	ctx, cancel := context.WithTimeout(ctx, checkEvery)
	defer cancel()
	known, err := resolve(ctx, members...)
	c.gone = slices.DeleteFunc(c.gone, func(addr string) bool {
		its, itsErr := resolve(ctx, addr)
		return err != nil || itsErr != nil || slices.ContainsFunc(its, func(a string) bool {
			return slices.Contains(known, a)
		})
	})
	return c.gone
}

// resolve returns the IP addresses of some addresses, with their ports. A name that does not exist has none.
func resolve(ctx context.Context, addrs ...string) (all []string, err error) {
	for _, addr := range addrs {
		host, port, _ := net.SplitHostPort(addr) // without a host, the lookup finds nothing
		ips, err := dialer.LookUp(ctx, host)
		if failed, ok := errors.AsType[*net.DNSError](err); err != nil && (!ok || !failed.IsNotFound) {
			return nil, err
		}
		for _, ip := range ips {
			all = append(all, net.JoinHostPort(ip.String(), port))
		}
	}
	return all, nil
}
