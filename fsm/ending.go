package fsm

import (
	"bytes"
	"fmt"
)

// maxEndings is how many endings are remembered at most.
const maxEndings = 10_000

// endings remembers the requests that ended a session (CommandEnd, or CommandLeave of the last peer) for rememberFor.
// So a repeated request gets its old answer, and does not end the next session of the room. They are outside of
// sessions, because their own session no longer exists.
type endings struct {
	order     tree[*ending] // by orderKey, the oldest first
	byRequest tree[*ending] // by endingKey
}

// ending is a request that ended a session, with its answer. It is immutable.
type ending struct {
	rev     uint64
	request string // see endingKey
	hash    []byte
	result  Result
	expires int64 // cluster time
}

func (cmd *Command) endingKey() string {
	if cmd.Client != "" {
		return fmt.Sprintf("%s\x00c\x00%s\x00%d", cmd.Room, cmd.memoryKey(), cmd.Request)
	}
	return fmt.Sprintf("%s\x00i\x00%s", cmd.Room, cmd.memoryKey())
}

func (e *ending) orderKey() string { return fmt.Sprintf("%020d", e.rev) }

// recall returns the answer to a request that ended a session before.
func (e *endings) recall(cmd *Command, now int64) (*Result, *Refusal) {
	old, ok := e.byRequest.get(cmd.endingKey())
	switch {
	case !ok || old.expires <= now:
		return nil, nil
	case bytes.Equal(old.hash, cmd.Hash):
	case cmd.Client != "": // another request: the client starts its ids again with each session
		return nil, nil
	default:
		return nil, otherRequest("Idempotency-Key", keyUsed)
	}
	r := old.result
	return &r, nil
}

// rememberEnding remembers a request that has ended a session. It drops those that are too old or too many.
func (s *State) rememberEnding(cmd *Command, r Result) {
	s.addEnding(&ending{
		rev: s.rev, request: cmd.endingKey(), hash: cmd.Hash, result: r, expires: s.now + rememberFor,
	})
	order := writable(&s.endings.order, s.gen)
	for {
		_, oldest, ok := order.Min()
		if !ok || oldest.expires > s.now && order.Len() <= maxEndings {
			return
		}
		order.Delete(oldest.orderKey())
		if now, _ := s.endings.byRequest.get(oldest.request); now == oldest {
			writable(&s.endings.byRequest, s.gen).Delete(oldest.request)
		}
	}
}

func (s *State) addEnding(e *ending) {
	writable(&s.endings.order, s.gen).Set(e.orderKey(), e)
	writable(&s.endings.byRequest, s.gen).Set(e.request, e)
}
