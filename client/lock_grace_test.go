package client

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

// joinWithGrace joins a room whose peers have this grace period.
func joinWithGrace(t *testing.T, s *scripted, c *Client, grace time.Duration) (*Room, *script) {
	t.Helper()
	joining := async(func() (*Room, error) { return c.Join(t.Context(), "party", JoinOptions{}) })
	k := s.connection()
	k.ok(k.next("hello"), fmt.Sprintf(
		`{"session":"s1","peer":"p1","resume_key":"key","rev":10,"node":"n1","grace_ms":%d,"ping_ms":20000,"window":4}`,
		grace.Milliseconds()))
	r, err := joining.wait()
	if err != nil {
		t.Fatal(err)
	}
	return r, k
}

// A peer's locks end when its grace is over, whatever their TTL. If the peer does come back, the servers may still have
// a lock that the client has given up.
func TestG5_a_peers_lease_is_the_lesser_of_TTL_and_grace(t *testing.T) {
	const second = time.Second
	for _, tt := range []struct {
		ttl, grace, lease time.Duration
	}{
		{time.Minute, 15 * second, 15 * second},
		{9 * second, 15 * second, 9 * second},
		{time.Minute, 2 * second, 2 * second},
		{0, 2 * second, 2 * second},
		{time.Minute, second / 2, 0},
		{0, second / 2, 0},
		{time.Minute, 0, 0}, // the servers may not have seen the connection end
	} {
		t.Run(fmt.Sprint("TTL ", tt.ttl, " grace ", tt.grace), func(t *testing.T) {
			inBubble(t, func(t *testing.T, s *scripted, c *Client) {
				r, k := joinWithGrace(t, s, c, tt.grace)
				begun := time.Now()
				l := take(t, r, k, "11", TTL(tt.ttl))
				s.setDown(true)
				k.drop()
				<-l.Done()
				if got := time.Since(begun); got != tt.lease*9/10 {
					t.Fatalf("lost after %v, want nine tenths of %v", got, tt.lease)
				}
				s.setDown(false)
				k = s.connection()
				k.welcome("p1", true)
				k.ok(k.next("release"), `{"rev":12}`)
				k.leave(r)
			})
		})
	}
}

func TestLock_with_a_long_TTL_is_confirmed_after_a_third_of_the_grace(t *testing.T) {
	inBubble(t, func(t *testing.T, s *scripted, c *Client) {
		r, k := joinWithGrace(t, s, c, 15*time.Second)
		taking := async(func() (*Lock, error) { return r.Lock(t.Context(), "stage", TTL(time.Minute)) })
		m := k.next("acquire")
		time.Sleep(5001 * time.Millisecond)
		k.ok(m, `{"fence":20}`)
		if synctest.Wait(); !taking.pending() {
			t.Fatal("Lock returned before the grant was confirmed")
		}
		k.ok(k.next("renew"), `{}`)
		confirmed := time.Now()
		k.ok(k.next("renew"), `{}`)
		if got := time.Since(confirmed); got != 5*time.Second {
			t.Errorf("renewed after %v, want 5s", got)
		}
		k.leave(r)
	})
}

// Either the grant becomes a Lock that is lost at once, or the call fails. The servers keep it in both cases.
func TestRegression_AGrantJustBeforeACutIsReleasedAfterAShortGrace(t *testing.T) {
	for range 20 {
		inBubble(t, func(t *testing.T, s *scripted, c *Client) {
			r, k := joinWithGrace(t, s, c, time.Second/2)
			taking := async(func() (*Lock, error) { return r.TryLock(t.Context(), "stage") })
			k.ok(k.next("acquire"), `{"fence":11}`)
			s.setDown(true)
			k.drop()
			if l, err := taking.wait(); err == nil {
				<-l.Done()
			}
			s.setDown(false)
			k = s.connection()
			k.welcome("p1", true)
			k.ok(k.next("release"), `{"rev":12}`)
			k.leave(r)
		})
	}
}
