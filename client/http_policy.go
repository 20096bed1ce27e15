package client

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"conclave/client/wire"
)

// The calls about policies are for operators. docs/guides/access.md describes policies.

// Policies returns all policies that are set, sorted by the patterns of their rooms.
func (h *HTTP) Policies(ctx context.Context) ([]Policy, error) {
	all, err := get[wire.Policies](ctx, h, "/v1/policy")
	if err != nil {
		return nil, err
	}
	return all.Policies, nil
}

// Policy returns the policy that is set for exactly this pattern of rooms. If none is, the error is ErrNotFound.
func (h *HTTP) Policy(ctx context.Context, rooms string) (*Policy, error) {
	return answer[Policy](ctx, h, policyCall(http.MethodGet, rooms, nil, nil))
}

// SetPolicy sets the policy of the rooms that fit a pattern: a room, or a prefix and "*". The policy
// is encoded as JSON. If ifRev is not nil, the present policy must have this revision, and with 0 there
// must be none; otherwise the error is ErrConflict.
func (h *HTTP) SetPolicy(ctx context.Context, rooms string, policy any, ifRev *uint64) (*Policy, error) {
	return answer[Policy](ctx, h, policyCall(http.MethodPut, rooms, policy, ifRev))
}

// DeletePolicy deletes a policy. Then the policy of the next shorter pattern decides, or the default one.
func (h *HTTP) DeletePolicy(ctx context.Context, rooms string, ifRev *uint64) error {
	return h.do(ctx, policyCall(http.MethodDelete, rooms, nil, ifRev), nil)
}

func policyCall(method, rooms string, policy any, ifRev *uint64) *call {
	c := newCall(method, "/v1/policy", policy)
	c.query = url.Values{"rooms": {rooms}}
	if ifRev == nil {
		c.repeat = true // it sets the same again
	} else {
		c.expectRev(*ifRev)
	}
	return c
}

// expectRev makes a change of a policy or a webhook depend on its revision. With 0, it must not exist.
func (c *call) expectRev(rev uint64) {
	if rev == 0 {
		c.header.Set("If-None-Match", "*")
	} else {
		c.header.Set("If-Match", strconv.Quote(strconv.FormatUint(rev, 10)))
	}
}

// PolicyQuestion asks whether somebody may do something: who it is, by the claims of a token, and what.
type PolicyQuestion struct {
	Room   string            `json:"room"`
	User   string            `json:"user,omitempty"`
	Role   string            `json:"role,omitempty"`
	Peer   string            `json:"peer,omitempty"`
	Vars   map[string]string `json:"vars,omitempty"`
	AsPeer string            `json:"as_peer,omitempty"` // a peer in the room, in place of User, Role, Peer and Vars
	Action string            `json:"action"`
	Store  string            `json:"store,omitempty"`
	Key    string            `json:"key,omitempty"` // or the topic, or the role to give

	// Value is what the entry would have after create, change or claim. Without it, one allowed value is enough.
	Value json.RawMessage `json:"value,omitempty"`
}

// TestPolicy says whether the policy of a room allows something now, and which line of it does.
func (h *HTTP) TestPolicy(ctx context.Context, q PolicyQuestion) (*PolicyTest, error) {
	c := newCall(http.MethodPost, "/v1/policy/test", q)
	c.repeat = true
	return answer[PolicyTest](ctx, h, c)
}

// DefaultPolicy returns the policy of rooms that no pattern fits.
func (h *HTTP) DefaultPolicy(ctx context.Context) (*wire.Policy, error) {
	return get[wire.Policy](ctx, h, "/v1/policy/default")
}

// CheckPolicy says what a policy in YAML or JSON allows, or in which line it is wrong. It changes nothing.
func (h *HTTP) CheckPolicy(ctx context.Context, text string) (*wire.PolicyCheck, error) {
	c := newCall(http.MethodPost, "/v1/policy/check", map[string]string{"text": text})
	c.repeat = true
	return answer[wire.PolicyCheck](ctx, h, c)
}

// RevokeUser refuses all tokens that a user has now, for some time: 0 means 24 hours, after which all have expired. The
// user's connections are closed. Tokens that are issued later are accepted if they have an iat claim, except
// LiveKit's: see UnrevokeUser.
func (h *HTTP) RevokeUser(ctx context.Context, user string, length time.Duration) error {
	_, err := h.Revoke(ctx, wire.Revoke{User: user, ForMs: length.Milliseconds()})
	return err
}

// RevokeKey refuses all tokens that were signed with a key, like RevokeUser. The node's keys file must have the key.
func (h *HTTP) RevokeKey(ctx context.Context, id string, length time.Duration) error {
	_, err := h.Revoke(ctx, wire.Revoke{Key: id, ForMs: length.Milliseconds()})
	return err
}

// RevokeLeakedKey refuses all tokens of a key, also those that are signed later, until UnrevokeKey is called. The
// node's keys file must have the key.
func (h *HTTP) RevokeLeakedKey(ctx context.Context, id string) error {
	_, err := h.Revoke(ctx, wire.Revoke{Key: id, Leaked: true})
	return err
}

// Revoke is the general form of RevokeUser, RevokeKey and RevokeLeakedKey. It can also revoke one key's user, or a key that
// has left the keys file, and returns when the revocation ends.
func (h *HTTP) Revoke(ctx context.Context, r wire.Revoke) (*wire.Revoked, error) {
	c := newCall(http.MethodPost, "/v1/policy/revoke", r)
	c.repeat = true // it refuses the same again
	return answer[wire.Revoked](ctx, h, c)
}
