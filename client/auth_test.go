package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"conclave/client/wire"
)

var (
	expired = wire.Errorf(wire.Unauthenticated, "the token has expired").With("reason", "expired")
	barred  = wire.Errorf(wire.Forbidden, "the user was removed from this room").With("reason", "barred")
)

// tokens is a TokenSource that returns the tokens one after another, and the last one again and again.
func tokens(all ...string) (source TokenSource, asked *int) {
	asked = new(int)
	return func(context.Context) (string, error) {
		*asked++
		return all[min(*asked, len(all))-1], nil
	}, asked
}

// withTokens runs a test with a client that has this source.
func withTokens(t *testing.T, source TokenSource, test func(t *testing.T, s *scripted, c *Client)) {
	t.Helper()
	inBubble(t, func(t *testing.T, s *scripted, c *Client) {
		c.cfg.Token = source
		test(t, s, c)
	})
}

func TestRoom_joins_with_a_fresh_token_if_the_first_is_refused(t *testing.T) {
	source, asked := tokens("old", "new")
	withTokens(t, source, func(t *testing.T, s *scripted, c *Client) {
		joining := async(func() (*Room, error) { return c.Join(t.Context(), "party", JoinOptions{}) })
		k := s.connection()
		first := k.next("hello")
		k.refuse(first, expired)
		second := k.welcome("p1", false)
		r, err := joining.wait()
		if err != nil {
			t.Fatal(err)
		}
		if first.Token != "old" || second.Token != "new" || second.ID <= first.ID || *asked != 2 {
			t.Errorf("hello %d had %q, hello %d had %q, the source was asked %d times",
				first.ID, first.Token, second.ID, second.Token, *asked)
		}
		k.leave(r)
	})
}

func TestRoom_join_ends_when_no_token_helps(t *testing.T) {
	for name, c := range map[string]struct {
		tokens  []string
		refusal *wire.Error
		hellos  int
		want    error
		not     []error
	}{
		"the source has no other": {[]string{"old"}, expired, 1, ErrUnauthenticated, []error{ErrForbidden, ErrBarred}},
		"the other is refused":    {[]string{"old", "new"}, expired, 2, ErrUnauthenticated, []error{ErrForbidden, ErrBarred}},
		"the user is barred":      {[]string{"old", "new"}, barred, 1, ErrBarred, []error{ErrUnauthenticated}},
		"a rule forbids it": {
			[]string{"old", "new"}, wire.Errorf(wire.Forbidden, "no").With("action", "join"), 1, ErrForbidden, []error{ErrBarred},
		},
	} {
		t.Run(name, func(t *testing.T) {
			source, _ := tokens(c.tokens...)
			withTokens(t, source, func(t *testing.T, s *scripted, client *Client) {
				joining := async(func() (*Room, error) { return client.Join(t.Context(), "party", JoinOptions{}) })
				k := s.connection()
				for range c.hellos {
					k.refuse(k.next("hello"), c.refusal)
				}
				k.closed()
				k.drop()
				_, err := joining.wait()
				if !errors.Is(err, c.want) || slices.ContainsFunc(c.not, func(e error) bool { return errors.Is(err, e) }) {
					t.Errorf("join ended with %v", err)
				}
				if text := fmt.Sprintf("%v %+v", err, err); strings.Contains(text, "old") || strings.Contains(text, "new") {
					t.Errorf("the error shows a token: %s", text)
				}
				time.Sleep(time.Hour) // in virtual time: nobody may come back
				synctest.Wait()
			})
		})
	}
}

// A peer comes back within its grace without a token. So an app's server is not asked by all clients of a node that has
// failed, and need not answer.
func TestRoom_comes_back_without_a_token(t *testing.T) {
	source, asked := tokens("first", "second")
	withTokens(t, source, func(t *testing.T, s *scripted, c *Client) {
		r, k := s.join(c, JoinOptions{})
		k.drop()
		k = s.connection()
		if m := k.welcome("p1", true); m.Token != "" || m.Resume == nil || m.Resume.Key != "key-p1" || *asked != 1 {
			t.Errorf("it came back with %+v, and the source was asked %d times", m, *asked)
		}
		// After its grace it needs one.
		k.drop()
		k = s.connection()
		k.refuse(k.next("hello"), expired)
		if m := k.welcome("p2", false); m.Token != "second" || *asked != 2 {
			t.Errorf("it joined with %+v, and the source was asked %d times", m, *asked)
		}
		k.leave(r)
	})
}

// While an app's server is down, the Room asks it again and again.
func TestRoom_waits_for_a_token_source_that_fails(t *testing.T) {
	var failing error
	source := func(context.Context) (string, error) { return "good", failing }
	withTokens(t, source, func(t *testing.T, s *scripted, c *Client) {
		r, k := s.join(c, JoinOptions{})
		failing = errors.New("the app's server is down")
		k.drop()
		for range 3 {
			k = s.connection()
			k.refuse(k.next("hello"), expired)
			k.closed()
			k.drop()
		}
		failing = nil
		k = s.connection()
		k.refuse(k.next("hello"), expired)
		k.welcome("p2", false)
		k.leave(r)
	})
}

func TestRoom_Auth(t *testing.T) {
	inBubble(t, func(t *testing.T, s *scripted, c *Client) {
		r, k := s.join(c, JoinOptions{})
		authing := async(func() (string, error) { return r.Auth(t.Context(), "fresh") })
		m := k.next("auth")
		if m.Token != "fresh" {
			t.Errorf("sent %s", m.body)
		}
		k.ok(m, `{"role":"host"}`)
		if role, err := authing.wait(); role != "host" || err != nil {
			t.Errorf("the role is %q, %v", role, err)
		}
		authing = async(func() (string, error) { return r.Auth(t.Context(), "stale") })
		k.refuse(k.next("auth"), expired)
		if _, err := authing.wait(); !errors.Is(err, ErrUnauthenticated) || strings.Contains(err.Error(), "stale") {
			t.Errorf("a refused token: %v", err)
		}
		if r.State() != Attached {
			t.Errorf("then the room is %s", r.State())
		}
		k.leave(r)
	})
}

// Every kind of request over HTTP gets a fresh token, once.
func TestHTTP_asks_for_a_fresh_token(t *testing.T) {
	for name, call := range map[string]func(h *HTTP) error{
		"write": func(h *HTTP) error {
			_, err := h.Put(context.Background(), "room", "k", 1)
			return err
		},
		"stream": func(h *HTTP) error {
			s := h.Watch("room")
			defer s.Close()
			_, err := s.Next(context.Background())
			return err
		},
		"backup": func(h *HTTP) error { return h.Snapshot(context.Background(), new(strings.Builder), false) },
	} {
		t.Run(name, func(t *testing.T) {
			var sent []string
			with := func(answer http.HandlerFunc) http.HandlerFunc {
				return func(w http.ResponseWriter, r *http.Request) {
					sent = append(sent, r.Header.Get("Authorization"))
					answer(w, r)
				}
			}
			good := with(func(w http.ResponseWriter, r *http.Request) {
				w.Header().Set("Content-Type", "text/event-stream")
				says("data: {\"snapshot\":{},\"rev\":5,\"more\":false}\n\n")(w, r)
			})
			if name == "write" {
				good = with(written)
			}
			answers := []http.HandlerFunc{with(refuses(expired)), good, with(refuses(expired)), with(refuses(expired))}
			httpBubble(t, answers, func(t *testing.T, h *HTTP, _ *[]heard) {
				h.cfg.Token, _ = tokens("a", "b", "c", "d", "d")
				if err := call(h); err != nil {
					t.Errorf("with a fresh token: %v", err)
				}
				if err := call(h); !errors.Is(err, ErrUnauthenticated) {
					t.Errorf("with two bad tokens: %v", err)
				}
				if want := []string{"Bearer a", "Bearer b", "Bearer c", "Bearer d"}; !slices.Equal(sent, want) {
					t.Errorf("sent %q, want %q", sent, want)
				}
			})
		})
	}
}
