package api

import (
	"context"

	"conclave/client/wire"
	"conclave/fsm"
)

// arrival says how a command has come.
type arrival struct {
	from    remote
	session string // of the peer that sent it, "" if none did
	quota   quota  // of that peer's writes
	// repeat: the log may have applied it already. It gets some slack, because rate_limited says "not applied".
	repeat bool
	// pipelined: earlier writes of its connection are under way, and may change what it may do.
	pipelined bool
}

// ticket goes with an admitted command, until settle has its result.
type ticket struct {
	session string
	work    int // that it was charged for
	logWork int // the part of that for its bytes in the log
}

// admit checks a well-formed command of HTTP or of a socket before the log, in this order: feature, size, rights,
// capacity (of large commands), rates. It leaves rights and capacity to the state machine if the command is a repeat or
// pipelined. A refused command costs its caller nothing.
func (s *Server) admit(ctx context.Context, c *fsm.Command, a arrival) (ticket, error) {
	size := c.Size()
	a.from.wrote(c.Room, c.Caller.User, size)
	if err := s.checkFeatures(ctx, c); err != nil {
		return ticket{}, err
	}
	if size > fsm.MaxCommandBytes {
		return ticket{}, checkSize(c)
	}
	t := ticket{session: a.session, logWork: max(size-plainBytes, 0) / 2}
	if !a.repeat && !a.pipelined {
		err := s.allowed(ctx, c.Room, &c.Caller, neverMay(c))
		if err == nil && t.logWork > 0 {
			err = s.checkExcess(ctx, c)
		}
		if err != nil {
			return ticket{}, err
		}
	}
	if bad := s.charge(c, a, &t); bad != nil {
		return ticket{}, bad
	}
	return t, nil
}

// arrivalOf returns how a command has come over HTTP.
func (s *Server) arrivalOf(in *input, c *fsm.Command) arrival {
	a := arrival{from: in.remote}
	if c.Caller.Kind == fsm.CallerPeer {
		if sess := s.node.View().Session(c.Room); sess != nil {
			a.session, a.quota = sess.ID, quotaOf(sess)
		}
	}
	return a
}

// checkFeatures refuses a command that needs rules which have not begun. This node may be behind, so it refuses only
// after a linearizable read.
func (s *Server) checkFeatures(ctx context.Context, c *fsm.Command) error {
	if s.node.View().TooNew(c) == nil {
		return nil
	}
	v, err := s.currentRules(ctx)
	if err != nil {
		return err
	}
	if no := v.TooNew(c); no != nil {
		return no
	}
	return nil
}

// currentRules returns a view that has the rules in force.
func (s *Server) currentRules(ctx context.Context) (*fsm.View, error) {
	v, err := s.node.Read(ctx)
	if err == nil && v.Rules() == fsm.FirstRules { // the first leader begins its rules just after reads become possible
		return nil, wire.Errorf(wire.Unavailable, "the cluster is starting")
	}
	return v, err
}

// checkExcess refuses a large command that would exceed a limit, so that a flood of them does not fill the log. This
// node may be behind, so it refuses only after a linearizable read.
func (s *Server) checkExcess(ctx context.Context, c *fsm.Command) error {
	if s.node.View().Excess(c) == nil {
		return nil
	}
	v, err := s.node.Read(ctx)
	if err != nil {
		return err
	}
	if no := v.Excess(c); no != nil {
		return no
	}
	return nil
}
