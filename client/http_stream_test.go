package client

import (
	"net/http"
	"strings"
	"testing"

	"conclave/client/wire"
)

func TestStream_names_the_content_type_of_a_page_that_is_no_stream(t *testing.T) {
	httpBubble(t, []http.HandlerFunc{says("<!doctype html><p>app")}, func(t *testing.T, h *HTTP, _ *[]heard) {
		if _, err := h.Watch("room").Next(t.Context()); err == nil || !strings.Contains(err.Error(), "text/html") {
			t.Errorf("got %v", err)
		}
	})
}

func TestHTTP_AllEntries_does_not_fall_back_to_a_stream_for_an_older_server(t *testing.T) {
	page := says(`{"store":"default","rev":1,"entries":[],"next":"a"}`)
	unknown := func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, `{"code":"`+string(wire.BadRequest)+`","retry":"never","details":{"field":"all"}}`,
			http.StatusBadRequest)
	}
	httpBubble(t, []http.HandlerFunc{page, unknown}, func(t *testing.T, h *HTTP, asked *[]heard) {
		_, err := collect(h.AllEntries(t.Context(), "room"))
		if err == nil || !strings.Contains(err.Error(), "0.17.0") || len(*asked) != 2 {
			t.Errorf("got %v after %+v", err, *asked)
		}
	})
}
