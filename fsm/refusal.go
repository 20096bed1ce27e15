package fsm

import (
	"strconv"
	"strings"
)

func refuse(code Code, message string) *Refusal { return &Refusal{Code: code, Message: message} }

func badRequest(field, message string) *Refusal {
	return &Refusal{Code: CodeBadRequest, Message: message, Details: Details{Field: field}}
}

func overLimit(limit string, most, actual int) *Refusal {
	return &Refusal{
		Code: CodeLimitExceeded, Message: "over the limit " + limit,
		Details: Details{Limit: limit, Max: int64(most), Actual: int64(actual)},
	}
}

// forgotten refuses a request whose answer may have been dropped. Nobody knows whether it was applied, and it is not
// applied now.
func forgotten() *Refusal {
	return &Refusal{
		Code:    CodeUnknownOutcome,
		Message: "the answer to this request is no longer kept; a new request needs a higher id than all before it",
		Details: Details{Reason: "forgotten"},
	}
}

// size returns about how much memory a result takes, to limit what is remembered.
func (r *Result) size() int {
	n := 64 + len(r.Session) + len(r.Peer) + len(r.Key)
	if r.Refusal != nil {
		n += 128 + len(r.Refusal.Message) + len(r.Refusal.Details.Value) + len(r.Refusal.Details.Room)
	}
	for i := range r.Ops {
		op := &r.Ops[i]
		n += 64 + len(op.Value)
		if op.Entry != nil {
			n += 128 + size(op.Entry.Key, op.Entry.Value)
		}
	}
	return n
}

// NoSession refuses a request in a room that has no session.
func NoSession() *Refusal {
	return refuse(CodeNoSession,
		"the room has no live session; open one with PUT /v1/rooms/{room}, or add ?open_ms= to a write")
}

func sessionEnded() *Refusal { return refuse(CodeSessionEnded, "the session is over") }

// gone refuses a peer that is not in the session. The id of a peer contains a revision, which tells whether it belongs
// to an earlier session.
func (s *Session) gone(peer string) *Refusal {
	if strings.HasPrefix(peer, "p") {
		if rev, err := strconv.ParseUint(peer[1:], 36, 64); err == nil && rev < s.StartedRev {
			return refuse(CodeSessionEnded, "the session of peer "+peer+" is over; the room has another one")
		}
	}
	return refuse(CodeNotFound, "there is no peer "+peer+" in this session")
}
