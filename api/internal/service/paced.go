package service

import (
	"context"
	"errors"
	"time"

	"conclave/api/internal/limit"
	"conclave/api/internal/pacing"
	"conclave/fsm"
)

// DoPaced applies an admitted command of HTTP. The end of a room first waits for space in the webhooks' outboxes. Ends
// over sockets do not wait: each ends only its own call, and would hold up the socket's pings.
func (s *Service) DoPaced(ctx context.Context, c *fsm.Command) (*fsm.Result, error) {
	if c.Kind != fsm.CommandEnd {
		return s.node.Do(ctx, c)
	}
	if done := s.pacer.Try(s.node.View, c); done != nil {
		defer done()
		return s.node.Do(ctx, c)
	}
	return s.endAfterWait(ctx, c)
}

// endAfterWait ends the session that is live now, even if the room has another one after the wait.
func (s *Service) endAfterWait(ctx context.Context, c *fsm.Command) (*fsm.Result, error) {
	named := *c
	if c.Session == "" {
		var err error
		if named.Session, err = s.liveSession(ctx, c.Room); err != nil {
			return nil, err
		}
		if named.Session == "" {
			return s.node.Do(ctx, c)
		}
	}
	began := time.Now()
	done, err := s.pacer.Await(ctx, s.Closing, s.node.View, &named)
	limit.StopwatchOf(ctx).Waited(began)
	if errors.Is(err, pacing.ErrCrowded) {
		return nil, s.limits.RefuseForOutbox(err)
	}
	if err != nil {
		return nil, err
	}
	defer done()
	// The request may be the repeat of one that ended an earlier session. If it named the live session, the state
	// machine would not look for that response.
	if c.Session == "" && c.Idem != "" {
		live, err := s.liveSession(ctx, c.Room)
		if err != nil {
			return nil, err
		}
		if live == named.Session {
			return s.node.Do(ctx, c)
		}
	}
	r, err := s.node.Do(ctx, &named)
	if c.Session == "" && err == nil && r.Session == "" && r.Refusal != nil && r.Refusal.Code == fsm.CodeSessionEnded {
		r = &fsm.Result{Rev: r.Rev, Cost: r.Cost, Refusal: fsm.NoSession()} // as if the request had not waited
	}
	return r, err
}

// liveSession returns the id of a room's session by a linearizable read, or "" if it has none.
func (s *Service) liveSession(ctx context.Context, room string) (string, error) {
	v, err := s.node.Read(ctx)
	if err != nil {
		return "", err
	}
	if session := v.Session(room); session != nil {
		return session.ID, nil
	}
	return "", nil
}
