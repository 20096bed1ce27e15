package api

import (
	"net/http"

	"github.com/gin-gonic/gin"

	"conclave/access"
	"conclave/client/wire"
	"conclave/fsm"
)

// The bounds of a peer's name and ref, in bytes, and of the TTL of a peer without a socket, in ms.
const (
	maxPeerName = 256
	maxPeerRef  = 256
	maxPeerTTL  = 24 * 3_600_000
)

// peer takes the id of the peer in the path.
func (in *input) peer() string {
	return in.segment("peer", func(s string) string {
		if badID(s) {
			return "is not the id of a peer"
		}
		return ""
	})
}

// listPeers answers GET …/peers with a page of the peers, by id.
func (s *Server) listPeers(c *gin.Context, in *input) error {
	p, who := in.page(false), in.flag("who")
	x, err := s.sessionForRead(in, s.onlyBackends(in, who))
	if err != nil {
		return err
	}
	return in.answerLarge(x.view.Rev(), pageSize(x.Session), func(b []byte) []byte {
		return append(pagePeers(append(b, `{"peers":`...), x.Session, &x.sight, p, who).end(), '}')
	})
}

// pagePeers appends a page of those peers of a session that the caller sees.
func pagePeers(b []byte, sess *fsm.Session, x *sight, p page, who bool) *pager {
	g := p.begin(b)
	sess.PeersAfter(p.after, func(peer *fsm.Peer) bool {
		return !x.seesPeer(peer.ID) || g.add(peer.ID, func(b []byte) []byte { return appendPeerWith(b, peer, who) })
	})
	return g
}

// appendPeerWith is appendPeer. With who it also says which node has the peer's socket.
func appendPeerWith(b []byte, p *fsm.Peer, who bool) []byte {
	if b = appendPeer(b, p); who && p.Attached {
		b = append(appendText(b[:len(b)-1], "node", p.Node), '}')
	}
	return b
}

// getPeer answers GET …/peers/{peer}.
func (s *Server) getPeer(c *gin.Context, in *input) error {
	id, who := in.peer(), in.flag("who")
	x, err := s.sessionForRead(in, func(x *sight) error {
		if !x.seesPeer(id) {
			return fsm.Forbidden(access.Peers, "", "")
		}
		return s.onlyBackends(in, who)(x)
	})
	if err != nil {
		return err
	}
	p, v := x.Peer(id), x.view
	if p == nil {
		return wire.Errorf(wire.NotFound, "there is no such peer in this session").With("peer", id)
	}
	return answer(c, http.StatusOK, v.Rev(), appendPeerWith(nil, p, who))
}

// postPeer answers POST …/peers: a join without a socket. It opens a session if the room has none.
func (s *Server) postPeer(c *gin.Context, in *input) error {
	cmd := s.withOpen(in, newCommand(in, fsm.CommandJoin))
	if cmd.Open == nil {
		cmd.Open = s.openFor(in, "", 0)
	}
	o := in.object()
	// A repeated request draws a new key, which takes the place of the first one: the log has only hashes. The key is
	// not derived from the Idempotency-Key, which may be easy to guess.
	key := randomName("k")
	join := &fsm.Join{
		Key: fsm.HashKey(key), Name: o.bounded("name", maxPeerName), Ref: o.bounded("ref", maxPeerRef),
		Data: o.raw("data"),
	}
	var given bool
	if join.TTL, given = o.number("ttl_ms", 1, maxPeerTTL); !given {
		o.refuse("ttl_ms", "is missing: a peer without a socket needs one")
	}
	o.done()
	cmd.Join = join
	if s.senderOf(c.Request).isHidden() && in.fault.err == nil {
		return fsm.Forbidden(access.Join, "", "")
	}
	r, err := s.do(in, cmd, "")
	if err != nil {
		return err
	}
	return answer(c, http.StatusCreated, r.Rev, marshal(wire.Joined{
		Peer: r.Peer, ResumeKey: key, Session: r.Session, TTLMs: join.TTL, Rev: r.Rev,
	}))
}

// keepPeer answers PUT …/peers/{peer}/alive. Like the renewal of a lock it is not logged: the leader keeps
// it in memory.
func (s *Server) keepPeer(c *gin.Context, in *input) error {
	ref := fsm.LeaseRef{Room: in.room(), Session: in.session(), Peer: in.peer()}
	if err := in.done(); err != nil {
		return err
	}
	by, err := s.mayActFor(c.Request, ref.Room, ref.Peer)
	if err != nil {
		return err
	}
	return s.renew(c, &by, ref)
}

// mayActFor refuses callers that act for another peer. A server may act for all peers.
func (s *Server) mayActFor(r *http.Request, room, peer string) (fsm.Caller, error) {
	by, err := s.caller(r, room, "")
	if err != nil {
		return by, err
	}
	if err := s.allowed(r.Context(), room, &by, anything); err != nil {
		return by, err
	}
	if by.Kind == fsm.CallerPeer && by.Peer != peer || by.Kind != fsm.CallerPeer && !s.senderOf(r).isBackend() {
		err = wire.Errorf(wire.Forbidden, "only peer %s itself, or a server, may do this", peer).
			With("action", "act").With("peer", peer)
	}
	return by, err
}

// patchPeer answers PATCH …/peers/{peer}: it changes what others see of the peer.
func (s *Server) patchPeer(c *gin.Context, in *input) error {
	cmd := newCommand(in, fsm.CommandSetPeer)
	cmd.Target = in.peer()
	o := in.object()
	set := &fsm.SetPeer{
		Data: o.raw("data"), Name: o.optional("name", maxPeerName), Ref: o.optional("ref", maxPeerRef),
		Role: o.optional("role", maxPeerName),
	}
	if len(o.members) == 0 {
		o.refuse("body", "must have at least one of data, name, ref, role")
	}
	o.done()
	cmd.SetPeer = set
	// Check the form before the caller's rights.
	if err := in.done(); err != nil {
		return err
	}
	// Only the peer itself may change name, ref and data. Others may change its role.
	if set.Name != nil || set.Ref != nil || set.Data != nil {
		if _, err := s.mayActFor(c.Request, cmd.Room, cmd.Target); err != nil {
			return err
		}
	}
	r, err := s.do(in, cmd, "")
	if err != nil {
		return err
	}
	return answer(c, http.StatusOK, r.Rev, revBody(r.Rev)(nil))
}

// deletePeer answers DELETE …/peers/{peer}: the peer leaves, or somebody removes it.
func (s *Server) deletePeer(c *gin.Context, in *input) error {
	cmd := newCommand(in, fsm.CommandLeave)
	cmd.Target, cmd.Reason, cmd.Bar = in.peer(), "removed", in.flagOr("bar", true)
	// The reason tells others whether the peer left by itself.
	if self, _ := in.header(headerPeer); self == cmd.Target {
		cmd.Reason = "left"
	}
	r, err := s.do(in, cmd, "")
	if err != nil {
		return err
	}
	return answer(c, http.StatusOK, r.Rev, revBody(r.Rev)(nil))
}

// unbar answers DELETE …/barred/{user}: a user who was removed may come back.
func (s *Server) unbar(c *gin.Context, in *input) error {
	cmd := newCommand(in, fsm.CommandUnbar)
	cmd.Target = in.segment("user", func(user string) string {
		if badText(user) {
			return "is not the name of a user"
		}
		return ""
	})
	r, err := s.do(in, cmd, "")
	if err != nil {
		return err
	}
	return answer(c, http.StatusOK, r.Rev, revBody(r.Rev)(nil))
}
