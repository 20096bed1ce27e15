package api

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"conclave/access/token"
	"conclave/fsm"
	"conclave/internal/memnet"
	"conclave/internal/tier"
)

const stalledStore = "/v1/rooms/r/stores/default"

// fillBudget takes the client's whole share of the budget of responses, until free is called.
func (s *stalledRoom) fillBudget() (free func()) {
	budget, from := s.limits.Answers, netip.MustParseAddr("127.0.0.1")
	if bad := budget.Take(s.t.Context(), from, budget.Each); bad != nil {
		s.t.Fatal(bad)
	}
	return func() { budget.Give(from, budget.Each) }
}

// ask sends a request over HTTP, and does not read the response.
func (s *stalledRoom) ask(request, header, body string) net.Conn {
	conn, err := dialTCP(s.http, "")
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = conn.Close() })
	fmt.Fprintf(conn, "%s HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n%sContent-Length: %d\r\n\r\n%s",
		request, header, len(body), body)
	synctest.Wait()
	return conn
}

func (s *stalledRoom) wantResponse(conn net.Conn, status int, part string) {
	s.t.Helper()
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		s.t.Fatal(err)
	}
	defer resp.Body.Close()
	if body, err := io.ReadAll(resp.Body); err != nil || resp.StatusCode != status || !strings.Contains(string(body), part) {
		s.t.Errorf("got %d %.200s (%v), want %d with %s", resp.StatusCode, body, err, status, part)
	}
}

func countAlive[T any](pointers []weak.Pointer[T]) int {
	runtime.GC()
	return len(slices.DeleteFunc(pointers, func(p weak.Pointer[T]) bool { return p.Value() == nil }))
}

func TestG12_WaitingReadsKeepNoOldStates_NoRace(t *testing.T) {
	tier.NoRace(t)
	for _, path := range []string{stalledStore, stalledStore + "/keys/0", "/v1/rooms/r/peers"} {
		memnet.Run(t, path, func(t *testing.T) {
			s := newStalledRoom(t)
			free := s.fillBudget()
			var conns []net.Conn
			for range 3 {
				s.newState("r")
				conns = append(conns, s.ask("GET "+path, "", ""))
			}
			s.fill("r", stalledKeys)
			s.fill("r", stalledKeys) // so that the ring drops the entries
			if n := countAlive(slices.Clone(s.states)); n > 0 {
				t.Errorf("%d old states are in memory while the reads wait", n)
			}
			free()
			for _, conn := range conns {
				s.wantResponse(conn, http.StatusOK, "}")
			}
			synctest.Wait()
			s.fillBudget() // every place has been given back
		})
	}
}

func TestG12_UnreadPagesKeepNoOldStates_NoRace(t *testing.T) {
	tier.NoRace(t)
	memnet.Bubble(t, func(t *testing.T) {
		s := newStalledRoom(t)
		s.newState("r")
		s.ask("GET "+stalledStore, "", "")
		s.fill("r", stalledKeys)
		s.fill("r", stalledKeys)
		if countAlive(s.states) > 0 {
			t.Error("the old state is in memory")
		}
	})
}

func TestG12_AWaitingReadFollowsAValueThatGrows(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newStalledRoom(t)
		s.put("r", "k", `"`+strings.Repeat("a", 40_000)+`"`)
		free := s.fillBudget()
		conn := s.ask("GET "+stalledStore+"/keys/k", "", "")
		s.put("r", "k", `"`+strings.Repeat("b", stalledValueBytes)+`"`)
		free()
		synctest.Wait()
		budget := s.limits.Answers
		if used := budget.SharesWanted(netip.MustParseAddr("127.0.0.1")) * float64(budget.Each); used < stalledValueBytes {
			t.Errorf("%.0f bytes are reserved for a response of %d", used, stalledValueBytes)
		}
		s.wantResponse(conn, http.StatusOK, "bbb")
	})
}

func TestG12_RequestsWithoutAPlaceAreRefusedAndChangeNothing(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newStalledRoom(t)
		s.fill("r", 1)
		s.fillBudget()
		began := time.Now()
		read := s.ask("GET "+stalledStore, "", "")
		txn := s.ask("POST /v1/rooms/r/txn", "", `{"then":[{"do":"get","key":"0"},{"do":"put","key":"new","value":1}]}`)
		s.wantResponse(read, http.StatusTooManyRequests, "answer_bytes")
		s.wantResponse(txn, http.StatusTooManyRequests, "answer_bytes")
		if took := time.Since(began); took > s.limits.Answers.Wait+time.Second {
			t.Errorf("the refusals took %v", took)
		}
		if s.session("r").Entry(fsm.DefaultStore, "new") != nil {
			t.Error("the refused transaction was applied")
		}
	})
}

func TestG12_WaitingResultsKeepFewOldValues_NoRace(t *testing.T) {
	tier.NoRace(t)
	const key = stalledStore + "/keys/list"
	for _, test := range []struct {
		name, request, header, body string
		status                      int
	}{
		{"a conflict", "PUT " + key, "If-None-Match: *\r\n", "1", http.StatusPreconditionFailed},
		{"a computed value", "PATCH " + key, "", `{"append":[1]}`, http.StatusOK},
		{"a transaction", "POST /v1/rooms/r/txn", "", `{"then":[{"do":"get","key":"list"}]}`, http.StatusOK},
	} {
		memnet.Run(t, test.name, func(t *testing.T) {
			s := newStalledRoom(t)
			s.limits.Answers.Wait, s.limits.Requests.Each = time.Hour, 4*stalledValueBytes
			free := s.fillBudget()
			var values []weak.Pointer[byte]
			var conns []net.Conn
			for range 10 {
				s.put("r", "list", `["`+strings.Repeat("v", stalledValueBytes)+`"]`)
				conns = append(conns, s.ask(test.request, test.header, test.body))
				time.Sleep(100 * time.Millisecond)
				values = append(values, weak.Make(&s.session("r").Entry(fsm.DefaultStore, "list").Value[0]))
			}
			s.fill("r", stalledKeys)
			s.fill("r", stalledKeys) // so that the ring drops the values
			if held := (countAlive(values) - 1) * stalledValueBytes; held > s.limits.Requests.Each {
				t.Errorf("old values of %d MB are in memory", held/1e6)
			}
			free()
			s.wantResponse(conns[0], test.status, "vvv")
		})
	}
}

func TestG12_ABurstOfLargeResultsWaitsItsTurn(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newStalledRoom(t)
		s.limits.Answers.Each, s.limits.Requests.Each = 4*stalledValueBytes, 4*stalledValueBytes
		s.fill("r", 1)
		var conns []net.Conn
		for range 12 {
			conns = append(conns,
				s.ask("POST /v1/rooms/r/txn", "", `{"then":[{"do":"add","key":"n","by":1},{"do":"get","key":"0"}]}`))
		}
		for _, conn := range conns {
			s.wantResponse(conn, http.StatusOK, "vvv")
		}
	})
}

func TestG12_SmallResultsDoNotWait(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newStalledRoom(t)
		s.fill("r", 1)
		s.fillBudget()
		s.wantResponse(s.ask("POST /v1/rooms/r/txn", "", `{"then":[{"do":"add","key":"n","by":7}]}`), http.StatusOK, `"value":7`)
	})
}

func TestG12_WaitingCommandsCountAsRequestMemory(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newStalledRoom(t)
		s.fill("r", 1)
		s.fillBudget()
		const merges = 120
		s.ask("POST /v1/rooms/r/txn", "",
			`{"then":[`+strings.Repeat(`{"do":"merge","set":{"a":1}},`, merges)+`{"do":"get","key":"0"}]}`)
		budget, parsed := s.limits.Requests, float64(merges*reflect.TypeFor[fsm.Operation]().Size())
		if used := budget.SharesWanted(netip.MustParseAddr("127.0.0.1")) * float64(budget.Each); used < parsed {
			t.Errorf("%.0f bytes are counted for operations of %.0f", used, parsed)
		}
	})
}

func TestG13_AWaitDoesNotRevealAHiddenValue(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		guarded, keys := newGuarded(t)
		s := &stalledRoom{socketServer: guarded.sockets()}
		as := func(role, room string) string {
			return "Authorization: Bearer " + keys.token(token.Claims{User: role, Role: role, Rooms: []string{room}}) + "\r\n"
		}
		guarded.furnish()
		s.wantResponse(s.ask("PUT "+stalledStore+"/keys/large", as("server", "r"), `"`+strings.Repeat("v", 60_000)+`"`),
			http.StatusCreated, "rev")
		s.fillBudget()
		for _, caller := range []string{as("guest", "other"), as("stranger", "r")} {
			s.wantResponse(s.ask("POST /v1/rooms/r/txn", caller, `{"then":[{"do":"get","key":"large"}]}`),
				http.StatusForbidden, "forbidden")
		}
	})
}
