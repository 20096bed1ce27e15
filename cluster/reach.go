package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"

	"conclave/internal/errno"
)

// How this node reaches another member.
const (
	ReachOK         = "reachable"
	ReachCatchingUp = "catching up"
	ReachRefused    = "refused" // the machine refuses connections: no process listens there
	ReachTimeout    = "timeout" // no answer: the machine is off, the network or a firewall drops packets, or it hangs
	ReachOther      = "another node answers"
	ReachError      = "error" // such as a failed lookup of the host name, or a certificate that is not accepted

	reachCutOff = "cut off" // it responds, but cannot reach the leader; addReach reports that as ReachError
)

// addReach says of each member how this node reaches it. It asks all of them, for at most one timeout. A member that
// the leader has heard of lately is healthy unless its process has ended since: a slow answer does not count.
func (n *Node) addReach(ctx context.Context, members []Member) {
	ctx, cancel := context.WithTimeout(ctx, n.env.timeout)
	defer cancel()
	leader, cutOff := "the leader", n.link.isCutOff()
	if i := slices.IndexFunc(members, func(m Member) bool { return m.Leader }); i >= 0 {
		leader += " " + members[i].ID
	}
	markCutOff := func(m *Member, why string) {
		m.Healthy, m.Reach = false, ReachError
		m.ReachError = cmp.Or(why, "it cannot reach "+leader+", so it serves no clients. "+
			"Check the network between them, in both directions")
	}
	blocked := n.cannotDial(members)
	var asking sync.WaitGroup
	for i := range members {
		m := &members[i]
		switch {
		case m.Reach != "": // the leader knows it
		case m.ID == n.env.self.Node && cutOff:
			markCutOff(m, n.link.reason())
		case m.ID == n.env.self.Node:
			m.Reach = ReachOK
		case m.Leader && cutOff && (m.Healthy || n.link.Hears(n.leader.contact())): // the fault is in the link
			m.Healthy, m.Reach = true, ReachOK
		case m.Healthy && slices.Contains(blocked, m.ID): // a firewall that rejects looks like a dead process
			m.Reach = ReachOK
		default:
			asking.Go(func() {
				cause := m.ReachError // of its silence, if the leader knows one
				m.Reach, m.ReachError = n.members.reach(ctx, m)
				switch {
				case m.Reach == ReachTimeout && cause != "":
					markCutOff(m, cause)
				case m.Reach == reachCutOff:
					markCutOff(m, m.ReachError)
				case !m.Healthy || m.Reach == ReachRefused || m.Reach == ReachOther:
				case m.Lag > caughtUpLag:
					m.Reach, m.ReachError = ReachCatchingUp, ""
				default:
					m.Reach, m.ReachError = ReachOK, ""
				}
			})
		}
	}
	asking.Wait()
}

// cannotDial returns the names of the voters to which this node's link is broken.
func (n *Node) cannotDial(members []Member) []string {
	for _, m := range members {
		if m.ID == n.env.self.Node && m.CannotDial != "" {
			return strings.Split(m.CannotDial, ",")
		}
	}
	return nil
}

// markLost corrects what the leader says if the process of a member has ended since the leader heard of it.
func (s *Status) markLost() {
	lost := 0
	for i := range s.Members {
		m := &s.Members[i]
		if m.Healthy && (m.Reach == ReachRefused || m.Reach == ReachOther) {
			m.Healthy = false
			if m.Voter {
				lost++
			}
		}
	}
	if lost == 0 || s.FailureTolerance == nil {
		return
	}
	tolerance := max(0, *s.FailureTolerance-lost)
	s.FailureTolerance = &tolerance
	for i := range s.Members {
		// Another voter that stops now is one more that is lost. One with a slow disk may count, too.
		m := &s.Members[i]
		if m.SafeToStop != nil && m.Voter && (m.Healthy || m.Reach == ReachError) && tolerance == 0 {
			safe := false
			m.SafeToStop = &safe
		}
	}
}

// majorityLost reports whether so many voters are gone that nobody can lead. Raft notices it up to three timeouts
// later, and names the last leader until then.
func (s *Status) majorityLost() bool {
	voters, lost := 0, 0
	for _, m := range s.Members {
		if !m.Voter {
			continue
		}
		if voters++; m.Reach == ReachRefused || m.Reach == ReachOther || m.Reach == ReachTimeout {
			lost++
		}
	}
	return voters > 0 && voters-lost <= voters/2
}

// DropStaleLeader removes the leader, and what is true only while somebody leads, if the majority is gone.
func (s *Status) DropStaleLeader() {
	if !s.majorityLost() {
		return
	}
	s.Leader, s.FailureTolerance = "", nil
	for i := range s.Members {
		m := &s.Members[i]
		m.Leader, m.Healthy, m.SafeToStop = false, false, nil
	}
}

// reach asks a member who it is.
func (ms *memberList) reach(ctx context.Context, m *Member) (how, why string) {
	addr := m.PeerAddr
	server, ok := ms.named(m.ID)
	if ok {
		if moved, ok := ms.resolve(server.ID); ok { // its address in the log may be old
			addr = moved
		}
	}
	if ok && addr == string(server.ID) { // see turn.put
		return ReachError, "another node has taken its address, and it has not reported a new one"
	}
	who, data, err := ms.dial(ctx, addr, methodProbe, encode(struct{}{}))
	timeout := interface{ Timeout() bool }(nil)
	switch {
	case err == nil && ok && who.ServerID() != server.ID:
		if who.Node == m.ID {
			return ReachOther, fmt.Sprintf("%s with another data directory responds at %s", who.Node, addr)
		}
		return ReachOther, fmt.Sprintf("%s responds at %s", who.Node, addr)
	case err == nil:
		if a := new(probeAnswer); decode(data, a) == nil && a.CutOff {
			return reachCutOff, a.Reason
		}
		return ReachOK, ""
	case errno.Is(err, syscall.ECONNREFUSED):
		return ReachRefused, err.Error()
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded),
		errors.As(err, &timeout) && timeout.Timeout():
		return ReachTimeout, err.Error()
	}
	return ReachError, err.Error()
}

// whyNoLeader tells an operator why there is no leader: how many voters are needed, how many answer, and what is
// wrong with the others.
func (n *Node) whyNoLeader(ctx context.Context) string {
	members := n.OwnStatus().Members
	n.addReach(ctx, members)
	voters, answering := 0, 0
	var wrong []string
	for _, m := range members {
		if !m.Voter {
			continue
		}
		voters++
		switch m.Reach {
		case ReachOK:
			answering++
		case ReachRefused:
			wrong = append(wrong, fmt.Sprintf("%s refuses connections at %s", m.ID, m.PeerAddr))
		case ReachTimeout:
			wrong = append(wrong, fmt.Sprintf("%s does not respond at %s", m.ID, m.PeerAddr))
		default:
			wrong = append(wrong, fmt.Sprintf("%s: %s", m.ID, m.ReachError))
		}
	}
	text := fmt.Sprintf("%d of %d voters are needed, %d respond", voters/2+1, voters, answering)
	if answering == 1 {
		text += "s"
	}
	if len(wrong) > 0 {
		text += ": " + strings.Join(wrong, ", ")
	}
	return text
}
