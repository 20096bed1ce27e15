//go:build unix

package scenarios

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	conclave "conclave/client"
	"conclave/internal/tier"
)

// These scenarios of TestReplicas concern handlers that do real work.

// TestReplicasOverMinutes checks the timers that are too long for TestReplicas.
func TestReplicasOverMinutes(t *testing.T) {
	tier.Exhaustive(t)
	cluster := newSuite(t).steady
	eachReplicaLanguage(t, func(t *testing.T, language replicaLanguage) {
		t.Parallel()
		c, err := cluster()
		must(t, err)
		f := newFleet(t, c, &language.tested, rand.Text()+"/", "")
		f.open("lingers", "tires")
		r := f.start(2)
		time.Sleep(time.Until(r.awaitSaid("serving", "tires", 4)[3].Add(time.Minute)))
		if took := r.awaitSaid("stopped", "lingers", 1)[0].Sub(r.said("serving", "lingers")[0]); took < 29*time.Second {
			t.Errorf("the handler that has ended its room was stopped after %v", took)
		}
		r.awaitLoggedOnce("30 s after it has ended")
		if pause := r.awaitSaid("serving", "tires", 5)[4].Sub(r.said("tired", "")[0]); pause >= 8*time.Second {
			t.Errorf("after a long run, the pause has grown to %v", pause)
		}
	})
}

func (f *fleet) put(room, key string, value any) {
	f.t.Helper()
	_, err := f.http.Put(f.t.Context(), f.prefix+room, key, value)
	must(f.t, err)
}

// holder returns the TTL of a room's lock, and the name in its data.
func (f *fleet) holder(room string) (ttl time.Duration, name string) {
	f.t.Helper()
	locks, err := f.http.WhoLocks(f.t.Context(), f.prefix+room)
	must(f.t, err)
	if len(locks) != 1 || !locks[0].Holders[0].Passive {
		f.t.Fatalf("got the locks %+v, want a passive one", locks)
	}
	var data struct{ Replica string }
	must(f.t, json.Unmarshal(locks[0].Holders[0].Data, &data))
	return time.Duration(locks[0].Holders[0].TTLMs) * time.Millisecond, data.Replica
}

func (f *fleet) nameReplicas() {
	f.open("1")
	r := f.start(1)
	r.awaitSaid("serving", "1", 1)
	if ttl, name := f.holder("1"); ttl != 7*time.Second || len(name) != 8 || !strings.Contains(string(r.logTail()), name) {
		f.t.Errorf("got the TTL %v and the name %q, want 7 s and the id in the log", ttl, name)
	}
	f.open("2")
	f.start(1, `OPTIONS={"name":"pod-7","ttl":20000}`).awaitSaid("serving", "2", 1)
	if ttl, name := f.holder("2"); ttl != 20*time.Second || name != "pod-7" {
		f.t.Errorf("got the TTL %v and the name %q, want the options", ttl, name)
	}

	_, _ = f.http.TryLock(f.t.Context(), f.prefix+"1", "owner", conclave.Passive())
	_, _ = f.http.Put(f.t.Context(), f.prefix+"1", "owner", "a refusal that matters")
	f.await(func() error {
		got, err := f.cluster.request(f.t.Context(), http.MethodGet, "/v1/rooms/"+url.PathEscape(f.prefix+"1")+"/refusals", nil)
		if listed := fmt.Sprint(got.OK); err != nil || !strings.Contains(listed, "put") || strings.Contains(listed, "acquire") {
			return fmt.Errorf("want the put and no lost race among the refusals, got %s, %w", listed, err)
		}
		return nil
	})
}

func (f *fleet) waitByLoad() {
	f.openCalls(19)
	r := f.start(20)
	r.awaitSaid("serving", "", 19)
	for i := range 5 {
		name, begun := fmt.Sprint(i, "/quiet"), time.Now()
		f.open(name)
		if wait := r.awaitSaid("serving", name, 1)[0].Sub(begun); wait < 185*time.Millisecond {
			f.t.Errorf("with 95 %% of its capacity in use, the replica has waited %v", wait)
		}
		must(f.t, f.http.EndRoom(f.t.Context(), f.prefix+name))
	}
}

// preferOverdue also checks what a full replica reports (O6).
func (f *fleet) preferOverdue() {
	f.open("first")
	r := f.start(1)
	r.awaitSaid("serving", "first", 1)
	f.open("old/1", "old/2")
	r.awaitSaid("load", "1+2", 1)
	r.awaitLoggedOnce("is full")
	for i := range 30 {
		f.open(fmt.Sprint("new/", i))
	}
	r.awaitSaid("load", "1+32", 1)
	must(f.t, f.http.EndRoom(f.t.Context(), f.prefix+"first"))
	r.awaitSaid("serving", "", 2)
	if len(r.said("serving", "old/1"))+len(r.said("serving", "old/2")) != 1 {
		f.t.Error("a new room has gone first")
	}
	r.awaitLoggedOnce("is full")
}

func (f *fleet) endOwnRoom() {
	const rooms = 30
	r := f.start(rooms)
	for i := range rooms {
		f.open(fmt.Sprint(i, "/bills"))
	}
	r.awaitSaid("saved", "", rooms)
	f.awaitLive()
	r.tell(syscall.SIGTERM)
	r.awaitExit()
	r.checkSilent()

	f.open("lingers")
	r = f.start(1)
	r.awaitSaid("saved", "lingers", 1)
	r.tell(syscall.SIGINT)
	r.awaitSaid("cancelled", "", 1)
	r.checkSilent()
}

// learnByWriting has a long TTL and a stale watch, so only the writes can learn anything.
func (f *fleet) learnByWriting() {
	f.open("ended/writes", "broken/writes", "deployed/quiet")
	front := f.startFront(0, 0)
	r := f.start(3, front.env, `OPTIONS={"ttl":600000}`)
	r.awaitSaid("serving", "", 3)
	front.isStale.Store(true)

	must(f.t, f.http.EndRoom(f.t.Context(), f.prefix+"ended/writes"))
	r.awaitSaid("gone", "ended/writes", 1)
	r.awaitSaid("load", "2+0", 1)
	must(f.t, f.http.Break(f.t.Context(), f.prefix+"broken/writes", "owner"))
	r.awaitSaid("gone", "broken/writes", 1)
	r.tell(syscall.SIGINT)
	r.awaitExit()
	if len(r.said("stopped", "deployed/quiet")) != 1 || len(r.said("gone", "deployed/quiet")) != 0 {
		f.t.Error("a cancellation must stop a handler whose handle knows of no loss")
	}
	if lines := r.logged(""); len(lines) != 1 || !strings.Contains(lines[0], "lost") || !strings.Contains(lines[0], "broken/") {
		f.t.Errorf("want only the lost lock in the log, got %q", lines)
	}
}

func (f *fleet) lackRules() {
	refusal := func(reason string) *string {
		return new(`{"status":400,"code":"bad_request","retry":"never","detail":"needs ` + reason + `",` +
			`"details":{"reason":"` + reason + `"}}`)
	}
	f.open("1")
	front := f.startFront(0, 0)
	front.refusal.Store(refusal("patience"))
	r := f.start(1, front.env)
	f.await(func() error {
		if n := front.acquires.Load(); n < 3 {
			return fmt.Errorf("the replica has asked %d times", n)
		}
		return nil
	})
	r.awaitLoggedOnce("needs patience")
	front.refusal.Store(refusal("rules"))
	r.awaitSaid("failed", "", 1)
	r.awaitLoggedOnce("needs rules")
}

func (f *fleet) chooseRooms() {
	f.open("early", "other", "true", "closed")
	for room, state := range map[string]map[string]any{
		"early": {"phase": 1}, "other": {"phase": "1"}, "true": {"phase": true}, "closed": {"phase": 1, "closed": false},
	} {
		_, err := f.http.Merge(f.t.Context(), f.prefix+room, state, nil)
		must(f.t, err)
	}
	_, err := f.http.Acquire(f.t.Context(), f.prefix+"early", "closed", conclave.TTL(time.Hour)) // not the room's lock
	must(f.t, err)
	r := f.start(10, `OPTIONS={"when":{"phase":1,"closed":null}}`)
	r.awaitSaid("serving", "early", 1)
	f.put("early", "phase", "human")
	f.open("late", "never")
	f.put("late", "phase", json.RawMessage("1.0"))
	r.awaitSaid("serving", "late", 1)
	r.awaitSaid("load", "2+0", 1)
	_, err = f.http.Delete(f.t.Context(), f.prefix+"closed", "closed")
	must(f.t, err)
	r.awaitSaid("serving", "closed", 1)
	opened, err := f.cluster.request(f.t.Context(), http.MethodPut, "/v1/rooms/"+url.PathEscape(f.prefix+"opened"),
		[]byte(`{"stores":{"default":{"phase":1}}}`))
	must(f.t, err)
	must(f.t, opened.expected(nil))
	r.awaitSaid("serving", "opened", 1)
	if starts, stops := len(r.said("serving", "")), len(r.said("stopped", "")); starts != 4 || stops != 0 {
		f.t.Errorf("the replica has started %d handlers and stopped %d, want 4 and 0", starts, stops)
	}
	r.checkSilent()
}

func (f *fleet) readAgain() {
	f.open("first")
	front := f.startFront(0, 0)
	r := f.start(1, front.env, `OPTIONS={"when":{"phase":null}}`)
	r.awaitSaid("serving", "first", 1)
	f.open("done")
	r.awaitSaid("load", "1+1", 1)
	front.isStale.Store(true)
	f.put("done", "phase", "human")
	r.tell(syscall.SIGUSR2)
	f.awaitRoom("done", func(room ownedRoom) bool { return room.freedBy == conclave.LockReleased })
	if len(r.said("serving", "done")) > 0 {
		f.t.Error("a handler has started although the condition no longer held")
	}
}

// blockAtStart blocks for longer than the TTL in all.
func (f *fleet) blockAtStart() { f.takeOverBlocking(18, shortTTL) }

// takeOverBlocking lets a replica with five calls take rooms whose handlers block as they start.
func (f *fleet) takeOverBlocking(rooms int, env ...string) {
	const own = 5
	r := f.start(own+rooms, env...)
	f.openCalls(own)
	r.awaitSaid("serving", "", own)
	var names []string
	for i := range rooms {
		names = append(names, fmt.Sprint(i, "/blocks"))
	}
	f.open(names...)
	for n := range rooms {
		r.awaitSaid("serving", "", own+n+1)
	}
	f.awaitServed(own+rooms, time.Time{}, r)
	starts, stops := len(r.said("serving", ""))-own, len(r.said("stopped", ""))
	f.t.Logf("%d rooms whose handlers block: %d starts, %d stops", rooms, starts, stops)
	if starts != rooms || stops > 0 {
		f.t.Error("want one start for each room, and no stop")
	}
}

func (f *fleet) ignoreStop() {
	f.open("polite")
	r := f.start(1)
	r.awaitSaid("serving", "polite", 1)
	must(f.t, f.http.Break(f.t.Context(), f.prefix+"polite", "owner"))
	r.awaitLoggedOnce("lost")
	r.awaitLoggedOnce("after its stop")
}

func (f *fleet) listen() {
	ctx, room := f.t.Context(), f.prefix+"listens"
	_, err := f.http.OpenRoom(ctx, room, conclave.Keep("question", 10))
	must(f.t, err)
	send := func(topic string, n int) {
		_, err := f.http.Send(ctx, room, topic, n)
		must(f.t, err)
	}
	send("question", 1)
	send("question", 2)
	kept, err := f.http.Messages(ctx, room, "question")
	must(f.t, err)
	front := f.startFront(laggingNode, 0)
	r := f.start(1, front.env, "AFTER="+kept.Messages[0].ID)
	r.awaitSaid("heard", "listens/2", 1)
	send("other", 3)
	send("question", 4)
	r.awaitSaid("heard", "listens/4", 1)
	front.server.CloseClientConnections()
	send("question", 5)
	r.awaitSaid("heard", "listens/5", 1)
	must(f.t, f.http.EndRoom(ctx, room))
	r.awaitSaid("gone", "listens", 1)
	r.tell(syscall.SIGTERM)
	r.awaitExit()
	if heard, failed := len(r.said("heard", "")), r.logged("failed"); heard != 3 || len(failed) > 0 {
		f.t.Errorf("the handler has heard %d messages, want 3; the log has %q", heard, failed)
	}
}

// conversation is a caller of the guide's agent.
type conversation struct {
	*fleet
	room    string
	answers int
}

func (f *fleet) call(name string) *conversation {
	c := &conversation{fleet: f, room: f.prefix + name}
	_, err := f.http.OpenRoom(f.t.Context(), c.room, conclave.Keep("question", 100))
	must(f.t, err)
	f.put(name, "phase", "agent")
	return c
}

func (c *conversation) say(text string) {
	_, err := c.http.Send(c.t.Context(), c.room, "question", text)
	must(c.t, err)
}

// ask waits for the answer, which must be the only one to this question.
func (c *conversation) ask(question string) {
	stream := c.http.Watch(c.room, conclave.Keys("answer"))
	defer stream.Close()
	_, err := stream.Next(c.patient())
	must(c.t, err)
	c.say(question)
	c.answers++
	u, err := stream.Next(c.patient())
	must(c.t, err)
	var answer struct {
		Text  string
		Count int
	}
	must(c.t, json.Unmarshal(u.Events[0].Value, &answer))
	if answer.Text != "You said: "+question || answer.Count != c.answers {
		c.t.Errorf("%s: got %+v for the question %d, %q", c.room, answer, c.answers, question)
	}
}

// awaitSaved waits until exactly one of the agents has saved the conversation.
func (c *conversation) awaitSaved(agents func() []replica) {
	c.await(func() error {
		saved := 0
		for _, r := range agents() {
			output, _ := os.ReadFile(r.output)
			saved += strings.Count(string(output), fmt.Sprintf("saved %s with %d answers\n", c.room, c.answers))
		}
		if saved != 1 {
			return fmt.Errorf("%s was saved %d times with its %d answers", c.room, saved, c.answers)
		}
		return nil
	})
}

// runExample has two conversations with the guide's agent, one of which outlasts the replica that has begun it.
func (f *fleet) runExample() {
	ended, handedOver := f.call("1"), f.call("2")
	first := f.start(100)
	partial := f.http.Watch(ended.room, conclave.Messages("partial"))
	defer partial.Close()
	_, err := partial.Next(f.patient())
	must(f.t, err)
	ended.ask("hello")
	if u, err := partial.Next(f.patient()); err != nil || len(u.Ephemeral) == 0 {
		f.t.Errorf("got %+v, %v, want streamed text", u, err)
	}
	handedOver.ask("hello")
	first.tell(syscall.SIGTERM)
	ended.ask("are you there?")
	first.tell(syscall.SIGTERM)
	ended.ask("still?")
	ended.say("bye")
	ended.awaitSaved(func() []replica { return []replica{first} })

	first.kill()
	must(f.t, f.http.Break(f.t.Context(), handedOver.room, "owner")) // saves the wait for the TTL
	var asking sync.WaitGroup
	asking.Go(func() { handedOver.ask("who is next?") })
	second := f.start(100)
	asking.Wait()
	handedOver.say("human")
	handedOver.awaitSaved(func() []replica { return []replica{second} })
	f.awaitRoom("2", func(room ownedRoom) bool { return room.freedBy == conclave.LockReleased })
	second.tell(syscall.SIGTERM)
	second.awaitExit()
	first.checkSilent()
	second.checkSilent()
	must(f.t, f.http.EndRoom(f.t.Context(), handedOver.room))
}
