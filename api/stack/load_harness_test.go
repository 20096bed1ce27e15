package stack

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"conclave/client/wire"
)

// The writers here bypass the client library. They keep to their schedule whatever the nodes respond, and they see each
// refusal.

// writer sends one put, and calls done with its error or nil.
type writer func(done func(*wire.Error))

// newWriter makes the writer of a room through a node. The token may be "".
type newWriter func(s *Stack, node int, room, token string) writer

// unique numbers clients and values.
var unique atomic.Int64

var transports = map[string]newWriter{"sockets": socketWriter, "HTTP": httpWriter}

func socketWriter(s *Stack, node int, room, token string) writer {
	dialer := websocket.Dialer{NetDialContext: s.Clients.DialContext, ReadBufferSize: 512, WriteBufferSize: 512}
	socket, resp, err := dialer.Dial("ws://"+Addr(node)+"/v1/rooms/"+room+"/socket", nil)
	if err != nil {
		s.t.Fatal(err)
	}
	resp.Body.Close()
	s.t.Cleanup(func() { socket.Close() })

	var mu sync.Mutex
	lastID, waiting := 0, map[int]func(*wire.Error){}
	send := func(fields string, done func(*wire.Error)) {
		mu.Lock()
		lastID++
		id := lastID
		waiting[id] = done
		mu.Unlock()
		if err := socket.WriteMessage(websocket.TextMessage, fmt.Appendf(nil, `{"id":%d,%s}`, id, fields)); err != nil {
			s.t.Fatalf("write to %s: %v", room, err)
		}
	}
	go func() {
		for {
			var frame struct {
				ID    int
				Error *wire.Error
			}
			if socket.ReadJSON(&frame) != nil {
				return
			}
			mu.Lock()
			done := waiting[frame.ID]
			delete(waiting, frame.ID)
			mu.Unlock()
			if done != nil {
				done(frame.Error)
			}
		}
	}()
	hello := fmt.Sprintf(`"do":"hello","v":%d,"client":"%032x"`, wire.Version, unique.Add(1))
	if token != "" {
		hello += fmt.Sprintf(`,"token":%q`, token)
	}
	joined := make(chan *wire.Error)
	send(hello, func(e *wire.Error) { joined <- e })
	if e := <-joined; e != nil {
		s.t.Fatalf("join %s: %v", room, e)
	}
	return func(done func(*wire.Error)) {
		send(fmt.Sprintf(`"do":"put","key":"k","value":%d`, unique.Add(1)), done)
	}
}

func httpWriter(s *Stack, node int, room, token string) writer {
	url := "http://" + Addr(node) + "/v1/rooms/" + room + "/stores/default/keys/k?lasting=true"
	transport := s.Clients.Transport()
	transport.MaxIdleConnsPerHost = 1000
	s.t.Cleanup(transport.CloseIdleConnections)
	put := func() *wire.Error {
		req, _ := http.NewRequestWithContext(s.t.Context(), http.MethodPut, url, strings.NewReader(fmt.Sprint(unique.Add(1))))
		req.Header.Set("Content-Type", "application/json")
		if token != "" {
			req.Header.Set("Authorization", "Bearer "+token)
		}
		resp, err := transport.RoundTrip(req)
		if err != nil {
			return wire.Errorf(wire.Internal, "%v", err)
		}
		defer resp.Body.Close()
		text, _ := io.ReadAll(resp.Body)
		if resp.StatusCode < 300 {
			return nil
		}
		refusal := wire.Errorf(wire.Internal, "%s: %s", resp.Status, text)
		_ = json.Unmarshal(text, refusal) // a problem document has the fields of an error
		return refusal
	}
	return func(done func(*wire.Error)) { go func() { done(put()) }() }
}

// offered has the outcomes of some writers' writes.
type offered struct {
	mu          sync.Mutex
	applied     []span
	refused     map[string]int // by the limit, or else by the code
	lastRefusal *wire.Error
}

type span struct{ sent, done time.Time }

func (o *offered) String() string {
	return fmt.Sprintf("%d applied after at most %v, refused: %v", len(o.applied), o.longestWait(time.Time{}), o.refused)
}

// offer lets the writers write in turn, together so often a second. It returns when all writes have their outcome.
func offer(writers []writer, perS int, lasts time.Duration) *offered {
	o := &offered{refused: map[string]int{}}
	var open sync.WaitGroup
	began := time.Now()
	for i := range perS * int(lasts/time.Second) {
		time.Sleep(time.Until(began.Add(time.Duration(i) * time.Second / time.Duration(perS))))
		open.Add(1)
		sent := time.Now()
		writers[i%len(writers)](func(e *wire.Error) {
			defer open.Done()
			o.mu.Lock()
			defer o.mu.Unlock()
			if e == nil {
				o.applied = append(o.applied, span{sent, time.Now()})
				return
			}
			limit, _ := e.Details["limit"].(string)
			o.refused[cmp.Or(limit, string(e.Code))]++
			o.lastRefusal = e
		})
	}
	open.Wait()
	return o
}

// appliedIn returns how many writes were applied in a period.
func (o *offered) appliedIn(from time.Time, length time.Duration) (writes int) {
	for _, w := range o.applied {
		if !w.done.Before(from) && w.done.Before(from.Add(length)) {
			writes++
		}
	}
	return writes
}

// longestWait returns how long the slowest applied write has taken, of those that were sent after a time.
func (o *offered) longestWait(after time.Time) (longest time.Duration) {
	for _, w := range o.applied {
		if w.sent.After(after) {
			longest = max(longest, w.done.Sub(w.sent))
		}
	}
	return longest
}

// setPolicy sets a policy on a cluster without tokens.
func (s *Stack) setPolicy(t *testing.T, rooms, policy string) {
	t.Helper()
	_, err := httpTo(t, s.Config()).SetPolicy(t.Context(), rooms, json.RawMessage(policy), nil)
	must(t, err)
}
