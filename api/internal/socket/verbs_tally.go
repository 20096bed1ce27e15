package socket

import (
	"conclave/api/internal/protocol"
	"conclave/api/internal/tally"
	"conclave/fsm"
)

// tally starts a live tally of the keys under a prefix. Like watch, it waits until this node is up to date, and the
// writer responds to it.
func (k *Socket) tally(r *request) {
	if bad := k.remote.MayRead(); bad != nil {
		k.refuse(r, bad)
		return
	}
	prefix, ok := r.O.Str("prefix")
	switch {
	case !ok:
		r.O.Refuse("prefix", "is missing")
	case !protocol.ValidPattern(prefix + "*"):
		r.O.Refuse("prefix", `must be the beginning of keys, such as "vote/", without a *`)
	}
	by, byItem := r.O.Str("by")
	if byItem && by != "item" {
		r.O.Refuse("by", `must be "item"; leave it out to count by value`)
	}
	scope := tally.Scope{Store: r.O.Store(), Prefix: prefix, ByItem: byItem}
	k.read(r, read{run: func(*fsm.View) {
		k.pushAnswer(r, func() error {
			refusal, err := k.writer.stream.AddTally(r.ID, scope)
			switch {
			case err != nil:
				return err
			case refusal != nil:
				return k.writer.sendError(r, refusal)
			}
			return k.writer.sendOK(r, emptyBody)
		})
	}})
}
