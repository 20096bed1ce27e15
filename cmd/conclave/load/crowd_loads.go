package load

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"time"

	"conclave/client"
)

// UserOf returns the name of the user that a person is. Its vote is the key "vote/" with this name.
func UserOf(person int) string { return "user-" + strconv.Itoa(person) }

// enter joins the room, and calls each for every update of a watch until the room ends.
func (r *crowdRun) enter(
	ctx context.Context, p *Person, o client.StreamOptions, filter client.Filter, each func(client.Update),
) (*client.Room, error) {
	if r.Plain {
		o, filter = client.StreamOptions{}, client.Filter{}
	}
	limited, cancel := context.WithTimeout(ctx, r.Patience)
	defer cancel()
	room, err := r.clients[p.Number].Join(limited, r.room, client.JoinOptions{Stream: o})
	if err != nil {
		return nil, err
	}
	w, err := room.Watch(limited, filter)
	if err != nil {
		return nil, err
	}
	go func() {
		for u, err := w.Next(ctx); err == nil; u, err = w.Next(ctx) {
			each(u)
		}
	}()
	return room, nil
}

// pollWithTally is the load "tally".
func (r *crowdRun) pollWithTally(ctx context.Context) error {
	r.Join = func(ctx context.Context, p *Person) (func(context.Context) error, error) {
		options := client.StreamOptions{Deltas: true, PeerCount: true}
		room, err := r.enter(ctx, p, options, client.Keys("question"), r.countVotes(p))
		if err == nil && !r.Plain {
			err = r.followTally(ctx, p, room)
		}
		return func(ctx context.Context) error {
			written, err := room.Put(ctx, "vote/"+UserOf(p.Number), p.Choice())
			if err == nil && written.Version != 1 {
				return fmt.Errorf("the vote of person %d was applied %d times", p.Number, written.Version)
			}
			return err
		}, err
	}
	if !r.Plain { // people who are sent every join would not keep up with so many
		r.JoinAtOnce = 500
	}
	_, err := r.host.Put(ctx, "question", "What shall we have for lunch?")
	return err
}

func (r *crowdRun) followTally(ctx context.Context, p *Person, room *client.Room) error {
	limited, cancel := context.WithTimeout(ctx, r.Patience)
	defer cancel()
	t, err := room.Tally(limited, "vote/")
	if err != nil {
		return err
	}
	go func() {
		for now, err := t.Next(ctx); err == nil; now, err = t.Next(ctx) {
			if maps.Equal(now.Counts, r.result) {
				p.HasResult()
			}
		}
	}()
	return nil
}

// countVotes returns a function that counts the votes among a person's updates, as a client without tallies must.
func (r *crowdRun) countVotes(p *Person) func(client.Update) {
	counts := map[string]int{}
	count := func(key string, value []byte) {
		if strings.HasPrefix(key, "vote/") {
			counts[strings.Trim(string(value), `"`)]++
		}
	}
	return func(u client.Update) {
		if u.Snapshot != nil {
			clear(counts)
			for _, e := range u.Snapshot.Stores["default"] {
				count(e.Key, e.Value)
			}
		}
		for i := range u.Events {
			count(u.Events[i].Key, u.Events[i].Value)
		}
		if maps.Equal(counts, r.result) {
			p.HasResult()
		}
	}
}

// pollInOneObject is the load "object": the example in the README of the TypeScript client.
func (r *crowdRun) pollInOneObject(ctx context.Context) error {
	r.Join = func(ctx context.Context, p *Person) (func(context.Context) error, error) {
		check := func(key string, version uint64, value []byte) {
			if key == "votes" && version == uint64(1+r.People) && maps.Equal(votesIn(value), r.result) {
				p.HasResult()
			}
		}
		room, err := r.enter(ctx, p, client.StreamOptions{Deltas: true}, client.Filter{}, func(u client.Update) {
			if u.Snapshot != nil {
				for _, e := range u.Snapshot.Stores["default"] {
					check(e.Key, e.Version, e.Value)
				}
			}
			for i := range u.Events {
				check(u.Events[i].Key, u.Events[i].Version, u.Events[i].Value)
			}
		})
		return func(ctx context.Context) error {
			_, err := room.MergePatch(ctx, "votes", map[string]string{UserOf(p.Number): p.Choice()})
			return err
		}, err
	}
	_, err := r.host.Put(ctx, "votes", json.RawMessage(`{}`))
	return err
}

// votesIn counts the votes of the object "votes". It returns nil if the value has another form.
func votesIn(value []byte) map[string]int {
	var votes map[string]string
	if json.Unmarshal(value, &votes) != nil {
		return nil
	}
	counts := map[string]int{}
	for _, choice := range votes {
		counts[choice]++
	}
	return counts
}

// sharedLock is the load "lock". A vote is a place in the queue, and the result is the grant.
func (r *crowdRun) sharedLock(ctx context.Context) error {
	held, err := r.host.Lock(ctx, "door")
	if err != nil {
		return err
	}
	r.Close = held.Unlock
	r.Join = func(ctx context.Context, p *Person) (func(context.Context) error, error) {
		room, err := r.enter(ctx, p, client.StreamOptions{OwnLocks: true}, client.Filter{}, func(client.Update) {})
		return func(voting context.Context) error {
			go func() {
				if _, err := room.Lock(ctx, "door", client.Shared()); err == nil {
					p.HasResult()
				}
			}()
			if p.Number < r.People-1 {
				return nil
			}
			return r.awaitQueue(voting)
		}, err
	}
	return nil
}

// awaitQueue waits until all people are in the queue of the lock.
func (r *crowdRun) awaitQueue(ctx context.Context) error {
	for {
		locks, err := r.host.Locks(ctx)
		if err != nil || len(locks) == 1 && len(locks[0].Queue) == r.People {
			return err
		}
		wait(ctx, time.Now().Add(100*time.Millisecond))
	}
}
