//go:build unix

package scenarios

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// numbered returns the step with the variables of its i-th run.
func (s *step) numbered(i int) *step {
	variables := strings.NewReplacer("$index", strconv.Itoa(i), "$pair", strconv.Itoa(i/2), "$odd", strconv.Itoa(i%2))
	one := new(step)
	_ = json.Unmarshal([]byte(variables.Replace(s.text)), one) // it was decoded before
	return one
}

// paced makes a call "times" times, one every "every_ms", without waiting for responses in between. Each outcome must
// match "expect". It returns how long the calls took, sorted.
func (r *run) paced(ctx context.Context, s *step, c *client) ([]time.Duration, error) {
	took, errs := make([]time.Duration, s.Times), make([]error, s.Times)
	var all sync.WaitGroup
	begun := time.Now()
	for i := range s.Times {
		time.Sleep(time.Until(begun.Add(time.Duration(i*s.Every) * time.Millisecond)))
		one := s.numbered(i)
		sentAt, wait := time.Now(), r.send(one, c)
		all.Go(func() {
			errs[i] = r.check(ctx, one, c, func() (outcome, error) { return wait(ctx) })
			took[i] = time.Since(sentAt)
		})
	}
	all.Wait()
	slices.Sort(took)
	if errs = slices.DeleteFunc(errs, func(err error) bool { return err == nil }); len(errs) > 0 {
		return took, errors.Join(fmt.Errorf("%d of %d calls have failed, the first with", len(errs), s.Times), errs[0])
	}
	return took, nil
}

// busyPause is the pause between the requests of a step "busy". It is far shorter than phoneRoundTrip.
const busyPause = 25 * time.Millisecond

// keepBusy makes the request of a step "server" once, and then again and again in the background until the run ends.
func (r *run) keepBusy(ctx context.Context, s *step) error {
	first, cancel := context.WithTimeoutCause(ctx, s.limit(), errLate)
	defer cancel()
	if err := r.server(first, s); err != nil {
		return err
	}
	r.work.Go(func() {
		for ctx.Err() == nil {
			if err := r.server(ctx, s); err != nil {
				r.trace.printf("busy: %v", err)
			}
			time.Sleep(busyPause)
		}
	})
	return nil
}
