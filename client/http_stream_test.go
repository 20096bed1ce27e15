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
