package rooms

import (
	"net/http"

	"github.com/gin-gonic/gin"

	"conclave/access"
	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/api/internal/web"
	"conclave/client/wire"
	"conclave/fsm"
)

// peer takes the id of the peer in the path.
func peer(in *web.Input) string {
	return in.Segment("peer", func(s string) string {
		if protocol.BadID(s) {
			return "is not the id of a peer"
		}
		return ""
	})
}

// ListPeers answers GET …/peers with a page of the peers, by id.
func (s *Handlers) ListPeers(c *gin.Context, in *web.Input) error {
	p, who := in.Page(false), in.Flag("who")
	x, err := s.front.SessionForRead(in, s.front.OnlyBackends(in, who))
	if err != nil {
		return err
	}
	return in.AnswerLarge(x.View.Rev(), protocol.PageSize(x.Session), func(b []byte) []byte {
		return append(service.PagePeers(append(b, `{"peers":`...), x.Session, &x.Sight, p, who).End(), '}')
	})
}

// GetPeer answers GET …/peers/{peer}.
func (s *Handlers) GetPeer(c *gin.Context, in *web.Input) error {
	id, who := peer(in), in.Flag("who")
	x, err := s.front.SessionForRead(in, func(x *service.Sight) error {
		if !x.SeesPeer(id) {
			return fsm.Forbidden(access.Peers, "", "")
		}
		return s.front.OnlyBackends(in, who)(x)
	})
	if err != nil {
		return err
	}
	p, v := x.Peer(id), x.View
	if p == nil {
		return wire.Errorf(wire.NotFound, "there is no such peer in this session").With("peer", id)
	}
	return web.Answer(c, http.StatusOK, v.Rev(), protocol.AppendPeerWith(nil, p, who))
}

// PostPeer answers POST …/peers: a join without a socket. It opens a session if the room has none.
func (s *Handlers) PostPeer(c *gin.Context, in *web.Input) error {
	cmd := s.front.WithOpen(in, web.NewCommand(in, fsm.CommandJoin))
	if cmd.Open == nil {
		cmd.Open = s.front.OpenFor(in, "", 0)
	}
	o := in.Object()
	// A repeated request draws a new key, which takes the place of the first one: the log has only hashes. The key is
	// not derived from the Idempotency-Key, which may be easy to guess.
	key := protocol.RandomName("k")
	join := &fsm.Join{
		Key: fsm.HashKey(key), Name: o.Bounded("name", protocol.MaxPeerName), Ref: o.Bounded("ref", protocol.MaxPeerRef),
		Data: o.Raw("data"),
	}
	var given bool
	if join.TTL, given = o.Number("ttl_ms", 1, protocol.MaxPeerTTL); !given {
		o.Refuse("ttl_ms", "is missing: a peer without a socket needs one")
	}
	o.Done()
	cmd.Join = join
	if s.front.SenderOf(c.Request).IsHidden() && in.Fault.Err == nil {
		return fsm.Forbidden(access.Join, "", "")
	}
	r, err := s.front.Do(in, cmd, "")
	if err != nil {
		return err
	}
	return web.Answer(c, http.StatusCreated, r.Rev, protocol.Marshal(wire.Joined{
		Peer: r.Peer, ResumeKey: key, Session: r.Session, TTLMs: join.TTL, Rev: r.Rev,
	}))
}

// KeepPeer answers PUT …/peers/{peer}/alive. Like the renewal of a lock it is not logged: the leader keeps
// it in memory.
func (s *Handlers) KeepPeer(c *gin.Context, in *web.Input) error {
	ref := fsm.LeaseRef{Room: in.Room(), Session: in.Session(), Peer: peer(in)}
	if err := in.Done(); err != nil {
		return err
	}
	by, err := s.mayActFor(c.Request, ref.Room, ref.Peer)
	if err != nil {
		return err
	}
	return s.renew(c, &by, ref)
}

// mayActFor refuses callers that act for another peer. A server may act for all peers.
func (s *Handlers) mayActFor(r *http.Request, room, peer string) (fsm.Caller, error) {
	by, err := s.front.Caller(r, room, "")
	if err != nil {
		return by, err
	}
	if err := s.svc.Allowed(r.Context(), room, &by, service.Anything); err != nil {
		return by, err
	}
	if by.Kind == fsm.CallerPeer && by.Peer != peer || by.Kind != fsm.CallerPeer && !s.front.SenderOf(r).IsBackend() {
		err = wire.Errorf(wire.Forbidden, "only peer %s itself, or a server, may do this", peer).
			With("action", "act").With("peer", peer)
	}
	return by, err
}

// PatchPeer answers PATCH …/peers/{peer}: it changes what others see of the peer.
func (s *Handlers) PatchPeer(c *gin.Context, in *web.Input) error {
	cmd := web.NewCommand(in, fsm.CommandSetPeer)
	cmd.Target = peer(in)
	o := in.Object()
	set := &fsm.SetPeer{
		Data: o.Raw("data"), Name: o.Optional("name", protocol.MaxPeerName), Ref: o.Optional("ref", protocol.MaxPeerRef),
		Role: o.Optional("role", protocol.MaxPeerName),
	}
	if len(o.Members) == 0 {
		o.Refuse("body", "must have at least one of data, name, ref, role")
	}
	o.Done()
	cmd.SetPeer = set
	// Check the form before the caller's rights.
	if err := in.Done(); err != nil {
		return err
	}
	// Only the peer itself may change name, ref and data. Others may change its role.
	if set.Name != nil || set.Ref != nil || set.Data != nil {
		if _, err := s.mayActFor(c.Request, cmd.Room, cmd.Target); err != nil {
			return err
		}
	}
	r, err := s.front.Do(in, cmd, "")
	if err != nil {
		return err
	}
	return web.Answer(c, http.StatusOK, r.Rev, protocol.RevBody(r.Rev)(nil))
}

// DeletePeer answers DELETE …/peers/{peer}: the peer leaves, or somebody removes it.
func (s *Handlers) DeletePeer(c *gin.Context, in *web.Input) error {
	cmd := web.NewCommand(in, fsm.CommandLeave)
	cmd.Target, cmd.Reason, cmd.Bar = peer(in), "removed", in.FlagOr("bar", true)
	// The reason tells others whether the peer left by itself.
	if self, _ := in.Header(protocol.HeaderPeer); self == cmd.Target {
		cmd.Reason = "left"
	}
	r, err := s.front.Do(in, cmd, "")
	if err != nil {
		return err
	}
	return web.Answer(c, http.StatusOK, r.Rev, protocol.RevBody(r.Rev)(nil))
}
