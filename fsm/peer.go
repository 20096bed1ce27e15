package fsm

import (
	"bytes"

	"conclave/access"
)

// join makes a peer, or gives the peer with the token's fixed id a new connection. A repeated join gets the peer that
// the first one made, and a new resume key in place of the old one, which nobody knows any more.
func (c *change) join(cmd *Command, r *Result) *Refusal {
	j := cmd.Join
	if no := c.allow(access.Join, "", ""); no != nil {
		return no
	}
	if n := len(j.Data); n > c.ses.Limits.PeerDataBytes {
		return overLimit("peer_data_bytes", c.ses.Limits.PeerDataBytes, n)
	}
	p := &Peer{ID: j.Peer, JoinedAt: c.wall, JoinedRev: c.rev}
	if p.ID == "" {
		p.ID = peerID(c.rev)
	}
	state := "joined"
	if old := c.ses.Peer(c.rejoins); old != nil && !old.Dismissed {
		c.endConnection(old)
		*p, state = *old, "attached"
		if c.has(repeatedJoinHasNewKey) {
			p.Key = hashed(j.Key)
		}
	} else {
		if old := c.ses.Peer(p.ID); old != nil && old.Dismissed {
			return refuse(CodeUnavailable, "an earlier peer with this id is about to leave")
		} else if old != nil {
			c.endConnection(old)
			p.JoinedAt, p.JoinedRev, state = old.JoinedAt, old.JoinedRev, "attached"
		} else if no := c.withinShare("peers", c.ses.Limits.Peers, c.ses.peers.len()+1); no != nil {
			return no
		}
		if n, _ := c.ses.userPeers.get(cmd.Caller.User); n >= maxUserPeers && state == "joined" {
			return overLimit("user_peers", maxUserPeers, n+1)
		}
		p.Key, p.User, p.Ref, p.Role, p.Name, p.Data = hashed(j.Key), cmd.Caller.User, j.Ref, j.Role, j.Name, j.Data
		p.Address = cmd.Caller.Address
		t := cmd.Caller.Token
		if maker := c.ses.Peer(cmd.Caller.Peer); maker != nil { // over HTTP, a peer can join once more: as the same user
			p.User, t = maker.User, maker.Token
		}
		if t != nil {
			c.show(p, t)
		}
		if no := c.admitsPeer(p); no != nil {
			return no
		}
	}
	p.Attached, p.Gen, p.Node, p.Incarnation, p.TTL, p.Deadline = true, c.rev, j.Node, j.Incarnation, j.TTL, 0
	c.setClient(p, cmd.Client, cmd.Request)
	if p.TTL > 0 {
		p.Deadline = c.s.now + p.TTL
		c.deadline(peerDeadline(p))
	}
	s := c.write()
	s.joined, s.emptySince, s.emptyUntil, s.leasesUntil = true, 0, 0, 0
	c.setPeerState(p, state)
	r.Peer, r.Gen = p.ID, p.Gen
	return nil
}

// replaceKey gives a peer that has joined over HTTP a new resume key, because its join was repeated: the answer with
// the old one may be lost.
func (c *change) replaceKey(peer, key string) {
	if old := c.ses.Peer(peer); old != nil && c.has(repeatedJoinHasNewKey) {
		p := *old
		p.Key = hashed(key)
		c.putPeer(&p)
	}
}

// attach gives a peer a new connection: after a loss, within its grace, or in place of an older one. The peer needs no
// token for it. If its user shows one, that counts from now on.
func (c *change) attach(cmd *Command, r *Result) *Refusal {
	a, hello := cmd.Attach, cmd.Hello
	old, t := c.ses.Resumable(a.Peer, c.s.now), c.caller.Token
	switch {
	case old == nil:
		return c.ses.gone(a.Peer)
	case hashed(a.Key) != old.Key:
		return &Refusal{
			Code: CodeForbidden, Message: "not the resume key of this peer", Details: Details{Reason: "resume_key"},
		}
	case a.Tokens && old.Token == nil, t != nil && old.User != c.caller.User:
		return refuse(CodeNotFound, "this peer has joined as somebody else")
	}
	p := *old
	if t != nil {
		c.show(&p, t)
	}
	if _, no := c.s.peerRights(c.ses, &p); no != nil {
		return no
	}
	m, _ := c.ses.remembered.clients.get(place(old.User, a.Client))
	if no := m.startsAgain(hello); a.Client != "" && no != nil && c.has(requestsCompared) {
		return no
	}
	c.endConnection(old)
	p.Attached, p.Gen, p.Node, p.Incarnation, p.TTL, p.Deadline = true, c.rev, a.Node, a.Incarnation, 0, 0
	p.ExtraGrace = 0
	c.setClient(&p, a.Client, hello)
	if a.Client != "" && c.has(memoryInShares) {
		c.resumeClient(cmd, old)
	}
	c.setPeerState(&p, "attached")
	c.limitFormerClients(old)
	r.Peer, r.Gen = p.ID, p.Gen
	return nil
}

// setClient notes which client has given a peer its connection, and with which hello.
func (c *change) setClient(p *Peer, client string, hello uint64) {
	if p.Client = client; c.has(peersKnowTheirHello) {
		p.Hello = hello
	}
}

// endConnection ends the locks and waits that last only as long as the present connection of a peer, if it has
// one. The caller then gives the peer a new connection.
func (c *change) endConnection(p *Peer) {
	if p.Attached {
		c.endPeerLocks(p.ID, "detached", true)
	}
}

// detachSocket detaches a peer whose socket broke. It does nothing if the peer has a newer socket.
func (c *change) detachSocket(id string, gen uint64, extraGrace int64) {
	if p := c.ses.Peer(id); p != nil && p.Attached && p.Gen == gen {
		c.detach(p, extraGrace)
	}
}

// detach starts the grace of an attached peer. The peer gets a new generation, so that requests of its old
// socket that come late are refused.
func (c *change) detach(old *Peer, extraGrace int64) {
	c.endPeerLocks(old.ID, "detached", true)
	p := *old
	p.Attached, p.Gen, p.Node, p.Incarnation, p.TTL = false, c.rev, "", 0, 0
	asHolder := c.holdersGrace(&p)
	if c.ses.Grace+asHolder == 0 || c.isBanned(&p) || p.Dismissed {
		c.leave(&p, "grace")
		return
	}
	if c.has(silentNodesGiveGrace) && c.ses.Grace > 0 {
		p.ExtraGrace = extraGrace
	}
	p.ExtraGrace = max(p.ExtraGrace, asHolder)
	p.Deadline = c.s.now + c.ses.Grace + p.ExtraGrace
	c.setPeerState(&p, "detached")
	c.deadline(peerDeadline(&p))
}

// setPeerState stores a peer and emits an event with its state.
func (c *change) setPeerState(p *Peer, state string) {
	c.putPeer(p)
	c.emit(&Event{Type: EventPeer, State: state, Peer: p, Denied: c.denialOf(p, state)})
}

func (c *change) putPeer(p *Peer) {
	s := c.write()
	s.peerBytes += p.bytes()
	old, ok := writable(&s.peers, c.s.gen).Set(p.ID, p)
	if ok {
		s.peerBytes -= old.bytes()
	} else if p.User != "" {
		addCount(&s.userPeers, c.s.gen, p.User, 1)
	}
	c.chargeVisitor(old.charge(), p.charge())
	if ok && (old.Client != p.Client || old.User != p.User) {
		c.releaseClient(old)
	}
}

// admitsPeer refuses a new peer, or more data of one, that exceeds the cluster's totals.
func (c *change) admitsPeer(p *Peer) *Refusal {
	if old := c.ses.Peer(p.ID); old != nil {
		return c.within(Totals{Bytes: p.bytes() - old.bytes()})
	}
	if no := c.withinPolicy(Totals{Peers: 1}); no != nil {
		return no
	}
	return c.within(Totals{Peers: 1, Bytes: peerHead + p.bytes()})
}

// bytes returns how many bytes of a peer count in Session.SnapshotBytes.
func (p *Peer) bytes() int {
	n := len(p.Name) + len(p.Ref) + len(p.Role) + len(p.User) + len(p.Data)
	if p.Token != nil {
		n += p.Token.size()
	}
	return n
}

// leaveCommand removes a peer at its own request, or at that of another caller.
func (c *change) leaveCommand(cmd *Command) *Refusal {
	itself := cmd.Caller.Kind == CallerPeer && cmd.Caller.Peer == cmd.Target
	if !itself { // first, because the other refusals tell whether the peer is there
		if no := c.allow(access.RemovePeer, "", ""); no != nil {
			return no
		}
	}
	p := c.ses.Peer(cmd.Target)
	if p == nil {
		return c.ses.gone(cmd.Target)
	}
	reason := cmd.Reason
	if reason == "" {
		reason = "removed"
		if itself {
			reason = "left"
		}
	}
	if !itself && cmd.Bar && c.isBannable(p) {
		if no := c.bar(p.User); no != nil {
			return no
		}
		p = c.ses.Peer(p.ID)
	}
	c.leave(p, reason)
	return nil
}

// leave removes a peer from the session, with the entries bound to it, its locks and its waits. If it was the
// last peer, the session may end.
func (c *change) leave(p *Peer, reason string) {
	if reason == "grace" && (c.isBanned(p) || p.Dismissed) {
		reason = "removed"
	}
	last := c.ses.peers.len() == 1
	sessionStays := !last || c.ses.Linger > 0 || c.ses.Lasting || c.needsLinger()
	if sessionStays { // otherwise the session ends now, with all of this
		c.unbind(p.ID)
		c.endPeerLocks(p.ID, reason, false)
		c.releaseClient(p)
		if reason == "left" {
			c.finishClient(p)
		}
	}
	s := c.write()
	if old, ok := writable(&s.peers, c.s.gen).Delete(p.ID); ok {
		s.peerBytes -= old.bytes()
		c.chargeVisitor(old.charge(), charge{})
		if old.User != "" {
			addCount(&s.userPeers, c.s.gen, old.User, -1)
		}
	}
	left := *p // for the event
	left.Attached, left.TTL, left.Gen = false, 0, c.rev
	c.emit(&Event{Type: EventPeer, State: "left", Peer: &left, Reason: reason, Denied: c.denialOf(p, "left")})
	if !sessionStays {
		c.end("empty")
	} else if last {
		c.empty()
	}
}

// unbind deletes the entries that are bound to a peer.
func (c *change) unbind(peer string) {
	for _, at := range placesOf(&c.ses.bound, peer) {
		store, key := splitPlace(at)
		c.delete(store, c.ses.Entry(store, key), "unbound")
	}
}

// placesOf lists the places that an index by peer and place has for a peer.
func placesOf(index *tree[struct{}], peer string) (places []string) {
	prefix := place(peer, "")
	index.scan(prefix, "", func(key string, _ struct{}) bool {
		places = append(places, key[len(prefix):])
		return true
	})
	return places
}

// setPeer changes what others see of a peer. It emits no event if everything stays the same.
func (c *change) setPeer(id string, set *SetPeer) *Refusal {
	old := c.ses.Peer(id)
	if old == nil {
		return c.ses.gone(id)
	}
	if no := c.maySet(old, set); no != nil {
		return no
	}
	if n := len(set.Data); n > c.ses.Limits.PeerDataBytes {
		return overLimit("peer_data_bytes", c.ses.Limits.PeerDataBytes, n)
	}
	p := *old
	for _, m := range [...]struct{ to, from *string }{{&p.Name, set.Name}, {&p.Ref, set.Ref}, {&p.Role, set.Role}} {
		if m.from != nil {
			*m.to = *m.from
		}
	}
	if set.Data != nil {
		p.Data = set.Data
	}
	if p.Role != old.Role {
		p.Since = c.rev
	}
	if no := c.admitsPeer(&p); no != nil {
		return no
	}
	if set.Role != nil {
		if no := c.giveRole(old, *set.Role); no != nil {
			return no
		}
	}
	if p.Name != old.Name || p.Ref != old.Ref || p.Role != old.Role || !bytes.Equal(p.Data, old.Data) {
		c.setPeerState(&p, "updated")
	}
	return nil
}

// maySet decides who may change name, ref and data of a peer: the peer itself and servers. What its token says stays.
func (c *change) maySet(p *Peer, set *SetPeer) *Refusal {
	itself := c.caller.Kind == CallerPeer && c.caller.Peer == p.ID
	switch {
	case !c.rights.bound || set.Name == nil && set.Ref == nil && set.Data == nil || builtIn(c.rights.Who.Role):
		return nil
	case !itself:
		return &Refusal{
			Code: CodeForbidden, Message: "only the peer itself, or a server, may do this", Details: Details{Action: "act"},
		}
	case set.Ref != nil && *set.Ref != p.Ref:
		return &Refusal{Code: CodeForbidden, Message: "the ref comes from the token", Details: Details{Action: "ref"}}
	case set.Name != nil && p.Token != nil && p.Token.Name != "" && *set.Name != p.Name:
		return &Refusal{Code: CodeForbidden, Message: "the name comes from the token", Details: Details{Action: "name"}}
	}
	return nil
}

// auth gives a peer the role and the variables of another token of its user.
func (c *change) auth(caller *Caller) *Refusal {
	old, t := c.ses.Peer(caller.Peer), caller.Token
	if old.Token == nil || caller.User != old.User {
		return &Refusal{Code: CodeForbidden, Message: "the token is somebody else's", Details: Details{Action: "auth"}}
	}
	p := *old
	changed := c.show(&p, t)
	if _, no := c.s.peerRights(c.ses, &p); no != nil {
		return no
	}
	if no := c.admitsPeer(&p); no != nil {
		return no
	}
	if changed {
		c.setPeerState(&p, "updated")
	} else {
		c.putPeer(&p)
	}
	return nil
}
