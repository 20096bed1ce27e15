package api

import (
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"conclave/api/internal/service"
	"conclave/api/internal/watch"
	"conclave/client/wire"
	"conclave/cluster"
	"conclave/fsm"
	"conclave/internal/memnet"
)

// sleeper is a watcher whose stream runs only when the test says so, as if its connection were stalled.
type sleeper struct {
	watch.Watcher
	*watch.Stream
	got frames
}

func (*sleeper) Wake([]watch.RoomChange) {}

// sleeper starts a stream of ada that watches everything.
func (c club) sleeper(observes bool, options watch.Options) *sleeper {
	c.t.Helper()
	id, err := c.keys.Verify(c.t.Context(), c.keys.of("ada", "user"))
	if err != nil {
		c.t.Fatal(err)
	}
	by, s := service.CallerWith(id, netip.Addr{}), new(sleeper)
	var joined *fsm.Result
	if !observes {
		joined, _ = c.store.Do(c.t.Context(), &fsm.Command{Kind: fsm.CommandJoin, Room: "r", Caller: by, Join: &fsm.Join{Key: "k", TTL: 600_000}})
		by = fsm.Caller{Kind: fsm.CallerPeer, Peer: joined.Peer, User: "ada"}
	}
	s.Stream = c.hub.NewStream("r", &s.got, new(watch.Inbox), c.limits.RemoteOf(new(http.Request)), by)
	if joined != nil {
		s.Pinned, s.Session, s.Self = true, joined.Session, joined.Peer
	}
	s.SetOptions(options, s)
	c.t.Cleanup(s.Close)
	fs, _ := parseFilters(c.t.(*testing.T), `[{}]`)
	if err := s.Add(fs, 1, func(*fsm.View, *fsm.Session) error { return nil }); err != nil {
		c.t.Fatal(err)
	}
	return s
}

// All of each history happens while the stream sleeps. It must never be sent the secret, which is gone in the end.
func TestG13_ALaggingWatcherGetsNothingOfTheTimeOutside(t *testing.T) {
	const (
		open     = `{"roles":{"user":{"all":true},"host":{"all":true}}}`
		otherKey = `{"roles":{"user":{"member":"other/$user","all":true},"host":{"all":true}}}`
	)
	steps := map[string]func(club){
		"before": func(c club) { c.put("before", "1") },
		"secret": func(c club) {
			c.put("secret", "1")
			c.backend("POST", "/messages", `{"topic":"news","data":"secret"}`)
			c.backend("DELETE", "/stores/default/keys/secret", "")
		},
		"after":  func(c club) { c.put("after", "1") },
		"remove": func(c club) { c.remove("ada") },
		"add":    func(c club) { c.add("ada") },
		"rewrite": func(c club) {
			c.backend("POST", "/txn", `{"then":[{"do":"delete","prefix":"member/"},{"do":"put","key":"member/ada","value":1}]}`)
		},
		"flood": func(c club) {
			for range 40 {
				c.put("large", `"`+strings.Repeat("v", 50_000)+`"`)
			}
		},
		"timers":  func(c club) { c.store.advance(0) },
		"end":     func(c club) { c.backend("DELETE", "", "") },
		"reopen":  func(c club) { c.open() },
		"ban":     func(c club) { c.backend("PUT", "/barred/ada", "") },
		"revoke":  func(c club) { c.do("POST", "/v1/policy/revoke", `{"user":"ada"}`, c.keys.operator()...).want(200) },
		"public":  func(c club) { c.setPolicy(c.keys, open) },
		"private": func(c club) { c.setPolicy(c.keys, privatePolicy) },
		"other":   func(c club) { c.setPolicy(c.keys, otherKey) },
	}
	const removed, goesOn = wire.CloseRemoved, 0
	for _, tc := range []struct {
		first, history string
		peer, observer int    // the close codes
		sees           string // as events or in a snapshot, unless the stream ends with an error
	}{
		{"", "before remove secret", removed, removed, ""},
		{"", "before remove secret timers secret", removed, removed, ""},
		{"", "before remove secret end", removed, removed, ""},
		{"", "before remove secret timers end reopen secret", removed, removed, ""},
		{"", "before remove secret add after", removed, goesOn, "after"},
		{"", "before remove secret add timers after", removed, goesOn, "after"},
		{"", "before remove secret add remove secret", removed, removed, ""},
		{"", "before remove secret add end", removed, removed, ""},
		{"", "remove flood secret add after", removed, goesOn, "after"},
		{"", "before rewrite after", goesOn, goesOn, "after"},
		{"", "before end", goesOn, removed, ""},
		{"", "before end reopen secret", goesOn, removed, ""},
		{"", "before end reopen secret add after", goesOn, goesOn, ""},
		{"", "before remove secret public after", removed, goesOn, "after"},
		{"", "before other secret private after", goesOn, goesOn, "after"},
		{"", "before other secret", removed, removed, ""},
		{"public remove", "before private secret", removed, removed, ""},
		{"public remove", "before private secret add after", goesOn, goesOn, "after"},
		{"public remove", "before private secret end", goesOn, removed, ""},
		{"public remove", "before private secret add remove secret end", goesOn, removed, ""},
		{"public", "before private after", goesOn, goesOn, "after"},
		{"public", "ban secret timers", goesOn, removed, ""},
		{"public", "before ban secret end", goesOn, goesOn, ""},
		{"public", "revoke secret end", wire.CloseUnauthenticated, wire.CloseUnauthenticated, ""},
	} {
		memnet.Run(t, tc.first+": "+tc.history, func(t *testing.T) {
			c := newClub(t, "ada")
			for step := range strings.FieldsSeq(tc.first) {
				steps[step](c)
			}
			var sleepers []*sleeper
			for _, options := range []watch.Options{{}, {PeerCount: true}, {Interval: time.Second}} {
				sleepers = append(sleepers, c.sleeper(false, options), c.sleeper(true, options))
			}
			for step := range strings.FieldsSeq(tc.history) {
				steps[step](c)
			}
			for i, s := range sleepers {
				_, _, err := s.Follow()
				_, _, _ = s.Follow() // a socket that closes does that
				code, want := 0, []int{tc.peer, tc.observer}[i%2]
				if lost, ok := errors.AsType[*watch.AccessLost](err); ok {
					code = lost.Code
				}
				got := strings.Join(s.got, "\n")
				misses := strings.HasPrefix(tc.history, "before") && !strings.Contains(got, "before") || err == nil && !strings.Contains(got, tc.sees)
				if code != want || misses || strings.Contains(got, "secret") {
					t.Errorf("stream %d ends with %d (%v), want %d, after\n%.1500s", i, code, err, want, got)
				}
			}
		})
	}
}

func TestG13_NoEphemeralMessageReachesAFormerMember(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		c := newClub(t, "ada")
		s := c.sleeper(true, watch.Options{})
		send := func(v *fsm.View, sentAt uint64, word string) {
			session := v.Session("r")
			m := &fsm.Message{Topic: "news", Data: fmt.Appendf(nil, "%q", word)}
			if _, err := s.SendEphemeral([]*cluster.Ephemeral{cluster.NewEphemeral("r", session.ID, sentAt, fsm.By{}, m)}, v, session); err != nil {
				t.Fatal(err)
			}
		}
		old, _, _ := s.Follow()
		c.remove("ada")
		outside := c.store.View().Rev()
		send(old, old.Rev(), "secret") // the stream was blocked between its events and this message
		c.add("ada")
		now, _, _ := s.Follow()
		send(now, outside, "secret") // it has waited in the inbox
		send(now, now.Rev(), "welcome")
		if got := strings.Join(s.got, "\n"); strings.Contains(got, "secret") || !strings.Contains(got, "welcome") {
			t.Errorf("got %s", got)
		}
	})
}
