package fsm

import (
	"cmp"

	"conclave/access"
)

// presenceTopic is for ephemeral messages, also if a pattern of keep matches it.
const presenceTopic = "~presence"

// send publishes a message as an event. Watchers that come back find it in the ring of the session until it is dropped
// there. Only a topic that keeps its messages stores it: see kept.go.
func (c *change) send(m *Message) *Refusal {
	if c.rights.policy.ChecksMessages() {
		c.touched += len(m.Data)
	}
	pace, no := c.rights.maySend(m, c.ses, false, c)
	if no != nil {
		return c.s.nameField(no, &c.rights, access.Send, m.Data, c)
	}
	if pace.Every == 0 {
		return c.publishMessage(m)
	}
	if no := cmp.Or(c.checkPace(m.Topic, pace), c.mayNoteSend(m.Topic)); no != nil {
		return no
	}
	if no := c.publishMessage(m); no != nil {
		return no
	}
	c.noteSend(m.Topic, pace) // last, because a single operation is not undone
	return nil
}

// maySend decides about a message and its data, and returns its slow mode. ses may be nil.
func (r *Rights) maySend(m *Message, ses *Session, ephemeral bool, state access.State) (access.Pace, *Refusal) {
	if !r.policy.ChecksMessages() || r.Everywhere(access.Send) {
		return access.Pace{}, r.allow(access.Send, "", m.Topic, state)
	}
	bypass := ""
	switch {
	case !ephemeral && m.Named() == 0, ses == nil, m.Topic == presenceTopic, ses.keepRule(r.policy, m.Topic).Messages == 0:
	case ephemeral:
		bypass = access.BypassEphemeral
	default:
		bypass = access.BypassTo
	}
	switch verdict, pace := r.policy.JudgeSend(r.Who, m.Topic, m.Data, bypass, state); {
	case verdict.OK():
		return pace, nil
	case verdict.Line == "":
		return pace, Forbidden(access.Send, "", m.Topic)
	default:
		return pace, forbiddenBy(verdict.Member, access.Send, "", m.Topic)
	}
}

func (c *change) publishMessage(m *Message) *Refusal {
	counted := m
	if !c.has(recipientsHaveSize) {
		counted = &Message{Data: m.Data}
	}
	if no := c.ses.fits(counted); no != nil {
		return no
	}
	if m.Named() == 0 && c.has(messagesAreKept) {
		return c.sendAndKeep(m)
	}
	c.emit(m.Event(c.by, c.rev))
	return nil
}

// fits refuses a message that is larger than the session allows. The data may take all of the limit. The topic and the
// recipients together may take as much again, so that their length does not shorten the data.
func (s *Session) fits(m *Message) *Refusal {
	address := len(m.Topic)
	for _, list := range m.Recipients() {
		for _, who := range list {
			address += len(who)
		}
	}
	if n := max(len(m.Data), address); n > s.Limits.MessageBytes {
		return overLimit("message_bytes", s.Limits.MessageBytes, n)
	}
	return nil
}

// Event returns the event that recipients get. Peers that joined after rev do not get it. An ephemeral message has no
// revision: rev is then the revision of the state when it was sent.
func (m *Message) Event(by By, rev uint64) *Event {
	return &Event{Type: EventMessage, Rev: rev, By: by, Topic: m.Topic, Data: m.Data, To: &Recipients{
		Peers: m.Peers, Refs: m.Refs, Roles: m.Roles, Users: m.Users, Sender: by.Peer, Echo: m.Echo,
	}}
}

// Recipients returns the lists of names that the message is for: peers, refs, roles and users.
func (m *Message) Recipients() [4][]string { return [4][]string{m.Peers, m.Refs, m.Roles, m.Users} }

// Named returns how many names the message is for; 0: it is for everybody.
func (m *Message) Named() int { return len(m.Peers) + len(m.Refs) + len(m.Roles) + len(m.Users) }

// Ephemeral returns the author of a message that is not logged. It refuses the message if the state machine would
// refuse it. The session is one of this View.
func (v *View) Ephemeral(s *Session, m *Message, caller Caller) (By, *Refusal) {
	if no := s.checkCaller(caller); no != nil {
		return By{}, no
	}
	r, no := v.s.rights(s.Room, s, &caller)
	if no == nil {
		var pace access.Pace
		if pace, no = r.maySend(m, s, true, v.s.asOf(s)); pace.Every > 0 {
			no = forbiddenBy(access.BypassEphemeral, access.Send, "", m.Topic)
		}
		no = v.s.nameField(v.s.nameCondition(no, &r, s), &r, access.Send, m.Data, v.s.asOf(s))
	}
	if no != nil {
		return By{}, no
	}
	return v.s.author(s, s.peerOf(&caller), &caller), s.fits(m)
}

// Check refuses a message whose form is wrong.
func (m *Message) Check() *Refusal {
	f := form{}
	f.message(m)
	return f.no
}
