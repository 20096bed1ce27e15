package web

import (
	"github.com/gin-gonic/gin"

	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/client/wire"
	"conclave/fsm"
)

// The audit log has one line for each change of policy or membership, each download of a backup, and for what somebody
// does to others: a role that is given, a removed peer, a broken lock, an ended session. It says who has asked for it,
// and never has a secret. Other reads, and requests that are refused or change nothing, are not in it.

// HeaderAudit asks for a line about any change in a room. Its value is a note for that line, such as a ticket. Without
// tokens a node cannot tell an operator's write from an app's, and it cannot log all writes.
const HeaderAudit = "Conclave-Audit"

func (in *Input) AuditNote() string { return in.c.Request.Header.Get(HeaderAudit) }

// MayAudit refuses the users of apps if they ask for a line: they could fill the log.
func (s *Front) MayAudit(in *Input) error {
	if in.AuditNote() != "" && !s.SenderOf(in.Request()).IsBackend() {
		return wire.Errorf(wire.Forbidden, "only servers and operators may send %s", HeaderAudit).
			With("action", "audit")
	}
	return nil
}

// headerRequest has the id of a request, by which its lines in the logs of several services are found. Proxies set it.
const headerRequest = "X-Request-ID"

// requestID returns the id of a request over HTTP, and tells the client.
func (in *Input) requestID() string {
	id := in.c.Request.Header.Get(headerRequest)
	if id == "" || len(id) > maxIdempotencyKey || protocol.BadKey(id) != "" {
		id = protocol.RandomName("r")
	}
	in.c.Header(headerRequest, id)
	return id
}

// AuditHTTP writes a line about a request over HTTP.
func (s *Front) AuditHTTP(in *Input, action string, by *fsm.Caller, rev uint64, what ...any) {
	if note := in.AuditNote(); note != "" {
		what = append(what, "note", note)
	}
	s.svc.Audit(in.requestID(), action, by, rev, append(what, "address", in.Remote.Addr.String())...)
}

// auditInRoom writes a line about a command over HTTP, if that is of interest or its caller asks for one.
func (s *Front) auditInRoom(in *Input, c *fsm.Command, r *fsm.Result) {
	if !r.Changed || r.Repeated {
		return
	}
	action, what := service.ActOnOthers(c, r)
	if action == "" && in.AuditNote() != "" {
		action, what = otherAct(in, c)
	}
	if action != "" {
		for _, room := range append([]string{c.Room}, c.Txn.OtherWrittenRooms()...) {
			s.AuditHTTP(in, action, &c.Caller, r.Rev, append([]any{"room", room}, what...)...)
		}
	}
}

// otherAct names any other change. It never tells a value, nor the query, which may have the owner of a lock.
func otherAct(in *Input, c *fsm.Command) (action string, what []any) {
	if c.Kind == fsm.CommandTxn && c.Txn.Single {
		switch op := &c.Txn.Then[0]; {
		case op.Kind == fsm.OpSend:
			return "send_message", []any{"topic", op.Message.Topic}
		case op.Kind == fsm.OpDeleteMessage:
			return "delete_message", []any{"topic", op.Message.Topic, "id", op.Message.ID.String()}
		case op.Kind == fsm.OpDelete:
			return "delete_key", []any{"store", op.Store, "key", op.Key}
		case op.Kind.Stores():
			return "write_key", []any{"store", op.Store, "key", op.Key}
		}
	}
	return "change_room", []any{"method", in.c.Request.Method, "path", in.c.Request.URL.EscapedPath()}
}

// OperatorOf returns the caller of a request for operators.
func (s *Front) OperatorOf(c *gin.Context, in *Input) fsm.Caller {
	if who := s.SenderOf(c.Request); who.HasToken() {
		return who.OutsideRooms(in.Remote.Addr)
	}
	return fsm.Caller{Address: in.Remote.Addr.String()}
}
