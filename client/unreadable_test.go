package client

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
)

// garble sends an unreadable frame, at which the client hangs up.
func (k *script) garble() {
	k.send(`{"events":`)
	k.closed()
	k.drop()
}

func TestRoom_ends_at_an_unreadable_snapshot_although_the_revision_grows(t *testing.T) {
	inBubble(t, func(t *testing.T, s *scripted, c *Client) {
		r, k := s.join(c, JoinOptions{})
		watching(t, r, k, "")
		for i, resumes := range []bool{true, false, false, false} {
			k.garble()
			k = s.connection()
			m := k.next("hello")
			if (m.Resume.Rev != nil) != resumes {
				t.Fatalf("after %d unreadable frames: %s", i+1, m.body)
			}
			k.ok(m, fmt.Sprintf(`{"session":"s1","peer":"p1","node":"n1","rev":%d,"peer_resumed":true,"stream_resumed":%t,`+
				`"ping_ms":20000,"window":4}`, 20+i, resumes))
		}
		k.garble()
		if !errors.Is(r.Err(), ErrInternal) {
			t.Errorf("got %v", r.Err())
		}
	})
}

func TestRoom_resumes_after_unreadable_frames_at_different_revisions(t *testing.T) {
	inBubble(t, func(t *testing.T, s *scripted, c *Client) {
		r, k := s.join(c, JoinOptions{})
		watching(t, r, k, "")
		for i := range 2 * giveUpAfter {
			k.send(`{"rev":%d}`, 11+i)
			k.garble()
			k = s.connection()
			if m := k.welcome("p1", true); m.Resume.Rev == nil {
				t.Fatalf("got %s", m.body)
			}
		}
		k.leave(r)
	})
}

func snapshotEvent(rev int, entries string) string {
	const format = `{"snapshot":{"session":"s1","stores":{"default":[%s]}},"rev":%[1]d,"more":false}`
	return fmt.Sprintf("id: %d\ndata: "+format+"\n\n", rev, entries)
}

func TestStream_takes_a_snapshot_in_place_of_an_oversized_frame(t *testing.T) {
	var resumed []string
	oversized := "data: " + strings.Repeat(" ", maxFrame) + "{}\n\n"
	serve := func(w http.ResponseWriter, r *http.Request) {
		position := r.Header.Get("Last-Event-ID")
		resumed = append(resumed, position)
		if position == "" {
			events(snapshotEvent(20, ""), true)(w, r)
		} else {
			events(oversized, false)(w, r)
		}
	}
	httpBubble(t, []http.HandlerFunc{serve, serve, serve}, func(t *testing.T, h *HTTP, _ *[]heard) {
		s := h.WatchAfter("room", "9")
		defer s.Close()
		u, err := s.Next(t.Context())
		if err != nil || tell(u) != "20 reset=compacted snapshot" || !slices.Equal(resumed, []string{"9", "9", ""}) {
			t.Errorf("got %s, %v after the positions %q", tell(u), err, resumed)
		}
	})
}

func TestMirror_over_HTTP_ends_if_frames_stay_unreadable(t *testing.T) {
	garbled := slices.Repeat([]http.HandlerFunc{events("data: {\n\n", false)}, giveUpAfter)
	httpBubble(t, slices.Insert(garbled, 0, events(snapshotEvent(10, ""), false)), func(t *testing.T, h *HTTP, _ *[]heard) {
		m, err := h.Mirror(t.Context(), "room")
		if err != nil {
			t.Fatal(err)
		}
		<-m.Done()
		if !errors.Is(m.Err(), ErrInternal) {
			t.Errorf("got %v", m.Err())
		}
	})
}
