package api

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"conclave/access/token"
	"conclave/api/internal/protocol"
	"conclave/client/wire"
	"conclave/fsm"
	"conclave/internal/memnet"
	"conclave/internal/tier"
)

// write puts a value past the API, and opens the room if need be.
func (s *testServer) write(room, key, value string) {
	s.t.Helper()
	open, _ := s.svc.NewSession("", 3_600_000)
	r, err := s.store.Do(s.t.Context(), &fsm.Command{
		Kind: fsm.CommandTxn, Room: room, Open: open,
		Txn: protocol.SingleOp(fsm.Operation{Kind: fsm.OpPut, Store: "default", Key: key, Value: []byte(value)}),
	})
	if err = protocol.Outcome(r, err); err != nil {
		s.t.Fatal(err)
	}
}

// overflow makes a room's ring drop its older frames.
func (s *testServer) overflow(room string) {
	s.t.Helper()
	for i := range 20 {
		s.write(room, "large", `"`+strings.Repeat(string(rune('a'+i)), 60_000)+`"`)
	}
}

func (s *testServer) end(room string) {
	s.t.Helper()
	s.do("DELETE", "/v1/rooms/"+url.PathEscape(room), "").want(200)
}

func wantLines(t *testing.T, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Fatalf("got %q, want %q", got, want)
	}
}

func TestG7_PrefixStreamBringsEachEventOfEachRoom(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newTestServer(t, Config{})
		for _, room := range []string{"acme/b", "acme/a", "acme", "other"} {
			s.write(room, "k", "1")
		}
		r := newPrefixReader(s, "?prefix=acme/")
		r.checked = true
		wantLines(t, r.untilSynced(), "acme/a snapshot", "acme/b snapshot")
		s.write("other", "k", "2")
		s.write("acme/b", "k", "2")
		s.write("acme/new", "k", "1")
		s.do("POST", "/v1/rooms/acme%2Fa/messages", `{"topic":"cursor","data":1,"ephemeral":true}`)
		s.do("POST", "/v1/rooms/acme%2Fa/txn", `{"then":[{"do":"put","key":"x","value":1},{"do":"delete","key":"k"},
			{"do":"send","topic":"bid","data":1}]}`).want(200)
		s.end("acme/b")
		s.write("acme/b", "k", "3")
		r.expect("acme/b put k", "acme/new session started put k", "acme/a put x delete k message bid",
			"acme/b session ended", "acme/b session started put k", "bookmark")
		r.same(s, "acme/")
		r.connect(s)
		wantLines(t, r.untilSynced(), "live 3")
	})
}

func TestPrefixStream_Filters(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newTestServer(t, Config{})
		s.write("a", "price", "1")
		s.write("a", "other", "1")
		r := newPrefixReader(s, "?key=price")
		if entries := r.next().Snapshot.Stores["default"]; len(entries) != 1 || entries[0].Key != "price" {
			t.Errorf("got %v", entries)
		}
		s.write("a", "other", "2")
		s.do("PATCH", "/v1/rooms/a/stores/default", `{"set":{"price":2,"other":3}}`).want(200)
		s.write("b", "other", "1")
		r.expect("synced", "a put price", "b session started")

		r.query = "?key=other" // the id says nothing about these entries
		r.connect(s)
		wantLines(t, r.untilSynced(), "live 2", "a reset compacted", "a snapshot", "b reset compacted", "b snapshot")
		for _, query := range []string{"?prefix=a*", "?prefix=%ff", "?type=vote", "?room=a"} {
			s.do("GET", "/v1/events"+query, "").refused(wire.BadRequest)
		}
	})
}

func TestG7_PrefixStreamResetsOnlyTheRoomsWithAGap(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newTestServer(t, Config{})
		for _, room := range []string{"again", "busy", "changed", "ends", "quiet"} {
			s.write(room, "k", "1")
		}
		r := newPrefixReader(s, "")
		r.checked = true
		r.untilSynced()
		r.close()
		s.end("again")
		s.write("again", "k", "2")
		s.write("changed", "k", "2")
		s.overflow("busy")
		s.end("ends")
		s.write("starts", "k", "1")
		r.connect(s)
		wantLines(t, r.untilSynced(), "again session ended", "ends session ended", "live 5",
			"again session started put k", "busy reset compacted", "busy snapshot", "changed put k",
			"starts session started put k")
		r.same(s, "")

		r.close()
		s.write("changed", "k", "3")
		restarted := newTestServer(t, Config{})
		restarted.store.become(s.store)
		r.connect(restarted)
		wantLines(t, r.untilSynced(), "live 5 missed", "changed reset compacted", "changed snapshot")

		s.write("quiet", "k", "2")
		s.end("starts")
		restarted.store.become(s.store)
		r.expect("live 4 missed", "quiet reset restored", "quiet snapshot")
		r.same(s, "")

		for _, id := range []string{"7", "s1.7", r.id + "0000", r.id + ".1", r.id + "~!", r.id + "!1!2"} {
			r.id = id
			r.connect(s)
			if lines := r.untilSynced(); len(lines) != 1+2*4 {
				t.Errorf("after the id %s: got %q, want a reset of each room", id, lines)
			}
		}
	})
}

func TestG7_ASlowReaderOfAPrefixMissesOnlyWhatIsNoLongerKept(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newTestServer(t, Config{})
		for _, room := range []string{"busy", "ends", "ends-busy", "other"} {
			s.write(room, "k", "1")
		}
		r := newPrefixReader(s, "")
		r.untilSynced()
		for range 12 { // fills the connection
			s.overflow("busy")
			synctest.Wait()
		}
		s.write("ends", "k", "2")
		s.end("ends")
		s.overflow("ends-busy")
		s.end("ends-busy")
		s.write("other", "k", "2")
		var lines []string
		for !slices.Contains(lines, "other put k") {
			if line := describeFrame(r.next()); line != "busy put large" {
				lines = append(lines, line)
			}
		}
		for len(lines) > 2 && lines[2] == "busy reset slow" { // it may fall behind several times before the connection fills
			lines = lines[2:]
		}
		wantLines(t, lines, "busy reset slow", "busy snapshot", "ends put k", "ends session ended",
			"ends-busy reset slow", "ends-busy gone", "other put k")
		r.same(s, "")
	})
}

// The reader breaks off after any frame, also within snapshots, and goes on at a node that has the events or at one
// that has just restarted. prefixReader fails on a repeated or a missing event.
func TestG8_PrefixStreamMayBreakAnywhere(t *testing.T) {
	tier.LongWithRace(t)
	for seed := range uint64(8) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			memnet.Bubble(t, func(t *testing.T) { breakPrefixStream(t, rand.New(rand.NewPCG(seed, 0))) })
		})
	}
}

func breakPrefixStream(t *testing.T, random *rand.Rand) {
	s, restarted := newTestServer(t, Config{}), newTestServer(t, Config{})
	change := func() {
		room := fmt.Sprint("r", random.IntN(12))
		if random.IntN(15) == 0 && s.store.View().Session(room) != nil {
			s.end(room)
		} else {
			s.write(room, fmt.Sprint("k", random.IntN(3)), fmt.Sprint(random.Int()))
		}
	}
	for i := range 6 { // a snapshot of several pages
		s.write("r5-large", fmt.Sprint("k", i), `"`+strings.Repeat("x", 50_000)+`"`)
	}
	for range 30 {
		change()
	}
	r := newPrefixReader(s, "")
	for range 120 {
		for range random.IntN(12) {
			if r.next().Synced {
				break
			}
		}
		for range random.IntN(4) {
			change()
		}
		if random.IntN(3) > 0 {
			r.connect(s)
			continue
		}
		r.close()
		restarted.store.become(s.store)
		r.connect(restarted)
	}
	r.connect(s)
	r.untilSynced()
	r.same(s, "")
}

func TestG8_RoomsChangeWhileThePrefixIsCopied(t *testing.T) {
	tier.LongWithRace(t)
	memnet.Bubble(t, func(t *testing.T) {
		s := newTestServer(t, Config{})
		const rooms = 3000
		name := func(i int) string { return fmt.Sprintf("room-%04d", i) }
		for i := range rooms {
			s.write(name(i), "k", `"`+strings.Repeat("x", 2000)+`"`)
		}
		goroutines := runtime.NumGoroutine()
		r, random := newPrefixReader(s, ""), rand.New(rand.NewPCG(1, 0))
		for !r.next().Synced {
			if room := name(random.IntN(rooms)); random.IntN(10) == 0 && s.store.View().Session(room) != nil {
				s.end(room)
			} else if random.IntN(3) == 0 {
				s.write(room, "k", "2")
			}
		}
		s.write("zzz", "k", "1")
		for r.rooms["zzz"] == nil {
			r.next()
		}
		r.same(s, "")
		if more := runtime.NumGoroutine() - goroutines; more > 100 {
			t.Errorf("the stream has %d goroutines", more)
		}
		r.connect(s)
		if lines := r.untilSynced(); len(lines) < 2 || slices.ContainsFunc(lines, func(l string) bool { return l[:4] != "live" }) {
			t.Errorf("got %.5q, want only the pages of the list", lines)
		}
		r.same(s, "")
	})
}

func TestG13_APrefixStreamHasOnlyTheTokensRooms(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s, signer := newGuarded(t)
		signer.later.Store(int64(time.Since(wallStart))) // so that tokens expire by the server's clock
		as := func(user string, life time.Duration) []string {
			claims := token.Claims{User: user, Role: "server", Rooms: []string{"a-1*", "a-2", "b*"}, Lifetime: life}
			return []string{"Authorization", "Bearer " + signer.token(claims)}
		}
		rooms := []string{"a-1", "a-10", "a-2", "a-20", "a-3", "b"}
		for _, room := range rooms {
			s.write(room, "k", "1")
		}
		r, brief := newPrefixReader(s, "?prefix=a-", as("app", time.Hour)...), newPrefixReader(s, "?prefix=b", as("job", 5*time.Second)...)
		wantLines(t, r.untilSynced(), "a-1 snapshot", "a-10 snapshot", "a-2 snapshot")
		for _, room := range slices.Backward(rooms) {
			s.write(room, "k", "2")
		}
		r.expect("a-2 put k", "a-10 put k", "a-1 put k")
		r.connect(s)
		wantLines(t, r.untilSynced(), "live 3")
		s.do("GET", "/v1/events?prefix=c", "", as("app", time.Hour)...).refused(wire.Forbidden)

		s.do("POST", "/v1/policy/revoke", `{"user":"app"}`, signer.operator()...).want(200)
		s.write("a-1", "k", "3")
		if f, ok := r.read(); ok {
			t.Errorf("got %s after the revocation", describeFrame(f))
		}
		s.do("GET", "/v1/events", "", r.headers...).refused(wire.Unauthenticated)

		brief.expect("b snapshot", "synced", "b put k")
		time.Sleep(s.hub.Pace.Ping/10 + 6*time.Second)
		synctest.Wait()
		if n := s.Sockets(); n != 0 {
			t.Errorf("%d streams are open after the token has expired", n)
		}
	})
}

func TestPrefixStream_EndsWithItsNode(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newTestServer(t, Config{})
		r := newPrefixReader(s, "")
		r.untilSynced()
		s.SendSocketsAway(0)
		if f, ok := r.read(); ok {
			t.Errorf("got %s", describeFrame(f))
		}
		s.do("GET", "/v1/events", "").refused(wire.Unavailable)
	})
}

func TestPrefixStream_TheirNumberIsLimited(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newTestServer(t, Config{})
		var last *prefixReader
		for range 64 {
			last = newPrefixReader(s, "")
		}
		if details := s.do("GET", "/v1/events", "").refused(wire.LimitExceeded); details["limit"] != "prefix_streams" {
			t.Errorf("got %v", details)
		}
		last.close()
		synctest.Wait()
		last.connect(s)
	})
}

func TestG12_AStalledReaderOfAPrefixKeepsLittleAlive(t *testing.T) {
	tier.LongWithRace(t)
	memnet.Bubble(t, func(t *testing.T) {
		s := newTestServer(t, Config{Pace: Pace{Stall: time.Hour}})
		newPrefixReader(s, "")
		for i := range 40 { // each ended session keeps a full ring alive
			s.overflow(fmt.Sprint("r", i))
			s.end(fmt.Sprint("r", i))
		}
		time.Sleep(2 * time.Second)
		if metrics := s.do("GET", "/metrics", "").body; s.Sockets() != 0 || !strings.Contains(metrics, `{pool="behind"} 1`) {
			t.Errorf("%d streams are open, or none was evicted", s.Sockets())
		}
	})
}

func TestListRooms_WithKeys(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s, signer := newGuarded(t)
		app := []string{"Authorization", "Bearer " + signer.token(token.Claims{User: "app", Role: "server", Rooms: []string{"a*"}})}
		s.write("a1", "price", "1.50")
		s.write("a1", "open", "true")
		s.write("a1", "secret", "0")
		s.write("a2", "secret", "0")
		s.write("b", "price", "9")
		s.do("PUT", "/v1/rooms/a2/stores/bids/keys/ada", "3", app...).want(201)
		list := func(query string) (got string, next string) {
			var page wire.RoomsEntries
			decodeInto(t, s.do("GET", "/v1/rooms"+query, "", app...).want(200).body, &page)
			for _, room := range page.Rooms {
				got += room.Room + ":"
				for _, e := range room.Entries {
					got += fmt.Sprintf("%s=%.4s ", e.Key, e.Value)
				}
			}
			return got, page.Next
		}
		for query, want := range map[string]string{
			"?key=price&key=open":   "a1:open=true price=1.50 a2:",
			"?key=s*&prefix=a2":     "a2:secret=0 ",
			"?store=bids":           "a1:a2:ada=3 ",
			"?key=price&limit=1":    "a1:price=1.50 a1",
			"?key=price&after=a1":   "a2:",
			"?key=price&prefix=b":   "",
			"?store=bids&key=price": "a1:a2:",
		} {
			if got, next := list(query); got+next != want {
				t.Errorf("%s: got %q, want %q", query, got+next, want)
			}
		}
		for _, query := range []string{"?key=a&sort=peers", "?key=a&offset=0", "?key=a*b", "?store=a/b"} {
			s.do("GET", "/v1/rooms"+query, "", app...).refused(wire.BadRequest)
		}

		large := `"` + strings.Repeat("x", 60_000) + `"`
		for i := range 20 {
			s.write(fmt.Sprintf("ab%02d", i), "k", large)
		}
		if _, next := list("?prefix=ab&key=k"); next != "ab16" {
			t.Errorf("the page ends after %q, want a megabyte", next)
		}
		s.do("PUT", "/v1/rooms/ac", `{"profile":"large"}`, app...).want(201)
		for i := range 80 {
			s.write("ac", fmt.Sprint("k", i), large)
		}
		if r := s.do("GET", "/v1/rooms?prefix=ac&key=*", "", app...); r.status != http.StatusRequestEntityTooLarge {
			t.Errorf("got %d for a room of 4.8 MB", r.status)
		}
	})
}
