package client

import (
	"context"
	"encoding/json"
	"net/http"

	"conclave/client/wire"
)

// SendOption says who gets a message (ToPeers, ToUsers, ToRefs, ToRoles, Echo) and how (Ephemeral). Without
// ToPeers, ToUsers, ToRefs and ToRoles it is for everybody in the room; with several of them it is for all
// that any of them names. Over HTTP, every RequestOption is one, too.
type SendOption interface{ send(*change) error }

type sendFunc func(*change)

func (f sendFunc) send(c *change) error { f(c); return nil }

// ToPeers sends the message to the peers with those ids.
func ToPeers(peers ...string) SendOption {
	return sendFunc(func(c *change) { r := recipients(c); r.Peers = append(r.Peers, peers...) })
}

// ToUsers sends the message to all peers of those users. A peer's user is the subject of its token.
func ToUsers(users ...string) SendOption {
	return sendFunc(func(c *change) { r := recipients(c); r.Users = append(r.Users, users...) })
}

// ToRefs sends the message to the peers with those refs, which are the app's own ids.
func ToRefs(refs ...string) SendOption {
	return sendFunc(func(c *change) { r := recipients(c); r.Refs = append(r.Refs, refs...) })
}

// ToRoles sends the message to the peers with those roles.
func ToRoles(roles ...string) SendOption {
	return sendFunc(func(c *change) { r := recipients(c); r.Roles = append(r.Roles, roles...) })
}

// Echo sends the message to its sender, too.
func Echo() SendOption { return sendFunc(func(c *change) { c.Echo = true }) }

func recipients(c *change) *wire.Recipients {
	if c.To == nil {
		c.To = &wire.Recipients{}
	}
	return c.To
}

// newMessage makes the operation that sends a message. It refuses recipients that are an empty
// list: a message for a few must never go to all.
func newMessage(topic string, data any, opts []SendOption) (*change, error) {
	op := sendOp(topic, data)
	if op.err != nil {
		return nil, op.err
	}
	c := &change{Op: op.Op}
	for _, o := range opts {
		if err := o.send(c); err != nil {
			return nil, err
		}
	}
	if to := c.To; to != nil && len(to.Peers)+len(to.Users)+len(to.Refs)+len(to.Roles) == 0 {
		return nil, wire.Errorf(wire.BadRequest, "the message on %q has an empty list of recipients", topic)
	}
	return c, nil
}

// Send sends a message to everybody who is in the room, except the sender, and returns its
// revision. Watches deliver messages and changes of the state in one order. A peer whose connection
// is lost gets the message when it comes back. A peer that joins later gets it only if the topic keeps
// its messages: see KeptMessages. For Ephemeral messages all this is different.
func (r *Room) Send(ctx context.Context, topic string, data any, opts ...SendOption) (rev uint64, err error) {
	m, err := newMessage(topic, data, opts)
	if err != nil {
		return 0, err
	}
	if m.Ephemeral {
		return r.sendEphemeral(ctx, m)
	}
	return asRevision(r.apply(ctx, m))
}

// Send sends a message to the peers of a room, as Room.Send does. The caller is not a peer, so it
// never gets the message itself. It returns the revision of the message, or for an Ephemeral one
// the revision that the server has.
func (h *HTTP) Send(ctx context.Context, room, topic string, data any, opts ...SendOption) (rev uint64, err error) {
	m, err := newMessage(topic, data, opts)
	if err != nil {
		return 0, err
	}
	c := newCall(http.MethodPost, roomPath(room, "messages"), struct {
		Topic     string           `json:"topic"`
		Data      json.RawMessage  `json:"data"`
		To        *wire.Recipients `json:"to,omitempty"`
		Ephemeral bool             `json:"ephemeral,omitempty"`
	}{m.Topic, m.Data, m.To, m.Ephemeral})
	if !m.Ephemeral { // such a message cannot open a session
		m.request = h.opening(room, m.request)
	}
	h.asChange(c, m.request)
	if m.Ephemeral { // the servers do not remember it, so it must not be repeated
		c.repeat, c.ownKey, c.settledBy, c.writes = false, false, nil, nil
		c.header.Del("Idempotency-Key")
	}
	return asRevision(answer[outcome](ctx, h, c))
}
