package load

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"conclave/client"
)

// The size of a public Q&A.
const (
	qaQuestions = 300
	qaUpvotes   = 5       // of each person
	qaMostBytes = 100_000 // that a person may receive after its snapshot of the questions
)

const qaPolicy = `{"profile":"large", "reserve":"10%", "roles":{"host":{"all":true}, "guest":{
	"join": true,
	"read": ["q/*", "poll", "choice/*", "up/$user/*", "vote/$user/*"],
	"write": {"key":"up/$user/*", "max_keys":20, "exists":"q/*", "value":true},
	"create": {"key":"vote/$user/*", "max_keys":1, "exists":"choice/*", "value":true, "while":{"poll":"single"}},
	"tally": [
		{"key":"up/*", "by":"item"},
		{"key":"vote/*", "by":"item", "min_users":20},
		{"key":"vote/*", "by":"item", "while":{"poll":null}}]}}}`

// qaRun is the load "qa": people upvote questions, while the host runs timed polls whose results go to a backend. The
// backend listens on loopback, so the nodes must be on this machine.
type qaRun struct {
	*crowdRun
	upvotes map[string]int // the exact counts
	backend *qaBackend
	guests  []*qaGuest

	showing sync.WaitGroup // the host's work
	showErr [2]error       // of its polls and of its other writes
}

// qaGuest is a person with the latest counts that it has been sent.
type qaGuest struct {
	*Person
	room *client.Room

	mu             sync.Mutex
	upvotes, votes map[string]int
	result         map[string]int // of the last poll; nil until that has ended
}

// questionID returns an id that is as long as those of apps.
func questionID(n int) string { return fmt.Sprintf("%08x", uint32(n%qaQuestions)*2654435761) }

// upvoted returns the k-th question that a person upvotes.
func upvoted(person, k int) string { return questionID(person*person + 61*k) }

// publicQA prepares the load "qa".
func (r *crowdRun) publicQA(ctx context.Context) error {
	q := &qaRun{crowdRun: r, upvotes: map[string]int{}, guests: make([]*qaGuest, r.People)}
	for i := range r.People * qaUpvotes {
		q.upvotes[upvoted(i/qaUpvotes, i%qaUpvotes)]++
	}
	if err := q.prepareRoom(ctx); err != nil {
		return err
	}
	r.JoinAtOnce = 500
	start := sync.OnceFunc(func() { q.startShow(ctx) })
	r.Join = func(ctx context.Context, p *Person) (func(context.Context) error, error) {
		g, err := q.admit(ctx, p)
		return func(ctx context.Context) error {
			start()
			return g.upvote(ctx)
		}, err
	}
	r.Close = q.endShow
	r.judge = func(ctx context.Context, report *PollReport) error {
		if report.mostVoteBytes > qaMostBytes {
			return fmt.Errorf("a person has received %d bytes, want at most %d", report.mostVoteBytes, qaMostBytes)
		}
		limited, cancel := context.WithTimeout(ctx, r.Patience)
		defer cancel()
		return q.backend.check(limited)
	}
	return nil
}

// prepareRoom sets the policy and the webhook, and lets the host join and publish the questions.
func (q *qaRun) prepareRoom(ctx context.Context) (err error) {
	if _, err := q.operator.SetPolicy(ctx, q.room, json.RawMessage(qaPolicy), nil); err != nil {
		return err
	}
	q.undo = append(q.undo, func(ctx context.Context) error { return q.operator.DeletePolicy(ctx, q.room, nil) })
	if q.backend, err = q.startBackend(ctx); err != nil {
		return err
	}
	cfg := q.cfg
	cfg.Token = client.StaticToken(q.HostToken)
	own, err := client.Dial(ctx, cfg)
	if err != nil {
		return err
	}
	q.undo = append(q.undo, func(ctx context.Context) error { // while its policy still keeps the people's views small
		return errors.Join(q.operator.EndRoom(ctx, q.room), own.Close())
	})
	if q.host, err = own.Join(ctx, q.room, client.JoinOptions{}); err != nil {
		return err
	}
	questions := map[string]any{}
	for n := range qaQuestions {
		questions["q/"+questionID(n)] = fmt.Sprintf("What are your plans for topic number %d next year?", n)
	}
	_, err = q.host.Merge(ctx, questions, nil)
	return err
}

// admit joins a person, who watches what a guest's page shows.
func (q *qaRun) admit(ctx context.Context, p *Person) (g *qaGuest, err error) {
	g = &qaGuest{Person: p}
	q.guests[p.Number] = g
	user := UserOf(p.Number)
	keys := client.Keys("q/*", "poll", "choice/*", "up/"+user+"/*", "vote/"+user+"/*")
	if g.room, err = q.enter(ctx, p, client.StreamOptions{}, keys, func(client.Update) {}); err != nil {
		return nil, err
	}
	limited, cancel := context.WithTimeout(ctx, q.Patience)
	defer cancel()
	for prefix, counts := range map[string]*map[string]int{"up/": &g.upvotes, "vote/": &g.votes} {
		t, err := g.room.TallyItems(limited, prefix)
		if err != nil {
			return nil, err
		}
		go func() {
			for now, err := t.Next(ctx); err == nil; now, err = t.Next(ctx) {
				q.note(g, counts, now.Counts)
			}
		}()
	}
	return g, nil
}

// note sets one of a guest's counts, and looks whether all of them are exact.
func (q *qaRun) note(g *qaGuest, field *map[string]int, counts map[string]int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if *field = counts; g.result != nil && maps.Equal(g.votes, g.result) && maps.Equal(g.upvotes, q.upvotes) {
		g.HasResult()
	}
}

func (g *qaGuest) upvote(ctx context.Context) error {
	for k := range qaUpvotes {
		written, err := g.room.Put(ctx, "up/"+UserOf(g.Number)+"/"+upvoted(g.Number, k), true)
		if err != nil {
			return err
		}
		if written.Version != 1 {
			return fmt.Errorf("an upvote of person %d was applied %d times", g.Number, written.Version)
		}
	}
	return nil
}

// startShow starts the polls. Until they have ended, the host also writes ten times a second.
func (q *qaRun) startShow(ctx context.Context) {
	polling, done := context.WithCancel(ctx)
	q.showing.Go(func() {
		defer done()
		q.showErr[0] = q.runPolls(ctx)
	})
	q.showing.Go(func() {
		for n := 0; q.showErr[1] == nil && wait(polling, time.Now().Add(100*time.Millisecond)); n++ {
			limited, cancel := context.WithTimeout(ctx, q.Patience)
			if _, err := q.host.Put(limited, fmt.Sprint("muted/", n), true); err != nil {
				q.showErr[1] = fmt.Errorf("the host cannot write: %w", err)
			}
			cancel()
		}
	})
}

// endShow waits for the polls, and tells the guests which result to expect.
func (q *qaRun) endShow(context.Context) error {
	q.showing.Wait()
	if err := errors.Join(q.showErr[:]...); err != nil {
		return err
	}
	result := q.backend.counts(qaPolls - 1)
	for _, g := range q.guests {
		q.note(g, &g.result, result)
	}
	return nil
}
