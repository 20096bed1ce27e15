package admin

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/protocol"
	"conclave/api/internal/web"
	"conclave/client/wire"
	"conclave/fsm"
)

// defaultRevocation is how long revoked tokens are refused. Only LiveKit's can be valid for longer.
const defaultRevocation = 24 * 3_600_000

// Revoke answers POST /v1/policy/revoke: the tokens of a user, of a key, or of that key's user are refused unless they
// are newer, and the connections of their peers are closed.
func (s *Handlers) Revoke(c *gin.Context, in *web.Input) error {
	o := in.Object()
	x := revocation(o)
	x.For = defaultRevocation
	if ms, ok := o.Number("for_ms", 1, protocol.MaxEntryTTL); ok {
		x.For = ms
	}
	if x.Leaked = o.Flag("leaked"); x.Leaked && (x.User != "" || o.Has("for_ms")) {
		o.Refuse("leaked", "needs key, and neither user nor for_ms")
	}
	force := o.Flag("force")
	if force && x.Key == "" {
		o.Refuse("force", "needs key")
	}
	o.Done()
	if x.Key != "" && !force {
		if err := s.requireOperator(c, in); err != nil { // first, because the refusal names the keys
			return err
		}
		if err := s.requireKey(x.Key); err != nil {
			return err
		}
	}
	r, err := s.operate(c, in, &fsm.Command{Kind: fsm.CommandRevoke, Revoke: x})
	if err != nil {
		return err
	}
	out := wire.Revoked{Rev: r.Rev}
	for _, made := range s.node.View().Revocations() {
		if made.User != x.User || made.Key != x.Key {
			continue
		}
		out.Leaked = made.Leaked
		if !made.Leaked {
			out.Until = protocol.FormatTime(made.Until)
		}
	}
	// Tokens tell their age in whole seconds, so all of this second are revoked. Answer when it is over: a token that
	// is signed after the answer must count.
	select {
	case <-time.After(time.Until(time.Now().Truncate(time.Second).Add(time.Second))):
	case <-c.Request.Context().Done():
	}
	return web.Answer(c, http.StatusOK, r.Rev, protocol.Marshal(out))
}

// requireKey refuses an id that the node's keys file lacks. Revoking a mistyped id would leave all tokens valid.
func (s *Handlers) requireKey(id string) error {
	var ids []string
	for _, k := range s.svc.SigningKeys() {
		ids = append(ids, k.ID)
	}
	if slices.Contains(ids, id) {
		return nil
	}
	return wire.Errorf(wire.BadRequest, "the node's keys file has no key %q, so nothing was revoked. Its keys are: %s. "+
		"To revoke a key that has left that file, use force (--force)", id, cmp.Or(strings.Join(ids, ", "), "none")).
		With("field", "key").With("reason", "unknown_key")
}

// revocation takes the user and the key that a revocation is about.
func revocation(o *protocol.Object) *fsm.Revoke {
	x := &fsm.Revoke{User: o.Bounded("user", protocol.MaxKeyBytes), Key: o.Bounded("key", protocol.MaxKeyBytes)}
	if x.User == "" && x.Key == "" {
		o.Refuse("user", "send user, key or both")
	}
	return x
}
