package api

import (
	"fmt"
	"net/netip"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/gorilla/websocket"

	"conclave/api/internal/protocol"
	"conclave/fsm"
	"conclave/internal/ledger"
	"conclave/internal/memnet"
	"conclave/internal/tier"
)

// stalledRoom is a room of 8 MB whose observers stop reading, one after the other.
type stalledRoom struct {
	*socketServer
	states []weak.Pointer[fsm.Entry] // an entry of each state that it has had
}

const stalledKeys, stalledValueBytes, stalledStates = 16, 500_000, 12

func newStalledRoom(t *testing.T) *stalledRoom {
	cfg := Config{Profile: "large", Pace: protocol.Pace{Stall: time.Hour, Ping: time.Hour}}
	return &stalledRoom{socketServer: newSocketServer(t, cfg)}
}

func (s *stalledRoom) fill(room string, keys int) {
	for i := range keys {
		s.put(room, fmt.Sprint(i), `"`+strings.Repeat("v", stalledValueBytes)+`"`)
		time.Sleep(100 * time.Millisecond)
	}
}

func (s *stalledRoom) newState(room string) {
	s.fill(room, stalledKeys)
	s.states = append(s.states, weak.Make(s.session(room).Entry(fsm.DefaultStore, "0")))
}

func (s *stalledRoom) stall(room string, tally bool) *wsClient {
	c := s.dialWith(room, nil, small)
	if c.sendHello(`"observe":true`); tally {
		c.tally("vote/")
	}
	c.send("get", `"key":"1"`)
	synctest.Wait()
	return c
}

func (s *stalledRoom) checkMemory(t *testing.T) {
	time.Sleep(2 * time.Second)
	runtime.GC()
	held := 0
	for _, state := range s.states {
		if state.Value() != nil {
			held += stalledKeys * stalledValueBytes
		}
	}
	if held > ledger.BehindBytes {
		t.Errorf("old states of %d MB are in memory", held/1e6)
	}
}

func TestG12_StalledResponsesKeepFewOldStates(t *testing.T) {
	tier.LongWithRace(t)
	memnet.Bubble(t, func(t *testing.T) {
		s := newStalledRoom(t)
		for range stalledStates {
			s.newState("r")
			s.stall("r", false)
		}
		s.checkMemory(t)
	})
}

func TestG12_UnreadCountsKeepFewEndedSessions(t *testing.T) {
	tier.LongWithRace(t)
	memnet.Bubble(t, func(t *testing.T) {
		s := newStalledRoom(t)
		for i := range stalledStates {
			room := fmt.Sprint("r", i)
			s.fill(room, 2)
			s.stall(room, true)
			s.join(room, "").must(nil, "end", "")
			s.newState(room)
			s.join(room, "").must(nil, "end", "")
		}
		s.checkMemory(t)
	})
}

func TestG12_QueuedReadsKeepFewOldStates_NoRace(t *testing.T) {
	tier.NoRace(t)
	for do, fields := range map[string]string{
		"get": `"key":"none"`, "list": `"limit":1`, "peers": "", "locks": "", "messages": `"topic":"chat"`,
		"validate": `"key":"none","fence":1`,
	} {
		memnet.Run(t, do, func(t *testing.T) {
			s := newStalledRoom(t)
			s.fill("r", 2)
			c := s.stall("r", false)
			var last uint64
			for range stalledStates {
				s.newState("r")
				last = c.send(do, fields)
				synctest.Wait()
			}
			s.checkMemory(t)
			if f := c.answer(last); f.Error != nil {
				t.Errorf("got %s, want a result", f.raw)
			}
		})
	}
}

// A small write can have a large response: the computed value, or the one that it conflicts with.
func TestG12_QueuedResultsKeepFewOldValues_NoRace(t *testing.T) {
	tier.NoRace(t)
	for do, fields := range map[string]string{
		"append": `"key":"list","values":[1]`,
		"put":    `"key":"list","value":1,"if":{"absent":true}`,
		"txn":    `"then":[{"do":"get","key":"list"}]`,
	} {
		memnet.Run(t, do, func(t *testing.T) {
			s := newStalledRoom(t)
			s.fill("r", 2)
			var values []weak.Pointer[byte]
			for range 3 {
				c := s.stall("r", false)
				for i := range 60 {
					s.put("r", "list", `["`+strings.Repeat("v", stalledValueBytes)+`"]`)
					request := fmt.Appendf(nil, `{"id":%d,"do":%q,%s}`, 100+i, do, fields)
					_ = c.ws.WriteMessage(websocket.TextMessage, request) // a full pool may close any of the sockets
					time.Sleep(time.Second)
					values = append(values, weak.Make(&s.session("r").Entry(fsm.DefaultStore, "list").Value[0]))
				}
			}
			time.Sleep(2 * time.Second)
			for range 4 { // so that the ring drops the values
				s.fill("r", 1)
				s.put("r", "0", "0")
			}
			runtime.GC()
			values = slices.DeleteFunc(values, func(v weak.Pointer[byte]) bool { return v.Value() == nil })
			if held := len(values) * stalledValueBytes; held > ledger.BehindBytes {
				t.Errorf("old values of %d MB are in memory", held/1e6)
			}
		})
	}
}

func TestG12_StalledResponsesKeepFewOldMessages(t *testing.T) {
	tier.LongWithRace(t)
	memnet.Bubble(t, func(t *testing.T) {
		const messages, messageBytes = 70, 60_000 // more than the topic keeps, so states share none
		s := newStalledRoom(t)
		s.join("r", `"keep":{"chat":1000}`)
		s.fill("r", 2)
		var oldest []weak.Pointer[fsm.KeptMessage]
		for range 24 {
			s.chat("r", "chat", messages, strings.Repeat("m", messageBytes))
			s.session("r").KeptMessages("chat", 0, func(m *fsm.KeptMessage) bool {
				oldest = append(oldest, weak.Make(m))
				return false
			})
			s.stall("r", false)
		}
		time.Sleep(2 * time.Second)
		runtime.GC()
		oldest = slices.DeleteFunc(oldest, func(m weak.Pointer[fsm.KeptMessage]) bool { return m.Value() == nil })
		if held := len(oldest) * messages * messageBytes; held > ledger.BehindBytes {
			t.Errorf("old messages of %d MB are in memory", held/1e6)
		}
	})
}

func TestG12_UnreadValuesAreInTheBudgetOfResponses(t *testing.T) {
	tier.LongWithRace(t)
	const key, list = "/v1/rooms/r/stores/default/keys/list", `"key":"list"`
	overHTTP := func(request, header, body string) func(*stalledRoom) {
		return func(s *stalledRoom) { s.ask(request, header, body) }
	}
	overSocket := func(do, fields string) func(*stalledRoom) {
		return func(s *stalledRoom) {
			c := s.dialWith("r", nil, small)
			c.sendHello("")
			c.send(do, fields)
		}
	}
	for name, ask := range map[string]func(*stalledRoom){
		"a conflict":             overHTTP("PUT "+key, "If-None-Match: *\r\n", "1"),
		"a raw value":            overHTTP("GET "+key+"?raw=true", "", ""),
		"a computed value":       overHTTP("PATCH "+key, "", `{"append":[1]}`),
		"a transaction":          overHTTP("POST /v1/rooms/r/txn", "", `{"then":[{"do":"get",`+list+`}]}`),
		"a conflict of a socket": overSocket("put", list+`,"value":1,"if":{"absent":true}`),
		"an append of a socket":  overSocket("append", list+`,"values":[1]`),
	} {
		memnet.Run(t, name, func(t *testing.T) {
			s := newStalledRoom(t)
			s.put("r", "list", `["`+strings.Repeat("v", stalledValueBytes)+`"]`)
			ask(s)
			time.Sleep(time.Second)
			budget := s.limits.Answers
			if used := budget.SharesWanted(netip.MustParseAddr("127.0.0.1")) * float64(budget.Each); used < stalledValueBytes {
				t.Errorf("%.0f bytes are reserved for a response of %d", used, stalledValueBytes)
			}
		})
	}
}
