package client

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

func TestHTTP_needs_only_as_many_sequences_as_it_has_calls_in_flight(t *testing.T) {
	const writers, writes = 16, 10
	slow := func(w http.ResponseWriter, r *http.Request) {
		time.Sleep(10 * time.Millisecond)
		says(`{"rev":1}`)(w, r)
	}
	answers := slices.Repeat([]http.HandlerFunc{slow}, writers*writes)
	httpBubble(t, answers, func(t *testing.T, h *HTTP, asked *[]heard) {
		var running sync.WaitGroup
		for i := range writers {
			running.Go(func() {
				for n := range writes {
					if _, err := h.Put(t.Context(), fmt.Sprint("r", i, ".", n), fmt.Sprint("k", i), 1); err != nil {
						t.Error(err)
					}
					time.Sleep(time.Duration(i) * time.Millisecond)
				}
			})
		}
		running.Wait()

		keys, names := map[string]bool{}, map[string]bool{}
		for _, request := range *asked {
			name, _, _ := strings.CutLast(request.Key, "~")
			keys[request.Key], names[name] = true, true
		}
		if len(names) != writers || len(keys) != len(answers) {
			t.Errorf("got %d names and %d keys, want %d and %d", len(names), len(keys), writers, len(answers))
		}
	})
}

func TestHTTP_lends_a_sequence_last_that_got_no_memory(t *testing.T) {
	written := says(`{"rev":1}`)
	slowly := func(pause time.Duration, answer http.HandlerFunc) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			time.Sleep(pause)
			answer(w, r)
		}
	}
	full := slowly(200*time.Millisecond, func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusRequestEntityTooLarge)
		fmt.Fprint(w, `{"code":"limit_exceeded","retry":"never","details":{"limit":"request_memory"}}`)
	})
	httpBubble(t, []http.HandlerFunc{slowly(100*time.Millisecond, written), full, written}, func(t *testing.T, h *HTTP, asked *[]heard) {
		var running sync.WaitGroup
		for range 2 {
			running.Go(func() { _, _ = h.Put(t.Context(), "r", "k", 1) })
			time.Sleep(50 * time.Millisecond)
		}
		running.Wait()
		_, err := h.Put(t.Context(), "r", "k", 1)
		if want := strings.TrimSuffix((*asked)[0].Key, "1") + "2"; err != nil || (*asked)[2].Key != want {
			t.Errorf("got %v after %+v, want the key %s", err, *asked, want)
		}
	})
}
