//go:build unix

package scenarios

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"
)

// freshTokens is more than a scenario's token function is asked for.
const freshTokens = 1000

// task is a call step that is under way, for all clients that it addresses.
type task struct {
	done     chan struct{} // closed when all have their outcomes
	clients  []*client
	outcomes []outcome // of each client's last call
	errs     []error
}

// call sends a call to each client that the step addresses, and checks the outcomes unless the step has "as".
func (r *run) call(ctx context.Context, s *step) error {
	clients, err := r.addressed(s, s.verb)
	if err != nil {
		return err
	}
	if len(clients) == 0 && r.started[s.As] != nil {
		return nil // another step has started a call under the same name
	}
	if s.As != "" {
		r.started[s.As] = r.start(ctx, s, clients)
		return nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, s.limit(), errLate)
	defer cancel()
	if s.Every > 0 && len(clients) > 0 {
		r.took, err = r.paced(ctx, s, clients[0])
		return err
	}
	variants := r.variants(s)
	errs := make([]error, len(clients))
	var all sync.WaitGroup
	for i, c := range clients {
		all.Go(func() {
			for _, v := range variants {
				if err := r.check(ctx, v, c, func() (outcome, error) { return r.send(v, c)(ctx) }); err != nil {
					errs[i] = fmt.Errorf("%s (%s): %w", c.name, c.driver.spec.Name, err)
					return
				}
			}
		})
	}
	all.Wait()
	return errors.Join(errs...)
}

// variants returns the step itself or, if it has the variable $each, a copy for each member of the crowd.
func (r *run) variants(s *step) (all []*step) {
	if !strings.Contains(s.text, "$each") {
		return []*step{s}
	}
	for _, c := range r.clients["crowd"] {
		v := new(step)
		_ = json.Unmarshal([]byte(strings.ReplaceAll(s.text, "$each", c.name)), v) // it was decoded before
		all = append(all, v)
	}
	return all
}

// start sends the first calls before it returns, so that drivers get calls in the order of the steps.
func (r *run) start(ctx context.Context, s *step, clients []*client) *task {
	t := &task{make(chan struct{}), clients, make([]outcome, len(clients)), make([]error, len(clients))}
	var all sync.WaitGroup
	for i, c := range clients {
		wait := r.send(s, c)
		all.Go(func() {
			t.outcomes[i], t.errs[i] = wait(ctx)
			for n := 1; n < s.Times && t.outcomes[i].OK != nil; n++ {
				t.outcomes[i], t.errs[i] = r.send(s, c)(ctx)
			}
		})
	}
	r.work.Go(func() {
		all.Wait()
		close(t.done)
	})
	return t
}

// result waits for a step with "as" and checks its outcomes. With "expect": "pending", it must not have ended.
func (r *run) result(ctx context.Context, s *step) error {
	t := r.started[s.subject]
	if t == nil {
		return fmt.Errorf("no step was started as %q", s.subject)
	}
	if string(s.Expect) == `"pending"` {
		select {
		case <-t.done:
			return fmt.Errorf("it has already ended: %.600s", encode(t.outcomes))
		default:
			return nil
		}
	}
	select {
	case <-t.done:
	case <-ctx.Done():
		return fmt.Errorf("no response: %w", context.Cause(ctx))
	}
	for i, c := range t.clients {
		err := t.errs[i]
		if err == nil {
			err = t.outcomes[i].expected(r.expand(s.Expect, c))
		}
		if err != nil {
			return fmt.Errorf("%s (%s): %w", c.name, c.driver.spec.Name, err)
		}
	}
	return nil
}

// send adds what the scenario leaves to the runner, and sends the call.
func (r *run) send(s *step, c *client) func(context.Context) (outcome, error) {
	args := parseObject(r.expand(encode(s.args), c))
	if s.subject == "join" {
		args["room"], args["servers"], args["name"] = encode(r.room), encode(c.proxy.urls), encode(c.name)
		if args["one_address"] != nil {
			args["servers"] = encode(c.proxy.urls[:1])
		}
		args["tokens"] = r.tokens(cmp.Or(args.text("user"), c.name), args.text("role"), args["tokens"])
	}
	wait := c.driver.send(c.handle, s.subject, args)
	return func(ctx context.Context) (outcome, error) {
		o, err := wait(ctx)
		if err == nil && s.Until == nil {
			r.trace.printf("%s: %s returns %.300s", c.name, s.subject, encode(o))
		}
		return o, err
	}
}

// tokens turns a list of kinds, such as "valid" and "failure", into the results of the client's token function.
func (r *run) tokens(user, role string, list json.RawMessage) json.RawMessage {
	kinds := []string{"valid"}
	_ = json.Unmarshal(list, &kinds) // most joins have no list
	role = cmp.Or(role, r.scenario.role())
	tokens := make([]string, len(kinds))
	for i, kind := range kinds {
		switch kind {
		case "valid":
			tokens[i] = r.cluster.token(user, role, time.Hour)
		case "expired":
			tokens[i] = r.cluster.token(user, role, -time.Hour)
		case "stranger":
			tokens[i] = r.cluster.token("not-"+user, role, time.Hour)
		case "later":
			tokens[i] = r.cluster.laterToken(user, role)
		case "fresh": // it comes last, and stands for many different tokens
			tokens[i] = r.cluster.token(user, role, time.Hour)
			for range freshTokens {
				tokens = append(tokens, r.cluster.token(user, role, time.Hour))
			}
		case "stop":
			tokens[i] = kind
		}
	}
	return encode(tokens)
}
