package webhook

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"conclave/fsm"
)

func TestDeliver_ResultsThatAlwaysFailDelayNoOtherRoom(t *testing.T) {
	for _, failure := range []int{http.StatusInternalServerError, 0} { // 0 hangs
		for _, rooms := range []int{8, 15, 40} {
			run(t, func(w *world) {
				w.answerWith(func(r request) int {
					if strings.HasPrefix(r.text, "r") {
						return failure
					}
					return http.StatusOK
				})
				w.change("h", fsm.WebhookSet)
				w.sessions(many(rooms)...)
				if rooms > atOnce { // so many first attempts in a row look like a receiver that is down
					w.pass(time.Hour)
				}
				for i := range 20 {
					w.pass(7 * time.Second)
					if w.sessions("a"); !slices.Equal(w.taken("h"), slices.Repeat(startedAndEnded, i+1)) {
						t.Fatalf("beside %d rooms with the status %d, only %d are delivered", rooms, failure, len(w.taken("h")))
					}
				}
			})
		}
	}
}

func TestRegression_UntriedResultsThatAlwaysFailDoNotStarveNewerOnes(t *testing.T) {
	for _, quiet := range []time.Duration{0, 5 * time.Minute} {
		run(t, func(w *world) {
			w.answerWith(func(r request) int {
				if strings.HasPrefix(r.text, "r") {
					return http.StatusInternalServerError
				}
				return http.StatusOK
			})
			w.change("h", fsm.WebhookSet)
			w.sessions(many(78)...)
			w.pass(quiet)
			w.sessions("a", "b", "c", "d", "e", "f")
			w.pass(min(quiet, longestSilent) + 10*time.Second)
			if got := w.taken("h"); len(got) != 12 {
				t.Errorf("after %v of failures, only these are delivered: %q", quiet, got)
			}
		})
	}
}

func TestRetryAfter(t *testing.T) {
	now := time.Date(2026, 7, 1, 12, 0, 0, 0, time.UTC)
	for _, test := range []struct {
		text, date string
		want       time.Duration
	}{
		{"90", "", 90 * time.Second},
		{"Wed, 01 Jul 2026 12:02:00 GMT", "", 2 * time.Minute},
		{"Wednesday, 01-Jul-26 12:02:00 GMT", "", 2 * time.Minute},
		{"Wed, 01 Jul 2026 09:02:00 GMT", "Wed, 01 Jul 2026 09:00:00 GMT", 2 * time.Minute},
		{"Wed, 01 Jul 2026 11:00:00 GMT", "", 0},
		{"soon", "", 0},
		{"", "", 0},
	} {
		if got := retryAfter(http.Header{"Retry-After": {test.text}, "Date": {test.date}}, now); got != test.want {
			t.Errorf("%+v: got %v", test, got)
		}
	}
}

func TestSender_SaysHowToTrustAPrivateCA(t *testing.T) {
	h := httptest.NewTLSServer(http.NotFoundHandler())
	defer h.Close()
	s := &Sender{Secret: func(string) ([]byte, error) { return []byte("secret"), nil }, Transport: NewTransport()}
	a := s.Send(t.Context(), &fsm.WebhookSettings{URL: h.URL}, Message{})
	if !strings.Contains(a.Error, "SSL_CERT_FILE") || len(a.Error) > maxErrorBytes {
		t.Errorf("got %+v", a)
	}
}
