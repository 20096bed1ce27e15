//go:build unix

package scenarios

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// run is one execution of a scenario, in a room of its own.
type run struct {
	scenario *scenario
	cluster  *cluster
	room     string
	trace    *trace
	clients  map[string][]*client // by the name that steps use
	started  map[string]*task     // the steps with "as"
	saved    sync.Map             // the values of "save", by name
	work     sync.WaitGroup       // the goroutines of steps
	took     []time.Duration      // the calls of the last step with "every_ms", sorted
}

// client is one client of a run: a handle in a driver, behind its own proxy.
type client struct {
	name    string // in the room, and as the token's user
	handle  string // in the driver
	driver  *driver
	proxy   *proxy
	journal *journal
}

// execute runs a scenario. Its clients are dealt out to the drivers in turn. The error includes the timeline.
func execute(ctx context.Context, s *scenario, c *cluster, drivers []*driver) error {
	return newRun(s, c).execute(ctx, drivers)
}

func newRun(s *scenario, c *cluster) *run {
	return &run{
		scenario: s, cluster: c, room: s.Prefix + rand.Text(), trace: &trace{begun: time.Now()},
		clients: map[string][]*client{}, started: map[string]*task{},
	}
}

func (r *run) execute(ctx context.Context, drivers []*driver) error {
	s := r.scenario
	ctx, cancel := context.WithCancel(ctx)
	defer r.stop()
	defer cancel()
	err := r.setUp(ctx, drivers)
	for i := 0; err == nil && i < len(s.Steps); i++ {
		r.trace.printf("STEP %s", s.Steps[i].text)
		if err = r.step(ctx, &s.Steps[i], drivers[0].spec.language()); err != nil {
			err = fmt.Errorf("step %d, %.300s: %w", i+1, s.Steps[i].text, err)
		}
	}
	if err == nil {
		for _, c := range r.everybody() {
			err = errors.Join(err, c.proxy.verdict())
		}
	}
	if err != nil {
		return &failure{err, r.trace.tail()}
	}
	return nil
}

// failure is why a run has failed, with what led to it.
type failure struct {
	cause    error
	timeline string
}

func (f *failure) Error() string { return f.cause.Error() + "\n" + f.timeline }

// setUp creates the clients that the scenario uses, and opens the room.
func (r *run) setUp(ctx context.Context, drivers []*driver) error {
	for _, group := range clientNames {
		names := []string{group}
		if !r.scenario.has(group) {
			continue
		}
		if group == "crowd" {
			names = nil
			for i := range r.scenario.Crowd {
				names = append(names, fmt.Sprint("crowd", i+1))
			}
		}
		for i, name := range names {
			j, d := newJournal(name, r.trace), drivers[i%len(drivers)]
			start := startProxy
			if r.scenario.HTTP {
				start = startFront
			}
			p, err := start(r.cluster.http, strings.TrimPrefix(r.room, r.scenario.Prefix), j, r.scenario.roundTrip())
			if err != nil {
				return err
			}
			r.clients[group] = append(r.clients[group], &client{name, d.newClient(j), d, p, j})
		}
	}
	// With this grace, no peer expires and no lock is validated unless the scenario asks for it.
	settings := object{"grace_ms": encode(600_000), "idle_timeout_ms": encode(600_000)}
	maps.Copy(settings, r.scenario.Room)
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if policy := r.scenario.Policy; policy != nil {
		if err := r.cluster.put(ctx, "/v1/policy?rooms="+url.QueryEscape(r.room), encode(policy)); err != nil {
			return fmt.Errorf("set the policy: %w", err)
		}
	}
	if err := r.cluster.put(ctx, r.path(""), encode(settings)); err != nil {
		return fmt.Errorf("open the room: %w", err)
	}
	return nil
}

// path resolves a path below the room's. One that begins with /v1/ is complete already.
func (r *run) path(rest string) string {
	if strings.HasPrefix(rest, "/v1/") {
		return rest
	}
	return "/v1/rooms/" + url.PathEscape(r.room) + rest
}

func (r *run) everybody() []*client { return slices.Concat(slices.Collect(maps.Values(r.clients))...) }

// stop makes the clients leave, so that they do not keep reconnecting in a driver that other runs still use.
func (r *run) stop() {
	r.work.Wait()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	for _, c := range r.everybody() {
		r.work.Go(func() {
			_, _ = c.driver.send(c.handle, "leave", nil)(ctx) // the verdict is already known
			c.proxy.stop()
		})
	}
	r.work.Wait()
}

var filler = regexp.MustCompile(`\$x\*\d+`)

// expand replaces the variables in a part of a step. c is the client that the step addresses, or nil.
func (r *run) expand(text json.RawMessage, c *client) json.RawMessage {
	if text == nil {
		return nil
	}
	s := filler.ReplaceAllStringFunc(string(text), func(m string) string {
		n, _ := strconv.Atoi(m[len("$x*"):]) // the pattern has only digits there
		return strings.Repeat("x", n)
	})
	if c != nil {
		s = strings.ReplaceAll(s, "$name", c.name)
	}
	s = strings.ReplaceAll(s, "$run", strings.TrimPrefix(r.room, r.scenario.Prefix))
	for name, value := range r.saved.Range {
		s = strings.ReplaceAll(s, fmt.Sprint("$", name), fmt.Sprint(value))
	}
	for name, group := range r.clients {
		peer, _ := group[0].proxy.current()
		s = strings.ReplaceAll(s, "$"+name, peer)
	}
	return json.RawMessage(s)
}
