package web

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
	"conclave/client/wire"
	"conclave/fsm"
)

// A large response has a place in the node's budget until its request ends. A request that waits for that place must
// not keep uncounted data in memory:
//
//   - A read drops its view, waits, and runs again.
//   - A write cannot run again. It waits before it is submitted if it can, and counts as request memory meanwhile.

// noPlaceError ends the handler of a read whose response needs so many bytes.
type noPlaceError int

func (e noPlaceError) Error() string {
	return fmt.Sprintf("no place for a response of %d bytes", int(e))
}

// Reserve takes a place for a response of up to so many bytes. The handler must return its error.
func (in *Input) Reserve(bytes int) error {
	if in.writes() {
		if bad := in.placeWrite(bytes, bytes); bad != nil {
			return wire.Errorf(wire.UnknownOutcome, "the write has been applied, but has no response: %s", bad.Message)
		}
	} else if !in.tryPlace(bytes) {
		if in.InBatch() {
			return ErrAlone
		}
		return noPlaceError(bytes)
	}
	return nil
}

// reserveAhead takes a place for the values that a transaction is likely to return, before it is submitted. It counts
// only those that the caller may read, because a wait would reveal the size of the others.
func (s *Front) reserveAhead(in *Input, cmd *fsm.Command) *wire.Error {
	if cmd.Txn == nil || protocol.AnswerSize(cmd.Txn) == 0 {
		return nil
	}
	v := s.node.View()
	sight, err := s.svc.SightOf(v, cmd.Room, &cmd.Caller)
	if err != nil {
		return nil // this view may be behind, so the log decides
	}
	values := func(ops []fsm.Operation) (size int) {
		for i := range ops {
			op := &ops[i]
			session := v.Session(cmp.Or(op.Room, cmd.Room))
			if session != nil && (op.Kind == fsm.OpGet || op.Kind.Computes()) && sight.Reads(op.Store, op.Key) {
				if e := session.Entry(op.Store, op.Key); e != nil {
					size += len(e.Value)
				}
				size += len(op.Value)
			}
		}
		return size
	}
	return in.placeWrite(min(max(values(cmd.Txn.Then), values(cmd.Txn.Else)), protocol.MaxBodyBytes), 0)
}

// serve runs a handler, and sees to it that its response or its error has a place.
func (in *Input) serve(h Handler) error {
	err := h(in.c, in)
	if err == nil {
		return nil
	}
	if bytes, ok := errors.AsType[noPlaceError](err); ok {
		return in.readAgain(h, bytes)
	}
	if value, ok := protocol.WireError(err).Details["value"].(json.RawMessage); ok {
		if bad := in.placeWrite(len(value), len(value)); bad != nil { // of a conflict, so the write has not been applied
			return bad
		}
	}
	return err
}

// readAgain waits for a place, and runs the handler of a read again. If the response has outgrown the place by then,
// it asks for at least twice as much, so that there are few attempts.
func (in *Input) readAgain(h Handler, bytes noPlaceError) (err error) {
	ctx, cancel := context.WithTimeout(in.Request().Context(), in.limits.Answers.Wait)
	defer cancel()
	for again := true; again; bytes, again = errors.AsType[noPlaceError](err) {
		if bad := in.awaitPlace(ctx, max(int(bytes), 2*in.place)); bad != nil {
			return bad
		}
		err = h(in.c, in)
	}
	return err
}

// placeWrite takes a place for the response to a write. While it waits, the command counts as request memory, and so do
// the bytes of a result that exists already.
func (in *Input) placeWrite(bytes, result int) *wire.Error {
	if in.tryPlace(bytes) {
		return nil
	}
	if p := partOf(in.Request()); p != nil {
		return p.placeWrite(in, result)
	}
	requests := in.limits.Requests
	held := min(result+parsedBytes(in.Body), requests.Each-in.Held)
	if !requests.TryTake(in.Remote.Addr, held) {
		return in.limits.Answers.Refusal()
	}
	defer requests.Give(in.Remote.Addr, held)
	return in.awaitPlace(in.Request().Context(), bytes)
}

// parsedBytes returns about how much memory the command in a body can take. Each object may be an operation, and each
// field a key.
func parsedBytes(body []byte) int {
	const perObject, perField = 640, 64
	return len(body) + perObject*bytes.Count(body, []byte("{")) + perField*bytes.Count(body, []byte(","))
}

// tryPlace extends the response's place to so many bytes, if that needs no wait.
func (in *Input) tryPlace(bytes int) bool {
	if p := partOf(in.Request()); p != nil {
		return p.tryPlace(bytes)
	}
	more := min(bytes, in.limits.Answers.Each) - in.place // a larger response takes all that its caller has
	if more <= limit.FreeBytes {
		return true
	}
	if !in.limits.Answers.TryTake(in.Remote.Addr, more) {
		return false
	}
	in.place += more
	return true
}

// awaitPlace waits for a new place. It leaves the old one first, or requests could wait for each other.
func (in *Input) awaitPlace(ctx context.Context, bytes int) *wire.Error {
	in.leavePlace()
	bytes = min(bytes, in.limits.Answers.Each)
	bad := in.limits.Answers.Take(ctx, in.Remote.Addr, bytes)
	if bad == nil {
		in.place = bytes
	}
	return bad
}

func (in *Input) leavePlace() {
	if in.place > 0 {
		in.limits.Answers.Give(in.Remote.Addr, in.place)
		in.place = 0
	}
}
