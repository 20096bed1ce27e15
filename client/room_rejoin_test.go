package client

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"

	"conclave/client/wire"
)

// refuseRejoin refuses the hello of the next connection, as a node does once the peer's grace period is over.
func (s *scripted) refuseRejoin(refusal *wire.Error) {
	k := s.connection()
	k.refuse(k.next("hello"), wire.Errorf(wire.Unauthenticated, "no token").With("reason", "missing"))
	k.refuse(k.next("hello"), refusal)
	k.closed()
	k.drop()
}

func TestRoom_NextSession_outlasts_refusals_that_can_pass(t *testing.T) {
	unknownKey := wire.Errorf(wire.Unauthenticated, "no").With("reason", "unknown_key")
	full := wire.Errorf(wire.LimitExceeded, "no").With("limit", "peers")
	for _, test := range []struct {
		refusal      *wire.Error
		next, goesOn bool
	}{
		{unknownKey, true, true},
		{full, true, true},
		{unknownKey, false, false},
		{full, false, false},
		{wire.Errorf(wire.Unauthenticated, "no").With("reason", "revoked"), true, false},
		{wire.Errorf(wire.Forbidden, "no"), true, false},
	} {
		inBubble(t, func(t *testing.T, s *scripted, c *Client) {
			var log bytes.Buffer
			c.cfg.Logger = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))
			r, k := s.join(c, JoinOptions{NextSession: test.next})
			k.drop()
			s.refuseRejoin(test.refusal)
			want := "will not join it again"
			if test.goesOn {
				want = "keeps trying"
				s.refuseRejoin(test.refusal)
				k = s.connection()
				k.welcome("p2", false)
				synctest.Wait()
				if r.Err() != nil || r.Peer() != "p2" {
					t.Errorf("%v: the room has peer %q and error %v", test.refusal.Details, r.Peer(), r.Err())
				}
				k.leave(r)
			} else if <-r.Done(); !errors.Is(r.Err(), &wire.Error{Code: test.refusal.Code}) {
				t.Errorf("the room has ended with %v, want %v", r.Err(), test.refusal)
			}
			r.Close()
			if got := log.String(); got == "" || strings.Count(got, want) != strings.Count(got, "\n") {
				t.Errorf("%+v: the log has %q, want only %q", test, got, want)
			}
		})
	}
}

func TestRoom_NextSession_does_not_repeat_a_refused_first_join(t *testing.T) {
	inBubble(t, func(t *testing.T, s *scripted, c *Client) {
		join := async(func() (*Room, error) { return c.Join(t.Context(), "party", JoinOptions{NextSession: true}) })
		k := s.connection()
		k.refuse(k.next("hello"), wire.Errorf(wire.LimitExceeded, "no").With("limit", "peers"))
		k.closed()
		if _, err := join.wait(); !errors.Is(err, ErrLimitExceeded) {
			t.Errorf("got %v, want the refusal", err)
		}
	})
}

func TestWatch_that_is_closed_during_a_hello_frees_its_filters(t *testing.T) {
	inBubble(t, func(t *testing.T, s *scripted, c *Client) {
		r, k := s.join(c, JoinOptions{})
		watch := async(func() (*Watch, error) { return r.Watch(t.Context(), Keys("a")) })
		k.ok(k.next("watch"), `{"rev":10}`)
		w, err := watch.wait()
		if err != nil {
			t.Fatal(err)
		}
		k.drop()
		k = s.connection()
		hello := k.next("hello")
		w.Close()
		k.ok(hello, `{"v":1,"session":"s1","peer":"p1","rev":10,"peer_resumed":true,"ping_ms":20000,"window":4}`)
		if got, want := k.next("unwatch").body, fmt.Sprintf(`{"do":"unwatch","watch":%d}`, hello.ID); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
		k.leave(r)
	})
}
