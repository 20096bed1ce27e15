package api

import (
	"cmp"
	"net/http"
	"time"

	"github.com/gin-gonic/gin"

	"conclave/access"
	"conclave/client/wire"
	"conclave/fsm"
)

// The routes for policies, which say what each role may do. They are for operators. The state machine applies the
// changes, so that each write is judged by the policy before it in the log.

// defaultRevocation is how long revoked tokens are refused. Only LiveKit's can be valid for longer.
const defaultRevocation = 24 * 3_600_000

// rooms takes the pattern of the rooms that a policy is for.
func (in *input) rooms() (pattern string, ok bool) {
	pattern, ok = in.text("rooms")
	if ok && !validPattern(pattern) {
		in.refuse("rooms", "must be a room, or a prefix followed by *")
	}
	return pattern, ok
}

// getPolicy answers GET /v1/policy with the policy that is set for exactly the pattern ?rooms=, or with all policies.
func (s *Server) getPolicy(c *gin.Context, in *input) error {
	rooms, one := in.rooms()
	v, err := s.operatorView(c, in)
	if err != nil {
		return err
	}
	if !one {
		list := wire.Policies{Policies: []wire.Policy{}}
		size := 0
		for _, p := range v.Policies() {
			list.Policies = append(list.Policies, wirePolicy(v, p))
			size += len(p.Policy.JSON()) + maxRoomInfo
		}
		return in.answerLarge(v.Rev(), size, func(b []byte) []byte { return append(b, marshal(list)...) })
	}
	p, ok := v.Policy(rooms)
	if !ok {
		return wire.Errorf(wire.NotFound, "no policy is set for exactly these rooms")
	}
	c.Header("ETag", entityTag(p.Rev))
	return answer(c, http.StatusOK, v.Rev(), marshal(wirePolicy(v, p)))
}

func wirePolicy(v *fsm.View, p fsm.PolicyInfo) wire.Policy {
	out := wire.Policy{Rooms: p.Rooms, Rev: p.Rev, Policy: p.Policy.JSON()}
	if used, limited := v.PolicyUse(p.Rooms); limited {
		out.Used = new(wire.Totals(used))
	}
	return out
}

// putPolicy answers PUT /v1/policy?rooms=: the body is the policy.
func (s *Server) putPolicy(c *gin.Context, in *input) error {
	set := in.setPolicy()
	body := in.bytes()
	if in.fault.err == nil {
		policy, err := access.Parse(body)
		if err != nil {
			in.fault.err = badPolicy(err)
		} else {
			set.Text = policy.JSON()
		}
	}
	r, err := s.operate(c, in, &fsm.Command{Kind: fsm.CommandPolicy, Policy: set})
	if err != nil {
		return err
	}
	c.Header("ETag", entityTag(r.Rev))
	return answer(c, http.StatusOK, r.Rev, marshal(wire.Policy{Rooms: set.Rooms, Rev: r.Rev, Policy: set.Text}))
}

// badPolicy refuses a policy. The field is the line that is wrong.
func badPolicy(err error) *wire.Error {
	e := wire.Errorf(wire.BadRequest, "%v", err)
	if at, ok := err.(*access.Error); ok {
		return e.With("field", at.Line)
	}
	return e.With("field", "policy")
}

// deletePolicy answers DELETE /v1/policy?rooms=: its rooms get the policy of the next shorter pattern, or the default.
func (s *Server) deletePolicy(c *gin.Context, in *input) error {
	r, err := s.operate(c, in, &fsm.Command{Kind: fsm.CommandPolicy, Policy: in.setPolicy()})
	if err != nil {
		return err
	}
	return answer(c, http.StatusOK, r.Rev, revBody(r.Rev)(nil))
}

// setPolicy takes the pattern and the condition of a change: If-Match with the revision of the present policy, or
// If-None-Match if there must be none.
func (in *input) setPolicy() *fsm.SetPolicy {
	set := &fsm.SetPolicy{}
	var ok bool
	if set.Rooms, ok = in.rooms(); !ok {
		in.refuse("rooms", `is missing; "*" means all rooms`)
	}
	if tag, ok := in.header("If-Match"); ok {
		set.IfRev = in.entityTag("If-Match", tag)
	}
	if tag, ok := in.header("If-None-Match"); ok {
		if set.IfRev = new(uint64); tag != "*" {
			in.refuse("If-None-Match", `must be "*": only if no policy is set for these rooms`)
		}
	}
	return set
}

// operate applies a command of an operator.
func (s *Server) operate(c *gin.Context, in *input, cmd *fsm.Command) (*fsm.Result, error) {
	if err := s.requireOperator(c, in); err != nil {
		return nil, err
	}
	cmd.Caller = s.operatorOf(c, in)
	if err := checkSize(cmd); err != nil {
		return nil, err
	}
	r, err := s.node.Do(c.Request.Context(), cmd)
	if err := outcome(r, err); err != nil {
		return nil, err
	}
	switch {
	case cmd.Revoke != nil && cmd.Revoke.Lift:
		s.auditHTTP(in, "unrevoke_tokens", &cmd.Caller, r.Rev, "of_user", cmd.Revoke.User, "of_key", cmd.Revoke.Key)
	case cmd.Revoke != nil:
		s.auditHTTP(in, "revoke_tokens", &cmd.Caller, r.Rev, "of_user", cmd.Revoke.User, "of_key", cmd.Revoke.Key)
	case cmd.Webhook != nil:
		s.auditHTTP(in, webhookAudit[cmd.Webhook.Do], &cmd.Caller, r.Rev, "webhook", cmd.Webhook.Name)
	case cmd.Limits != nil:
		s.auditHTTP(in, "set_limits", &cmd.Caller, r.Rev)
	case cmd.Policy.Text == nil:
		s.auditHTTP(in, "delete_policy", &cmd.Caller, r.Rev, "rooms", cmd.Policy.Rooms)
	default:
		s.auditHTTP(in, "set_policy", &cmd.Caller, r.Rev, "rooms", cmd.Policy.Rooms)
	}
	return r, nil
}

// revoke answers POST /v1/policy/revoke: the tokens of a user, or those that a key has signed, are refused unless they
// are newer, and the connections of their peers are closed.
func (s *Server) revoke(c *gin.Context, in *input) error {
	o := in.object()
	x := o.revocation()
	x.For = defaultRevocation
	if ms, ok := o.number("for_ms", 1, maxEntryTTL); ok {
		x.For = ms
	}
	o.done()
	r, err := s.operate(c, in, &fsm.Command{Kind: fsm.CommandRevoke, Revoke: x})
	if err != nil {
		return err
	}
	// Tokens tell their age in whole seconds, so all of this second are revoked. Answer when it is over: a token that
	// is signed after the answer must count.
	select {
	case <-time.After(time.Until(time.Now().Truncate(time.Second).Add(time.Second))):
	case <-c.Request.Context().Done():
	}
	return answer(c, http.StatusOK, r.Rev, revBody(r.Rev)(nil))
}

// revocation takes the user or the key that a revocation is about.
func (o *object) revocation() *fsm.Revoke {
	x := &fsm.Revoke{User: o.bounded("user", maxKeyBytes), Key: o.bounded("key", maxKeyBytes)}
	if (x.User == "") == (x.Key == "") {
		o.refuse("user", "send either user or key")
	}
	return x
}

// testPolicy answers POST /v1/policy/test: whether somebody may do something now, and which line of the policy says so.
func (s *Server) testPolicy(c *gin.Context, in *input) error {
	o := in.object()
	by := fsm.Caller{User: o.bounded("user", maxKeyBytes), Token: &fsm.Token{
		Role: o.bounded("role", maxPeerName), Peer: o.bounded("peer", maxKeyBytes), Vars: o.texts("vars"),
	}}
	room, _ := o.str("room")
	if wrong := badKey(room); wrong != "" {
		o.refuse("room", "%s", wrong)
	}
	name, _ := o.str("action")
	do, ok := access.ActionNamed(name)
	if !ok {
		o.refuse("action", "there is no action %q; name a single one, such as create", name)
	}
	store, about := o.store(), o.bounded("key", maxKeyBytes)
	value, stores := o.raw("value"), do == access.Create || do == access.Change || do == access.Claim
	if value != nil && !stores {
		o.refuse("value", "only create, change and claim take a value")
	}
	subject, shown := tokenIn(o)
	peer, asPeer := o.str("as_peer")
	if asPeer && (shown || o.has("role") || o.has("user") || o.has("peer") || o.has("vars")) {
		o.refuse("as_peer", "says who it is; leave token, role, user, peer and vars out")
	}
	o.done()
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
			return answer(c, http.StatusOK, v.Rev(), marshal(wire.PolicyTest{Reason: "this peer is not in the room"}))
		}
		by = callerAs(sess.Peer(peer), in.remote.addr)
	}
	if shown && s.checksTokens() {
		if _, by, err = s.holderOf(c.Request.Context(), subject, room, in.remote.addr); err != nil {
			return answer(c, http.StatusOK, v.Rev(), marshal(wire.PolicyTest{Reason: wireError(err).Message}))
		}
	}
	line, no := v.Why(room, &by, do, store, about)
	test := wire.PolicyTest{Allowed: no == nil, Line: line}
	if no != nil {
		test.Reason = cmp.Or(v.WhyNot(room, &by, do, store, about), no.Message)
	} else if stores {
		switch forValue, ok := v.WhyValue(room, &by, do, store, about, value); {
		case ok:
			test.Line = cmp.Or(forValue, line)
		case value == nil:
			test.Reason = "only for some values"
		default:
			test = wire.PolicyTest{Reason: line + " would allow this, but not with this value"}
		}
	}
	return answer(c, http.StatusOK, v.Rev(), marshal(test))
}
