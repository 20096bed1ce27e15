//go:build unix

package scenarios

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"conclave/internal/jsontext"
)

// errLate is the cause of a step's timeout.
var errLate = errors.New("the step's time is over")

// step runs one step. language decides about "only" and "except" for steps that address no client.
func (r *run) step(ctx context.Context, s *step, language string) error {
	if slices.Contains(clientNames, s.verb) {
		return r.call(ctx, s)
	}
	if s.verb == "busy" {
		return r.keepBusy(ctx, s)
	}
	ctx, cancel := context.WithTimeoutCause(ctx, s.limit(), errLate)
	defer cancel()
	if each := clientSteps[s.verb]; each != nil {
		clients, err := r.addressed(s, s.subject)
		for _, c := range clients {
			if err := each(ctx, c, parseObject(r.expand(encode(s.args), c))); err != nil {
				return fmt.Errorf("%s: %w", c.name, err)
			}
		}
		return err
	}
	if !s.appliesTo(language) {
		return nil
	}
	switch s.verb {
	case "result":
		return r.result(ctx, s)
	case "count":
		return r.count(s)
	case "retry":
		return r.retry(ctx, s, language)
	case "compare":
		return r.compare(ctx, s)
	case "server":
		for i := 0; i < max(s.Times, 1); i++ {
			if err := r.server(ctx, s.numbered(i)); err != nil {
				return err
			}
		}
		return nil
	case "nodes":
		return r.nodes(ctx, s)
	case "sleep": // only to let time pass on a client's clock, or to give something a chance to go wrong
		time.Sleep(time.Duration(s.args.number("ms")) * time.Millisecond)
		return nil
	}
	return fmt.Errorf("there is no step %q", s.verb)
}

// retry repeats a group of steps until all of them pass. That suits a check of a short pause, which a slow machine can
// only lengthen.
func (r *run) retry(ctx context.Context, s *step, language string) error {
	for {
		var err error
		for i := 0; err == nil && i < len(s.Steps); i++ {
			if err = r.step(ctx, &s.Steps[i], language); err != nil {
				err = fmt.Errorf("%s: %w", s.Steps[i].text, err)
			}
		}
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(time.Duration(s.args.number("ms")) * time.Millisecond):
		}
	}
}

// addressed returns the clients with this name to which the step applies.
func (r *run) addressed(s *step, name string) ([]*client, error) {
	if len(r.clients[name]) == 0 {
		return nil, fmt.Errorf("the scenario has no client %q", name)
	}
	return slices.DeleteFunc(slices.Clone(r.clients[name]), func(c *client) bool {
		return !s.appliesTo(c.driver.spec.language())
	}), nil
}

// clientSteps run once for each client that they address.
var clientSteps = map[string]func(context.Context, *client, object) error{
	"await": func(ctx context.Context, c *client, pattern object) error { return c.journal.await(ctx, pattern) },
	"forget": func(_ context.Context, c *client, _ object) error {
		c.journal.forget()
		return nil
	},
	"proxy": func(_ context.Context, c *client, args object) error {
		var cmd command
		if err := decodeStrictly(encode(args), &cmd); err != nil {
			return err
		}
		return c.proxy.apply(cmd)
	},
	"process": func(ctx context.Context, c *client, args object) error {
		switch args.text("do") {
		case "freeze":
			c.driver.signal(syscall.SIGSTOP)
		case "thaw":
			c.driver.signal(syscall.SIGCONT)
		case "exit":
			return c.driver.exit(ctx)
		default:
			return errors.New("a process can freeze, thaw or exit")
		}
		return nil
	},
}

// count checks the number of journal entries that match, or the number of distinct values that a field has in them.
func (r *run) count(s *step) error {
	clients, err := r.addressed(s, s.subject)
	if err != nil {
		return err
	}
	pattern, field := parseObject(encode(s.args)), s.args.text("distinct")
	delete(pattern, "distinct")
	n, seen := 0, map[string]bool{}
	for _, c := range clients {
		for _, entry := range c.journal.find(pattern) {
			if field == "" || !seen[string(entry[field])] {
				n++
			}
			seen[string(entry[field])] = true
		}
	}
	if !matches(s.Expect, encode(n)) {
		return fmt.Errorf("counted %d", n)
	}
	return nil
}

// server makes an HTTP request, such as "GET /peers", below the path of the room.
func (r *run) server(ctx context.Context, s *step) error {
	method, path, _ := strings.Cut(string(r.expand(json.RawMessage(s.subject), nil)), " ")
	return r.check(ctx, s, nil, func() (outcome, error) {
		role := cmp.Or(s.args.text("role"), "operator")
		o, err := r.cluster.requestAs(ctx, role, method, r.path(path), r.expand(s.args["body"], nil))
		if err == nil && o.OK != nil {
			err = r.save(parseObject(s.args["save"]), o.OK)
		}
		return o, err
	})
}

// save makes fields of a response variables. Each has a path, such as "messages.0.id".
func (r *run) save(paths, response object) error {
	for name := range paths {
		value := encode(response)
		for part := range strings.SplitSeq(paths.text(name), ".") {
			items, _ := jsontext.SplitArray(value)
			if i, err := strconv.Atoi(part); err == nil && i < len(items) {
				value = items[i]
			} else {
				value = parseObject(value)[part]
			}
			if value == nil {
				return fmt.Errorf("the response has no %s", paths[name])
			}
		}
		r.saved.Store(name, strings.Trim(string(value), `"`))
	}
	return nil
}

// check makes an attempt and compares its outcome with "expect", or makes attempts until one matches "until".
func (r *run) check(ctx context.Context, s *step, c *client, attempt func() (outcome, error)) error {
	try := func(expect json.RawMessage) error {
		o, err := attempt()
		if err != nil {
			return err
		}
		return o.expected(r.expand(expect, c))
	}
	if s.Until != nil {
		return poll(ctx, func() error { return try(s.Until) })
	}
	return try(s.Expect)
}

// nodes kills, pauses or starts nodes.
func (r *run) nodes(ctx context.Context, s *step) error {
	c := r.cluster
	switch s.subject {
	case "kill_leader":
		leader, err := c.leader(ctx)
		if err == nil {
			c.nodes[leader].kill()
		}
		return err
	case "pause_others": // all except the client's node, which then loses its leader
		clients, err := r.addressed(s, s.args.text("of"))
		if err != nil {
			return err
		}
		_, own := clients[0].proxy.current()
		for i, node := range c.nodes {
			if i != own {
				node.signal(syscall.SIGSTOP)
			}
		}
		return poll(ctx, func() error {
			if c.ready(ctx, own) {
				return errors.New("the node is still ready")
			}
			return nil
		})
	case "start":
		return c.restore(ctx)
	}
	return errors.New("nodes can kill_leader, pause_others or start")
}
