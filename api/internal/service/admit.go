package service

import (
	"cmp"
	"context"

	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
	"conclave/fsm"
)

// Arrival says how a command has come.
type Arrival struct {
	From    limit.Remote
	Session string // of the peer that sent it, "" if none did
	// Repeat: the log may have applied it already. It gets some slack, because rate_limited says "not applied".
	Repeat bool
	// HasTime: PauseFor has let its request pass.
	HasTime bool
	// Pipelined: earlier writes of its connection are under way, and may change what it may do.
	Pipelined bool
	// Place counts the commands of a request that has several, from 1. Together they count as one write, so each is
	// charged for all of its work, unless there are few Parts. Those after the first get slack, so that a request is rarely
	// refused halfway.
	Place, Parts int
}

// Ticket goes with an admitted command, until settle has its result.
type Ticket struct {
	inBacklog, bulk bool // whether its work is in a backlog, and in which

	backend *fsm.Peer // the caller, if it is a peer with a backend's limits
	session string
	work    int  // that it was charged for
	logWork int  // the part of that for its bytes in the log
	used    int  // of PlainWork, which a request gets only once
	part    bool // of a request with several commands

	own     *fsm.Txn      // the part of its transaction in its own room; nil without one
	others  []fsm.RoomTxn // the parts in other rooms
	written []string      // those of these rooms that it may write

	pending pendingWrite
}

// Admit checks a well-formed command of HTTP or of a socket before the log, in this order: overload, size,
// rights, capacity (of large commands), rates. It leaves rights and capacity to the state machine if the command is a
// repeat or pipelined. A refused command costs its caller nothing.
func (s *Service) Admit(ctx context.Context, c *fsm.Command, a Arrival) (Ticket, error) {
	if bad := s.shed(c, a); bad != nil {
		return Ticket{}, bad
	}
	t, err := s.admit(ctx, c, a)
	if err != nil {
		s.Recent.Refused(s.node.View(), c, err)
	}
	return t, err
}

func (s *Service) admit(ctx context.Context, c *fsm.Command, a Arrival) (Ticket, error) {
	size := c.Size()
	written := c.Txn.OtherWrittenRooms()
	s.NoteWrite(a.From, c.Room, &c.Caller, size)
	for _, room := range written {
		s.NoteWrite(a.From, room, &c.Caller, size)
	}
	if size > fsm.MaxCommandBytes {
		return Ticket{}, protocol.CheckSize(c)
	}
	if no := s.checkValues(c, size); no != nil { // it names the session's limit, so a stranger must not get it
		return Ticket{}, cmp.Or[error](s.Allowed(ctx, c.Room, &c.Caller, Anything), no)
	}
	t := Ticket{session: a.Session, logWork: max(size-plainBytes, 0) / 2, part: a.Place > 0, written: written}
	if a.Parts > fewParts {
		t.logWork, t.used = size/2, PlainWork
	}
	if !a.Repeat && !a.Pipelined {
		err := s.Allowed(ctx, c.Room, &c.Caller, NeverMay(c))
		if err == nil && t.logWork > 0 {
			err = s.checkExcess(ctx, c)
		}
		if err != nil {
			return Ticket{}, err
		}
	}
	if bad := s.takeTenantRate(c, a, &t); bad != nil {
		return Ticket{}, bad
	}
	if bad := s.charge(c, a, &t); bad != nil {
		s.Tenants.settle(t.pending)
		return Ticket{}, bad
	}
	return t, nil
}

// checkExcess refuses a large command that would exceed a limit, so that a flood of them does not fill the log. This
// node may be behind, so it refuses only after a linearizable read.
func (s *Service) checkExcess(ctx context.Context, c *fsm.Command) error {
	if s.node.View().Excess(c) == nil {
		return nil
	}
	v, err := s.read(ctx)
	if err != nil {
		return err
	}
	if no := v.Excess(c); no != nil {
		return no
	}
	return nil
}
