package admin

import (
	"errors"
	"net/http"

	"github.com/gin-gonic/gin"

	"conclave/access"
	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/api/internal/web"
	"conclave/client/wire"
	"conclave/fsm"
)

// The routes for policies, which say what each role may do. They are for operators. The state machine applies the
// changes, so that each write is judged by the policy before it in the log.

// rooms takes the pattern of the rooms that a policy is for.
func rooms(in *web.Input) (pattern string, ok bool) {
	pattern, ok = in.Text("rooms")
	if ok && !protocol.ValidPattern(pattern) {
		in.Refuse("rooms", "must be a room, or a prefix followed by *")
	}
	return pattern, ok
}

// GetPolicy answers GET /v1/policy with the policy that is set for exactly the pattern ?rooms=, or with all policies.
func (s *Handlers) GetPolicy(c *gin.Context, in *web.Input) error {
	rooms, one := rooms(in)
	v, err := s.operatorView(c, in)
	if err != nil {
		return err
	}
	if !one {
		list := wire.Policies{Policies: []wire.Policy{}}
		size := 0
		for _, p := range v.Policies() {
			list.Policies = append(list.Policies, wirePolicy(v, p))
			size += len(p.Policy.JSON()) + protocol.MaxRoomInfo
		}
		return in.AnswerLarge(v.Rev(), size, func(b []byte) []byte { return append(b, protocol.Marshal(list)...) })
	}
	p, ok := v.Policy(rooms)
	if !ok {
		return wire.Errorf(wire.NotFound, "no policy is set for exactly these rooms")
	}
	c.Header("ETag", web.EntityTag(p.Rev))
	return web.Answer(c, http.StatusOK, v.Rev(), protocol.Marshal(wirePolicy(v, p)))
}

func wirePolicy(v *fsm.View, p fsm.PolicyInfo) wire.Policy {
	out := wire.Policy{Rooms: p.Rooms, Rev: p.Rev, Policy: p.Policy.JSON()}
	if used, limited := v.PolicyUse(p.Rooms); limited {
		out.Used = new(wire.Totals(used))
	}
	return out
}

// PutPolicy answers PUT /v1/policy?rooms=: the body is the policy.
func (s *Handlers) PutPolicy(c *gin.Context, in *web.Input) error {
	set := setPolicy(in)
	body := in.Bytes()
	if in.Fault.Err == nil {
		policy, err := access.Parse(body)
		if err == nil {
			err = s.checkProfile(policy)
		}
		if err != nil {
			in.Fault.Err = badPolicy(err)
		} else {
			set.Text = policy.JSON()
		}
	}
	r, err := s.operate(c, in, &fsm.Command{Kind: fsm.CommandPolicy, Policy: set})
	if err != nil {
		return err
	}
	c.Header("ETag", web.EntityTag(r.Rev))
	return web.Answer(c, http.StatusOK, r.Rev,
		protocol.Marshal(wire.Policy{Rooms: set.Rooms, Rev: r.Rev, Policy: set.Text}))
}

// checkProfile refuses a policy whose profile this node lacks, since nobody could start a session in its rooms.
func (s *Handlers) checkProfile(policy *access.Policy) error {
	if name := policy.Profile(); name != "" && !s.svc.HasProfile(name) {
		return &access.Error{Line: "profile", Problem: "this node has no profile " + name}
	}
	return nil
}

// badPolicy refuses a policy. The field is the line that is wrong.
func badPolicy(err error) *wire.Error {
	e := wire.Errorf(wire.BadRequest, "%v", err)
	if at, ok := errors.AsType[*access.Error](err); ok {
		return e.With("field", at.Line)
	}
	return e.With("field", "policy")
}

// DeletePolicy answers DELETE /v1/policy?rooms=: its rooms get the policy of the next shorter pattern, or the default.
func (s *Handlers) DeletePolicy(c *gin.Context, in *web.Input) error {
	r, err := s.operate(c, in, &fsm.Command{Kind: fsm.CommandPolicy, Policy: setPolicy(in)})
	if err != nil {
		return err
	}
	return web.Answer(c, http.StatusOK, r.Rev, protocol.RevBody(r.Rev)(nil))
}

// setPolicy takes the pattern and the condition of a change: If-Match with the revision of the present policy, or
// If-None-Match if there must be none.
func setPolicy(in *web.Input) *fsm.SetPolicy {
	set := &fsm.SetPolicy{}
	var ok bool
	if set.Rooms, ok = rooms(in); !ok {
		in.Refuse("rooms", `is missing; "*" means all rooms`)
	}
	set.IfRev = expectedRev(in, "only if no policy is set for these rooms")
	return set
}

// expectedRev takes the revision in If-Match, or 0 for If-None-Match, whose meaning is ifNone. It returns nil without
// either header.
func expectedRev(in *web.Input, ifNone string) (rev *uint64) {
	if tag, ok := in.Header("If-Match"); ok {
		rev = in.EntityTag("If-Match", tag)
	}
	if tag, ok := in.Header("If-None-Match"); ok {
		rev = new(uint64)
		if tag != "*" {
			in.Refuse("If-None-Match", `must be "*": %s`, ifNone)
		}
	}
	return rev
}

// operate applies a command of an operator.
func (s *Handlers) operate(c *gin.Context, in *web.Input, cmd *fsm.Command) (*fsm.Result, error) {
	if err := s.requireOperator(c, in); err != nil {
		return nil, err
	}
	cmd.Caller = s.front.OperatorOf(c, in)
	if err := protocol.CheckSize(cmd); err != nil {
		return nil, err
	}
	if err := s.svc.RequireRules(c.Request.Context(), cmd); err != nil {
		return nil, err
	}
	r, err := s.node.Do(c.Request.Context(), cmd)
	if err := protocol.Outcome(r, err); err != nil {
		return nil, err
	}
	switch {
	case cmd.Revoke != nil && cmd.Revoke.Lift:
		s.front.AuditHTTP(in, "unrevoke_tokens", &cmd.Caller, r.Rev, "of_user", cmd.Revoke.User, "of_key", cmd.Revoke.Key)
	case cmd.Revoke != nil:
		s.front.AuditHTTP(in, "revoke_tokens", &cmd.Caller, r.Rev, "of_user", cmd.Revoke.User, "of_key", cmd.Revoke.Key)
	case cmd.Webhook != nil:
		s.front.AuditHTTP(in, webhookAudit[cmd.Webhook.Do], &cmd.Caller, r.Rev, "webhook", cmd.Webhook.Name)
	case cmd.Limits != nil:
		s.front.AuditHTTP(in, "set_limits", &cmd.Caller, r.Rev)
	case cmd.Policy.Text == nil:
		s.front.AuditHTTP(in, "delete_policy", &cmd.Caller, r.Rev, "rooms", cmd.Policy.Rooms)
	default:
		s.front.AuditHTTP(in, "set_policy", &cmd.Caller, r.Rev, "rooms", cmd.Policy.Rooms)
	}
	return r, nil
}

// TestPolicy answers POST /v1/policy/test: whether somebody may do something now, and which line of the policy says so.
func (s *Handlers) TestPolicy(c *gin.Context, in *web.Input) error {
	o := in.Object()
	by := fsm.Caller{User: o.Bounded("user", protocol.MaxKeyBytes), Token: &fsm.Token{
		Role: o.Bounded("role", protocol.MaxPeerName), Peer: o.Bounded("peer", protocol.MaxKeyBytes), Vars: o.Texts("vars"),
	}}
	room, _ := o.Str("room")
	if wrong := protocol.BadKey(room); wrong != "" {
		o.Refuse("room", "%s", wrong)
	}
	name, _ := o.Str("action")
	do, ok := access.ActionNamed(name)
	if !ok {
		o.Refuse("action", "there is no action %q; name a single one, such as create", name)
	}
	store, about := o.Store(), o.Bounded("key", protocol.MaxKeyBytes)
	value := o.Raw("value")
	if value != nil && do != access.Create && do != access.Change && do != access.Claim && do != access.Send {
		o.Refuse("value", "only create, change, claim and send take a value")
	}
	subject, shown := service.TokenIn(o)
	peer, asPeer := o.Str("as_peer")
	if asPeer && (shown || o.Has("role") || o.Has("user") || o.Has("peer") || o.Has("vars")) {
		o.Refuse("as_peer", "says who it is; leave token, role, user, peer and vars out")
	}
	o.Done()
	if err := s.requireOperator(c, in); err != nil {
		return err
	}
	v, err := s.node.Read(c.Request.Context())
	if err != nil {
		return err
	}
	if asPeer {
		sess := v.Session(room)
		if sess == nil || sess.Peer(peer) == nil {
			return web.Answer(c, http.StatusOK, v.Rev(),
				protocol.Marshal(wire.PolicyTest{Reason: "this peer is not in the room"}))
		}
		by = service.CallerAs(sess.Peer(peer), in.Remote.Addr)
	}
	if shown && s.svc.ChecksTokens() {
		if _, by, err = s.svc.HolderOf(c.Request.Context(), subject, room, in.Remote.Addr); err != nil {
			return web.Answer(c, http.StatusOK, v.Rev(),
				protocol.Marshal(wire.PolicyTest{Reason: protocol.WireError(err).Message}))
		}
	}
	trial := v.Try(room, &by, do, store, about, value)
	test := wire.PolicyTest{Allowed: trial.Allowed, Line: trial.Line, Reason: trial.Reason}
	isUser := by.Token != nil && by.Token.Role != access.Server && by.Token.Role != access.Operator
	if isUser && s.svc.NeedsPolicy() && v.PolicyFor(room).Rooms == "" {
		test = wire.PolicyTest{Reason: service.NoPolicy}
	}
	return web.Answer(c, http.StatusOK, v.Rev(), protocol.Marshal(test))
}
