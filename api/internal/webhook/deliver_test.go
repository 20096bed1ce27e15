package webhook

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"conclave/fsm"
	"conclave/internal/tier"
)

// world is a cluster of one state in virtual time, and the receivers of its webhooks, which are told apart by host.
type world struct {
	t *testing.T

	mu       sync.Mutex
	state    *fsm.State
	view     *fsm.View
	seq      uint64
	observer func(*fsm.Published)
	endTerm  context.CancelFunc
	noQuorum bool
	requests []request
	log      bytes.Buffer
	answer   func(r request) (status int, header http.Header) // 0: none comes
}

type request struct {
	host, id, text string
	at             time.Time
	status         int
}

func run(t *testing.T, f func(w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, state: fsm.NewState()}
		w.answerWith(func(request) int { return http.StatusOK })
		w.apply(fsm.Batch{Register: &fsm.Register{}})
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() {
			Deliver(ctx, Config{
				Node: w, Pause: time.Second, Log: slog.New(slog.NewTextHandler(w, nil)),
				Sender: &Sender{Secret: func(string) ([]byte, error) { return []byte("secret"), nil }, Transport: w},
				Message: func(name string, n *fsm.Notice) Message {
					return Message{fmt.Sprint(name, n.Number), []byte(n.Room + " " + string(n.Type)), n.Room == "large"}
				},
			})
		})
		defer running.Wait()
		defer cancel()
		f(w)
	})
}

func (w *world) answerWith(f func(request) int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.answer = func(r request) (int, http.Header) { return f(r), nil }
}

func (w *world) apply(b fsm.Batch) *fsm.Outcome {
	w.mu.Lock()
	defer w.mu.Unlock()
	b.Node, b.Incarnation, b.Seq = "n1", 1, w.seq
	w.seq++
	out := w.state.Apply(w.seq, 1, &fsm.LogEntry{V: fsm.FormatVersion, Wall: time.Now().UnixMilli(), Batches: []fsm.Batch{b}})
	if w.view = w.state.Publish(); w.observer != nil {
		w.observer(&fsm.Published{View: w.view})
	}
	return out
}

func (w *world) View() *fsm.View { w.mu.Lock(); defer w.mu.Unlock(); return w.view }

func (w *world) Write(line []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.log.Write(line)
}

func (w *world) Observe(f func(*fsm.Published)) func() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.observer = f
	return func() {}
}

func (w *world) AwaitLeadership(ctx context.Context) (term context.Context) {
	w.mu.Lock()
	defer w.mu.Unlock()
	term, w.endTerm = context.WithCancel(ctx)
	return term
}

func (w *world) Do(_ context.Context, c *fsm.Command) (*fsm.Result, error) {
	w.mu.Lock()
	down := w.noQuorum
	w.mu.Unlock()
	if down {
		return nil, errors.New("no quorum")
	}
	return &w.apply(fsm.Batch{Commands: []fsm.Command{*c}}).Batches[0].Results[0], nil
}

func (w *world) RoundTrip(req *http.Request) (*http.Response, error) {
	body, _ := io.ReadAll(req.Body)
	r := request{host: req.URL.Host, id: req.Header.Get("webhook-id"), text: string(body), at: time.Now()}
	w.mu.Lock()
	var header http.Header
	r.status, header = w.answer(r)
	w.requests = append(w.requests, r)
	w.mu.Unlock()
	if r.status == 0 {
		<-req.Context().Done()
		return nil, req.Context().Err()
	}
	return &http.Response{StatusCode: r.status, Header: header, Body: http.NoBody}, nil
}

func (w *world) must(commands ...fsm.Command) {
	w.t.Helper()
	for _, r := range w.apply(fsm.Batch{Commands: commands}).Batches[0].Results {
		if r.Refusal != nil {
			w.t.Fatal(r.Refusal)
		}
	}
	synctest.Wait()
}

func (w *world) change(name string, do fsm.WebhookAction) {
	w.t.Helper()
	x := &fsm.WebhookChange{Do: do, Name: name}
	if do == fsm.WebhookSet {
		x.Settings = &fsm.WebhookSettings{Rooms: "*", URL: "https://" + name + "/?token=hush", Key: "k", Events: fsm.NoticeTypes[:]}
	}
	w.must(fsm.Command{Kind: fsm.CommandWebhook, Webhook: x})
}

// sessions starts and ends a session in each room.
func (w *world) sessions(rooms ...string) {
	w.t.Helper()
	var all []fsm.Command
	for _, room := range rooms {
		limits := fsm.Limits{ValueBytes: 1, KeysPerStore: 1, Stores: 1, SessionBytes: 1, Peers: 1}
		all = append(all, fsm.Command{Kind: fsm.CommandOpen, Room: room, Open: &fsm.Open{Limits: limits, Idle: 1000}},
			fsm.Command{Kind: fsm.CommandEnd, Room: room})
	}
	w.must(all...)
}

func (w *world) pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func (w *world) sent() []request { w.mu.Lock(); defer w.mu.Unlock(); return slices.Clone(w.requests) }

func (w *world) logged() string { w.mu.Lock(); defer w.mu.Unlock(); return w.log.String() }

// taken returns the bodies that a receiver has answered with 200.
func (w *world) taken(host string) (texts []string) {
	for _, r := range w.sent() {
		if r.host == host && r.status == http.StatusOK {
			texts = append(texts, r.text)
		}
	}
	return texts
}

func (w *world) waiting(name string) int {
	n, _ := w.View().Webhook(name).Outbox()
	return n
}

func many(n int) (rooms []string) {
	for i := range n {
		rooms = append(rooms, fmt.Sprint("r", i))
	}
	return rooms
}

var startedAndEnded = []string{"a session.started", "a session.ended"}

func TestDeliver_TriesAgainWithGrowingPausesAndKeepsTheOrder(t *testing.T) {
	run(t, func(w *world) {
		w.answerWith(func(request) int {
			if len(w.requests) < 5 {
				return http.StatusServiceUnavailable
			}
			return http.StatusOK
		})
		w.change("h", fsm.WebhookSet)
		w.sessions("a")
		if last := w.View().Webhook("h").Last; last.Status != http.StatusServiceUnavailable {
			t.Errorf("the last answer is %+v", last)
		}
		w.pass(time.Minute)
		if got := w.taken("h"); !slices.Equal(got, startedAndEnded) || w.waiting("h") != 0 || len(w.sent()) != 7 {
			t.Fatalf("%q in %d requests", got, len(w.sent()))
		}
		for i := range 5 {
			pause, most := w.sent()[i+1].at.Sub(w.sent()[i].at), time.Second<<i
			if pause > most || pause < most*3/4 || w.sent()[i+1].id != w.sent()[0].id {
				t.Errorf("attempt %d has the id %s, after %v", i+2, w.sent()[i+1].id, pause)
			}
		}
	})
}

func TestDeliver_AReceiverThatHangsDelaysNoOther(t *testing.T) {
	run(t, func(w *world) {
		w.answerWith(func(r request) int { return map[string]int{"good": http.StatusOK}[r.host] })
		w.change("hangs", fsm.WebhookSet)
		w.change("good", fsm.WebhookSet)
		w.sessions(many(100)...)
		if got := len(w.taken("good")); got != 200 || len(w.sent()) != 200+atOnce {
			t.Errorf("without any time passing, %d are delivered in %d requests", got, len(w.sent()))
		}
		w.pass(answerLimit)
		if last := w.View().Webhook("hangs").Last; last.Error != "no response within 15s" {
			t.Errorf("%+v", last)
		}
	})
}

func TestDeliver_ANoticeThatFailsHoldsUpOnlyItsRoom(t *testing.T) {
	run(t, func(w *world) {
		w.answerWith(func(r request) int {
			if strings.HasPrefix(r.text, "r") {
				return http.StatusInternalServerError
			}
			return http.StatusOK
		})
		w.change("h", fsm.WebhookSet)
		w.sessions(many(200)...)
		w.pass(time.Hour * 5)
		w.sessions("a")
		if w.pass(longestSilent); !slices.Equal(w.taken("h"), startedAndEnded) {
			t.Errorf("delivered: %q", w.taken("h"))
		}
	})
}

func TestDeliver_ADeadReceiverIsSparedAndLosesNothingInADay_NoRace(t *testing.T) {
	tier.NoRace(t)
	run(t, func(w *world) {
		w.answerWith(func(request) int { return http.StatusBadGateway })
		w.change("h", fsm.WebhookSet)
		w.sessions(many(2000)...)
		if w.pass(24 * time.Hour); len(w.sent()) > 2000 {
			t.Errorf("%d requests in a day", len(w.sent()))
		}
		w.answerWith(func(request) int { return http.StatusOK })
		if w.pass(longestPause); len(w.taken("h")) != 4000 || w.waiting("h") != 0 {
			t.Errorf("%d are delivered, %d wait", len(w.taken("h")), w.waiting("h"))
		}
		if log := w.logged(); strings.Count(log, "receiver fails") != 1 || !strings.Contains(log, "caught up") {
			t.Errorf("the log has:\n%s", log)
		}
	})
}

func TestDeliver_GivesUpAfterThreeDaysOr410(t *testing.T) {
	run(t, func(w *world) {
		w.answerWith(func(r request) int { return map[string]int{"gone": 410, "moved": 308}[r.host] })
		w.change("gone", fsm.WebhookSet)
		w.change("moved", fsm.WebhookSet)
		w.sessions("a")
		if w.pass(GiveUpAfter); w.waiting("moved") != 2 || w.View().Webhook("gone").Counts.Gone != 2 {
			t.Errorf("%d wait; %+v", w.waiting("moved"), w.View().Webhook("gone").Counts)
		}
		if w.pass(2 * sweepEvery); w.View().Webhook("moved").Counts.Expired != 2 {
			t.Errorf("%+v", w.View().Webhook("moved").Counts)
		}
		if log := w.logged(); !strings.Contains(log, "expired=2") || strings.Contains(log, "hush") {
			t.Errorf("the log has:\n%s", log)
		}
	})
}

func TestDeliver_APauseSendsNothingAndGivesNothingUp(t *testing.T) {
	run(t, func(w *world) {
		w.change("h", fsm.WebhookSet)
		w.change("h", fsm.WebhookPause)
		w.sessions("a")
		if w.pass(2 * GiveUpAfter); len(w.sent()) > 0 {
			t.Fatal("it was sent")
		}
		w.answerWith(func(request) int { return http.StatusBadGateway })
		w.change("h", fsm.WebhookStart)
		w.pass(leastTrying / 2)
		w.answerWith(func(request) int { return http.StatusOK })
		if w.change("h", fsm.WebhookRedeliver); !slices.Equal(w.taken("h"), startedAndEnded) {
			t.Errorf("delivered at once: %q", w.taken("h"))
		}
	})
}

func TestDeliver_TheNextWaitsUntilTheLogHasTheLast(t *testing.T) {
	run(t, func(w *world) {
		w.change("h", fsm.WebhookSet)
		w.mu.Lock()
		w.noQuorum = true
		w.mu.Unlock()
		w.sessions("a")
		w.pass(time.Minute)
		w.mu.Lock()
		w.endTerm()
		w.noQuorum = false
		w.mu.Unlock()
		synctest.Wait()
		if got := w.taken("h"); !slices.Equal(got, append([]string{startedAndEnded[0]}, startedAndEnded...)) ||
			w.sent()[0].id != w.sent()[1].id {
			t.Errorf("delivered: %q", got)
		}
	})
}

func TestDeliver_FollowsRetryAfterButNoRedirect(t *testing.T) {
	run(t, func(w *world) {
		w.mu.Lock()
		w.answer = func(request) (int, http.Header) {
			return http.StatusTemporaryRedirect, http.Header{"Retry-After": {"90"}, "Location": {"https://other/"}}
		}
		w.mu.Unlock()
		w.change("h", fsm.WebhookSet)
		w.sessions("a")
		if w.pass(90 * time.Second); len(w.sent()) != 2 || w.sent()[1].host != "h" {
			t.Errorf("%+v", w.sent())
		}
	})
}

func TestDeliver_KeepsAStateThatWasLeftOutForAnHour(t *testing.T) {
	run(t, func(w *world) {
		w.change("h", fsm.WebhookSet)
		w.sessions("large")
		w.pass(KeepFor)
		if waiting, bytes := w.View().Webhook("h").Outbox(); waiting > 0 || bytes == 0 {
			t.Errorf("%d wait, %d bytes are kept", waiting, bytes)
		}
		w.pass(sweepEvery)
		hook := w.View().Webhook("h")
		if _, bytes := hook.Outbox(); bytes > 0 || hook.Counts != (fsm.Deliveries{Delivered: 2}) {
			t.Errorf("%d bytes are kept; %+v", bytes, hook.Counts)
		}
	})
}

func TestDeliver_ANewWebhookOfTheSameNameBeginsAnew(t *testing.T) {
	run(t, func(w *world) {
		w.answerWith(func(request) int { return 0 })
		w.change("h", fsm.WebhookSet)
		w.sessions("old")
		w.change("h", fsm.WebhookDelete)
		w.answerWith(func(request) int { return http.StatusOK })
		w.change("h", fsm.WebhookSet)
		if w.sessions("a"); !slices.Equal(w.taken("h"), startedAndEnded) {
			t.Errorf("delivered: %q", w.taken("h"))
		}
	})
}
