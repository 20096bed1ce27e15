package client

import (
	"container/list"
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"conclave/client/wire"
)

// A write that was given up may still be on its way. So the client seals it: it uses up the next key of its sequence, and
// later writes to its rooms wait for that. This is the rule H15 of writing-a-client.md.

const (
	sealsPath = "/v1/seals"

	maxSeals = 4096
	// sealLifetime is how long the servers remember a key. No guarantee covers a copy that arrives later.
	sealLifetime = 10 * time.Minute
	// maxSealRequests bounds the connections for seals, each of which may have a token of its own.
	maxSealRequests = 16
)

// errBehindSeals ends an attempt before it is sent, so that the write waits without a slot.
var errBehindSeals = errors.New("a room of the write has pending seals")

// seal is the pending seal of one write.
type seal struct {
	sequence *sequence
	key      string
	rooms    []string
	since    time.Time
	call     context.Context // of the write, only for its values
	done     chan struct{}   // closed when writes may go ahead
	inAll    *list.Element   // nil once it is done
}

// seals are the pending seals of an HTTP. One goroutine for each token sends them, and ends when it has none left.
type seals struct {
	h        *HTTP
	requests chan struct{} // a semaphore

	mu      sync.Mutex
	all     list.List                     // of *seal, the oldest first
	byRoom  map[string]map[*seal]struct{} // by escaped name
	byToken map[string]*[]*seal           // the queue of each goroutine, which may have seals that are done
}

func newSeals(h *HTTP) *seals {
	return &seals{
		h: h, requests: make(chan struct{}, maxSealRequests),
		byRoom: map[string]map[*seal]struct{}{}, byToken: map[string]*[]*seal{},
	}
}

// add begins to seal an abandoned write, and takes over its sequence.
func (s *seals) add(ctx context.Context, c *call, keys *sequence) {
	x := &seal{sequence: keys, key: keys.successor(), rooms: c.writes, since: time.Now(), call: ctx, done: make(chan struct{})}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.all.Len() == maxSeals {
		s.end(s.all.Front().Value.(*seal))
	}
	x.inAll = s.all.PushBack(x)
	for _, room := range x.rooms {
		if s.byRoom[room] == nil {
			s.byRoom[room] = map[*seal]struct{}{}
		}
		s.byRoom[room][x] = struct{}{}
	}
	token := c.token
	queue, isRunning := s.byToken[token]
	if !isRunning {
		queue = new([]*seal)
		s.byToken[token] = queue
	}
	*queue = append(*queue, x)
	if !isRunning && s.h.ctx.Err() == nil {
		s.h.work.Go(func() { s.sendAll(token) })
	}
}

// end lets the writes go ahead that wait for a seal. The caller holds mu.
func (s *seals) end(x *seal) {
	s.all.Remove(x.inAll)
	x.inAll = nil
	for _, room := range x.rooms {
		delete(s.byRoom[room], x)
		if len(s.byRoom[room]) == 0 {
			delete(s.byRoom, room)
		}
	}
	close(x.done)
}

// pendingIn returns the seals for which a write to these rooms has to wait.
func (s *seals) pendingIn(rooms []string) (pending []*seal) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, room := range rooms {
		for x := range s.byRoom[room] {
			pending = append(pending, x)
		}
	}
	return pending
}

// await waits for seals. After Close nothing sends them any more.
func (s *seals) await(ctx context.Context, pending []*seal, c *call) error {
	timer := time.NewTimer(time.Until(c.giveUp))
	defer timer.Stop()
	why := wire.Errorf(wire.Unavailable, "an earlier write to this room was given up, and no server has confirmed yet "+
		"that it can no longer be applied, so this one was not sent")
	for _, x := range pending {
		select {
		case <-x.done:
		case <-timer.C:
			return why
		case <-ctx.Done():
			return &InterruptedError{Do: c.name(), Err: ctx.Err(), Last: why}
		case <-s.h.ctx.Done():
			return &InterruptedError{Do: c.name(), Err: ErrClosed, Last: why}
		}
	}
	return nil
}

// sendAll sends the seals whose writes had a token, until none is left.
func (s *seals) sendAll(token string) {
	h := s.h
	for failures := 0; h.ctx.Err() == nil; {
		next := s.next(token)
		if len(next) == 0 {
			return
		}
		server := h.current.Load()
		err := s.send(next, server, token)
		if err == nil || isRefusedForGood(err) {
			s.settle(next, err)
			failures = 0
			continue
		}
		if !errors.Is(err, ErrRateLimited) {
			h.leave(server)
		}
		_ = sleep(h.ctx, pauseFor(err, failures)) // the loop notices Close
		failures++
	}
}

// isRefusedForGood also accepts a proxy's refusal of the route, which would otherwise stop all writes to the room.
func isRefusedForGood(err error) bool {
	return isFinalRefusal(err) || errors.As(err, new(foreignError)) && errors.Is(err, ErrBadRequest)
}

// next returns the oldest seals of a token's queue. If there are none, it removes the queue.
func (s *seals) next(token string) (next []*seal) {
	s.mu.Lock()
	defer s.mu.Unlock()
	queue := s.byToken[token]
	for _, x := range *queue {
		if x.inAll != nil && requestAge(x.since) >= sealLifetime {
			s.end(x)
		}
		if x.inAll != nil {
			next = append(next, x)
		}
	}
	*queue = next
	if len(next) == 0 {
		delete(s.byToken, token)
	}
	return next[:min(len(next), wire.MaxSeals)]
}

// send makes one attempt. If the token of the writes is no longer valid, it asks for another in their context.
func (s *seals) send(some []*seal, server uint32, token string) error {
	h := s.h
	var body wire.Seals
	for _, x := range some {
		body.Keys = append(body.Keys, x.key)
	}
	attempt := func(token string) error {
		select {
		case s.requests <- struct{}{}:
		case <-h.ctx.Done():
			return h.ctx.Err()
		}
		defer func() { <-s.requests }()
		return h.attemptUnlessSilent(h.ctx, newCall(http.MethodPost, sealsPath, body), server, token, new(wire.SealsResult))
	}
	err := attempt(token)
	if errors.Is(err, ErrUnauthenticated) {
		return h.cfg.withToken(withValuesOf(some[0].call, h.ctx), attempt)
	}
	return err
}

// settle ends seals that have succeeded, or were refused with err. Only a sealed sequence may be lent again.
func (s *seals) settle(some []*seal, err error) {
	if err != nil {
		s.h.log.Warn("writes that were given up could not be sealed, so they may still be applied after later ones",
			"writes", len(some), "err", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, x := range some {
		if x.inAll == nil {
			continue
		}
		if err == nil {
			s.h.sequences.giveBack(x.sequence, nil)
		}
		s.end(x)
	}
}
