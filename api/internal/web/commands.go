package web

import (
	"cmp"

	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/fsm"
)

// arrivalOf returns how a command has come over HTTP.
func (s *Front) arrivalOf(in *Input, c *fsm.Command) service.Arrival {
	a := service.Arrival{From: in.Remote}
	if c.Caller.Kind == fsm.CallerPeer {
		if sess := s.node.View().Session(c.Room); sess != nil {
			a.Session = sess.ID
		}
	}
	return a
}

// NewCommand makes a command from what all writes share. The handler adds what the command does, and
// passes it to do.
func NewCommand(in *Input, kind fsm.CommandKind) *fsm.Command {
	cmd := &fsm.Command{Kind: kind, Room: in.Room(), Session: in.Session()}
	cmd.Fences = in.grants(cmd.Room)
	in.identify(cmd)
	return cmd
}

// Do checks the request, determines its caller and applies its command. The checks are in the protocol's
// order: form, rights, then the state. A refusal is returned as an error. owner is the name under which
// the caller owns locks.
func (s *Front) Do(in *Input, cmd *fsm.Command, owner string) (*fsm.Result, error) {
	if err := in.Done(); err != nil {
		return nil, err
	}
	by, err := s.Caller(in.Request(), cmd.Room, owner)
	if err = cmp.Or(err, s.MayAudit(in)); err != nil {
		return nil, err
	}
	cmd.Caller = by
	if err := service.MayNameRooms(s.SenderOf(in.Request()), cmd); err != nil {
		return nil, err
	}
	if err := s.svc.RequireRules(in.Request().Context(), cmd); err != nil {
		return nil, err
	}
	if by.Address != "" && by.Kind != fsm.CallerPeer {
		debt := s.limits.Throttle.Debt(limit.WritersOf(cmd.Room))
		for _, room := range cmd.Txn.OtherWrittenRooms() {
			debt = max(debt, s.limits.Throttle.Debt(limit.WritersOf(room)))
		}
		pause(in.Request(), debt)
	}
	apply := s.svc.DoPaced
	if p := partOf(in.Request()); p != nil {
		if bad := p.checkOrder(in.Request(), cmd); bad != nil {
			return nil, bad
		}
		apply = p.submit
	}
	if bad := s.reserveAhead(in, cmd); bad != nil {
		return nil, bad
	}
	t, err := s.svc.Admit(in.Request().Context(), cmd, s.arrivalOf(in, cmd))
	if err != nil {
		return nil, err
	}
	r, err := apply(in.Request().Context(), cmd)
	r = s.svc.HideSession(cmd, r)
	s.svc.Settle(cmd, t, r)
	if err := protocol.Outcome(r, err); err != nil {
		return r, s.svc.ExplainLocked(in.Request().Context(), cmd.Room, err)
	}
	s.auditInRoom(in, cmd, r)
	return r, nil
}
