package api

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"time"

	"conclave/client/wire"
	"conclave/internal/memnet"
	"conclave/internal/tier"
)

func TestG7_AResumeBringsTheEventsOfSessionsThatHaveEnded(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newTestServer(t, Config{})
		s.write("a/known", "k", "1")
		s.write("a/stays", "k", "1")
		r := newPrefixReader(s, "?prefix=a/")
		r.checked = true
		r.untilSynced()
		r.close()
		for _, room := range []string{"a/short", "other", "a/known", "a/short"} {
			s.write(room, "result", "1")
			s.end(room)
		}
		s.write("a/short", "k", "1")
		s.store.advance(50 * time.Second)
		s.write("other", "k", "1")
		for _, line := range []string{
			"a/short session started put result", "a/short session ended", "a/known put result", "a/known session ended",
			"a/short session started put result", "a/short session ended", "live 2", "a/short session started put k",
		} {
			r.connect(s) // each id says exactly what the reader has
			if strings.HasSuffix(line, "put k") {
				r.expect("live 2")
			}
			r.expect(line)
		}
		r.expect("synced")
		r.same(s, "a/")
	})
}

func TestG7_AResumeSaysIfEventsOfEndedSessionsAreMissing(t *testing.T) {
	for name, lose := range map[string]func(s *testServer) *testServer{
		"after a minute": func(s *testServer) *testServer {
			s.end("ends")
			s.store.advance(61 * time.Second)
			s.write("short", "k", "1")
			s.end("short")
			return s
		},
		"after an overflow": func(s *testServer) *testServer {
			s.overflow("ends")
			s.end("ends")
			s.write("short", "k", "1")
			s.end("short")
			return s
		},
		"at a node that has restarted": func(s *testServer) *testServer {
			s.end("ends")
			restarted := newTestServer(s.t, Config{})
			restarted.store.become(s.store)
			restarted.write("short", "k", "1")
			restarted.end("short")
			return restarted
		},
	} {
		memnet.Run(t, name, func(t *testing.T) {
			s := newTestServer(t, Config{})
			s.write("ends", "k", "1")
			r := newPrefixReader(s, "")
			r.checked = true
			r.untilSynced()
			r.close()
			s = lose(s)
			r.connect(s)
			r.expect("short session started put k", "short session ended")
			r.connect(s)
			r.expect("live 0 missed")
			r.connect(s)
			r.expect("live 0", "synced")
		})
	}
}

// After the list, readers have dropped the room, so they could not apply its events.
func TestG7_NoEventsOfASessionFollowAListThatLacksIt(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s, restarted := newTestServer(t, Config{}), newTestServer(t, Config{})
		s.write("ends", "k", "1")
		r := newPrefixReader(s, "")
		r.untilSynced()
		r.close()
		s.write("ends", "k", "2")
		s.end("ends")
		restarted.store.become(s.store)
		r.connect(restarted)
		r.expect("live 0 missed")
		r.connect(s)
		r.expect("live 0", "synced")
	})
}

func TestG7_SessionsThatEndDuringTheListLoseNoEvents(t *testing.T) {
	tier.LongWithRace(t)
	memnet.Bubble(t, func(t *testing.T) {
		s := newTestServer(t, Config{})
		const rooms = 3000
		name := func(i int) string { return fmt.Sprintf("%0200d", i) }
		for i := range rooms {
			s.write(name(i), "k", "1")
		}
		r := newPrefixReader(s, "")
		r.untilSynced()
		r.connect(s)
		ended, results := 0, 0
		for f := r.next(); !f.Synced; f = r.next() {
			if f.Live != nil && *f.More {
				ended++
				s.write(name(rooms-ended), "result", "1")
				s.end(name(rooms - ended))
			}
			results += strings.Count(describeFrame(f), "put result")
		}
		s.write("z", "k", "1")
		for r.rooms["z"] == nil {
			results += strings.Count(describeFrame(r.next()), "put result")
		}
		if ended < 10 || results != ended {
			t.Errorf("got %d results of %d sessions", results, ended)
		}
		r.same(s, "")
	})
}

// The pass took its view, the session ended, and the pass then found no ring. It sent a snapshot in place of the events.
func TestG7_ASessionThatEndsAfterTheViewOfAPassLosesNoEvents(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newTestServer(t, Config{})
		s.write("ends", "k", "1")
		r := newPrefixReader(s, "")
		r.checked = true
		r.untilSynced()
		r.close()
		s.write("ends", "result", "1")
		s.store.beforeRing.Store(new(func() { s.end("ends") }))
		r.connect(s)
		r.expect("live 1", "ends put result", "synced", "ends session ended")
	})
}

func TestPrefixStream_ThePassEndsAlthoughEventsOutrunTheReader(t *testing.T) {
	tier.Long(t)
	memnet.Bubble(t, func(t *testing.T) {
		s := newTestServer(t, Config{})
		const rooms = 10_000
		name := func(i int) string { return fmt.Sprintf("room-%04d", i) }
		for i := range rooms {
			s.write(name(i), "k", "1")
		}
		r, random := newPrefixReader(s, ""), rand.New(rand.NewPCG(1, 0))
		for frames := 0; !r.next().Synced; frames++ {
			if frames > 6*rooms {
				t.Fatalf("the reader has %d rooms after %d frames", len(r.rooms), frames)
			}
			for range 3 {
				s.write(name(random.IntN(rooms)), "k", "2")
			}
		}
	})
}

func TestPrefixStream_EndsIfGapsKeepItsPassFromEnding(t *testing.T) {
	tier.LongWithRace(t)
	memnet.Bubble(t, func(t *testing.T) {
		s := newTestServer(t, Config{})
		s.write("busy", "k", "1")
		for i := range 40 * 10 {
			s.write(fmt.Sprint("large", i/10), fmt.Sprint(i), quoted(60_000))
		}
		r := newPrefixReader(s, "")
		for f, ok := r.read(); ok; f, ok = r.read() {
			if f.Synced {
				t.Fatal("the stream has gone on after every gap")
			}
			if f.Snapshot != nil && f.Room != "busy" && !*f.More {
				s.overflow("busy")
			}
		}
	})
}

func TestEventStreams_AreNotCompressedAndHaveBookmarksWhateverThePingInterval(t *testing.T) {
	for _, path := range []string{"/v1/events", "/v1/rooms/r/events"} {
		memnet.Run(t, path, func(t *testing.T) {
			s := newTestServer(t, Config{Pace: Pace{Ping: 10 * time.Minute}})
			s.open("r")
			stream := s.sockets().eventsAt(path)
			if control := stream.resp.Header.Get("Cache-Control"); control != "no-store, no-transform" {
				t.Errorf("got Cache-Control: %s", control)
			}
			began := time.Now()
			for line := ""; !strings.HasPrefix(line, `data: {"rev"`); {
				var err error
				if line, err = stream.lines.ReadString('\n'); err != nil {
					t.Fatal(err)
				}
			}
			if took := time.Since(began); took > 20*time.Second {
				t.Errorf("the first bookmark took %v", took)
			}
		})
	}
}

func TestPrefixStream_AResumeBeyondTheLimitMayTryAgain(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newTestServer(t, Config{})
		readers := make([]*prefixReader, 64)
		for i := range readers {
			readers[i] = newPrefixReader(s, "")
		}
		readers[0].untilSynced()
		s.do(http.MethodGet, "/v1/events", "", "Last-Event-ID", readers[0].id).refused(wire.Unavailable)
	})
}
