package api

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"conclave/api/internal/protocol"
	"conclave/client/wire"
	"conclave/fsm"
	"conclave/internal/memnet"
	"conclave/internal/tier"
)

// AwaitLeadership implements webhook.Node: the store always leads.
func (s *testStore) AwaitLeadership(ctx context.Context) context.Context { return ctx }

// anyWebhookKey stands for a keys file with every key.
func anyWebhookKey(string) ([]byte, error) { return []byte("a secret of webhooks, with 32 bytes"), nil }

// deliver has the server send its webhooks until the test ends.
func (s *testServer) deliver() {
	var running sync.WaitGroup
	running.Go(func() { s.DeliverWebhooks(s.t.Context(), s.store, 10*time.Millisecond) })
	s.t.Cleanup(running.Wait)
}

// receiver starts a server with a handler, and returns settings whose URL has a token.
func receiver(t testing.TB, more string, handle http.HandlerFunc) string {
	h := serve(t, &http.Server{Handler: handle}, nil)
	t.Cleanup(h.Close)
	return fmt.Sprintf(`{"url":"%s/in?token=hush","key":"results"%s}`, h.URL, more)
}

// taking returns settings with a receiver that takes everything, and the bodies.
func taking(t testing.TB, more string) (settings string, bodies <-chan string) {
	got := make(chan string, 100)
	return receiver(t, more, func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		got <- string(body)
	}), got
}

// delivered decodes a body, and holds it to the document.
func delivered(t *testing.T, body string) (e wire.WebhookEvent) {
	t.Helper()
	c, err := theContract()
	if err == nil {
		err = c.fits(body, "components", "schemas", "WebhookEvent")
	}
	if err == nil {
		err = strictly([]byte(body), &e)
	}
	if err != nil {
		t.Fatalf("%v: %.500s", err, body)
	}
	return e
}

func (s *testServer) webhook(name string, headers ...string) (w wire.Webhook) {
	s.t.Helper()
	if err := json.Unmarshal([]byte(s.do("GET", "/v1/webhooks/"+name, "", headers...).want(200).body), &w); err != nil {
		s.t.Fatal(err)
	}
	return w
}

func TestWebhooks_TellWhoWasThereAndWhatTheyWrote(t *testing.T) {
	memnet.Bubble(t, testWebhooks_TellWhoWasThereAndWhatTheyWrote)
}

func testWebhooks_TellWhoWasThereAndWhatTheyWrote(t *testing.T) {
	s, keys := newGuarded(t)
	settings, bodies := taking(t, `,"events":["session.ended","session.started","session.empty"],"stores":["a","b\"c"]`)
	s.do("PUT", "/v1/webhooks/results", settings, keys.operator()...).refused(wire.BadRequest)
	s.do("PUT", "/v1/webhooks/results", strings.Replace(settings, `b\"c`, "b", 1), keys.operator()...).want(200)
	s.deliver()
	ada := s.sockets().join("r", keys.hello("ada", "guest"))
	for _, store := range []string{"a", "b", "private"} {
		for _, key := range []string{`"x\"\u2028"`, `"y"`} {
			ada.must(nil, "put", fmt.Sprintf(`"store":%q,"key":%s,"value":{"n":1.50}`, store, key))
		}
	}
	s.store.advance(time.Second)
	ada.must(nil, "leave", "")
	s.store.advance(time.Second)
	for _, want := range []string{"session.started", "session.empty", "session.ended"} {
		e := delivered(t, <-bodies)
		if e.Type != want || e.Data.Room != "r" || e.Data.Session != ada.hello.Session {
			t.Fatalf("got %+v, want %s", e, want)
		}
		if want == "session.started" {
			continue
		}
		d, visit := e.Data, wire.Visit{User: "ada", FirstAt: "2026-07-01T12:00:00.000Z", LastAt: "2026-07-01T12:00:01.000Z"}
		entry := d.Stores["b"]["x\"\u2028"]
		if len(d.Stores) != 2 || len(d.Stores["a"]) != 2 || string(entry.Value) != `{"n":1.50}` || entry.By.User != "ada" ||
			entry.Version != 1 || d.Peers != 1 || len(d.Users) != 1 || d.Users[0] != visit {
			t.Errorf("%s: got %+v", want, d)
		}
	}
	if r := s.do("POST", "/v1/webhooks/results/test", "", keys.operator()...).want(200); !delivered(t, <-bodies).Test {
		t.Errorf("the example does not say that it is one: %s", r.body)
	}
}

func TestWebhooks_ALargeStateIsFetchedByABackend(t *testing.T) {
	memnet.Bubble(t, testWebhooks_ALargeStateIsFetchedByABackend)
}

func testWebhooks_ALargeStateIsFetchedByABackend(t *testing.T) {
	s, keys := newGuarded(t)
	settings, bodies := taking(t, "")
	s.do("PUT", "/v1/webhooks/results", settings, keys.operator()...).want(200)
	s.deliver()
	backend := keys.as("app", "server")
	result := func(entries int) string {
		s.do("PUT", "/v1/rooms/r", "{}", backend...).want(201)
		for i := range entries {
			s.do("PUT", fmt.Sprint(keys0, i), `"`+strings.Repeat("v", 60_000)+`"`, backend...).want(201)
		}
		s.do("DELETE", "/v1/rooms/r", "", backend...).want(200)
		return <-bodies
	}
	if d := delivered(t, result(4)).Data; len(d.Stores[protocol.DefaultStore]) != 4 || d.StateURL != "" {
		t.Errorf("240 kB: %d entries, %q", len(d.Stores[protocol.DefaultStore]), d.StateURL)
	}
	d := delivered(t, result(5)).Data
	if d.Stores != nil || d.Reason != "ended" {
		t.Fatalf("300 kB: %d stores, the reason %q", len(d.Stores), d.Reason)
	}
	waitFor(t, "it is delivered", func() bool { return s.webhook("results", keys.operator()...).Delivered == 2 })
	if whole := delivered(t, s.do("GET", d.StateURL, "", backend...).want(200).body); len(whole.Data.Stores[protocol.DefaultStore]) != 5 {
		t.Errorf("got %d entries", len(whole.Data.Stores[protocol.DefaultStore]))
	}
	s.do("GET", d.StateURL, "", keys.as("ada", "host")...).refused(wire.Forbidden)
	s.do("GET", strings.Replace(d.StateURL, "/r/", "/other/", 1), "", keys.operator()...).refused(wire.NotFound)
}

func TestWebhooks_SettingsThatAreRefused(t *testing.T) {
	memnet.Bubble(t, testWebhooks_SettingsThatAreRefused)
}

func testWebhooks_SettingsThatAreRefused(t *testing.T) {
	s, keys := newGuarded(t)
	for body, want := range map[string]string{
		`{"url":"http://app.example/?hush","key":"results"}`:                "must be https",
		`{"url":"app.example/hush","key":"results"}`:                        "must be like https://",
		`{"url":"file:///hush","key":"results"}`:                            "must be like https://",
		`{"url":"https://localhost:1/#hush","key":"results"}`:               "without spaces and #",
		`{"url":"https://localhost:1","key":"whsec_hush"}`:                  "not its secret",
		`{"url":"https://localhost:1","key":"acme"}`:                        "is for tokens",
		`{"url":"https://localhost:1","key":"other"}`:                       "has no key",
		`{"url":"https://localhost:1","key":"results","events":["ended"]}`:  "must be session.started",
		`{"url":"https://localhost:1","key":"results","events":[]}`:         "must not be empty",
		`{"url":"https://localhost:1","key":"results","rooms":"a*b"}`:       "a prefix followed by *",
		`{"url":"https://localhost:1","key":"results","max_bytes":1}`:       "max_bytes",
		`{"url":"https://localhost:1","key":"results","stores":["a b"]}`:    "stores",
		`{"url":"https://localhost:1","key":"results","secret":"whsec_ab"}`: "secret",
	} {
		r := s.do("PUT", "/v1/webhooks/results", body, keys.operator()...)
		if r.refused(wire.BadRequest); !strings.Contains(r.body, want) || strings.Contains(r.body, "hush") {
			t.Errorf("%s: got %s, want %q", body, r.body, want)
		}
	}
	if len(s.store.View().Webhooks()) > 0 {
		t.Error("a webhook was made")
	}
}

func TestWebhooks_TheStatusNamesAKeyThatIsGone(t *testing.T) {
	memnet.Bubble(t, testWebhooks_TheStatusNamesAKeyThatIsGone)
}

func testWebhooks_TheStatusNamesAKeyThatIsGone(t *testing.T) {
	var gone atomic.Bool
	s := newTestServer(t, Config{WebhookSecret: func(key string) ([]byte, error) {
		if gone.Load() {
			return nil, io.EOF
		}
		return anyWebhookKey(key)
	}})
	s.do("PUT", "/v1/webhooks/results", `{"url":"https://localhost:1","key":"results"}`).want(200)
	gone.Store(true)
	if status := s.do("GET", "/v1/cluster", "").want(200).body; !strings.Contains(status, "cannot be signed: on n1") {
		t.Errorf("got %s", status)
	}
}

func TestWebhooks_TenThousandEndsForAReceiverThatHangs(t *testing.T) {
	tier.LongWithRace(t)
	memnet.Bubble(t, testWebhooks_TenThousandEndsForAReceiverThatHangs)
}

func testWebhooks_TenThousandEndsForAReceiverThatHangs(t *testing.T) {
	const sessions, limit = 10_000, 1 << 20
	log := &lockedBuffer{}
	s := newTestServer(t, Config{
		WebhookSecret: anyWebhookKey, Logger: slog.New(slog.NewTextHandler(log, nil)), wall: wallStart.UnixMilli,
	})
	hangs := receiver(t, fmt.Sprint(`,"max_bytes":`, limit), func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		<-r.Context().Done()
	})
	works, bodies := taking(t, `,"rooms":"r999*"`)
	s.do("PUT", "/v1/webhooks/hangs", hangs).want(200)
	s.do("PUT", "/v1/webhooks/works", works).want(200)
	s.deliver()
	open, _ := s.svc.NewSession("", 1000)
	put := protocol.SingleOp(fsm.Operation{Kind: fsm.OpPut, Store: protocol.DefaultStore, Key: "k", Value: []byte("1")})
	for _, c := range []fsm.Command{{Kind: fsm.CommandTxn, Open: open, Txn: put}, {Kind: fsm.CommandEnd}} {
		var applied sync.WaitGroup
		for i := range sessions {
			c.Room = fmt.Sprint("r", i)
			applied.Add(1)
			s.store.NewLane().Submit(new(c), func(*fsm.Result, error) { applied.Done() })
		}
		applied.Wait()
	}
	for range 11 {
		delivered(t, <-bodies)
	}
	s.open("a writer")

	w := s.webhook("hangs")
	if w.Bytes > limit || w.Bytes < limit*9/10 || w.Waiting+int(w.Dropped.Full) != sessions || w.Delivered != 0 {
		t.Errorf("%d of %d bytes, %d waiting, dropped %+v", w.Bytes, limit, w.Waiting, w.Dropped)
	}
	waitFor(t, "the log says it", func() bool { return strings.Contains(log.String(), "dropped") })
	status, metrics := s.do("GET", "/v1/cluster", "").want(200).body, s.do("GET", "/metrics", "").want(200).body
	if !strings.Contains(status, "raise max_bytes") {
		t.Errorf("the status does not say what to do: %s", status)
	}
	if want := fmt.Sprint(w.Dropped.Full, " because it was full"); !strings.Contains(status, want) {
		t.Errorf("the status lacks %q: %s", want, status)
	}
	want := fmt.Sprintf(`conclave_webhook_dropped_total{reason="full",webhook="hangs"} %d`, w.Dropped.Full)
	if !strings.Contains(metrics, want) {
		t.Errorf("the metrics lack %s", want)
	}
	if all := status + metrics + log.String(); strings.Contains(all, "hush") || !strings.Contains(all, "set_webhook") {
		t.Errorf("the URL is shown, or the audit log has no line:\n%s", log)
	}
}

func TestHTTP_SpeaksTheSamplesOfWebhooks(t *testing.T) {
	memnet.Bubble(t, testHTTP_SpeaksTheSamplesOfWebhooks)
}

func testHTTP_SpeaksTheSamplesOfWebhooks(t *testing.T) {
	x := newExchanges(t)
	const one = "/v1/webhooks/results"
	settings, _ := taking(t, `,"rooms":"stud*","stores":["votes"]`)
	x.ask("PUT", one, settings).want(200)
	x.ask("POST", one+"/test", "").want(200)
	x.ask("POST", one+"/pause", "").want(200)
	room := "/v1/rooms/" + sampleRoom
	x.s.do("PUT", room, `{"stores":{"votes":{"ada":"pizza"}}}`).want(201)
	x.s.do("POST", room+"/peers", `{"name":"Ada","ref":"ada","ttl_ms":60000}`).want(201)
	x.s.do("DELETE", room, "").want(200)
	x.ask("GET", "/v1/webhooks", "").want(200)
	x.ask("GET", one, "").want(200)
	x.ask("GET", room+"/results/"+x.s.webhook("results").Next[0].ID, "").want(200)
	x.ask("POST", one+"/start", "").want(200)
	x.ask("POST", one+"/redeliver", "").want(200)
	x.ask("DELETE", one, "").want(200)
	x.ask("GET", one, "").refused(wire.NotFound)
	x.ask("POST", liveKitPath, `{"event":"room_finished","createdAt":"1782907200","room":{"name":"studio"}}`).want(200)
	compareSamples(t, "http_webhooks.json", x.list)
}

// Express refuses bodies above 100 kB.
func TestWebhooks_MaxBodyIsNamedAfter413AndCuresIt(t *testing.T) {
	memnet.Bubble(t, testWebhooks_MaxBodyIsNamedAfter413AndCuresIt)
}

func testWebhooks_MaxBodyIsNamedAfter413AndCuresIt(t *testing.T) {
	s, keys := newGuarded(t)
	bodies := make(chan string, 10)
	settings := receiver(t, "", func(w http.ResponseWriter, r *http.Request) {
		if body, _ := io.ReadAll(r.Body); len(body) > 100_000 {
			w.WriteHeader(http.StatusRequestEntityTooLarge)
		} else {
			bodies <- string(body)
		}
	})
	s.do("PUT", "/v1/webhooks/results", settings, keys.operator()...).want(200)
	s.deliver()
	backend := keys.as("app", "server")
	for _, key := range []string{"a", "b"} {
		s.do("PUT", keys0+key+"?open_ms=60000", `"`+strings.Repeat("v", 60_000)+`"`, backend...).want(201)
	}
	s.do("DELETE", "/v1/rooms/r", "", backend...).want(200)
	named := func() bool { return strings.Contains(fmt.Sprint(s.admin.WebhookProblems()), "max_body") }
	waitFor(t, "the status names max_body", named)

	s.do("PUT", "/v1/webhooks/results", strings.Replace(settings, "{", `{"max_body":4095,`, 1), keys.operator()...).refused(wire.BadRequest)
	s.do("PUT", "/v1/webhooks/results", strings.Replace(settings, "{", `{"max_body":100000,`, 1), keys.operator()...).want(200)
	address := delivered(t, <-bodies).Data.StateURL
	if whole := delivered(t, s.do("GET", address, "", backend...).want(200).body); len(whole.Data.Stores[protocol.DefaultStore]) != 2 {
		t.Errorf("got %d entries", len(whole.Data.Stores[protocol.DefaultStore]))
	}
	waitFor(t, "the problem is gone", func() bool { return !named() })

	s.do("POST", "/v1/webhooks/results/test", "", keys.operator()...).want(200)
	if example := <-bodies; !strings.Contains(example, `"value":1.50`) {
		t.Errorf("a receiver that verifies JSON which it has serialised again would accept %s", example)
	}
}
