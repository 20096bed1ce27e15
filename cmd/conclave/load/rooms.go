package load

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"sync"

	"conclave/client"
)

// setUpAtOnce is how many rooms or connections a benchmark opens or closes at the same time.
const setUpAtOnce = 64

// benchRooms has the rooms and the clients of one run.
type benchRooms struct {
	b     *bench
	http  *client.HTTP
	names []string
	// sessions are the sessions of the rooms, "" for a room that is not open yet.
	sessions []string
	clients  []*client.Client // one for each server
}

// openRooms opens n rooms, with names that no other run has. If it fails, it ends those that it has opened.
func (b *bench) openRooms(ctx context.Context, n int) (_ *benchRooms, err error) {
	h, err := b.Open()
	if err != nil {
		return nil, err
	}
	s := &benchRooms{b: b, http: h, names: make([]string, n), sessions: make([]string, n)}
	defer func() {
		if err != nil {
			err = errors.Join(err, s.close())
		}
	}()
	run := strings.ToLower(rand.Text()[:8])
	err = InParallel(n, func(i int) error {
		s.names[i] = fmt.Sprintf("%s-%s-%d", b.prefix, run, i)
		info, err := h.OpenRoom(ctx, s.names[i], client.Profile(b.profile))
		if err == nil {
			s.sessions[i] = info.Session
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	cfg, err := b.Config()
	if err != nil {
		return nil, err
	}
	for i := range cfg.Servers {
		one := cfg
		one.Servers = cfg.Servers[i : i+1]
		c, err := client.Dial(ctx, one)
		if err != nil {
			return nil, err
		}
		s.clients = append(s.clients, c)
	}
	return s, nil
}

// room returns the name of the room of the i-th connection.
func (s *benchRooms) room(i int) string { return s.names[i%len(s.names)] }

// server returns the server of the i-th connection. The peers of a room use different servers, also if there are as
// many servers as rooms.
func (s *benchRooms) server(i int) int { return (i/len(s.names) + i) % len(s.clients) }

// join joins n peers, spread over the rooms and the servers.
func (s *benchRooms) join(ctx context.Context, n int) ([]*client.Room, error) {
	rooms := make([]*client.Room, n)
	err := InParallel(n, func(i int) (err error) {
		rooms[i], err = s.clients[s.server(i)].Join(ctx, s.room(i), client.JoinOptions{})
		return err
	})
	return rooms, err
}

// close ends the rooms that the run has opened, and then closes its connections. It works also after Ctrl-C.
func (s *benchRooms) close() error {
	ctx, cancel := context.WithTimeout(context.Background(), s.b.Patience)
	defer cancel()
	err := InParallel(len(s.names), func(i int) error {
		if s.sessions[i] == "" {
			return nil
		}
		err := s.http.EndRoom(ctx, s.names[i], client.InSession(s.sessions[i]))
		if errors.Is(err, client.ErrNoSession) || errors.Is(err, client.ErrSessionEnded) {
			return nil
		}
		return err
	})
	for _, c := range s.clients {
		c.Close()
	}
	s.http.Close()
	return err
}

// InParallel runs f for 0 to n-1, some at a time. After an error it starts no more, and returns that error.
func InParallel(n int, f func(i int) error) error { return inParallel(n, setUpAtOnce, f) }

func inParallel(n, atOnce int, f func(i int) error) error {
	var (
		mu    sync.Mutex
		first error
		all   sync.WaitGroup
	)
	slots := make(chan struct{}, atOnce)
	for i := range n {
		slots <- struct{}{}
		mu.Lock()
		failed := first != nil
		mu.Unlock()
		if failed {
			break
		}
		all.Go(func() {
			defer func() { <-slots }()
			if err := f(i); err != nil {
				mu.Lock()
				defer mu.Unlock()
				if first == nil {
					first = err
				}
			}
		})
	}
	all.Wait()
	return first
}
