package api

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"conclave/api/internal/protocol"
	"conclave/client/wire"
	"conclave/fsm"
	"conclave/internal/memnet"
)

// eventReader reads one stream of Server-Sent Events.
type eventReader struct {
	t      testing.TB
	resp   *http.Response
	lines  *bufio.Reader
	hangUp func() // since Go 1.27, closing the body first waits for its end
}

// sseEvent is one event: a frame, its id, and the revision in that, 0 without one.
type sseEvent struct {
	wsFrame
	at string
	id uint64
}

func (s *socketServer) events(room, query, lastID string) *eventReader {
	s.t.Helper()
	return s.eventsWith(room, query, "Last-Event-ID", lastID)
}

// eventsWith asks for events with some headers; empty ones are left out.
func (s *socketServer) eventsWith(room, query string, headers ...string) *eventReader {
	s.t.Helper()
	return s.eventsAt("/v1/rooms/"+room+"/events"+query, headers...)
}

func (s *socketServer) eventsAt(path string, headers ...string) *eventReader {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), 20*time.Second)
	s.t.Cleanup(cancel)
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, s.http.URL+path, nil)
	if err != nil {
		s.t.Fatal(err)
	}
	for i := 0; i < len(headers); i += 2 {
		if headers[i+1] != "" {
			req.Header.Set(headers[i], headers[i+1])
		}
	}
	resp, err := s.http.Client().Do(req)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { resp.Body.Close() })
	return &eventReader{s.t, resp, bufio.NewReaderSize(resp.Body, 1<<20), cancel}
}

func (r *eventReader) next() (e sseEvent) {
	r.t.Helper()
	for {
		line, err := r.lines.ReadString('\n')
		if err != nil {
			r.t.Fatalf("read the stream: %v", err)
		}
		name, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ": ")
		switch name {
		case "id":
			e.at = value
			_, rev, _ := strings.Cut(value, ".")
			if e.id, err = strconv.ParseUint(rev, 10, 64); err != nil {
				r.t.Fatal(err)
			}
		case "data":
			e.raw = value
			if err := json.Unmarshal([]byte(value), &e.wsFrame); err != nil {
				r.t.Fatalf("%s: %v", value, err)
			}
		case "":
			return e
		default:
			r.t.Fatalf("unexpected line %q", line)
		}
	}
}

// want is next for a frame that carries an id, the revision it brings.
func (r *eventReader) want(what string, ok func(sseEvent) bool) sseEvent {
	r.t.Helper()
	e := r.next()
	if !ok(e) {
		r.t.Fatalf("got %.200s with id %d, want %s", e.raw, e.id, what)
	}
	return e
}

// snapshot is all pages of the snapshot that must come now; only the last has an
// id.
func (r *eventReader) snapshot() wire.Snapshot {
	r.t.Helper()
	whole := wire.Snapshot{Stores: map[string][]wire.Entry{}}
	for {
		e := r.want("a snapshot", func(e sseEvent) bool { return e.Snapshot != nil && (e.More && e.id == 0 || isSnapshot(e)) })
		whole.Session = e.Snapshot.Session
		for store, entries := range e.Snapshot.Stores {
			whole.Stores[store] = append(whole.Stores[store], entries...)
		}
		if !e.More {
			return whole
		}
	}
}

func isSnapshot(e sseEvent) bool { return e.Snapshot != nil && !e.More && e.id == e.Rev && e.For == 0 }

func isEvents(e sseEvent) bool { return e.Events != nil && e.id == e.Rev }

func isReset(why string) func(sseEvent) bool {
	return func(e sseEvent) bool { return e.Reset == why && e.id == 0 }
}

func TestG7_EventsResumeByLastEventID(t *testing.T) {
	memnet.Bubble(t, testG7_EventsResumeByLastEventID)
}

func testG7_EventsResumeByLastEventID(t *testing.T) {
	s := newSocketServer(t, Config{})
	s.put("sse", "a", "1")
	r := s.events("sse", "?key=a&key=b/*", "")
	if got := r.resp.Header.Get("Content-Type"); got != "text/event-stream" {
		t.Errorf("content type %q", got)
	}
	if snap := r.want("a snapshot", isSnapshot); len(snap.Snapshot.Stores[protocol.DefaultStore]) != 1 {
		t.Errorf("snapshot %s", snap.raw)
	}
	s.put("sse", "c", "0") // filtered out
	s.put("sse", "b/1", "2")
	first := r.want("events", isEvents)
	if first.Events[0].Key != "b/1" {
		t.Errorf("got %s", first.raw)
	}
	r.resp.Body.Close()
	s.put("sse", "b/1", "3")
	s.put("sse", "a", "4")
	r = s.events("sse", "?key=a&key=b/*&last_event_id=an-older-one.1", first.at)
	again := s.events("sse", "?key=a&key=b/*&last_event_id="+first.at, "")
	bare := s.events("sse", "?key=a&key=b/*", fmt.Sprint(first.id))
	for _, want := range []string{"b/1", "a"} {
		for _, r := range []*eventReader{r, again, bare} {
			if e := r.want("events", isEvents); e.Events[0].Key != want {
				t.Errorf("got %s, want the event on %s", e.raw, want)
			}
		}
	}
}

func TestG7_EventsThatCannotResumeSayWhy(t *testing.T) {
	memnet.Bubble(t, testG7_EventsThatCannotResumeSayWhy)
}

func testG7_EventsThatCannotResumeSayWhy(t *testing.T) {
	s := newSocketServer(t, Config{})
	rev := s.put("sse", "a", "1").Rev
	s.outrun("sse", rev)
	ended := s.session("sse").ID
	r := s.events("sse", "", fmt.Sprintf("%s.%d", ended, rev))
	r.want("a reset", isReset("compacted"))
	if snap := r.snapshot(); len(snap.Stores[protocol.DefaultStore]) < 2 {
		t.Errorf("snapshot %+v", snap)
	}
	last := s.store.View().Rev()
	if _, err := s.store.Do(s.t.Context(), &fsm.Command{Kind: fsm.CommandEnd, Room: "sse"}); err != nil {
		t.Fatal(err)
	}
	s.put("sse", "b", "1")
	live := s.session("sse").ID
	for _, id := range []string{
		fmt.Sprintf("%s.%d", ended, last), fmt.Sprintf("%s.%d", ended, 1<<40), "s1-another.1", "yesterday", fmt.Sprint(last), live, live + ".", ".1",
	} {
		r = s.events("sse", "", id)
		if r.resp.StatusCode != http.StatusOK { // an EventSource gives up after any other
			t.Fatalf("%s: status %d", id, r.resp.StatusCode)
		}
		r.want("a reset", isReset("session"))
		if snap := r.snapshot(); snap.Session != live {
			t.Errorf("%s: snapshot %+v", id, snap)
		}
	}
}

func TestEvents_FormAndEnds(t *testing.T) { memnet.Bubble(t, testEvents_FormAndEnds) }

func testEvents_FormAndEnds(t *testing.T) {
	s := newSocketServer(t, Config{Pace: protocol.Pace{Ping: time.Second, Leaderless: time.Hour}, MaxSockets: 2, AddressShare: 100})
	for query, field := range map[string]string{
		"?type=weather": "type", "?key=a*b": "key", "?topic=a*b": "topic", "?topic=": "topic", "?store=a/b": "store",
		"?store=a&store=b": "store", "?colour=red": "colour", "?limit=1": "limit",
	} {
		r := s.events("form", query, "")
		var p wire.Problem
		if err := json.NewDecoder(r.resp.Body).Decode(&p); err != nil || r.resp.StatusCode != http.StatusBadRequest || p.Details["field"] != field {
			t.Errorf("%s: status %d, %+v, %v", query, r.resp.StatusCode, p, err)
		}
	}
	s.put("form", "k", "1")
	r := s.events("form", "?type=put&type=delete", "")
	r.want("a snapshot", isSnapshot)
	for range 3 {
		r.want("a bookmark", func(e sseEvent) bool { return e.raw == fmt.Sprintf(`{"rev":%d}`, e.id) })
	}
	other := s.join("form", "")
	if r := s.events("form", "", ""); r.resp.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("one too many: status %d", r.resp.StatusCode)
	}
	browser := []string{"Accept", "text/event-stream"}
	if r := s.eventsWith("form", "?limit=1", browser...); r.resp.StatusCode != http.StatusBadRequest {
		t.Errorf("a mistake of a browser: status %d", r.resp.StatusCode)
	}
	refused := s.eventsWith("form", "", browser...)
	if body, err := io.ReadAll(refused.lines); err != nil || refused.resp.StatusCode != http.StatusOK ||
		string(body) != "retry: 1000\n\n" {
		t.Errorf("a browser that may come again got %d %q, %v", refused.resp.StatusCode, body, err)
	}
	closed := make(chan error, 1)
	go func() { closed <- s.Close(t.Context()) }()
	s.wantClose(other, wire.CloseDraining)
	if _, err := io.Copy(io.Discard, r.lines); err != nil {
		t.Errorf("the stream did not end well: %v", err)
	}
	if err := <-closed; err != nil {
		t.Error(err)
	}
}

// Messages pass by topic, with all types or only messages. Those for other recipients never pass.
func TestEvents_ByTopic(t *testing.T) { memnet.Bubble(t, testEvents_ByTopic) }

func testEvents_ByTopic(t *testing.T) {
	s := newSocketServer(t, Config{})
	c := s.join("topics", "")
	all, chat := s.events("topics", "?type=message", ""), s.events("topics", "?topic=chat/*&topic=news&key=k", "")
	all.snapshot()
	if snap := chat.snapshot(); len(snap.Peers) != 0 {
		t.Errorf("snapshot %+v", snap)
	}
	c.must(nil, "send", `"topic":"weather","data":1`)
	c.must(nil, "send", `"topic":"chat/1","data":2,"to":{"refs":["nobody"]}`)
	c.must(nil, "send", `"topic":"chat/1","data":3`)
	c.must(nil, "put", `"key":"other","value":4`)
	c.must(nil, "put", `"key":"k","value":5`)
	c.must(nil, "send", `"topic":"news","data":6`)
	for _, want := range []string{"weather", "chat/1", "news"} {
		if e := all.want("a message", isEvents); e.Events[0].Topic != want {
			t.Errorf("got %s, want a message on %s", e.raw, want)
		}
	}
	for _, want := range []string{"chat/1 3", "k 5", "news 6"} {
		e := chat.want("an event", isEvents)
		if got := e.Events[0].Topic + e.Events[0].Key + " " + string(e.Events[0].Data) + string(e.Events[0].Value); got != want {
			t.Errorf("got %s, want %s", e.raw, want)
		}
	}
}

// Only the last page of a snapshot has an id: a browser that loses the stream in the
// middle gets the whole snapshot again, and not the rest of one it never had.
func TestG8_EventsOfACutSnapshotStartAgain(t *testing.T) {
	memnet.Bubble(t, testG8_EventsOfACutSnapshotStartAgain)
}

func testG8_EventsOfACutSnapshotStartAgain(t *testing.T) {
	s := newSocketServer(t, Config{})
	value := `"` + strings.Repeat("v", 60<<10) + `"`
	for i := range 10 {
		s.put("pages", fmt.Sprintf("k%d", i), value)
	}
	r := s.events("pages", "", "")
	for pages := 1; ; pages++ {
		e := r.next()
		if e.Snapshot == nil || e.More != (e.id == 0) {
			t.Fatalf("page %d: id %d, %.100s", pages, e.id, e.raw)
		}
		if e.More {
			continue
		}
		if pages < 2 || e.id != s.store.View().Rev() {
			t.Errorf("%d pages, the last with the id %d", pages, e.id)
		}
		r = s.events("pages", "", e.at)
		break
	}
	s.put("pages", "k0", "1")
	if e := r.want("events", isEvents); e.Events[0].Key != "k0" {
		t.Errorf("got %s", e.raw)
	}
}

// A stream may be tied to a session.
func TestG10_EventsOfAnotherSessionAreRefused(t *testing.T) {
	memnet.Bubble(t, testG10_EventsOfAnotherSessionAreRefused)
}

func testG10_EventsOfAnotherSessionAreRefused(t *testing.T) {
	s := newSocketServer(t, Config{})
	s.put("tied", "k", "1")
	for _, tc := range []struct {
		session string
		status  int
	}{{s.session("tied").ID, 200}, {"snothere", 410}} {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, s.http.URL+"/v1/rooms/tied/events", nil)
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Conclave-Session", tc.session)
		resp, err := s.http.Client().Do(req)
		if err != nil {
			t.Fatal(err)
		}
		if resp.Body.Close(); resp.StatusCode != tc.status {
			t.Errorf("%s: status %d", tc.session, resp.StatusCode)
		}
	}
}

func TestG12_StuckEventStreamIsCut(t *testing.T) { memnet.Bubble(t, testG12_StuckEventStreamIsCut) }

func testG12_StuckEventStreamIsCut(t *testing.T) {
	s := newSocketServer(t, Config{Pace: protocol.Pace{Stall: 200 * time.Millisecond}})
	s.put("stuck", "k", "0")
	s.events("stuck", "", "").want("a snapshot", isSnapshot)
	value := `"` + strings.Repeat("v", 60<<10) + `"`
	waitFor(t, "the cut", func() bool {
		s.put("stuck", "k", value)
		return placesTaken(s.hub.Places) == 0
	})
}
