package api

import (
	"github.com/gin-gonic/gin"

	"conclave/client/wire"
	"conclave/fsm"
)

// The audit log has one line for each change of policy or membership, and for what somebody does to others: a role that
// is given, a removed peer, a broken lock, an ended session. It says who has asked for it, and never has a secret.
// Requests that are refused, or change nothing, are not in it.

// headerAudit asks for a line about any change in a room. Its value is a note for that line, such as a ticket. Without
// tokens a node cannot tell an operator's write from an app's, and it cannot log all writes.
const headerAudit = "Conclave-Audit"

func (in *input) auditNote() string { return in.c.Request.Header.Get(headerAudit) }

// mayAudit refuses the users of apps if they ask for a line: they could fill the log.
func (s *Server) mayAudit(in *input) error {
	if in.auditNote() != "" && !s.senderOf(in.request()).isBackend() {
		return wire.Errorf(wire.Forbidden, "only servers and operators may send %s", headerAudit).
			With("action", "audit")
	}
	return nil
}

// headerRequest has the id of a request, by which its lines in the logs of several services are found. Proxies set it.
const headerRequest = "X-Request-ID"

// requestID returns the id of a request over HTTP, and tells the client.
func (in *input) requestID() string {
	id := in.c.Request.Header.Get(headerRequest)
	if id == "" || len(id) > maxIdempotencyKey || badKey(id) != "" {
		id = randomName("r")
	}
	in.c.Header(headerRequest, id)
	return id
}

// audit writes a line of the audit log. what has pairs of names and values.
func (s *Server) audit(request, action string, by *fsm.Caller, rev uint64, what ...any) {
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

// auditHTTP writes a line about a request over HTTP.
func (s *Server) auditHTTP(in *input, action string, by *fsm.Caller, rev uint64, what ...any) {
	if by.User == "" && onThisMachine(in.c) {
		if shown := s.shownSender(in.c); shown != nil {
			named := shown.outsideRooms(in.remote.addr)
			named.Peer, by = by.Peer, &named
		}
	}
	if note := in.auditNote(); note != "" {
		what = append(what, "note", note)
	}
	s.audit(in.requestID(), action, by, rev, append(what, "address", in.remote.addr.String())...)
}

// auditInRoom writes a line about a command over HTTP, if that is of interest or its caller asks for one.
func (s *Server) auditInRoom(in *input, c *fsm.Command, r *fsm.Result) {
	if !r.Changed || r.Repeated {
		return
	}
	action, what := actOnOthers(c, r)
	if action == "" && in.auditNote() != "" {
		action, what = otherAct(in, c)
	}
	if action != "" {
		s.auditHTTP(in, action, &c.Caller, r.Rev, append([]any{"room", c.Room}, what...)...)
	}
}

// auditOverSocket writes a line about a command over a socket, if that is of interest.
func (s *Server) auditOverSocket(request string, from remote, c *fsm.Command, r *fsm.Result) {
	if action, what := actOnOthers(c, r); action != "" && r.Changed && !r.Repeated {
		what = append([]any{"room", c.Room}, what...)
		s.audit(request, action, &c.Caller, r.Rev, append(what, "address", from.addr.String())...)
	}
}

// actOnOthers names what a command has done to others. The action is "" for other commands.
func actOnOthers(c *fsm.Command, r *fsm.Result) (action string, what []any) {
	switch {
	case c.Kind == fsm.CommandEnd:
		return "end_session", []any{"session", r.Session}
	case c.Kind == fsm.CommandLeave && c.Target != c.Caller.Peer:
		return "remove_peer", []any{"target", c.Target, "bar", c.Bar}
	case c.Kind == fsm.CommandUnbar:
		return "admit_user", []any{"target", c.Target}
	case c.Kind == fsm.CommandSetPeer && c.SetPeer.Role != nil:
		return "set_role", []any{"target", c.Target, "given", *c.SetPeer.Role}
	case c.Kind == fsm.CommandTxn && c.Txn.Single && c.Txn.Then[0].Break:
		return "break_lock", []any{"store", c.Txn.Then[0].Store, "key", c.Txn.Then[0].Key}
	}
	return "", nil
}

// otherAct names any other change. It never tells a value, nor the query, which may have the owner of a lock.
func otherAct(in *input, c *fsm.Command) (action string, what []any) {
	if c.Kind == fsm.CommandTxn && c.Txn.Single {
		switch op := &c.Txn.Then[0]; {
		case op.Kind == fsm.OpSend:
			return "send_message", []any{"topic", op.Message.Topic}
		case op.Kind == fsm.OpDelete:
			return "delete_key", []any{"store", op.Store, "key", op.Key}
		case op.Kind == fsm.OpPut || computes(op.Kind):
			return "write_key", []any{"store", op.Store, "key", op.Key}
		}
	}
	return "change_room", []any{"method", in.c.Request.Method, "path", in.c.Request.URL.EscapedPath()}
}

// operatorOf returns the caller of a request for operators.
func (s *Server) operatorOf(c *gin.Context, in *input) fsm.Caller {
	if who := s.senderOf(c.Request); who.hasToken() {
		return who.outsideRooms(in.remote.addr)
	}
	return fsm.Caller{Address: in.remote.addr.String()}
}
