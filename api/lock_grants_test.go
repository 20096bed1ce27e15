package api

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/client/wire"
	"conclave/fsm"
	"conclave/internal/memnet"
	"conclave/lock"
)

// told collects what a wait is told.
type told struct {
	mu     sync.Mutex
	grants []fsm.WaitEnd
}

func (c *told) end(g fsm.WaitEnd) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.grants = append(c.grants, g)
}

func (c *told) is(t *testing.T, fences ...uint64) {
	t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	var got []uint64
	for _, g := range c.grants {
		got = append(got, g.Fence)
	}
	if fmt.Sprint(got) != fmt.Sprint(fences) {
		t.Errorf("told of the fences %v, want %v", got, fences)
	}
}

func grantOf(session string, waiter, fence uint64) *fsm.Published {
	return &fsm.Published{WaitEnds: []fsm.WaitEnd{{Room: "r", Session: session, Store: "default", Key: "k", Waiter: waiter, Fence: fence}}}
}

func TestGrants(t *testing.T) {
	owner := lock.Owner{Name: "o"}
	t.Run("one that comes after the place in line is known", func(t *testing.T) {
		g, c := service.NewGrants(), &told{}
		g.Announce("r", "default", "k").Queued(owner, "s1", 7, c.end)
		g.Observe(grantOf("s1", 6, 8))
		g.Observe(grantOf("s2", 7, 9))
		c.is(t)
		g.Observe(grantOf("s1", 7, 10))
		g.Observe(grantOf("s1", 7, 10))
		c.is(t, 10)
	})
	t.Run("one that comes before", func(t *testing.T) {
		g, c := service.NewGrants(), &told{}
		w := g.Announce("r", "default", "k")
		g.Observe(grantOf("s1", 6, 8))
		g.Observe(grantOf("s1", 7, 10))
		w.Queued(owner, "s1", 7, c.end)
		c.is(t, 10)
	})
	t.Run("of another key", func(t *testing.T) {
		g, c := service.NewGrants(), &told{}
		w := g.Announce("r", "default", "other")
		g.Observe(grantOf("s1", 7, 10))
		w.Queued(owner, "s1", 7, c.end)
		c.is(t)
	})
	t.Run("two requests for one place are both told", func(t *testing.T) {
		g, a, b := service.NewGrants(), &told{}, &told{}
		g.Announce("r", "default", "k").Queued(owner, "s1", 7, a.end)
		g.Announce("r", "default", "k").Queued(owner, "s1", 7, b.end)
		g.Observe(grantOf("s1", 7, 10))
		a.is(t, 10)
		b.is(t, 10)
	})
	t.Run("nobody is told after forget", func(t *testing.T) {
		g, c := service.NewGrants(), &told{}
		w := g.Announce("r", "default", "k")
		w.Queued(owner, "s1", 7, c.end)
		w.Forget()
		w.Forget()
		g.Observe(grantOf("s1", 7, 10))
		c.is(t)
	})
	t.Run("the table does not grow", func(t *testing.T) {
		g, c := service.NewGrants(), &told{}
		for i := range uint64(100) {
			w := g.Announce("r", "default", "k")
			if i%2 == 0 {
				w.Queued(owner, "s1", i+1, c.end)
				g.Observe(grantOf("s1", i+1, i+2))
			}
			w.Forget()
		}
		if n := g.Size(); n != 0 || len(g.Locks) != 0 {
			t.Errorf("%d waits are left", n)
		}
	})
}

// A node that falls behind gets the whole state instead of what happened: waits
// that ended meanwhile are settled from it.
func TestGrants_afterTheStateWasReplaced(t *testing.T) {
	memnet.Bubble(t, testGrants_afterTheStateWasReplaced)
}

func testGrants_afterTheStateWasReplaced(t *testing.T) {
	ctx := t.Context()
	store := newTestStore(t)
	do := func(c *fsm.Command) *fsm.Result {
		t.Helper()
		c.Room = "r"
		r, err := store.Do(ctx, c)
		if err := protocol.Outcome(r, err); err != nil {
			t.Fatal(err)
		}
		return r
	}
	svc := service.New(service.Config{Profile: protocol.StandardProfile, Profiles: protocol.Builtin}, store, nil)
	open, _ := svc.NewSession("", 60_000)
	session := do(&fsm.Command{Kind: fsm.CommandOpen, Open: open}).Session
	acquire := func(owner string) *fsm.Result {
		return do(&fsm.Command{Kind: fsm.CommandAcquire, Caller: fsm.Caller{Owner: owner}, Acquire: &fsm.Acquire{
			Store: "default", Key: "k", Lock: fsm.LockRequest{TTL: 60_000}, Wait: 60_000, Node: testNode, Incarnation: 1, Name: owner,
		}})
	}
	fence := acquire("a").Fence
	granted, waits, gone := acquire("b").Waiter, acquire("c").Waiter, uint64(1)
	grant := do(&fsm.Command{Kind: fsm.CommandTxn, Caller: fsm.Caller{Owner: "a"}, Txn: protocol.SingleOp(fsm.Operation{
		Kind: fsm.OpRelease, Store: "default", Key: "k", Fence: fence,
	})}).Rev
	restored := &fsm.Published{View: store.View(), Restored: true}

	for name, early := range map[string]bool{"known waits": false, "waits on their way": true} {
		memnet.Step(t, name, func(t *testing.T) {
			g := service.NewGrants()
			ends := map[string]*told{}
			var queue []func()
			for owner, waiter := range map[string]uint64{"b": granted, "c": waits, "d": gone, "later": grant + 1} {
				c, w := &told{}, g.Announce("r", "default", "k")
				ends[owner], w.Name = c, owner
				queue = append(queue, func() { w.Queued(lock.Owner{Name: owner}, session, waiter, c.end) })
			}
			if early {
				g.Observe(restored)
			}
			for _, q := range queue {
				q()
			}
			if !early {
				delete(ends, "later") // a wait newer than the state cannot be known before it
				g.Observe(restored)
			}
			ends["b"].is(t, grant)
			ends["c"].is(t)
			ends["d"].is(t, 0)
			if got := ends["d"].grants[0].Refusal; got == nil || got.Code != fsm.CodeUnknownOutcome {
				t.Errorf("got %v", got)
			}
			if c := ends["later"]; c != nil {
				c.is(t)
			}
		})
	}
	memnet.Step(t, "when the session is over", func(t *testing.T) {
		g, c := service.NewGrants(), &told{}
		g.Announce("r", "default", "k").Queued(lock.Owner{Name: "x"}, "sold", 1, c.end)
		g.Observe(restored)
		if len(c.grants) != 1 || c.grants[0].Refusal.Code != fsm.CodeSessionEnded {
			t.Errorf("got %v", c.grants)
		}
	})
}

// Under load, with grants published in the same entry as the place in line, every
// request ends exactly once and no two hold the lock together.
func TestG6_nobodyIsForgottenInLine(t *testing.T) {
	memnet.Bubble(t, testG6_nobodyIsForgottenInLine)
}

func testG6_nobodyIsForgottenInLine(t *testing.T) {
	s := newTestServer(t, Config{})
	s.open("r")
	const clients, rounds = 8, 12
	var holding sync.Mutex
	var all sync.WaitGroup
	var mu sync.Mutex
	var fences []uint64
	for i := range clients {
		all.Go(func() {
			for range rounds {
				r := s.do("POST", locks+"k", fmt.Sprintf(`{"owner":"o%d","ttl_ms":60000,"wait_ms":60000}`, i))
				if r.status != 200 {
					t.Errorf("got %d %s", r.status, r.body)
					return
				}
				if !holding.TryLock() {
					t.Error("two hold the lock")
					return
				}
				fence := r.number("fence")
				mu.Lock()
				fences = append(fences, fence)
				mu.Unlock()
				holding.Unlock()
				if r := s.do("DELETE", fmt.Sprintf("%sk?fence=%d&owner=o%d", locks, fence, i), ""); r.status != 200 {
					t.Errorf("release: got %d %s", r.status, r.body)
					return
				}
			}
		})
	}
	done := make(chan struct{})
	go func() { all.Wait(); close(done) }()
	select {
	case <-done:
	case <-time.After(time.Minute):
		t.Fatal("somebody waits for ever")
	}
	if len(fences) != clients*rounds {
		t.Fatalf("%d grants", len(fences))
	}
	for i := 1; i < len(fences); i++ {
		if fences[i] <= fences[i-1] {
			t.Errorf("the fence %d came after %d", fences[i], fences[i-1])
		}
	}
}

// TestSocket_toldItsPlace: who waits for a lock is told its place in the queue whenever that changes.
func TestSocket_toldItsPlace(t *testing.T) { memnet.Bubble(t, testSocket_toldItsPlace) }

func testSocket_toldItsPlace(t *testing.T) {
	s := newSocketServer(t, Config{Pace: protocol.Pace{Ping: time.Second}})
	holder := s.join("r", "")
	var held struct{ Fence uint64 }
	holder.must(&held, "acquire", `"key":"mic"`)
	first, second := s.join("r", ""), s.join("r", `"watch":[{"types":["lock"]}]`)
	if f := first.do("acquire", `"key":"mic","wait_ms":60000`); f.Waiting == nil || f.Waiting.Position != 1 {
		t.Fatalf("got %s", f.raw)
	}
	wait := second.send("acquire", `"key":"mic","wait_ms":60000`)
	if f := second.answer(wait); f.Waiting == nil || f.Waiting.Position != 2 {
		t.Fatalf("got %s", f.raw)
	}
	s.store.advance(2 * time.Second)
	holder.must(nil, "release", fmt.Sprintf(`"key":"mic","fence":%d`, held.Fence))
	if f := second.answer(wait); f.Waiting == nil || f.Waiting.Position != 1 {
		t.Fatalf("got %s, want the new place", f.raw)
	}
	s.store.advance(2 * time.Second)
	first.must(nil, "leave", "")
	if f := second.answer(wait); f.OK == nil {
		t.Fatalf("got %s, want the lock", f.raw)
	}
	last := second.other[len(second.other)-1]
	if e := last.Events[len(last.Events)-1]; e.State != "queue" || *e.Waiting != 0 || e.Next == nil || len(e.Next) != 0 {
		t.Errorf("got %s, want an empty queue", last.raw)
	}
}

// A repeated acquire does not report a lock that its first copy got and that is gone since.
func TestRegression_ARepeatedAcquireOfALockThatIsGone(t *testing.T) {
	memnet.Bubble(t, testRegression_ARepeatedAcquireOfALockThatIsGone)
}

func testRegression_ARepeatedAcquireOfALockThatIsGone(t *testing.T) {
	s := newSocketServer(t, unhurried())
	s.join("r", "") // the session goes on
	c, _ := s.namedWeb("r", 1)
	acquire := `{"id":2,"do":"acquire","key":"mic"}`
	c.write(acquire)
	first := c.answer(2)
	resume := func(id uint64) {
		t.Helper()
		before := c
		before.ws.Close()
		waitFor(t, "the detach", func() bool { p := s.session("r").Peer(before.hello.Peer); return p == nil || !p.Attached })
		if id > 10 {
			s.store.advance(20 * time.Second) // its grace is over
		}
		c = s.dial("r")
		c.id = id - 1
		c.must(&c.hello, "hello", `"v":1,"client":"web",`+before.resuming())
		c.write(acquire)
	}
	resume(10)
	if f := c.answer(2); f.Error != nil || f.raw != first.raw {
		t.Errorf("within the grace: %s, first %s", f.raw, first.raw)
	}
	resume(20)
	if f := c.answer(2); f.Error == nil || f.Error.Code != wire.NotHolder {
		t.Errorf("the lock is gone, and the answer is %s", f.raw)
	}
	c.id = 20
	c.must(nil, "acquire", `"key":"mic"`)
}

// After a restore, a wait that has ended must not take another instance's grant, or another request's, for its own.
func TestG4_aRestoredWaitGetsOnlyItsOwnGrant(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		store := newTestStore(t)
		svc := service.New(service.Config{Profile: protocol.StandardProfile, Profiles: protocol.Builtin}, store, nil)
		open, _ := svc.NewSession("", 60_000)
		held, err := store.Do(t.Context(), &fsm.Command{
			Kind: fsm.CommandAcquire, Room: "r", Open: open, Caller: fsm.Caller{Owner: "web1"}, Acquire: &fsm.Acquire{
				Store: "default", Key: "k", Lock: fsm.LockRequest{TTL: 60_000}, Node: testNode, Incarnation: 1,
				Name: "w1", Instance: "a",
			},
		})
		if err := protocol.Outcome(held, err); err != nil {
			t.Fatal(err)
		}
		for _, test := range []struct {
			instance, name string
			waiter, want   uint64
		}{
			{"a", "w1", held.Fence - 1, held.Fence},
			{"b", "w1", held.Fence - 1, 0},
			{"a", "w2", held.Fence - 1, 0},
			{"a", "w1", held.Fence + 1, 0},
		} {
			g, c := service.NewGrants(), &told{}
			w := g.Announce("r", "default", "k")
			w.Instance, w.Name = test.instance, test.name
			w.Queued(lock.Owner{Name: "web1"}, held.Session, test.waiter, c.end)
			g.Observe(&fsm.Published{View: store.View(), Restored: true})
			c.is(t, test.want)
		}
	})
}

func TestSocket_triesALockWhileItHasTheMostWaits(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newSocketServer(t, Config{})
		holder, waiter := s.join("r", ""), s.join("r", "")
		for key := range 32 {
			holder.must(nil, "acquire", fmt.Sprintf(`"key":"k%d"`, key))
			for range 32 {
				time.Sleep(100 * time.Millisecond) // within the rate limit
				if f := waiter.do("acquire", fmt.Sprintf(`"key":"k%d","wait_ms":600000`, key)); f.Waiting == nil {
					t.Fatalf("got %s", f.raw)
				}
			}
		}
		waiter.fails(wire.LimitExceeded, "acquire", `"key":"k0","wait_ms":600000`)
		waiter.fails(wire.Locked, "acquire", `"key":"k0"`)
		waiter.must(nil, "acquire", `"key":"free"`)
	})
}
