package integration

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"conclave/client"
	"conclave/internal/memnet"
)

func TestRoom_follows_a_poll_with_stream_options_across_broken_connections(t *testing.T) {
	memnet.Bubble(t, testRoom_follows_a_poll_with_stream_options_across_broken_connections)
}

func testRoom_follows_a_poll_with_stream_options_across_broken_connections(t *testing.T) {
	s, ctx := startServers(t), patience(t)
	check := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	c := s.Dial(0)
	options := client.StreamOptions{Deltas: true, Interval: 10 * time.Millisecond, PeerCount: true, OwnLocks: true}
	ada, err := c.Join(ctx, "r", client.JoinOptions{Stream: options})
	check(nil, err)
	mirror, err1 := ada.Mirror(ctx, client.Keys("poll", "absent"))
	tally, err2 := ada.Tally(ctx, "vote/")
	check(nil, errors.Join(err1, err2))

	bob := s.join("r", 1)
	if n, err := ada.NextPeerCount(ctx, 1); n != 2 || err != nil {
		t.Errorf("got %d peers and %v, want 2", n, err)
	}
	check(bob.Put(ctx, "poll", map[string]any{"question": strings.Repeat("?", 300)}))
	for n := 1; n <= 12; n++ {
		if n%5 == 0 {
			s.Port(0).Reset()
		}
		check(bob.Put(ctx, fmt.Sprint("vote/", n), "soup"))
		written, err := bob.Update(ctx, "poll", map[string]int{fmt.Sprint(100 - n): n})
		check(nil, err)
		check(nil, mirror.Until(ctx, func() bool { return mirror.Rev() >= written.Rev }))
		if got, err := mirror.Lookup("poll"); err != nil || string(got.Value) != string(written.Value) {
			t.Fatalf("the mirror has %s and %v, want %s", got.Value, err, written.Value)
		}
	}
	for result := (client.TallyResult{}); !maps.Equal(result.Counts, map[string]int{"soup": 12}); {
		result, err = tally.Next(ctx)
		check(nil, err)
	}

	tally.Close()
	_, closed := tally.Next(ctx)
	_, absent := mirror.Lookup("absent")
	_, unwatched := mirror.Lookup("vote/1")
	_, notAskedFor := bob.PeerCount(ctx)
	_, pattern := bob.Tally(ctx, "vote/*")
	for _, pair := range [][2]error{
		{closed, client.ErrClosed},
		{absent, client.ErrNotFound},
		{unwatched, client.ErrNotMirrored},
		{notAskedFor, client.ErrBadRequest},
		{pattern, client.ErrBadRequest},
	} {
		if !errors.Is(pair[0], pair[1]) {
			t.Errorf("got %v, want %v", pair[0], pair[1])
		}
	}
}
