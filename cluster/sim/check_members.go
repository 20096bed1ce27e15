package sim

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/anishathalye/porcupine"

	"conclave/cluster"
	"conclave/fsm"
)

// What an operator can do with the contested member.
const (
	verbAdd     = "add"
	verbReplace = "replace"
	verbRemove  = "remove"
	verbPromote = "promote"
	verbDemote  = "demote"
	verbList    = "list"
)

// memberChange is what an operator asks for.
type memberChange struct {
	verb     string
	addr     string // of the machine to add
	replica  bool
	ifConfig uint64 // 0, or the configuration index of the latest list
}

// memberCall is one call of an operator, with its outcome.
type memberCall struct {
	memberChange
	via          int // the node that is asked
	loseResponse atomic.Bool
	unanswered   atomic.Bool // a request to the leader has had no response, and may still arrive

	began, ended int64
	settled      int64 // from then on, none of its requests is under way
	err          error

	listed []cluster.Member // the result of verbList
	config uint64
}

func (c *memberCall) noteFailure(err error) {
	if _, answered := errors.AsType[cluster.RemoteError](err); !answered && !errors.Is(err, cluster.ErrNotSent) {
		c.unanswered.Store(true)
	}
}

func (c *memberCall) unknown() bool {
	_, is := errors.AsType[*cluster.UnknownError](c.err)
	return is
}

func (c *memberCall) mayBeUnderWay() bool { return c.unknown() || c.unanswered.Load() }

func (c *memberCall) String() string {
	if c.verb != verbList {
		return fmt.Sprintf("%d-%d %+v through n%d: %v", c.began, c.ended, c.memberChange, c.via+1, c.err)
	}
	text := fmt.Sprintf("%d-%d list:", c.began, c.ended)
	for _, m := range c.listed {
		text += fmt.Sprintf(" %s (voter: %v)", m.PeerAddr, m.Voter)
	}
	return text
}

// memberState is the model of one member. One that is neither a replica nor a voter may be promoted at any time.
type memberState struct {
	addr           string // "" if there is no such member
	replica, voter bool
	changed        bool // the configuration has certainly changed since the latest list
}

// apply returns the state after a change, and whether that can succeed.
func (s memberState) apply(c memberChange) (memberState, bool) {
	switch {
	case c.ifConfig != 0 && s.changed:
		return s, false
	case c.verb == verbRemove:
		return memberState{changed: true}, s.addr != ""
	case c.verb == verbPromote:
		return memberState{addr: s.addr, voter: true, changed: true}, s.addr != ""
	case c.verb == verbDemote:
		return memberState{addr: s.addr, replica: true, changed: true}, s.addr != ""
	case s.addr == c.addr:
		return s, c.replica == s.replica || c.verb == verbReplace && !c.replica
	}
	return memberState{addr: c.addr, replica: c.replica || s.replica, changed: true}, s.addr == "" || c.verb == verbReplace
}

// afterAttempt returns the states that an attempt without a response may leave.
func (s memberState) afterAttempt(c memberChange) []any {
	states := []any{s}
	if next, ok := s.apply(c); ok {
		next.changed = s.changed // a non-voter is a replica before the configuration changes
		states = append(states, next)
		if c.verb == verbReplace && s.addr != c.addr { // it removes the member first
			states = append(states, memberState{changed: true})
		}
	}
	return states
}

// afterResumption returns the further state that a change may leave if it continues the interrupted replacement of a
// replica.
func (s memberState) afterResumption(c memberChange) []any {
	if c.verb != verbReplace || s.addr != "" {
		return nil
	}
	return []any{memberState{addr: c.addr, replica: true, changed: true}}
}

// afterCall returns the state after a call, and whether its outcome is possible.
func (s memberState) afterCall(c *memberCall) (memberState, bool) {
	refusal, refused := errors.AsType[*fsm.Refusal](c.err)
	switch {
	case c.verb == verbList && len(c.listed) == 0:
		return memberState{}, s.addr == ""
	case c.verb == verbList:
		m := c.listed[0]
		roleFits := m.Voter && !s.replica || !m.Voter && !s.voter
		s.voter, s.changed = m.Voter, false
		return s, len(c.listed) == 1 && m.PeerAddr == s.addr && roleFits
	case c.err == nil:
		return s.apply(c.memberChange)
	case refused && refusal.Code == fsm.CodeNotFound:
		return s, s.addr == ""
	case refused && (refusal.Details.Reason == "taken" || refusal.Details.Reason == "silent"):
		return s, s.addr != "" && s.addr != c.addr
	}
	return s, true // other failures depend on the health of the nodes
}

var memberModel = porcupine.NondeterministicModel{
	Init: func() []any { return []any{memberState{}} },
	Step: func(state, input, _ any) []any {
		s, _ := state.(memberState)
		switch in := input.(type) {
		case memberChange:
			return append(s.afterAttempt(in), s.afterResumption(in)...)
		case *memberCall:
			if next, ok := s.afterCall(in); ok && in.err == nil {
				return append(s.afterResumption(in.memberChange), next)
			} else if ok {
				return []any{next}
			}
		}
		return nil
	},
	Equal: func(a, b any) bool { return a == b },
}

// checkMembers checks that the outcomes of the calls and the lists of members fit some order of the calls. A call that
// was refused or not applied must have had no effect. Any other may have had two, since a node in doubt asks again.
func checkMembers(calls []*memberCall) error {
	var ops []porcupine.Operation
	var round []string
	for _, c := range calls {
		round = append(round, c.String())
		whole := porcupine.Operation{Input: c, Call: c.began, Return: c.ended}
		attempt := porcupine.Operation{Input: c.memberChange, Call: c.began, Return: c.ended}
		if c.mayBeUnderWay() {
			attempt.Return = c.settled
		}
		switch {
		case c.verb == verbList:
			ops = append(ops, whole)
			if !porcupine.CheckOperations(memberModel.ToModel(), ops) {
				return fmt.Errorf("no order of the operators' calls explains this:\n%s", strings.Join(round, "\n"))
			}
			round = round[len(round)-1:]
		case c.unknown():
			ops = append(ops, attempt, attempt)
		case c.err == nil:
			ops = append(ops, attempt, whole)
		default:
			ops = append(ops, whole)
		}
	}
	return nil
}
