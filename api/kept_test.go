package api

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"conclave/client/wire"
	"conclave/fsm"
	"conclave/internal/memnet"
)

func TestSocket_SpeaksTheSamplesOfKeptMessages(t *testing.T) {
	memnet.Bubble(t, testSocket_SpeaksTheSamplesOfKeptMessages)
}

func testSocket_SpeaksTheSamplesOfKeptMessages(t *testing.T) {
	s := newSocketServer(t, Config{})
	v := &conversation{c: s.dial(sampleRoom)}
	v.say(`{"id":1,"do":"hello","v":1,"client":"h1","name":"Ada","keep":{"chat":2,"qa/*":{"messages":9,"bytes":4096}},` +
		`"kept":true,"watch":[{"topics":["chat"]}]}`)
	v.hear() // its snapshot
	v.say(`{"id":2,"do":"send","topic":"chat","data":"one"}`)
	v.say(`{"id":3,"do":"send","topic":"chat","data":"two","echo":true}`)
	v.say(`{"id":4,"do":"send","topic":"chat","data":"three"}`)
	late := &conversation{c: s.dial(sampleRoom)}
	late.say(`{"id":1,"do":"hello","v":1,"client":"h2","observe":true}`)
	late.say(`{"id":2,"do":"watch","kept":true,"watch":[{"topics":["chat"]}]}`)
	late.hear() // its snapshot
	v.say(`{"id":5,"do":"delete_message","topic":"chat","message":"mao"}`)
	v.say(`{"id":6,"do":"txn","if":[{"prefix":"vote/","count":0,"max_rev":5}],"then":[{"do":"delete_message","topic":"chat","message":"m1"}]}`)
	v.say(`{"id":7,"do":"txn","if":[{"key":"poll","tests":[{"op":"absent","path":"/ada"}]}],"then":[]}`)
	compareSamples(t, "ws_kept.json", v.samples)
	compareSamples(t, "ws_kept_late.json", late.samples)
}

func TestHTTP_SpeaksTheSamplesOfKeptMessages(t *testing.T) {
	memnet.Bubble(t, testHTTP_SpeaksTheSamplesOfKeptMessages)
}

func testHTTP_SpeaksTheSamplesOfKeptMessages(t *testing.T) {
	x := newExchanges(t)
	room := "/v1/rooms/" + sampleRoom
	x.ask("PUT", room, `{"keep":{"chat":10}}`).want(201)
	x.ask("POST", room+"/messages", `{"topic":"chat","data":"one"}`).want(200)
	x.ask("POST", room+"/messages", `{"topic":"chat","data":"two"}`).want(200)
	first := x.ask("GET", room+"/messages/chat?limit=1", "").want(200).text("next")
	x.ask("GET", room+"/messages/chat?after="+first, "").want(200)
	x.ask("DELETE", room+"/messages/chat/"+first, "").want(200)
	compareSamples(t, "http_kept.json", x.list)
}

// chatUntilEnd maintains the list of kept messages from a snapshot on, up to the message that says end.
func (c *wsClient) chatUntilEnd(list []wire.Event) (texts []string) {
	c.t.Helper()
	for len(list) == 0 || string(list[len(list)-1].Data) != `"end"` {
		for _, e := range c.nextEvents().Events {
			if e.Type == "message_deleted" {
				list = slices.DeleteFunc(list, func(m wire.Event) bool { return m.ID == e.ID })
			} else if e.ID != "" {
				list = append(list, e)
			}
		}
	}
	for _, m := range list {
		texts = append(texts, strings.Trim(string(m.Data), `"`))
	}
	return texts
}

// keptSnapshot reads the pages of the next snapshot, and returns their kept messages.
func (c *wsClient) keptSnapshot() (list []wire.Event, pages int) {
	c.t.Helper()
	for {
		if f := c.next(); f.Snapshot != nil {
			if list, pages = append(list, f.Snapshot.Messages...), pages+1; !f.More {
				return list, pages
			}
		}
	}
}

func TestKept_WhoeverJoinsDuringAChatHasNoGapAndNoDuplicate(t *testing.T) {
	memnet.Bubble(t, testKept_WhoeverJoinsDuringAChatHasNoGapAndNoDuplicate)
}

func testKept_WhoeverJoinsDuringAChatHasNoGapAndNoDuplicate(t *testing.T) {
	s := newSocketServer(t, unhurried())
	s.join("r", `"keep":{"chat":300}`)
	var want []string
	for i := range 400 {
		want = append(want, fmt.Sprint(i))
	}
	sent := make(chan struct{})
	go func() {
		defer close(sent)
		for _, text := range append(want, "end") {
			s.message("r", &fsm.Message{Topic: "chat", Data: []byte(`"` + text + `"`)})
		}
	}()
	var late []*wsClient
	for range 8 {
		late = append(late, s.join("r", `"kept":true,"watch":[{}]`))
	}
	<-sent
	for i, c := range late {
		list, _ := c.keptSnapshot()
		if got := c.chatUntilEnd(list); !slices.Equal(got, append(want[101:], "end")) {
			t.Errorf("client %d has %v", i, got)
		}
	}
}

func TestKept_ALongChatComesInPages(t *testing.T) {
	memnet.Bubble(t, testKept_ALongChatComesInPages)
}

func testKept_ALongChatComesInPages(t *testing.T) {
	s := newSocketServer(t, unhurried())
	s.join("r", `"profile":"large","keep":{"*":1000}`)
	for i := range 200 {
		s.message("r", &fsm.Message{Topic: fmt.Sprint("t", i%2), Data: []byte(`"` + strings.Repeat("x", 3000) + `"`)})
	}
	if list, pages := s.join("r", `"kept":true,"watch":[{}]`).keptSnapshot(); len(list) != 200 || pages < 3 {
		t.Errorf("%d messages in %d pages", len(list), pages)
	}
}

// A page that was written before topics kept messages would take an old one for a command.
func TestKept_OnlyForWatchersThatAsk(t *testing.T) {
	memnet.Bubble(t, testKept_OnlyForWatchersThatAsk)
}

func testKept_OnlyForWatchersThatAsk(t *testing.T) {
	s := newSocketServer(t, Config{})
	s.join("r", `"keep":{"*":1}`)
	s.message("r", &fsm.Message{Topic: "chat", Data: []byte(`"old"`)})
	s.message("r", &fsm.Message{Topic: "chatter", Data: []byte(`"old"`)})
	if list, _ := s.join("r", `"kept":true,"watch":[{"topics":["chat"]},{"keys":["k"]}]`).keptSnapshot(); len(list) != 1 {
		t.Errorf("a watcher of one topic gets %+v", list)
	}
	c := s.join("r", `"watch":[{"types":["message"]}]`)
	if list, _ := c.keptSnapshot(); list != nil {
		t.Errorf("the snapshot has %+v", list)
	}
	c.must(nil, "send", `"topic":"chat","data":"own"`)
	s.message("r", &fsm.Message{Topic: "chat", Data: []byte(`"new"`)})
	s.end("r")
	if got := c.hears(); !slices.Equal(got, []string{"chat new"}) {
		t.Errorf("it hears %q", got)
	}
}

func TestG13_KeptMessagesNeedTheRightToReceive(t *testing.T) {
	memnet.Bubble(t, testG13_KeptMessagesNeedTheRightToReceive)
}

func testG13_KeptMessagesNeedTheRightToReceive(t *testing.T) {
	s, keys := newGuarded(t)
	s.setPolicy(keys, `{"keep":{"*":1},"roles":{"host":{"all":true},"guest":{"join":true,"receive":"chat"}}}`)
	sockets := s.sockets()
	host := sockets.join("r", keys.hello("ada", "host"))
	say := func(members string) { host.must(nil, "send", members) }
	say(`"topic":"hosts","data":"secret"`)
	say(`"topic":"chat","data":"public"`)
	say(`"topic":"chat","data":"private","to":{"users":["eve"]}`)
	say(`"topic":"chat","data":"passing","ephemeral":true`)
	guest := sockets.join("r", keys.hello("bob", "guest")+`,"kept":true,"watch":[{"types":["message"]}]`)
	list, _ := guest.keptSnapshot()
	if len(list) != 1 || string(list[0].Data) != `"public"` {
		t.Errorf("the guest's snapshot has %+v", list)
	}
	say(`"topic":"hosts","data":"drops the first secret"`)
	say(`"topic":"chat","data":"private","to":{"users":["eve"]}`)
	say(`"topic":"chat","data":"end"`)
	if got := guest.nextEvents().Events; len(got) != 2 || string(got[0].Data) != `"end"` || got[1].ID != list[0].ID {
		t.Errorf("the guest gets %+v", got)
	}
	s.do("GET", "/v1/rooms/r/messages/hosts", "", keys.as("bob", "guest")...).refused(wire.Forbidden)
}

func TestKept_MistakesAreNamed(t *testing.T) { memnet.Bubble(t, testKept_MistakesAreNamed) }

func testKept_MistakesAreNamed(t *testing.T) {
	s := newTestServer(t, Config{})
	for _, keep := range []string{`{}`, `["chat"]`, `{"chat":0}`, `{"chat":true}`, `{"a*b":1}`, `{"chat":{}}`, `{"chat":{"messages":1,"byte":1}}`} {
		got := s.do("PUT", "/v1/rooms/r", `{"keep":`+keep+`}`).refused(wire.BadRequest)
		if field, _ := got["field"].(string); !strings.HasPrefix(field, "keep") {
			t.Errorf("%s: %v", keep, got)
		}
	}
	s.do("DELETE", "/v1/rooms/r/messages/chat/7", "").refused(wire.BadRequest)
	s.do("POST", "/v1/rooms/r/txn", `{"if":[{"prefix":"a","count":0}],"then":[]}`).refused(wire.BadRequest)
}

func TestWebhooks_WarnIfTheyWillHearNothingOfPersistentRooms(t *testing.T) {
	memnet.Bubble(t, testWebhooks_WarnIfTheyWillHearNothingOfPersistentRooms)
}

func testWebhooks_WarnIfTheyWillHearNothingOfPersistentRooms(t *testing.T) {
	s, keys := newGuarded(t)
	set := func(name, more string) {
		settings, _ := taking(t, more)
		s.do("PUT", "/v1/webhooks/"+name, settings, keys.operator()...).want(200)
	}
	set("deaf", `,"rooms":"board-*"`)
	set("follows", `,"events":["session.changed","session.ended"]`)
	set("elsewhere", `,"rooms":"board"`)
	s.do("PUT", "/v1/rooms/board-0", `{}`, keys.operator()...).want(201)
	if got := s.webhook("deaf", keys.operator()...).Warning; got != "" {
		t.Errorf("without a persistent room: %s", got)
	}
	s.do("PUT", "/v1/rooms/board-1", `{"lasting":true}`, keys.operator()...).want(201)
	problems := s.admin.WebhookProblems()
	if len(problems) != 1 || problems[0].Name != "deaf" || !strings.Contains(problems[0].Problem, "session.changed") {
		t.Errorf("the problems are %+v", problems)
	}
}
