package client

import (
	"bytes"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"conclave/client/wire"
)

func TestLock_is_confirmed_in_a_group_and_never_late(t *testing.T) {
	inBubble(t, func(t *testing.T, s *scripted, c *Client) {
		const locks, period = 200, 5 * time.Second
		r, k := s.join(c, JoinOptions{})
		go func() {
			for i := range locks {
				if _, err := r.TryLock(t.Context(), fmt.Sprint(i)); err != nil {
					t.Error(err)
				}
				time.Sleep(23 * time.Millisecond)
			}
		}()
		last, together := map[string]time.Duration{}, map[time.Duration]int{}
		for begun := time.Now(); time.Since(begun) < 3*period; {
			m := k.nextOfAny("validate")
			now := time.Since(begun)
			if k.answersLossWatch(m, "") {
				continue
			}
			if m.Do == "validate" && now-last[m.Key] > period {
				t.Errorf("lock %s was confirmed after %v", m.Key, now-last[m.Key])
			}
			if now/period == 2 {
				together[now%period]++
			}
			last[m.Key] = now
			k.ok(m, `{"fence":11,"valid":true}`)
		}
		if got, want := fmt.Sprint(together), "map[0s:64 1.25s:64 2.5s:64 3.75s:8]"; got != want {
			t.Errorf("the confirmations of a period are %s, want %s", got, want)
		}
		k.leave(r)
	})
}

func TestRoom_warns_once_when_it_is_throttled_for_seconds(t *testing.T) {
	inBubble(t, func(t *testing.T, s *scripted, c *Client) {
		var log bytes.Buffer
		c.cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
		r, k := s.join(c, JoinOptions{})
		for _, step := range []struct{ refusals, warnings int }{{2, 0}, {2, 0}, {20, 1}, {20, 1}} {
			writing := async(func() (*Written, error) { return r.Put(t.Context(), "k", 1) })
			for range step.refusals {
				k.refuse(k.next("put"), wire.Errorf(wire.RateLimited, "no").With("limit", "writes_per_s").With("retry_after_ms", 500))
			}
			k.ok(k.next("put"), `{"version":1,"rev":11}`)
			_, err := writing.wait()
			if err != nil || strings.Count(log.String(), "limit=writes_per_s") != step.warnings {
				t.Fatalf("%+v: got %v, and the log %q", step, err, &log)
			}
			time.Sleep(5 * time.Second)
		}
		k.leave(r)
	})
}

func TestWatch_resets_only_if_its_backlog_exceeds_a_snapshot(t *testing.T) {
	value := `"` + strings.Repeat("v", 60_000) + `"`
	var entries []string
	for i := range 40 {
		entries = append(entries, entry(1, fmt.Sprint(i), value))
	}
	inBubble(t, func(t *testing.T, s *scripted, c *Client) {
		r, k := s.join(c, JoinOptions{})
		w := watching(t, r, k, strings.Join(entries, ","))
		story(t, w, 1)
		for i := range uint64(41) {
			k.silent(time.Millisecond)
			k.send(`{"events":[%s],"rev":%d}`, put(11+i, "0", value), 11+i)
		}
		k.next("unwatch")
		k.leave(r)
	})
}

func TestMirror_over_HTTP_follows_a_transaction_of_120000_deletes(t *testing.T) {
	deletes := make([]string, 120_000)
	for i := range deletes {
		deletes[i] = fmt.Sprintf(`{"type":"delete","store":"default","key":"%0100d","rev":11}`, i)
	}
	stream := snapshotEvent(10, entry(1, fmt.Sprintf("%0100d", 7), "1")) +
		`data: {"events":[` + strings.Join(deletes, ",") + `],"rev":11}` + "\n\n"
	httpBubble(t, []http.HandlerFunc{events(stream, true)}, func(t *testing.T, h *HTTP, _ *[]heard) {
		m, err := h.Mirror(t.Context(), "room")
		if err != nil {
			t.Fatal(err)
		}
		defer m.Close()
		synctest.Wait()
		if m.Rev() != 11 || len(m.Entries("")) > 0 {
			t.Errorf("the copy is at revision %d, with %v", m.Rev(), m.Entries(""))
		}
	})
}
