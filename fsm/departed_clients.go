package fsm

// While a client can send requests, it has a reservation for its responses. Once its peer has left, the client is
// "departed", and is charged only for the responses that are already stored. It can still retry those requests until
// tidy forgets it, which takes between one and two times rememberFor. If it sends a new request, admit renews its
// reservation.

// clientHead is the most that a client's record counts, and before responsesGiveWay the fixed charge for it.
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

// releaseClient marks a peer's client as departed, after the peer has left or has switched to another client.
func (c *change) releaseClient(p *Peer) {
	key := place(p.User, p.Client)
	m, ok := c.ses.remembered.clients.get(key)
	if !ok || m.peer != p.ID || !c.has(departedClientsShrink) {
		return
	}
	m = c.writeClient(key, 0, m.address)
	m.used = c.s.now
	c.setDeparted(m, true)
	c.countSurplus(m)
	c.scheduleTidy()
}

// noteClientUse decides whether a client keeps its reservation after a new request. The client loses it if it has left
// with this request, or if its join was refused. A client that acts without a peer keeps it. m must come from
// writeClient.
func (c *change) noteClientUse(cmd *Command, m *client) {
	if !c.has(departedClientsShrink) {
		return
	}
	byPeer := c.asker != nil && (cmd.Kind == CommandTxn || c.ses.Peer(c.asker.ID) != nil) // a txn removes no peer
	if byPeer || c.ses.usesClient(c.request, m) {
		c.setDeparted(m, false)
		return
	}
	c.setDeparted(m, m.peer != "" || cmd.Kind == CommandJoin)
	c.scheduleTidy()
}

// setDeparted sets m.departed, and adjusts the client's charge. m must come from writeClient.
func (c *change) setDeparted(m *client, departed bool) {
	if m.departed == departed {
		return
	}
	before := m.charge()
	m.departed = departed
	c.chargeVisitor(before, m.charge())
}
