// Command gohttp is the driver of the Go client's HTTP for the conformance suite. ../../README.md describes the protocol.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"conclave/client"
)

// call is a line of input. Each call has only the fields that it needs.
type call struct {
	ID              int
	Client, Do      string
	Room            string
	Servers, Tokens []string
	Key, Value      string
	Prefix, Under   string
	Count           int
	Lasting, Back   bool
	Method, Handle  string
	Target, Session string
	Writes, Disturb int
	Passive         bool
	PauseMs         int  `json:"pause_ms"`
	PatienceMs      int  `json:"patience_ms"`
	TTLMs           int  `json:"ttl_ms"`
	WaitMs          *int `json:"wait_ms"`
	Tenant          *int
}

type fields = map[string]any

// backend is one client. Its calls overlap only while one of them waits for a lock.
type backend struct {
	http      *client.HTTP
	declaring *client.HTTP // its LastingRooms has the other room
	room      string
	held      *client.Lock
	many      []func() error // each releases a lock
	unlock    func() error
	unwatch   func()
	cancel    atomic.Pointer[context.CancelFunc] // of the newest lock
}

var output sync.Mutex // keeps lines whole

func write(line fields) {
	output.Lock()
	defer output.Unlock()
	if err := json.NewEncoder(os.Stdout).Encode(line); err != nil {
		log.Fatal(err)
	}
}

func main() {
	backends := map[string]*backend{}
	for input := json.NewDecoder(os.Stdin); input.More(); {
		var c call
		if err := input.Decode(&c); err != nil {
			log.Fatal(err)
		}
		b := cmp.Or(backends[c.Client], new(backend))
		backends[c.Client] = b
		go func() {
			ok := fields{}
			if err := b.run(context.Background(), c, ok); err != nil {
				write(fields{"id": c.ID, "error": describe(err)})
			} else {
				write(fields{"id": c.ID, "ok": ok})
			}
		}()
	}
}

func millis(n int) time.Duration { return time.Duration(n) * time.Millisecond }

func (b *backend) run(ctx context.Context, c call, ok fields) (err error) {
	switch c.Do {
	case "join":
		b.room = c.Room
		cfg := client.Config{
			Servers: c.Servers, Token: tokenSource(c.Tokens), Patience: millis(cmp.Or(c.PatienceMs, 120_000)),
			Logger: slog.New(slog.NewTextHandler(logTo(c.Client), nil)),
		}
		if c.Lasting {
			cfg.LastingRooms = []string{c.Room}
		}
		if b.http, err = client.NewHTTP(cfg); err != nil {
			return err
		}
		cfg.LastingRooms = []string{c.Room + "-other"}
		b.declaring, err = client.NewHTTP(cfg)
		return err
	case "leave":
		if b.http == nil {
			return nil
		}
		if b.unwatch != nil {
			b.unwatch()
		}
		return errors.Join(b.http.Close(), b.declaring.Close())
	case "read":
		entry, err := b.http.Get(ctx, b.room, c.Key)
		if err == nil {
			ok["value"] = string(entry.Value)
		} else if errors.Is(err, client.ErrNotFound) {
			return nil
		}
		return err
	case "add":
		sum, err := b.add(ctx, c)
		if err == nil {
			ok["sum"] = sum.Value
		}
		return err
	case "list":
		return b.list(ctx, c, ok)
	case "watch_rooms":
		ctx, b.unwatch = context.WithCancel(ctx)
		go b.watchRooms(ctx, c)
		return nil
	case "burst":
		return b.burst(ctx, c, ok)
	case "cancel":
		(*b.cancel.Load())()
		return nil
	case "check":
		_, err = b.http.Transact(ctx, b.room, func(tx *client.Tx) error {
			if c.Prefix != "" {
				entries, err := tx.Entries(ctx, c.Prefix)
				if err != nil {
					return err
				}
				ok["count"] = len(entries)
			}
			value, _, err := client.GetAs[json.RawMessage](ctx, tx, c.Key)
			ok["value"] = string(value)
			return err
		})
		return err
	case "open_briefly":
		_, err = b.http.Put(ctx, b.room, "n", 1, client.OpenSession(time.Minute))
		return err
	case "spend":
		return b.spend(ctx, c, ok)
	case "move":
		return b.move(ctx, c, ok)
	case "methods":
		ok["names"] = publicMethods()
		return nil
	case "perform":
		ok["done"] = true
		return b.perform(ctx, c)
	case "survey":
		return b.survey(ctx, c, ok)
	case "gather":
		return b.gather(ctx, c)
	case "lead":
		sum, err := b.http.Fenced(b.held).Room(b.room+"-other").Add(ctx, c.Key, 1)
		if err == nil {
			ok["sum"] = sum.Value
		}
		return err
	case "lock":
		return b.lock(ctx, c, ok)
	case "unlock":
		return b.unlock()
	case "hold":
		return b.hold(ctx, c)
	case "let_go":
		lost := slices.DeleteFunc(b.many, func(release func() error) bool { return release() == nil })
		ok["lost"] = len(lost)
		return nil
	case "subscribe":
		return b.subscribe(ctx, c)
	}
	return fmt.Errorf("there is no call %q", c.Do)
}

func (b *backend) add(ctx context.Context, c call) (*client.Computed, error) {
	if c.Under != "" {
		return b.http.Fenced(b.held).Add(ctx, c.Key, json.RawMessage(c.Value))
	}
	return b.http.Add(ctx, b.room, c.Key, json.RawMessage(c.Value))
}

func (b *backend) burst(ctx context.Context, c call, ok fields) error {
	sums, errs := make([]int, c.Count), make([]error, c.Count)
	var adds sync.WaitGroup
	for i := range c.Count {
		adds.Go(func() {
			sum, err := b.http.Add(ctx, b.room, c.Key, 1)
			if err == nil {
				err = json.Unmarshal(sum.Value, &sums[i])
			}
			errs[i] = err
		})
	}
	adds.Wait()
	ok["span"] = slices.Max(sums) - slices.Min(sums) + 1
	return cmp.Or(errs...)
}

func (b *backend) spend(ctx context.Context, c call, ok fields) error {
	errNoCredit := errors.New("no credit")
	_, err := b.http.Transact(ctx, b.room, func(tx *client.Tx) error {
		credit, _, err := client.GetAs[int](ctx, tx, c.Key)
		if err != nil || credit == 0 {
			return cmp.Or(err, errNoCredit)
		}
		return tx.Put(c.Key, credit-1)
	})
	ok["spent"] = err == nil
	if errors.Is(err, errNoCredit) {
		return nil
	}
	return err
}

func (b *backend) move(ctx context.Context, c call, ok fields) error {
	from, to := b.room, b.room+"-other"
	if c.Back {
		from, to = to, from
	}
	_, err := b.http.Transact(ctx, from, func(tx *client.Tx) error {
		if c.Count != 0 {
			return cmp.Or(tx.Add(c.Key, -c.Count), tx.Room(to).Add(c.Key, c.Count))
		}
		mine, _, err := client.GetAs[int](ctx, tx, c.Key)
		theirs, _, otherErr := client.GetAs[int](ctx, tx.Room(to), c.Key)
		ok["sum"] = mine + theirs
		return cmp.Or(err, otherErr)
	})
	return err
}

func (b *backend) lock(ctx context.Context, c call, ok fields) error {
	opts := []client.LockOption{client.TTL(millis(cmp.Or(c.TTLMs, 15_000)))}
	if c.Passive {
		opts = append(opts, client.Passive())
	}
	if c.WaitMs != nil {
		opts = append(opts, client.Wait(millis(*c.WaitMs)))
	}
	ctx, cancel := context.WithCancel(ctx)
	b.cancel.Store(&cancel)
	granted, leaving, result := make(chan uint64), make(chan struct{}), make(chan error, 1)
	go func() {
		result <- b.http.WithLock(ctx, b.room, c.Key, func(_ context.Context, l *client.Lock) error {
			b.held = l
			granted <- l.Fence()
			<-leaving
			return nil
		}, opts...)
	}()
	select {
	case err := <-result:
		return err
	case ok["fence"] = <-granted:
	}
	b.unlock = func() error {
		close(leaving)
		return <-result
	}
	return nil
}

func (b *backend) hold(ctx context.Context, c call) error {
	ctx = context.WithValue(ctx, tenantKey{}, c.Tenant)
	releases := make([]func() error, c.Count)
	errs := make([]error, c.Count)
	var locks sync.WaitGroup
	for i := range c.Count {
		locks.Go(func() {
			l, err := b.http.Lock(ctx, b.room, fmt.Sprint(c.Key, i), client.TTL(millis(c.TTLMs)))
			releases[i], errs[i] = func() error { return l.Unlock(ctx) }, err
		})
	}
	locks.Wait()
	b.many = append(b.many, releases...)
	return cmp.Or(errs...)
}

func (b *backend) subscribe(ctx context.Context, c call) error {
	m, err := b.http.Mirror(ctx, b.room, client.Keys(c.Key))
	if err != nil {
		return err
	}
	m.OnChange(func(client.Update) {
		if entry, exists := m.Get(c.Key); exists {
			write(fields{"client": c.Client, "event": "value", "key": c.Key, "value": string(entry.Value)})
		}
	})
	return nil
}

func (b *backend) list(ctx context.Context, c call, ok fields) error {
	count := 0
	for _, err := range b.http.AllEntries(ctx, b.room, client.Prefix(c.Prefix)) {
		if err != nil {
			return err
		}
		count++
	}
	ok["count"] = count
	return nil
}

func (b *backend) watchRooms(ctx context.Context, c call) {
	notify := func(kind, key string) { write(fields{"client": c.Client, "event": "room", "type": kind, "key": key}) }
	for u, err := range b.http.WatchRooms(ctx, b.room) {
		switch {
		case err != nil:
			notify("error", "")
		case u.Synced:
			notify("synced", "")
		case u.Missed:
			notify("missed", "")
		case u.Ended:
			notify("ended", "")
		}
		for _, e := range u.Events {
			notify(e.Type, e.Key)
		}
	}
}

// logTo turns the log of a client into notifications.
type logTo string

func (name logTo) Write(line []byte) (int, error) {
	if strings.Contains(string(line), "watch interrupted") {
		write(fields{"client": name, "event": "log"})
	}
	return len(line), nil
}

func describe(err error) fields {
	e := fields{
		"code": "unavailable", "retry": "safe", "message": err.Error(),
		"unknown": client.MayHaveApplied(err), "names_location": strings.Contains(err.Error(), "/moved/"),
		"names_other_room": strings.Contains(err.Error(), "-other"),
	}
	if refusal, ok := errors.AsType[*client.Error](err); ok {
		e["code"], e["retry"] = refusal.Code, refusal.Retry
	}
	return e
}
