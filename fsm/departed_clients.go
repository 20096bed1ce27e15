package fsm

// A client reserves clientShare for its responses while it can send requests. Once its peer has left, it has departed:
// it counts only the responses that it has, so that it can still repeat a request, and tidy forgets it after one to two
// times rememberFor. With its next new request, admit asks for clientShare again.

// clientHead is what a departed client counts besides its responses: itself, and the longest names that it can have.
const clientHead = 1024

// usesClient reports whether a peer of the session uses the client that is remembered under this key.
func (s *Session) usesClient(key string, m *client) bool {
	_, name := splitPlace(key)
	p := s.Peer(m.peer)
	return p != nil && p.Client == name
}

func (s *Session) hasUnusedClient() (found bool) {
	s.remembered.clients.scan("", "", func(key string, m *client) bool {
		found = !s.usesClient(key, m)
		return !found
	})
	return found
}

// releaseClient lets the client of a peer depart, after the peer has left or has got another client.
func (c *change) releaseClient(p *Peer) {
	key := place(p.User, p.Client)
	m, ok := c.ses.remembered.clients.get(key)
	if !ok || m.peer != p.ID || !c.has(departedClientsShrink) {
		return
	}
	m = c.writeClient(key, 0, m.address)
	m.used = c.s.now
	c.setDeparted(m, true)
	c.scheduleTidy()
}

// noteClientUse decides after a new request whether its client, which writeClient has returned, keeps its reservation.
// One that has left with this request, or whose join was refused, does not. One that acts without a peer does.
func (c *change) noteClientUse(cmd *Command, m *client) {
	if !c.has(departedClientsShrink) {
		return
	}
	byPeer := c.asker != nil && (cmd.Kind == CommandTxn || c.ses.Peer(c.asker.ID) != nil) // no transaction removes one
	if byPeer || c.ses.usesClient(c.request, m) {
		c.setDeparted(m, false)
		return
	}
	c.setDeparted(m, m.peer != "" || cmd.Kind == CommandJoin)
	c.scheduleTidy()
}

// setDeparted changes what a client counts that writeClient has returned.
func (c *change) setDeparted(m *client, departed bool) {
	if m.departed == departed {
		return
	}
	before := m.charge()
	m.departed = departed
	c.chargeVisitor(before, m.charge())
}
