package client

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"
)

func tookExactly(t *testing.T, what string, begun time.Time, want time.Duration) {
	t.Helper()
	if d := time.Since(begun); d != want {
		t.Errorf("%s took %v, want %v", what, d, want)
	}
}

func TestRoom_that_only_listens_leaves_a_silent_node(t *testing.T) {
	inBubble(t, func(t *testing.T, s *scripted, c *Client) {
		r, k := s.join(c, JoinOptions{})
		time.Sleep(time.Minute)
		k.send(`{"rev":11}`)
		k.ignoresPings.Store(true)
		heard := time.Now()
		k = s.connection()
		tookExactly(t, "the move", heard, 21*time.Second+minPatience)
		k.welcome("p1", true)
		k.leave(r)
	})
}

func TestRoom_moves_a_write_and_is_more_patient_the_next_time(t *testing.T) {
	inBubble(t, func(t *testing.T, s *scripted, c *Client) {
		r, k := s.join(c, JoinOptions{})
		put := async(func() (*Written, error) { return r.Put(t.Context(), "a", 1) })
		for _, want := range []time.Duration{2 * minPatience, 4 * minPatience} {
			k.next("put")
			time.Sleep(minPatience / 2)
			k.send(`{"rev":11}`) // a frame that is not the response
			k.ignoresPings.Store(true)
			heard := time.Now()
			k = s.connection()
			tookExactly(t, "the move", heard, want)
			k.welcome("p1", true)
		}
		k.ok(k.next("put"), `{"version":1,"rev":12}`)
		if _, err := put.wait(); err != nil {
			t.Error(err)
		}
		k.leave(r)
	})
}

func TestRoom_keeps_a_silent_socket_until_the_ping_limit(t *testing.T) {
	inBubble(t, func(t *testing.T, s *scripted, c *Client) {
		r, k := s.join(c, JoinOptions{})
		s.setDown(true)
		k.ignoresPings.Store(true)
		heard := time.Now()
		k.closed()
		tookExactly(t, "giving up", heard, 21*time.Second+pingLimit)
		r.Close()
	})
}

func TestRoom_keeps_a_lock_that_a_move_would_release(t *testing.T) {
	inBubble(t, func(t *testing.T, s *scripted, c *Client) {
		r, k := s.join(c, JoinOptions{})
		l := take(t, r, k, "11", TTL(time.Hour), ReleaseOnDetach())
		time.Sleep(4 * time.Second) // the watch for the lock's loss has no response, nor has the ping
		if err := l.Err(); err != nil {
			t.Error(err)
		}
	})
}

func TestJoin_tries_the_next_server_beside_a_silent_one(t *testing.T) {
	inBubble(t, func(t *testing.T, s *scripted, _ *Client) {
		var silent atomic.Bool
		cfg := s.config()
		cfg.DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
			if silent.Swap(false) {
				unread, _ := net.Pipe()
				return unread, nil
			}
			return s.dial(ctx, network, addr)
		}
		c, err := Dial(t.Context(), cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		silent.Store(true)
		begun := time.Now()
		r, k := s.join(c, JoinOptions{})
		tookExactly(t, "the join", begun, headStart)
		k.leave(r)
	})
}
