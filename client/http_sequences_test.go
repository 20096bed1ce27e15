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

func TestHTTP_a_room_sees_only_as_many_sequences_as_it_has_concurrent_writes(t *testing.T) {
	const rooms, writers, writes = 8, 2, 10
	slow := func(w http.ResponseWriter, r *http.Request) {
		time.Sleep(10 * time.Millisecond)
		says(`{"rev":1}`)(w, r)
	}
	answers := slices.Repeat([]http.HandlerFunc{slow}, rooms*writers*writes)
	httpBubble(t, answers, func(t *testing.T, h *HTTP, asked *[]heard) {
		var running sync.WaitGroup
		for i := range rooms * writers {
			running.Go(func() {
				for range writes {
					if _, err := h.Put(t.Context(), fmt.Sprint("r", i%rooms), fmt.Sprint("k", i), 1); err != nil {
						t.Error(err)
					}
					time.Sleep(time.Duration(i) * time.Millisecond)
				}
			})
		}
		running.Wait()

		keys, names := map[string]bool{}, map[string]bool{}
		for _, request := range *asked {
			name, _, _ := strings.Cut(request.Key, ".")
			keys[request.Key], names[name] = true, true
		}
		if len(names) != writers || len(keys) != len(answers) {
			t.Errorf("got %d names and %d keys, want %d and %d", len(names), len(keys), writers, len(answers))
		}
		if n := len(h.sequences.rooms); n != 0 {
			t.Errorf("%d rooms without a running write are still tracked", n)
		}
	})
}

func TestSequences_are_not_shared_by_running_writes_to_one_room(t *testing.T) {
	var p sequences
	first, giveBack := p.take(roomPath("a/b", "locks", "default", "k"))
	second, _ := p.take(roomPath("a/b"))
	elsewhere, _ := p.take(roomPath("a", "b"))
	giveBack()
	third, _ := p.take(roomPath("a/b", "txn"))
	if second == first || elsewhere != first || third != first {
		t.Errorf("got %p %p %p %p, want only the second to differ", first, second, elsewhere, third)
	}
}
