package node

import (
	"net/http"
	"slices"
	"strconv"
	"time"
)

// The pause before a batch of spans is sent again doubles from the first to the last.
const (
	firstTracePause = 250 * time.Millisecond
	lastTracePause  = 2 * time.Second
)

// busyStatuses are those after which OTLP wants a request to be sent again.
var busyStatuses = []int{
	http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout,
}

// deliver sends a request, and again while the receiver is busy or cannot be reached. The request's context, which the
// SDK limits, bounds the wait that a receiver may ask for.
func (e *traceExporter) deliver(req *http.Request) (*http.Response, error) {
	for pause := firstTracePause; ; pause *= 2 {
		attempt := req.Clone(req.Context())
		attempt.Body, _ = req.GetBody() // of bytes in memory: cannot fail
		answer, err := e.client.Do(attempt)
		if pause > lastTracePause || err == nil && !slices.Contains(busyStatuses, answer.StatusCode) {
			return answer, err
		}
		wait := pause
		if err == nil {
			answer.Body.Close()
			seconds, _ := strconv.Atoi(answer.Header.Get("Retry-After"))
			wait = max(wait, time.Duration(seconds)*time.Second)
		}
		select {
		case <-req.Context().Done():
			return nil, req.Context().Err()
		case <-time.After(wait):
		}
	}
}
