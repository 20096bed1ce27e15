package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"path"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"conclave/client/wire"
)

// refusesBatch lets a scripted server act as a node of 0.15.0, so that it sees each call as a request.
func refusesBatch(w http.ResponseWriter, r *http.Request) bool {
	if r.URL.Path == "/v1/batch" {
		http.NotFound(w, r)
	}
	return r.URL.Path == "/v1/batch"
}

// batching is an HTTP whose servers take batches.
type batching struct {
	*HTTP
	part  func(w http.ResponseWriter, r *http.Request, inBatch bool)
	whole http.HandlerFunc // if it is set, it responds to each batch, after its parts have run

	mu       sync.Mutex
	received [][]wire.BatchRequest
}

func batchBubble(t *testing.T, test func(t *testing.T, b *batching)) {
	t.Helper()
	// With one processor, all calls that are ready run when the first one yields.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, func(t *testing.T) {
		b := &batching{part: func(w http.ResponseWriter, r *http.Request, _ bool) { written(w, r) }}
		s := &scripted{t: t, conns: make(chan net.Conn), server: &http.Server{Handler: b}}
		go func() { _ = s.server.Serve(s) }()
		defer s.server.Close()
		var err error
		if b.HTTP, err = NewHTTP(s.patient()); err != nil {
			t.Fatal(err)
		}
		defer b.Close()
		test(t, b)
	})
}

func (b *batching) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/livez" {
		return
	}
	if r.URL.Path != "/v1/batch" {
		b.part(w, r, false)
		return
	}
	var batch wire.Batch
	if err := json.NewDecoder(r.Body).Decode(&batch); err != nil {
		panic(err)
	}
	b.mu.Lock()
	b.received = append(b.received, batch.Requests)
	b.mu.Unlock()
	var all wire.BatchResponses
	for _, part := range batch.Requests {
		request := httptest.NewRequestWithContext(r.Context(), part.Method, part.Path, strings.NewReader(string(part.Body)))
		for name, value := range part.Headers {
			request.Header.Set(name, value)
		}
		response := httptest.NewRecorder()
		b.part(response, request, true)
		all.Responses = append(all.Responses, wire.BatchResponse{Status: response.Code, Body: response.Body.Bytes()})
	}
	if b.whole != nil {
		b.whole(w, r)
		return
	}
	_ = json.NewEncoder(w).Encode(all)
}

// batches returns those that have arrived, of which there must be one.
func (b *batching) batches(t *testing.T) [][]wire.BatchRequest {
	t.Helper()
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.received) == 0 {
		t.Fatal("no calls have shared a batch")
	}
	return b.received
}

func atOnce(n int, call func(i int)) {
	var calls sync.WaitGroup
	for i := range n {
		calls.Go(func() { call(i) })
	}
	calls.Wait()
}

func (b *batching) putAll(t *testing.T, n int) {
	t.Helper()
	atOnce(n, func(i int) {
		if _, err := b.Put(t.Context(), "room", fmt.Sprint(i), i); err != nil {
			t.Error(err)
		}
	})
}

func TestHTTP_sends_a_lone_call_alone(t *testing.T) {
	batchBubble(t, func(t *testing.T, b *batching) {
		for range 10 {
			b.putAll(t, 1)
		}
		if len(b.received) != 0 {
			t.Errorf("got batches: %v", b.received)
		}
	})
}

func TestHTTP_gives_each_part_its_own_outcome(t *testing.T) {
	batchBubble(t, func(t *testing.T, b *batching) {
		b.part = func(w http.ResponseWriter, r *http.Request, inBatch bool) {
			switch key := path.Base(r.URL.Path); {
			case strings.HasSuffix(key, "1"):
				refuses(wire.Errorf(wire.Forbidden, "no"))(w, r)
			case strings.HasSuffix(key, "2") && inBatch:
				w.WriteHeader(http.StatusRequestEntityTooLarge)
				fmt.Fprint(w, `{"code":"limit_exceeded","retry":"never","details":{"limit":"batch_bytes"}}`)
			default:
				fmt.Fprintf(w, `{"version":1,"rev":%s}`, key)
			}
		}
		atOnce(40, func(i int) {
			var value any = i
			if i%10 == 3 {
				value = json.RawMessage(`1},{"method":"DELETE"`)
			}
			got, err := b.Put(t.Context(), "room", fmt.Sprint(100+i), value)
			switch i % 10 {
			case 1:
				if !errors.Is(err, ErrForbidden) {
					t.Errorf("the refused put %d: %v", i, err)
				}
			case 3:
				if err == nil || MayHaveApplied(err) {
					t.Errorf("the put %d of invalid JSON: %v", i, err)
				}
			default:
				if err != nil || got.Rev != uint64(100+i) {
					t.Errorf("put %d: %+v, %v", i, got, err)
				}
			}
		})
		b.batches(t)
	})
}

func TestHTTP_batches_only_small_calls_of_one_kind(t *testing.T) {
	batchBubble(t, func(t *testing.T, b *batching) {
		b.part = func(w http.ResponseWriter, r *http.Request, _ bool) {
			refuses(wire.Errorf(wire.Forbidden, "no"))(w, r)
		}
		atOnce(80, func(i int) {
			switch i % 4 {
			case 0:
				_, _ = b.Put(t.Context(), "room", "write", 1)
			case 1:
				_, _ = b.Put(t.Context(), "room", "large", strings.Repeat("x", maxPartBytes))
			case 2:
				_, _ = b.Get(t.Context(), "room", "read")
			case 3:
				_, _ = b.Get(t.Context(), "room", "stale", Stale())
			}
		})
		kinds := map[string]bool{}
		for _, batch := range b.batches(t) {
			kinds[batch[0].Path] = true
			for _, part := range batch {
				if part.Path != batch[0].Path || strings.HasSuffix(part.Path, "large") {
					t.Errorf("%s is in a batch with %s", part.Path, batch[0].Path)
				}
			}
		}
		if len(kinds) != 3 {
			t.Errorf("got batches of %v, want writes, reads and stale reads", kinds)
		}
	})
}

func TestG9_HTTP_repeats_each_part_of_a_lost_batch_with_its_key(t *testing.T) {
	for name, loss := range map[string]http.HandlerFunc{"break": breaks, "502": badGateway, "page": says("<html>")} {
		t.Run(name, func(t *testing.T) {
			batchBubble(t, func(t *testing.T, b *batching) {
				var keys sync.Map
				b.whole = loss
				b.part = func(w http.ResponseWriter, r *http.Request, _ bool) {
					body, _ := io.ReadAll(r.Body)
					key := r.Header.Get("Idempotency-Key")
					if first, _ := keys.LoadOrStore(string(body), key); first != key || key == "" {
						t.Errorf("put %s has the keys %q and %q", body, first, key)
					}
					written(w, r)
				}
				b.putAll(t, 20)
				b.batches(t)
			})
		})
	}
}

func TestHTTP_cancels_one_part_of_a_batch(t *testing.T) {
	batchBubble(t, func(t *testing.T, b *batching) {
		proceed := make(chan struct{})
		b.part = func(w http.ResponseWriter, r *http.Request, _ bool) {
			<-proceed
			written(w, r)
		}
		time.AfterFunc(2*time.Second, func() { close(proceed) })
		began := time.Now()
		atOnce(20, func(i int) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			if i%2 == 0 {
				time.AfterFunc(time.Second, cancel)
			}
			_, err := b.Put(ctx, "room", "key", i)
			if took := time.Since(began); i%2 == 0 && (took != time.Second || !MayHaveApplied(err)) {
				t.Errorf("the cancelled put %d took %v: %v", i, took, err)
			}
			if i%2 == 1 && err != nil {
				t.Errorf("put %d: %v", i, err)
			}
		})
		b.batches(t)
	})
}

func TestHTTP_sends_calls_singly_after_a_refused_batch(t *testing.T) {
	for name, c := range map[string]struct {
		refusal http.HandlerFunc
		pauses  bool
	}{
		"404":         {http.NotFound, true},
		"proxy's 401": {func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) }, true},
		"node's 401":  {refuses(wire.Errorf(wire.Unauthenticated, "expired")), false},
		"batch_bytes": {func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, `{"code":"limit_exceeded","retry":"never","details":{"limit":"batch_bytes"}}`,
				http.StatusRequestEntityTooLarge)
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			batchBubble(t, func(t *testing.T, b *batching) {
				b.whole = c.refusal
				b.HTTP.batches.calls.Add(1) // otherwise each put might end before the next one begins
				triesBatch := func() bool {
					before := len(b.received)
					b.putAll(t, 20)
					return len(b.batches(t)) > before
				}
				for _, pause := range []time.Duration{firstBatchPause, 4 * firstBatchPause} {
					if !triesBatch() {
						t.Errorf("there is no batch before the pause of %v", pause)
					}
					time.Sleep(pause - time.Nanosecond)
					if triesBatch() == c.pauses {
						t.Errorf("want a pause of %v: %v", pause, c.pauses)
					}
					time.Sleep(time.Nanosecond)
				}
			})
		})
	}
}
