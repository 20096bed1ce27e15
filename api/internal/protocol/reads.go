package protocol

import (
	"strconv"

	"conclave/client/wire"
	"conclave/fsm"
)

// Consistency says how current a read must be.
type Consistency struct {
	Stale  bool
	MinRev uint64
}

// LiveSession is the room's session. If want is set, it must be that session.
func LiveSession(v *fsm.View, room, want string) (*fsm.Session, error) {
	sess := v.Session(room)
	switch {
	case sess == nil && want == "":
		return nil, fsm.NoSession()
	case want != "" && (sess == nil || sess.ID != want):
		return nil, wire.Errorf(wire.SessionEnded, "session %s has ended", want)
	}
	return sess, nil
}

// RevBody appends the body of answers that have nothing else to say.
func RevBody(rev uint64) func([]byte) []byte {
	return func(b []byte) []byte {
		return append(strconv.AppendUint(append(b, `{"rev":`...), rev, 10), '}')
	}
}

// valueBytes is the size that is assumed for each value in the answer to a transaction: the limit of the
// standard profile.
const valueBytes = 64 << 10

// AnswerSize is about how large the answer to a transaction can be. A short one may have a long answer, so this counts
// the values that it may return.
func AnswerSize(t *fsm.Txn) int {
	values := 0
	for _, branch := range [][]fsm.Operation{t.Then, t.Else} {
		for i := range branch {
			if t.Returns(branch[i].Kind) {
				values++
			}
		}
	}
	return min(values*valueBytes, MaxBodyBytes)
}

// ValueBytes returns the size of the values in a result, which may be nil.
func ValueBytes(res *fsm.Result) (bytes int) {
	if res == nil {
		return 0
	}
	if res.Refusal != nil {
		return len(res.Refusal.Details.Value)
	}
	for i := range res.Ops {
		if bytes += len(res.Ops[i].Value); res.Ops[i].Entry != nil {
			bytes += len(res.Ops[i].Entry.Value)
		}
	}
	return bytes
}

// Reset is the reason why a watcher must drop the state that it has; "" means that it need not.
type Reset string

const (
	ResetCompacted Reset = "compacted"
	ResetSession   Reset = "session"
	ResetRestored  Reset = "restored"
	ResetSlow      Reset = "slow"
	ResetPolicy    Reset = "policy"
)
