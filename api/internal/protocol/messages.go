package protocol

import (
	"strings"

	"conclave/fsm"
)

// Messages are events that leave no state. Their form is checked here. The stream of each watcher decides whether the
// watcher gets them (see stream.passes).

// Message takes the members of send.
func (o *Object) Message() *fsm.Message {
	m := &fsm.Message{Data: o.required("data"), Echo: o.Flag("echo")}
	m.Topic, _ = o.Str("topic")
	if wrong := BadKey(m.Topic); wrong != "" {
		o.Refuse("topic", "%s", wrong)
	}
	to := o.Object("to")
	if to == nil {
		return m
	}
	m.Peers = to.names("peers", BadID)
	m.Refs = to.names("refs", BadText)
	m.Roles = to.names("roles", BadText)
	m.Users = to.names("users", BadText)
	to.Done()
	switch n := m.Named(); {
	case n == 0:
		// A message without recipients goes to everybody, which an empty list does not mean.
		o.Refuse("to", "must have at least one of peers, users, refs, roles; leave it out to send to all")
	case n > fsm.MaxRecipients:
		o.Refuse("to", "must have at most %d recipients", fsm.MaxRecipients)
	}
	return m
}

// names takes an array of names.
func (o *Object) names(name string, bad func(string) bool) (names []string) {
	for _, raw := range o.Array(name, fsm.MaxRecipients) {
		s, whole := DecodeString(raw)
		if !whole || bad(s) {
			o.Refuse(name, "%s cannot be the id, user, ref or role of a peer", raw)
			return nil
		}
		names = append(names, s)
	}
	return names
}

// BadText reports a string that cannot be the user, the ref or the role of a peer.
func BadText(s string) bool {
	return s == "" || len(s) > max(MaxPeerRef, MaxPeerName) || strings.IndexByte(s, 0) >= 0
}
