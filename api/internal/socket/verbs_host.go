package socket

import (
	"fmt"

	"conclave/api/internal/protocol"
	"conclave/client/wire"
	"conclave/fsm"
)

// removePeer removes a peer from the room, and keeps its user out until the session ends, unless bar is false. The
// peer's socket is closed with 4102.
func (k *Socket) removePeer(r *request) {
	c := k.command(r, fsm.CommandLeave)
	c.Target, c.Reason = targetPeer(r), "removed"
	c.Bar = r.O.Flag("bar") || !r.O.Has("bar") // Flag first, so that errors list the field
	k.submit(r, c, func(res *fsm.Result) { k.answerAudited(r, c, res) })
}

// breakLock ends all grants of a lock, or the one with a fence, whoever holds them.
func (k *Socket) breakLock(r *request) {
	c := k.command(r, fsm.CommandTxn)
	c.Txn = protocol.SingleOp(fsm.Operation{
		Kind: fsm.OpRelease, Store: r.O.Store(), Key: r.O.Key(), Fence: r.O.Fence(), Break: true,
	})
	k.submit(r, c, func(res *fsm.Result) { k.answerAudited(r, c, res) })
}

// setRole gives a peer another role.
func (k *Socket) setRole(r *request) {
	c := k.command(r, fsm.CommandSetPeer)
	c.Target = targetPeer(r)
	c.SetPeer = &fsm.SetPeer{Role: r.O.Optional("role", protocol.MaxPeerName)}
	if c.SetPeer.Role == nil {
		r.O.Refuse("role", "is missing")
	}
	k.submit(r, c, func(res *fsm.Result) { k.answerAudited(r, c, res) })
}

// end ends the room's session. A peer gets the response before its socket is closed with 4103, like those of all
// other peers. An observer's socket stays open.
func (k *Socket) end(r *request) {
	c := k.command(r, fsm.CommandEnd)
	k.window.AwaitEarlier(k.reader.ctx)
	if !k.admit(r, c) {
		return
	}
	k.attachment.setEnding(true)
	k.submitChecked(r.do, c, func(res *fsm.Result, err error) {
		k.handler.svc.Settle(c, r.ticket, res)
		if err := protocol.Outcome(res, err); err != nil {
			k.refuseCommand(r, err)
			k.attachment.setEnding(false)
			k.Wake(nil) // somebody else may have ended the session in the meantime
			return
		}
		k.answerAudited(r, c, res)
		if c.Caller.Kind == fsm.CallerPeer {
			k.closeAfterAnswers(wire.CloseSessionEnded, "the session has ended")
		}
	})
}

func targetPeer(r *request) string {
	id, _ := r.O.Str("peer")
	if protocol.BadID(id) {
		r.O.Refuse("peer", "is not the id of a peer")
	}
	return id
}

// answerAudited responds to a request that affects other people, and writes its line of the audit log.
func (k *Socket) answerAudited(r *request, c *fsm.Command, res *fsm.Result) {
	k.start(func() { // a log may block
		k.handler.svc.AuditOverSocket(fmt.Sprintf("%s/%d", k.caller.Peer, r.ID), k.remote, c, res)
	})
	k.answer(r, protocol.RevBody(res.Rev))
}
