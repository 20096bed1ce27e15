package rooms

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"
)

// busyStream always has more to send, until it has taken its steps.
type busyStream struct{ steps int }

func (s *busyStream) Bookmark() error { return nil }

func (s *busyStream) Step() (more bool, _ error) {
	s.steps--
	if s.steps < 0 {
		return false, errors.New("the stream is over")
	}
	return true, nil
}

func TestPrefixEventStream_RestsForAsLongAsItsWorkIsThrottled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := httptest.NewRecorder()
		e := &prefixEventStream{eventStream: &eventStream{
			w: w, ctl: http.NewResponseController(w), wakeups: make(chan struct{}, 1),
		}}
		e.Wake(nil)
		began := time.Now()
		e.follow(t.Context(), &busyStream{steps: 3}, func(time.Duration) time.Duration { return time.Second })
		if took := time.Since(began); took != 3*time.Second {
			t.Errorf("three steps took %v, want a rest of a second after each", took)
		}
	})
}
