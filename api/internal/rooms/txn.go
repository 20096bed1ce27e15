package rooms

import (
	"github.com/gin-gonic/gin"

	"conclave/api/internal/protocol"
	"conclave/api/internal/web"
	"conclave/fsm"
	"conclave/lock"
)

// opResultBytes is about how large the result of an operation can be without its value.
const opResultBytes = 1 << 10

// PostTxn answers POST …/txn: conditions and two branches, one of which is applied as a whole. All locks
// that it acquires belong to the calling peer, or else to ?owner=.
func (s *Handlers) PostTxn(c *gin.Context, in *web.Input) error {
	cmd, owner := s.front.WithOpen(in, web.NewCommand(in, fsm.CommandTxn)), in.Owner()
	o := in.Object()
	by := in.ClaimedCaller(owner)
	cmd.Txn = o.TransactionIn(cmd.Room, by, s.front.TxnRooms(in, o, cmd.Room))
	o.Done()
	// The owner must be named: unlike POST …/locks, the answer has no place for a generated name.
	for _, branch := range [][]fsm.Operation{cmd.Txn.Then, cmd.Txn.Else} {
		for _, op := range branch {
			if op.Kind == fsm.OpAcquire && by.LockOwner() == (lock.Owner{}) {
				in.Refuse("owner", "is missing; an acquire needs an owner")
			}
		}
	}
	r, err := s.front.Do(in, cmd, owner)
	if err != nil {
		return err
	}
	return in.AnswerLarge(r.Rev, min(protocol.AnswerSize(cmd.Txn), opResultBytes*len(r.Ops))+protocol.ValueBytes(r),
		func(b []byte) []byte { return protocol.AppendTxnResult(b, cmd.Txn, r) })
}
