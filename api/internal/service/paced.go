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
	began := time.Now()
	done, err := s.pacer.Await(ctx, s.node.View, c)
	limit.StopwatchOf(ctx).Waited(began)
	if errors.Is(err, pacing.ErrCrowded) {
		return nil, s.limits.RefuseForOutbox(err)
	}
	if err != nil {
		return nil, err
	}
	defer done()
	return s.node.Do(ctx, c)
}
