package admin

import (
	"context"
	"slices"
	"time"
)

// problemsShared is how long all callers get the same list of problems. They need no token, and to make a list the node
// may dial every member.
const problemsShared = time.Second

// sharedProblems is the last list of problems.
type sharedProblems struct {
	turn  chan struct{} // holds one while the fields below are used
	until time.Duration
	lines []string
}

// Problems returns what `cluster status` says needs an operator. An upgrade under way and a slow moment do not.
func (s *Handlers) Problems(ctx context.Context) ([]string, error) {
	p := &s.problems
	select {
	case p.turn <- struct{}{}:
		defer func() { <-p.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if s.cfg.Clock() >= p.until {
		st := s.status(context.WithoutCancel(ctx), false) // others get this result, too
		out := wireCluster(st)
		out.Warnings, out.Webhooks, out.Upgrade = s.warnings(st), s.WebhookProblems(), nil
		for i := range out.Members {
			out.Members[i].SlowMs = 0
		}
		p.lines, p.until = slices.Concat(out.Explain()...), s.cfg.Clock()+problemsShared
	}
	return slices.Clone(p.lines), nil
}
