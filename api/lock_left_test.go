package api

import (
	"context"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"conclave/fsm"
	"conclave/internal/memnet"
	"conclave/lock"
)

// leavingClient is a node whose client goes while it asks the leader about a lease, or while a command waits.
type leavingClient struct {
	*testStore
	leave func()
	early bool
	t     *testing.T
}

func (n leavingClient) TimeLeft(ctx context.Context, refs []fsm.LeaseRef) map[fsm.LeaseRef]time.Duration {
	n.leave()
	return n.testStore.TimeLeft(ctx, refs)
}

func (n leavingClient) Do(ctx context.Context, c *fsm.Command) (*fsm.Result, error) {
	if n.early {
		n.leave()
	}
	if ctx.Err() != nil {
		n.t.Error("nobody waits for the acquire, so its undoing can overtake it")
	}
	return n.testStore.Do(ctx, c)
}

// A client that left while the node asked the leader for the time left kept the lock for its whole TTL.
func TestRegression_AClientThatGoesBeforeTheAnswerKeepsNoLock(t *testing.T) {
	memnet.Bubble(t, testRegression_AClientThatGoesBeforeTheAnswerKeepsNoLock)
}

func testRegression_AClientThatGoesBeforeTheAnswerKeepsNoLock(t *testing.T) {
	for _, early := range []bool{true, false} {
		ctx, leave := context.WithCancel(t.Context())
		defer leave()
		s := &testServer{t: t, store: newTestStore(t)}
		s.Server = New(forTest(t, Config{}), leavingClient{s.store, leave, early, t})
		s.http = startHTTP(t, s.Server)
		defer s.http.Close()
		defer s.Close(t.Context())
		s.open("r")
		fence := s.do("POST", locks+"stage", `{"owner":"a","ttl_ms":60000}`).want(200).number("fence")
		answered := make(chan struct{})
		go func() {
			defer close(answered)
			body := strings.NewReader(`{"owner":"b","ttl_ms":3600000,"wait_ms":60000}`)
			s.Handler().ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, "POST", locks+"stage", body))
		}()
		if !early {
			waitFor(t, "the place in line", func() bool { return s.queued("stage") == 1 })
		}
		s.do("DELETE", fmt.Sprintf("%sstage?fence=%d&owner=a", locks, fence), "").want(200)
		<-answered
		waitFor(t, "a free lock", func() bool { return s.holder("stage") == lock.Owner{} && s.queued("stage") == 0 })
	}
}
