package socket

import "conclave/api/internal/watch"

// finishWrites is the rest of a round whose stream has failed with err. If the socket's user is no longer a member, one
// of the writes that are under way may be the cause. So the socket closes only after their responses, and sends nothing
// else. finishWrites returns any other error at once.
func (w *writer) finishWrites(items []item, err error) error {
	k, lost := w.k, watch.MembershipLost(err)
	if lost == nil {
		return err
	}
	if !w.finishing {
		w.finishing = true
		if k.order.AddRead(read{quick: func() { k.closeAfterAnswers(lost.Code, lost.Error()) }}) {
			k.start(k.runReads)
		}
	}
	for _, it := range items {
		if it.closes || it.request != nil && it.request.writes {
			if err := it.send(); err != nil {
				return err
			}
		}
		if it.request != nil {
			k.mail.inbox.AddResults(-it.request.valueBytes)
		}
	}
	return nil
}

// peerStays reports whether the caller's peer is in the room, and has no timer by which it leaves. That is so if a new
// policy or role has shut its user out, and not the deletion of a key.
func (k *Socket) peerStays() bool {
	session := k.handler.node.View().Session(k.room)
	if session == nil {
		return false
	}
	p := session.Peer(k.caller.Peer)
	return p != nil && p.Deadline == 0
}
