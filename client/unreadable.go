package client

import (
	"errors"

	"github.com/gorilla/websocket"

	"conclave/client/wire"
)

// After so many unreadable frames at one revision, a client asks for a snapshot, and gives up. See C6 in
// writing-a-client.md.
const (
	snapshotAfter = 2
	giveUpAfter   = 5
)

var errUnreadable = errors.New("unreadable frame")

// unreadableFrames keeps a stream from resuming forever before a frame that it cannot read.
type unreadableFrames struct {
	count         int
	rev           uint64 // at which the first of them came
	needsSnapshot bool   // the next connection must not resume
}

// note takes the error that has ended a connection at a revision. It returns an error if the stream must end.
func (u *unreadableFrames) note(err error, rev uint64) error {
	closed, isClose := errors.AsType[*CloseError](err)
	tooLarge := errors.Is(err, websocket.ErrReadLimit) || isClose && closed.Code == websocket.CloseMessageTooBig
	if !tooLarge && !errors.Is(err, errUnreadable) {
		return nil
	}
	if u.count == 0 {
		u.rev = rev
	}
	u.count++
	u.needsSnapshot = u.count >= snapshotAfter
	if u.count < giveUpAfter {
		return nil
	}
	return wire.Errorf(wire.Internal, "%d connections have ended at a frame that this client cannot read: %v", u.count, err)
}

// reached notes that the client has received everything up to a revision.
func (u *unreadableFrames) reached(rev uint64) {
	u.needsSnapshot = false
	if rev != u.rev {
		u.count = 0
	}
}
