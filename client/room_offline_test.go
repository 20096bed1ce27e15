package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"conclave/client/wire"
)

func TestJoin_HeartbeatTimeoutIsSentOnlyIfSet(t *testing.T) {
	for timeout, want := range map[time.Duration]bool{0: false, 6 * time.Second: true} {
		inBubble(t, func(t *testing.T, s *scripted, c *Client) {
			opts := JoinOptions{HeartbeatTimeout: timeout}
			joining := async(func() (*Room, error) { return c.Join(t.Context(), "party", opts) })
			k := s.connection()
			hello := k.welcome("p1", false).body
			if strings.Contains(hello, "heartbeat") != want || strings.Contains(hello, `"heartbeat_timeout_ms":6000`) != want {
				t.Errorf("with %v, the hello is %s", timeout, hello)
			}
			r, _ := joining.wait()
			k.leave(r)
			if _, err := c.Join(t.Context(), "party", JoinOptions{HeartbeatTimeout: 6}); !errors.Is(err, ErrBadRequest) {
				t.Errorf("a timeout without a unit: got %v", err)
			}
		})
	}
}

// goOffline breaks the connection, and refuses new ones.
func (s *scripted) goOffline(k *script) {
	s.setDown(true)
	k.drop()
	synctest.Wait()
}

func TestRoom_AWriteThatWasNeverSentGetsAnIDAboveTheHello(t *testing.T) {
	inBubble(t, func(t *testing.T, s *scripted, c *Client) {
		r, k := s.join(c, JoinOptions{})
		sent := async(func() (*Written, error) { return r.Put(t.Context(), "sent", 1) })
		first := k.next("put")
		s.goOffline(k)
		waiting := async(func() (*Written, error) { return r.Put(t.Context(), "waiting", 1) })
		time.Sleep(21 * time.Minute)
		s.setDown(false)
		k = s.connection()
		hello := k.welcome("p2", false)
		repeat, fresh := k.next("put"), k.next("put")
		if repeat.ID != first.ID || fresh.Key != "waiting" || fresh.ID <= hello.ID {
			t.Errorf("write %d is repeated as %d, and after hello %d, %q has the id %d",
				first.ID, repeat.ID, hello.ID, fresh.Key, fresh.ID)
		}
		k.ok(repeat, `{"rev":11}`)
		k.ok(fresh, `{"rev":12}`)
		for _, write := range []*result[*Written]{sent, waiting} {
			if _, err := write.wait(); err != nil {
				t.Error(err)
			}
		}
		k.leave(r)
	})
}

func TestTryLock_IsNotLockedBecauseAnotherCallWaitsForAConnection(t *testing.T) {
	inBubble(t, func(t *testing.T, s *scripted, c *Client) {
		r, k := s.join(c, JoinOptions{})
		try := func() (*Lock, error) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			return r.TryLock(ctx, "job")
		}
		ctx, stopWaiting := context.WithCancel(t.Context())
		waiter := async(func() (*Lock, error) { return r.Lock(ctx, "job") })
		k.send(`{"id":%d,"waiting":{"position":1}}`, k.next("acquire").ID)
		if _, err := try(); !errors.Is(err, ErrLocked) {
			t.Errorf("while the servers make another call wait: got %v, want ErrLocked", err)
		}
		s.goOffline(k)
		if _, err := try(); !errors.Is(err, context.DeadlineExceeded) || MayHaveApplied(err) {
			t.Errorf("without a connection: got %v, want the end of the context", err)
		}
		stopWaiting()
		_, _ = waiter.wait()
	})
}

func TestObserver_AWaitingWriteBelongsToTheSessionThatItsWatchShows(t *testing.T) {
	const welcome = `{"session":%q,"rev":10,"node":"n1","ping_ms":20000,"window":1}`
	for name, test := range map[string]struct {
		seen, resumes string
		applied       bool
	}{
		"the end was missed":           {"", "s1", false},
		"the end was seen":             {`{"type":"session","state":"ended","session":"s1","rev":11}`, "", true},
		"the next session's start too": {`{"type":"session","state":"started","session":"s2","rev":11}`, "s2", true},
	} {
		inBubble(t, func(t *testing.T, s *scripted, c *Client) {
			observing := async(func() (*Room, error) { return c.Observe(t.Context(), "party", nil) })
			k := s.connection()
			k.ok(k.next("hello"), fmt.Sprintf(welcome, "s1"))
			r, _ := observing.wait()
			watching := async(func() (*Watch, error) { return r.Watch(t.Context()) })
			watch := k.next("watch")
			k.ok(watch, `{"rev":10}`)
			k.send(`{"snapshot":{"session":"s1"},"for":%d,"rev":10,"more":false}`, watch.ID)
			if _, err := watching.wait(); err != nil {
				t.Fatal(err)
			}
			if test.seen != "" {
				k.send(`{"events":[%s],"rev":11}`, test.seen)
			}
			synctest.Wait()
			s.goOffline(k)
			put := func() (*Written, error) { return r.Put(t.Context(), "a", 1) }
			writes := []*result[*Written]{async(put), async(put)} // one of them waits for the window
			synctest.Wait()
			s.setDown(false)
			k = s.connection()
			hello := k.next("hello")
			if got := hello.Resume; (got == nil) != (test.resumes == "") || got != nil && got.Session != test.resumes {
				t.Fatalf("%s: the hello resumes %+v", name, got)
			}
			if test.resumes == "s1" {
				k.refuse(hello, wire.Errorf(wire.SessionEnded, "over"))
				k.bye(wire.CloseSessionEnded)
				k = s.connection()
				hello = k.next("hello")
			}
			k.ok(hello, fmt.Sprintf(welcome, "s2"))
			if test.applied {
				k.ok(k.next("put"), `{"rev":12}`)
				k.ok(k.next("put"), `{"rev":13}`)
			}
			k.silent(time.Second)
			for _, write := range writes {
				if _, err := write.wait(); (err == nil) != test.applied || err != nil && !errors.Is(err, ErrSessionEnded) {
					t.Errorf("%s: got %v", name, err)
				}
			}
			k.leave(r)
		})
	}
}

func TestObserver_ASentWriteNamesTheSessionThatItsWatchShows(t *testing.T) {
	const welcome = `{"session":"s1","rev":10,"node":"n1","ping_ms":20000,"window":8}`
	inBubble(t, func(t *testing.T, s *scripted, c *Client) {
		observing := async(func() (*Room, error) { return c.Observe(t.Context(), "party", nil) })
		k := s.connection()
		k.ok(k.next("hello"), welcome)
		r, _ := observing.wait()
		putNames := func(want string) {
			t.Helper()
			write := async(func() (*Written, error) { return r.Put(t.Context(), "a", 1) })
			put := k.next("put")
			var got struct{ Session string }
			if err := json.Unmarshal([]byte(put.body), &got); err != nil || got.Session != want {
				t.Errorf("sent %s, want the session %q", put.body, want)
			}
			k.ok(put, `{"rev":12}`)
			if _, err := write.wait(); err != nil {
				t.Error(err)
			}
		}
		putNames("") // without a watch, the observer cannot know whether s1 is still live
		watching := async(func() (*Watch, error) { return r.Watch(t.Context()) })
		watch := k.next("watch")
		k.ok(watch, `{"rev":12}`)
		putNames("")
		k.send(`{"snapshot":{"session":"s2"},"for":%d,"rev":12,"more":false}`, watch.ID)
		if _, err := watching.wait(); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		putNames("s2")
		k.leave(r)
	})
}
