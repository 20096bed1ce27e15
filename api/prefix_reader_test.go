package api

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"conclave/client/wire"
	"conclave/fsm"
)

// prefixReader reads GET /v1/events as the protocol describes it, and keeps a copy of the rooms. It fails its test if
// a frame does not follow from the earlier ones.
type prefixReader struct {
	t       testing.TB
	query   string
	headers []string
	stream  *eventReader
	id      string
	rooms   map[string]*copiedRoom
	live    map[string]string // the pages of a list so far
	checked bool              // frames are held to openapi.yaml
}

type copiedRoom struct {
	Session string
	Entries map[string]string // the version and the value of each key of the default store
	rev     uint64            // 0 until the snapshot is complete
}

func newPrefixReader(s *testServer, query string, headers ...string) *prefixReader {
	r := &prefixReader{t: s.t, query: query, headers: headers, rooms: map[string]*copiedRoom{}}
	r.connect(s)
	return r
}

// connect closes the stream, and resumes at a server.
func (r *prefixReader) connect(s *testServer) {
	r.t.Helper()
	if r.stream != nil {
		r.close()
	}
	r.live = map[string]string{}
	r.stream = s.sockets().eventsAt("/v1/events"+r.query, append([]string{"Last-Event-ID", r.id}, r.headers...)...)
	if r.stream.resp.StatusCode != http.StatusOK {
		r.t.Fatalf("got the status %d", r.stream.resp.StatusCode)
	}
}

func (r *prefixReader) close() { r.stream.hangUp() }

// read returns the next frame. ok is false at the end of the stream.
func (r *prefixReader) read() (f wire.PrefixFrame, ok bool) {
	r.t.Helper()
	var lines [3]string
	for i := range lines {
		line, err := r.stream.lines.ReadString('\n')
		if err != nil {
			return f, false
		}
		lines[i] = strings.TrimSuffix(line, "\n")
	}
	id, hasID := strings.CutPrefix(lines[0], "id: ")
	data := strings.TrimPrefix(lines[1], "data: ")
	if err := strictly([]byte(data), &f); err != nil || !hasID {
		r.t.Fatalf("%.300q: %v", lines, err)
	}
	if r.checked {
		c, err := theContract()
		if err == nil {
			err = c.fits(data, "components", "schemas", "PrefixFrame")
		}
		if err != nil {
			r.t.Errorf("%s: %v", data, err)
		}
	}
	r.id = id
	r.apply(f)
	return f, true
}

func (r *prefixReader) next() wire.PrefixFrame {
	r.t.Helper()
	f, ok := r.read()
	if !ok {
		r.t.Fatal("the stream has ended")
	}
	return f
}

func (r *prefixReader) apply(f wire.PrefixFrame) {
	r.t.Helper()
	room := r.rooms[f.Room]
	switch {
	case f.Live != nil:
		for name, session := range f.Live {
			r.live[name] = session
		}
		for name, room := range r.rooms {
			if !*f.More && r.live[name] != room.Session {
				delete(r.rooms, name)
			}
		}
		if !*f.More {
			clear(r.live)
		}
	case f.Reset != "":
		delete(r.rooms, f.Room)
	case f.Snapshot != nil && f.Snapshot.Session != "":
		if room == nil {
			room = &copiedRoom{Session: f.Snapshot.Session, Entries: map[string]string{}}
			r.rooms[f.Room] = room
		}
		if room.rev != 0 {
			r.t.Fatalf("a second snapshot of %s without a reset", f.Room)
		}
		for _, e := range f.Snapshot.Stores["default"] {
			room.Entries[e.Key] = fmt.Sprint(e.Version, " ", string(e.Value))
		}
		room.rev = f.Rev
	case f.Events != nil:
		r.applyEvents(f)
	}
}

func (r *prefixReader) applyEvents(f wire.PrefixFrame) {
	r.t.Helper()
	room := r.rooms[f.Room]
	if first := f.Events[0]; room == nil && first.Type == "session" && first.State == "started" {
		room = &copiedRoom{Session: first.Session, Entries: map[string]string{}}
		r.rooms[f.Room] = room
	} else if room == nil || room.rev == 0 || room.rev >= f.Rev || first.State == "started" {
		r.t.Fatalf("got %s at %d for the room %s, which is %+v", first.Type, f.Rev, f.Room, room)
	}
	room.rev = f.Rev
	for _, e := range f.Events {
		switch {
		case e.Type == "put":
			var version uint64
			_, _ = fmt.Sscan(room.Entries[e.Key], &version) // 0 for a new key
			if e.Version != version+1 {
				r.t.Fatalf("%s: %s goes from version %d to %d", f.Room, e.Key, version, e.Version)
			}
			room.Entries[e.Key] = fmt.Sprint(e.Version, " ", string(e.Value))
		case e.Type == "delete":
			delete(room.Entries, e.Key)
		case e.State == "ended":
			delete(r.rooms, f.Room)
		}
	}
}

// untilSynced reads up to the marker, and returns a line for each frame before it.
func (r *prefixReader) untilSynced() (lines []string) {
	r.t.Helper()
	for f := r.next(); !f.Synced; f = r.next() {
		lines = append(lines, describeFrame(f))
	}
	return lines
}

// expect reads as many frames as there are lines.
func (r *prefixReader) expect(lines ...string) {
	r.t.Helper()
	for _, want := range lines {
		if got := describeFrame(r.next()); got != want {
			r.t.Fatalf("got %q, want %q", got, want)
		}
	}
}

func describeFrame(f wire.PrefixFrame) string {
	switch {
	case f.Missed:
		return fmt.Sprint("live ", len(f.Live), " missed")
	case f.Live != nil:
		return fmt.Sprint("live ", len(f.Live))
	case f.Reset != "":
		return f.Room + " reset " + f.Reset
	case f.Snapshot != nil && f.Snapshot.Session == "":
		return f.Room + " gone"
	case f.Snapshot != nil:
		return f.Room + " snapshot"
	case f.Synced:
		return "synced"
	case f.Events == nil:
		return "bookmark"
	}
	line := f.Room
	for _, e := range f.Events {
		line += " " + strings.TrimSpace(e.Type+" "+e.Key+e.Topic+e.State)
	}
	return line
}

// same checks that the copy equals the rooms of a server.
func (r *prefixReader) same(s *testServer, prefix string) {
	r.t.Helper()
	want := map[string]*copiedRoom{}
	s.store.View().Rooms(prefix, "", func(session *fsm.Session) bool {
		room := &copiedRoom{Session: session.ID, Entries: map[string]string{}}
		session.Entries("default", "", "", func(e *fsm.Entry) bool {
			room.Entries[e.Key] = fmt.Sprint(e.Version, " ", string(e.Value))
			return true
		})
		want[session.Room] = room
		return true
	})
	text := func(rooms map[string]*copiedRoom) string {
		b, _ := json.MarshalIndent(rooms, "", " ")
		return string(b)
	}
	if diff := cmp.Diff(text(want), text(r.rooms)); diff != "" {
		r.t.Fatalf("the copy differs (-want +got):\n%.2000s", diff)
	}
}
