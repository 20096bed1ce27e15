package api

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"conclave/client/wire"
	"conclave/cluster"
	"conclave/cluster/sim"
	"conclave/fsm"
	"conclave/internal/memnet"
)

// The Go client sends each write alone, so package wire lacks these two.
type (
	severalWrites struct {
		Writes []map[string]any `json:"writes"`
	}
	severalOutcomes struct {
		Outcomes []map[string]any `json:"outcomes"`
	}
)

type writeOutcome struct {
	OK *struct {
		Rev   uint64
		Value any
	}
	Error *wire.Error
}

// sentWrites is a request `writes`, which a test can repeat.
type sentWrites struct {
	id   uint64
	text string
}

func (c *wsClient) sendWrites(items ...string) sentWrites {
	w := sentWrites{c.id + 1, fmt.Sprintf(`{"id":%d,"do":"writes","writes":[{%s}]}`, c.id+1, strings.Join(items, "},{"))}
	c.id += uint64(len(items))
	c.write(w.text)
	return w
}

// outcomes reads the response. Unless want is empty, it lists each outcome's error code, or "ok".
func (c *wsClient) outcomes(w sentWrites, want string) []writeOutcome {
	c.t.Helper()
	f := c.answer(w.id)
	if f.Error != nil {
		c.t.Fatalf("the whole request was refused: %v", f.Error)
	}
	var ok struct{ Outcomes []writeOutcome }
	c.decode(f.OK, &ok)
	var codes []string
	for _, o := range ok.Outcomes {
		codes = append(codes, string(cmp.Or(o.Error, &wire.Error{Code: "ok"}).Code))
	}
	if got := strings.Join(codes, " "); want != "" && got != want {
		c.t.Fatalf("got the outcomes %q, want %q: %.2000s", got, want, f.raw)
	}
	return ok.Outcomes
}

func (c *wsClient) wantStored(key, want string) {
	c.t.Helper()
	var got struct{ Entry struct{ Value any } }
	if c.must(&got, "get", fmt.Sprintf(`"key":%q`, key)); fmt.Sprint(got.Entry.Value) != want {
		c.t.Errorf("%s is %v, want %s", key, got.Entry.Value, want)
	}
}

func (s *socketServer) joinToRepeat(fields string) *wsClient {
	c := s.dial("r")
	c.must(&c.hello, "hello", `"v":1,"client":"writer"`+comma(fields))
	return c
}

// repeatWrites resumes the client of joinToRepeat on a new socket, and sends the request again.
func (s *socketServer) repeatWrites(old *wsClient, w sentWrites) *wsClient {
	c := s.dial("r")
	c.id, c.hello = old.id, old.hello
	c.must(nil, "hello", `"v":1,"client":"writer",`+old.resuming())
	c.write(w.text)
	return c
}

// onEachLane runs a test on a lane that takes one command at a time, and on a cluster under each of the writable rules.
func onEachLane(t *testing.T, test func(*testing.T, *socketServer, *keyFile)) {
	for _, rules := range []int{0, fsm.OldestWritableRules, fsm.NewestRules} {
		t.Run(fmt.Sprint("rules ", rules), func(t *testing.T) {
			memnet.Bubble(t, func(t *testing.T) {
				if rules == 0 {
					s, keys := newGuarded(t)
					test(t, s.sockets(), keys)
					return
				}
				keys, cfg := newKeyFile(t), unhurried()
				cfg.Auth = keys.Verifier
				known := func(cfg *cluster.Config) { cfg.Rules = rules }
				c, servers := socketServersOn(t, sim.Start(t, sim.Options{Seed: 1, Configure: known}), cfg)
				waitFor(t, "the rules", func() bool { return c.Node(0).View().Rules() == rules })
				test(t, servers[0], keys)
			})
		})
	}
}

func TestWrites_EachHasItsOwnOutcomeAndRevision(t *testing.T) {
	onEachLane(t, func(t *testing.T, s *socketServer, keys *keyFile) {
		s.join("r", keys.hello("eve", "host")).must(nil, "acquire", `"key":"stage"`)
		c := s.joinToRepeat(keys.hello("ada", "host"))
		w := c.sendWrites(`"do":"append","key":"list","values":[1]`, `"do":"put","key":"","value":1`,
			`"do":"put","key":"stage","value":1`, `"do":"add","key":"list","by":1`, `"do":"get","key":"list"`,
			`"do":"put","key":"list","value":1,"if":{"absent":true}`, `"do":"put","key":"k","value":1,"fence":7`,
			`"do":"add","key":"n","by":5`, `"do":"txn","then":[{"do":"append","key":"list","values":[2]}]`)
		c.send("append", `"key":"list","values":[3]`) // it must not overtake them
		const want = "ok bad_request locked wrong_type bad_request conflict stale_fence ok ok"
		first := c.outcomes(w, want)
		if rev := first[0].OK.Rev; first[7].OK.Rev != rev+1 || first[8].OK.Rev != rev+2 {
			t.Errorf("got the revisions %d, %d and %d", rev, first[7].OK.Rev, first[8].OK.Rev)
		}
		c.wantStored("list", "[1 2 3]")
		c = s.repeatWrites(c, w)
		if again := c.outcomes(w, want); again[0].OK.Value != nil || *again[7].OK != *first[7].OK {
			t.Errorf("the repeat has the list %v and the sum %v, want none and 5", again[0].OK.Value, again[7].OK.Value)
		}
		c.wantStored("list", "[1 2 3]")
	})
}

func TestWrites_AConflictStopsTheRest_AlsoInARepeat(t *testing.T) {
	onEachLane(t, func(t *testing.T, s *socketServer, keys *keyFile) {
		c := s.joinToRepeat(keys.hello("ada", "host"))
		for want, change := range map[string]string{
			"ok conflict": `"do":"put","key":"n","value":2,"if":{"value":7}`,
			"ok ok":       `"do":"txn","if":[{"key":"n","value":7}],"then":[]`,
		} {
			w := c.sendWrites(`"do":"put","key":"n","value":1,"stop_on_conflict":true`, change+`,"stop_on_conflict":true`,
				`"do":"put"`, `"do":"put","key":"later","value":1`)
			c.outcomes(w, want)
			c.must(nil, "put", `"key":"n","value":7`)
			c = s.repeatWrites(c, w)
			c.outcomes(w, want)
			c.wantStored("later", "<nil>")
		}
	})
}

func TestWrites_AForbiddenWriteStaysForbiddenInARepeat(t *testing.T) {
	onEachLane(t, func(t *testing.T, s *socketServer, keys *keyFile) {
		s.web().setPolicy(keys,
			`{"roles":{"guest":{"join":true,"read":true,"write":["q/*",{"key":"up/*","exists":"q/*"}]}}}`)
		c := s.joinToRepeat(keys.hello("ada", "guest"))
		w := c.sendWrites(`"do":"put","key":"up/1","value":1`, `"do":"put","key":"up/2","value":1`,
			`"do":"put","key":"q/1","value":1`)
		first := c.outcomes(w, "forbidden forbidden ok")
		c = s.repeatWrites(c, w)
		again := c.outcomes(w, "forbidden forbidden ok")
		if got, want := fmt.Sprint(again[1].Error.Details), fmt.Sprint(first[1].Error.Details); got != want {
			t.Errorf("got the details %s, want %s", got, want)
		}
		c.wantStored("up/1", "<nil>")
	})
}

func TestWrites_LargeResultsEndTheRequest_AlsoInARepeat(t *testing.T) {
	onEachLane(t, func(t *testing.T, s *socketServer, keys *keyFile) {
		c := s.joinToRepeat(keys.hello("ada", "host"))
		c.must(nil, "put", `"key":"list","value":["`+strings.Repeat("x", 60_000)+`"]`)
		w := c.sendWrites(slices.Repeat([]string{`"do":"append","key":"list","values":[1]`, `"do":"add","key":"n","by":1`}, 64)...)
		n := len(c.outcomes(w, ""))
		if n < 2 || n > 40 {
			t.Fatalf("%d writes were attempted, want those that return about 1 MiB", n)
		}
		c = s.repeatWrites(c, w)
		c.outcomes(w, strings.TrimSpace(strings.Repeat("ok ", n)))
		c.wantStored("n", fmt.Sprint(n/2))
	})
}

func TestWrites_ARepeatGoesOnAfterAnUnknownOutcome(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newSocketServer(t, unhurried())
		c := s.joinToRepeat("")
		c.must(nil, "put", `"key":"list","value":[]`)
		items := []string{`"do":"append","key":"list","values":[1]`, `"do":"append","key":"list","values":[2]`}
		s.store.mu.Lock()
		s.store.first = func(*fsm.Published) { s.store.fault, s.store.first = &cluster.UnavailableError{}, nil }
		s.store.mu.Unlock()
		w := c.sendWrites(items...)
		for _, request := range []struct {
			id   uint64
			want wire.Code
		}{{w.id, wire.UnknownOutcome}, {c.sendWrites(items...).id, wire.Unavailable}} {
			if f := c.answer(request.id); f.Error == nil || f.Error.Code != request.want {
				t.Fatalf("got %s, want %s", f.raw, request.want)
			}
		}
		s.store.breakWith(nil)
		c = s.repeatWrites(c, w)
		c.outcomes(w, "ok ok")
		c.wantStored("list", "[1 2]")
	})
}

func TestWrites_CountAsOneWriteAndAreChargedForTheirWork(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newSocketServer(t, Config{})
		// The burst is 200 writes, or 4 MiB of work. It is refilled in two seconds, of which a few ms may pass.
		for size, want := range map[int][2]int{2: {199, 201}, 128: {16, 32}} {
			c, items, n := s.join("r", ""), slices.Repeat([]string{`"do":"put","key":"k","value":1`}, size), 0
			var f wsFrame
			began := time.Now()
			for ; n < 300; n++ {
				if f = c.answer(c.sendWrites(items...).id); f.Error != nil {
					break
				}
			}
			want[1] += int(float64(want[1]) * time.Since(began).Seconds() / 2)
			if n < want[0] || n > want[1] || f.Error.Code != wire.RateLimited {
				t.Errorf("%d requests of %d writes passed before %v, want %v", n, size, f.Error, want)
			}
		}
	})
}

func TestWrites_TakeOneIDEach(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		c := newSocketServer(t, unhurried()).join("r", "")
		c.fails(wire.BadRequest, "writes", `"writes":[]`)
		c.fails(wire.BadRequest, "writes", `"writes":[{}`+strings.Repeat(",{}", 128)+`]`)
		c.must(nil, "writes", `"writes":[{"do":"delete","key":"a"},{"do":"delete","key":"b"}]`)
		c.fails(wire.BadRequest, "ping", "")
		c.must(nil, "ping", "")
	})
}

func TestSocket_SpeaksTheSamplesOfWrites(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		v := &conversation{c: newSocketServer(t, Config{}).dial("studio")}
		v.say(`{"id":1,"do":"hello","v":1,"client":"h1"}`)
		v.say(`{"id":2,"do":"writes","writes":[{"do":"add","key":"n","by":1},` +
			`{"do":"put","key":"n","value":3,"if":{"value":2},"stop_on_conflict":true},{"do":"delete","key":"n"}]}`)
		compareSamples(t, "ws_writes.json", v.samples)
	})
}

func TestWrites_ABoundNeedNotStopTheRest_AlsoInARepeat(t *testing.T) {
	onEachLane(t, func(t *testing.T, s *socketServer, keys *keyFile) {
		c := s.joinToRepeat(keys.hello("ada", "host"))
		const (
			take  = `"do":"txn","then":[{"do":"put","key":"ticket","value":1},{"do":"add","key":"stock","by":-1,"min":0}]`
			read  = `"do":"txn","if":[{"key":"ticket","value":1}],"then":[]`
			count = `"do":"add","key":"n","by":1`
			pass  = `,"stop_unless_bound":true`
		)
		for want, items := range map[string][]string{
			"conflict ok conflict ok": {take + pass, count, take + pass, read + pass, count},
			"conflict ok":             {take + pass, count},
			"ok conflict":             {count, take + `,"stop_on_conflict":true`, count},
			"ok ok conflict":          {`"do":"delete","key":"k"`, count, count + `,"if":{"value":-1}` + pass, count},
		} {
			c.must(nil, "put", `"key":"n","value":0`)
			w := c.sendWrites(items...)
			c.outcomes(w, want)
			c = s.repeatWrites(c, w)
			c.outcomes(w, want)
			c.wantStored("n", "1")
		}
	})
}

func TestWrites_SumsOnlyOmitsOtherValues_AlsoInARepeat(t *testing.T) {
	onEachLane(t, func(t *testing.T, s *socketServer, keys *keyFile) {
		c := s.joinToRepeat(keys.hello("ada", "host"))
		c.must(nil, "put", `"key":"list","value":["`+strings.Repeat("x", 30_000)+`"]`)
		items := strings.Repeat(`{"do":"append","key":"list","values":[1]},`, 90) + `{"do":"add","key":"n","by":1}`
		w := sentWrites{c.id + 1, fmt.Sprintf(`{"id":%d,"do":"writes","sums_only":true,"writes":[%s]}`, c.id+1, items)}
		c.id += 91
		c.write(w.text)
		for range 2 {
			got := c.outcomes(w, strings.Repeat("ok ", 90)+"ok")
			if got[89].OK.Value != nil || got[90].OK.Value != 1.0 {
				t.Errorf("got the list %.20v and the sum %v, want none and 1", got[89].OK.Value, got[90].OK.Value)
			}
			c = s.repeatWrites(c, w)
		}
		var txn wire.TxnResult
		c.must(&txn, "txn", `"sums_only":true,"then":[`+items+`,{"do":"get","key":"n"}]`)
		if r := txn.Results; r[89].Value != nil || string(r[90].Value) != "2" || r[91].Entry == nil {
			t.Errorf("got the results %.100v, want no list, the sum 2 and an entry", r[89:])
		}
	})
}
