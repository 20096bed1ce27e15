package service

import (
	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
	"conclave/client/wire"
	"conclave/fsm"
)

// Audit writes a line of the audit log. what has pairs of names and values.
func (s *Service) Audit(request, action string, by *fsm.Caller, rev uint64, what ...any) {
	line := []any{"action", action, "request", request, "rev", rev}
	if by.User != "" {
		line = append(line, "user", by.User)
	}
	if by.Peer != "" {
		line = append(line, "peer", by.Peer)
	}
	if t := by.Token; t != nil {
		line = append(line, "role", t.Role, "key_id", t.Key)
	}
	s.log.Info("audit", append(line, what...)...)
}

// AuditOverSocket writes a line about a command over a socket, if that is of interest.
func (s *Service) AuditOverSocket(request string, from limit.Remote, c *fsm.Command, r *fsm.Result) {
	if action, what := ActOnOthers(c, r); action != "" && r.Changed && !r.Repeated {
		what = append([]any{"room", c.Room}, what...)
		s.Audit(request, action, &c.Caller, r.Rev, append(what, "address", from.Addr.String())...)
	}
}

// ActOnOthers names what a command has done to others. The action is "" for other commands.
func ActOnOthers(c *fsm.Command, r *fsm.Result) (action string, what []any) {
	switch {
	case c.Kind == fsm.CommandEnd:
		return "end_session", []any{"session", r.Session}
	case c.Kind == fsm.CommandLeave && c.Target != c.Caller.Peer:
		return "remove_peer", []any{"target", c.Target, "bar", c.Bar}
	case c.Kind == fsm.CommandBar:
		return "ban_user", []any{"target", c.Target}
	case c.Kind == fsm.CommandUnbar:
		return "admit_user", []any{"target", c.Target}
	case c.Kind == fsm.CommandSetPeer && c.SetPeer.Role != nil:
		return "set_role", []any{"target", c.Target, "given", *c.SetPeer.Role}
	case c.Kind == fsm.CommandTxn && c.Txn.Single && c.Txn.Then[0].Break:
		return "break_lock", []any{"store", c.Txn.Then[0].Store, "key", c.Txn.Then[0].Key}
	}
	return "", nil
}

// InternalError logs an error that is a bug, and where it happened. The client gets only an id to ask
// about.
func (s *Service) InternalError(err error, where ...any) *wire.Error {
	id := protocol.RandomName("r")
	s.log.Error("internal error", append([]any{"request", id, "err", err}, where...)...)
	return wire.Errorf(wire.Internal, "internal error; the server's log has the details under %s", id).
		With("request_id", id)
}
