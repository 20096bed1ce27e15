package fsm

// A client reserves a part of the cluster's bytes for its responses, because a write is never refused for the size of
// its response. Only the reservation counts in the totals. For the responses beyond it, see surplus.go.

const (
	// smallShare is the reservation of a client that acknowledges its responses. Unlike clientShare, it includes the
	// client's record.
	smallShare = 2 << 10

	// finishedShare replaces clientShare once the peer has left at its own request, which follows its last response. It
	// is below any head, and only marks such a client.
	finishedShare = 1

	// clientRecordBytes is the memory of a client without its names and responses, with the sums for its address.
	clientRecordBytes = 576

	// Clients that resumes have left behind may exceed the cluster's bytes by this part of them.
	formerClientsPart = 32
)

// head returns what a client's record counts.
func (m *client) head() int { return min(clientHead, clientRecordBytes+len(m.key)+len(m.address)) }

// guaranteed returns how many bytes of its newest responses a client keeps even in a full cluster.
func (m *client) guaranteed() int {
	if m.reserved != clientShare {
		return smallShare - m.head()
	}
	return clientShare
}

// reservationFor returns the reservation that a command's client asks for.
func (c *change) reservationFor(cmd *Command) int {
	if cmd.Floor != 0 && c.has(socketsHaveAFloor) {
		return smallShare
	}
	return clientShare
}

// reservation returns what a client has reserved, or 0 if it is nil or departed.
func (m *client) reservation() int {
	if m == nil || m.departed {
		return 0
	}
	return int(m.reserved)
}

// nextReservation returns the reservation for a client that has had one. It grows only if there is room.
func (c *change) nextReservation(cmd *Command, had int) int {
	wanted := c.reservationFor(cmd)
	if wanted > had && c.within(Totals{Bytes: wanted - had}) != nil {
		return max(had, smallShare)
	}
	return wanted
}

// reservationAfter returns the reservation of a command's client, which may be nil, once the command is remembered. A
// peer chooses it in its hello. An observer's hello is not in the log, so its writes choose.
func (c *change) reservationAfter(cmd *Command, m *client) int {
	switch had := m.reservation(); {
	case had == 0:
		return c.reservationFor(cmd) // admit has found room for it
	case cmd.Caller.Kind == CallerPeer:
		return had
	default:
		return c.nextReservation(cmd, had)
	}
}

// reserve sets the reservation of a client from writeClient.
func (c *change) reserve(m *client, bytes int) {
	if int(m.reserved) == bytes || !c.has(responsesGiveWay) {
		return
	}
	before := m.charge()
	m.reserved = int32(bytes)
	c.chargeVisitor(before, m.charge())
}

// finishClient lets the old responses of a departed client give way. A client whose peer has expired keeps them instead,
// because it may come back to repeat a request.
func (c *change) finishClient(p *Peer) {
	m, ok := c.ses.remembered.clients.get(place(p.User, p.Client))
	if ok && m.departed && m.peer == p.ID && m.reserved == clientShare {
		m = c.writeClient(m.key, 0, m.address)
		c.reserve(m, finishedShare)
		c.countSurplus(m)
	}
}

// resumeClient gives a peer's reservation to the client that resumes it, which may have another name. old is the peer
// before the resume.
func (c *change) resumeClient(cmd *Command, old *Peer) {
	former, _ := c.ses.remembered.clients.get(place(old.User, old.Client))
	reserved := c.nextReservation(cmd, former.reservation())
	m := c.writeClient(place(old.User, cmd.Attach.Client), cmd.Hello, c.caller.Address)
	m.peer, m.used = old.ID, c.s.now
	c.setDeparted(m, false)
	c.reserve(m, reserved)
	c.countSurplus(m)
}

// limitFormerClients forgets the client that a peer had before a resume, if such clients pile up without room for them.
// Resumes are never refused, so a peer could otherwise exceed the limit by taking ever new names.
func (c *change) limitFormerClients(old *Peer) {
	most := c.s.most.Bytes
	if most == 0 || !c.has(responsesGiveWay) {
		return
	}
	theirs, _ := c.s.callers.get(c.caller.Address)
	if excess := max(c.s.held.Bytes-most, theirs.Bytes-most/callerShare); excess <= most/formerClientsPart {
		return
	}
	m, ok := c.ses.remembered.clients.get(place(old.User, old.Client))
	if ok && m.departed && m.waits.len() == 0 {
		c.dropClient(m.key, m)
	}
}

// beginReservations converts the clients from before responsesGiveWay. Each keeps clientShare until its next hello.
func (s *State) beginReservations() {
	for room, ses := range itemsOf(&s.rooms) {
		c := change{s: s, room: room, ses: ses}
		for key, old := range itemsOf(&ses.remembered.clients) {
			m := c.writeClient(key, 0, old.address)
			c.reserve(m, clientShare)
			c.countSurplus(m)
		}
	}
}
