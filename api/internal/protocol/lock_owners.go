package protocol

import (
	"net/netip"

	"conclave/fsm"
	"conclave/lock"
)

// WhoBytes is about the most that appendWho appends.
const WhoBytes = 600

// appendWho says who an owner is. It never tells the owner's name, with which one could write under its locks.
// address is the one for which its place in the lock counts.
func appendWho(b []byte, sess *fsm.Session, o lock.Owner, address string) []byte {
	user := o.Subject
	if p := sess.Peer(o.Peer); p != nil {
		user = p.User
		b = AppendText(AppendText(b, "peer", p.ID), "name", p.Name)
	}
	if _, err := netip.ParseAddr(address); err == nil { // with tokens, the place counts for the user
		b = AppendText(b, "address", address)
	}
	return AppendText(b, "user", user)
}
