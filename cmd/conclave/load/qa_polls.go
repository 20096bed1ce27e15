package load

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"conclave/client"
	"conclave/client/wire"
)

// qaPolls follow each other. The second is cut short by the start of the third, and the others expire.
const qaPolls = 3

var qaPollEnds = [qaPolls]string{"expired", "changed", "expired"}

// runPolls runs the polls in the time of the upvotes. Everybody votes in each, and the last ones come too late.
func (q *qaRun) runPolls(ctx context.Context) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	limited, cancel := context.WithTimeout(ctx, q.Over+q.Patience)
	defer cancel()
	var voting sync.WaitGroup
	length := max(q.Over/qaPolls, time.Second)
	for poll := 0; poll < qaPolls && ctx.Err() == nil; poll++ {
		ttl := length
		if qaPollEnds[poll] == "changed" {
			ttl = time.Hour
		}
		if err := q.startPoll(limited, poll, ttl); err != nil {
			fail(fmt.Errorf("the host cannot start a poll: %w", err))
		}
		begun := time.Now()
		for i, g := range q.guests {
			voting.Go(func() {
				if wait(ctx, begun.Add(length*11/10/time.Duration(q.People)*time.Duration(i))) {
					if err := q.vote(limited, g, poll); err != nil {
						fail(fmt.Errorf("vote in a poll: %w", err))
					}
				}
			})
		}
		if wait(ctx, begun.Add(length)); ttl == length {
			if err := q.awaitExpiry(limited); err != nil {
				fail(fmt.Errorf("wait for the end of a poll: %w", err))
			}
		}
	}
	voting.Wait()
	return context.Cause(ctx)
}

func choiceOf(poll int, name string) string { return fmt.Sprint(name, "-", poll) }

func (q *qaRun) startPoll(ctx context.Context, poll int, ttl time.Duration) error {
	ops := []client.Op{client.DeletePrefixOp("vote/"), client.DeletePrefixOp("choice/")}
	for name := range Result(q.People) {
		ops = append(ops, client.PutOp("choice/"+choiceOf(poll, name), name))
	}
	timer := client.PutOp("poll", "single")
	timer.TTLMs = new(ttl.Milliseconds())
	_, err := q.host.Txn(ctx, client.Txn{Then: append(ops, timer)})
	return err
}

func (q *qaRun) awaitExpiry(ctx context.Context) error {
	for {
		if _, err := q.host.Get(ctx, "poll"); errors.Is(err, client.ErrNotFound) {
			return nil
		} else if err != nil {
			return err
		}
		wait(ctx, time.Now().Add(50*time.Millisecond))
	}
}

// vote records the vote if it is acknowledged. A late one is forbidden.
func (q *qaRun) vote(ctx context.Context, g *qaGuest, poll int) error {
	key := "vote/" + UserOf(g.Number) + "/" + choiceOf(poll, g.Choice())
	_, err := g.room.Put(ctx, key, true)
	if err == nil {
		q.backend.mu.Lock()
		defer q.backend.mu.Unlock()
		q.backend.acknowledged[poll] = append(q.backend.acknowledged[poll], key)
	} else if errors.Is(err, client.ErrForbidden) {
		return nil
	}
	return err
}

// qaBackend receives the results of the polls.
type qaBackend struct {
	cfg client.Config

	mu           sync.Mutex
	acknowledged [qaPolls][]string     // the keys of votes
	results      map[string]pollResult // by the id of their event
	wrong        error
}

type pollResult struct {
	rev    uint64
	reason string
	votes  []string // sorted
}

// startBackend starts a receiver on loopback, and sets the webhook of the room.
func (q *qaRun) startBackend(ctx context.Context) (*qaBackend, error) {
	b := &qaBackend{cfg: q.cfg, results: map[string]pollResult{}}
	port, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	server := &http.Server{Handler: b, ReadHeaderTimeout: q.Patience}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(port) }) // it ends only with Close
	q.undo = append(q.undo, func(context.Context) error {
		defer serving.Wait()
		return server.Close()
	})
	_, err = q.operator.SetWebhook(ctx, q.room, wire.WebhookSettings{
		URL: "http://" + port.Addr().String(), Key: q.WebhookKey, Rooms: q.room,
		Events: []string{"key.ended"}, Watch: []string{"poll"},
	})
	if err == nil {
		q.undo = append(q.undo, func(ctx context.Context) error { return q.operator.DeleteWebhook(ctx, q.room) })
	}
	return b, err
}

func (b *qaBackend) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var event wire.WebhookEvent
	err := json.NewDecoder(r.Body).Decode(&event)
	if err == nil && event.Data.StateURL != "" {
		err = b.fetchState(r.Context(), &event)
	}
	if err != nil { // its sender may have been killed
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	result := pollResult{rev: event.Data.Rev, reason: fmt.Sprint(event.Data.Ended)}
	for key := range event.Data.Stores["default"] {
		if strings.HasPrefix(key, "vote/") {
			result.votes = append(result.votes, key)
		}
	}
	slices.Sort(result.votes)
	b.mu.Lock()
	defer b.mu.Unlock()
	id := r.Header.Get("Webhook-Id")
	if first, again := b.results[id]; again && !slices.Equal(first.votes, result.votes) {
		b.wrong = fmt.Errorf("the event %s has come again with other votes", id)
	}
	b.results[id] = result
}

// fetchState replaces an event by the whole one, from any node that has it.
func (b *qaBackend) fetchState(ctx context.Context, event *wire.WebhookEvent) error {
	at, err := url.Parse(event.Data.StateURL)
	if err != nil {
		return err
	}
	for _, server := range b.cfg.Servers {
		if err = b.get(ctx, server+at.RequestURI(), event); err == nil {
			break
		}
	}
	return err
}

func (b *qaBackend) get(ctx context.Context, address string, into any) error {
	token, err := tokenOf(ctx, b.cfg)
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+token)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return errors.New(resp.Status)
	}
	return json.NewDecoder(resp.Body).Decode(into)
}

// counts returns the acknowledged votes of a poll by choice.
func (b *qaBackend) counts(poll int) map[string]int {
	b.mu.Lock()
	defer b.mu.Unlock()
	counts := map[string]int{}
	for _, key := range b.acknowledged[poll] {
		counts[key[strings.LastIndex(key, "/")+1:]]++
	}
	return counts
}

// check waits for an event for each poll, and compares it with the acknowledged votes.
func (b *qaBackend) check(ctx context.Context) error {
	for b.received() < qaPolls && wait(ctx, time.Now().Add(50*time.Millisecond)) {
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	results := slices.SortedFunc(maps.Values(b.results), func(x, y pollResult) int { return int(x.rev) - int(y.rev) })
	if len(results) != qaPolls {
		return fmt.Errorf("the backend has %d events for %d polls", len(results), qaPolls)
	}
	for poll, got := range results {
		want := slices.Sorted(slices.Values(b.acknowledged[poll]))
		if len(want) == 0 || !slices.Equal(got.votes, want) || got.reason != "[{default poll "+qaPollEnds[poll]+"}]" {
			return fmt.Errorf("poll %d: %d votes were acknowledged, and the backend has %d, with %s",
				poll+1, len(want), len(got.votes), got.reason)
		}
	}
	return b.wrong
}

func (b *qaBackend) received() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.results)
}
