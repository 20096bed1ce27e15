package client

import (
	"net/http"
	"strings"
	"testing"
)

func TestStream_names_the_content_type_of_a_page_that_is_no_stream(t *testing.T) {
	httpBubble(t, []http.HandlerFunc{says("<!doctype html><p>app")}, func(t *testing.T, h *HTTP, _ *[]heard) {
		if _, err := h.Watch("room").Next(t.Context()); err == nil || !strings.Contains(err.Error(), "text/html") {
			t.Errorf("got %v", err)
		}
	})
}

func TestHTTP_WatchRooms_yields_each_gap(t *testing.T) {
	stream := func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/event-stream")
		for _, frame := range []string{
			`{"live":{},"more":false,"missed":true}`,
			`{"room":"a/1","reset":"compacted"}`,
			`{"room":"a/1","snapshot":{"session":null},"rev":5,"more":false}`,
			`{"synced":true,"rev":5}`,
		} {
			says("id: 1\ndata: "+frame+"\n\n")(w, nil)
		}
	}
	httpBubble(t, []http.HandlerFunc{stream}, func(t *testing.T, h *HTTP, _ *[]heard) {
		gaps := 0
		for u, err := range h.WatchRooms(t.Context(), "a/") {
			if err != nil || !u.Missed {
				break
			}
			gaps++
		}
		if gaps != 2 {
			t.Errorf("got %d gaps, want 2", gaps)
		}
	})
}
