package stack

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"conclave/client"
	"conclave/client/wire"
	"conclave/cluster/sim"
	"conclave/internal/memnet"
	"conclave/internal/tier"
)

const (
	tenantPerS = 50
	rateWindow = 10 * time.Second
)

// limited is a cluster with tokens, in which the rooms acme-* may make tenantPerS writes a second.
type limited struct {
	*world
	t *testing.T
}

// startLimited adds the fields more to the policy.
func startLimited(t *testing.T, more string) limited {
	l := limited{new(world), t}
	l.start(t, Options{Sim: sim.Options{Sync: 5 * time.Millisecond}})
	for rooms, limits := range map[string]string{
		"acme-*": fmt.Sprintf(`"limits":{"total_writes_per_s":%d},%s`, tenantPerS, more), "globex-*": "",
	} {
		policy := `{` + limits + `"roles":{"guest":{"join":true,"write":true,"lock":true},"member":{"join":true,"read":true}}}`
		_, err := httpTo(t, l.as("operator")).SetPolicy(t.Context(), rooms, json.RawMessage(policy), nil)
		must(t, err)
	}
	return l
}

func (l limited) as(role string, nodes ...int) client.Config {
	cfg := l.Config(nodes...)
	cfg.Token = client.StaticToken(l.sign(role, role))
	return cfg
}

// impatient returns a backend that does not retry.
func (l limited) impatient(node int) *client.HTTP {
	cfg := l.as("server", node)
	cfg.Patience = -1
	return httpTo(l.t, cfg)
}

func (l limited) join(role, room string) *client.Room {
	c, err := client.Dial(l.t.Context(), l.as(role, 0))
	must(l.t, err)
	l.t.Cleanup(func() { c.Close() })
	r, err := c.Join(l.t.Context(), room, client.JoinOptions{})
	must(l.t, err)
	return r
}

// writers returns the writers of twelve rooms.
func (l limited) writers(newWriter newWriter, role string, nodes int) (all []writer) {
	for i := range 12 {
		all = append(all, newWriter(l.Stack, i%nodes, fmt.Sprint("acme-", role, i), l.sign(fmt.Sprint(role, i), role)))
	}
	return all
}

func wantRate(t *testing.T, writes, perS int) {
	t.Helper()
	if want := perS * 10; writes < want*4/5 || writes > want*6/5 {
		t.Errorf("%d writes in ten seconds, want %d within a fifth", writes, want)
	}
}

func TestG12_ATenantGetsItsRateThroughOneNodeOrAll(t *testing.T) {
	tier.Long(t)
	for transport, role := range map[string]string{"sockets": "guest", "HTTP": "server"} {
		for _, nodes := range []int{1, 3} {
			memnet.Run(t, fmt.Sprint(transport, "/", nodes), func(t *testing.T) {
				l := startLimited(t, "")
				writers, began := l.writers(transports[transport], role, nodes), time.Now()
				o := offer(writers, 3*tenantPerS, rateWindow+2*time.Second)
				wantRate(t, o.appliedIn(began, rateWindow), tenantPerS)
				wantRate(t, o.appliedIn(began.Add(2*time.Second), rateWindow), tenantPerS)
				if e := o.lastRefusal; len(o.refused) != 1 || e.Code != wire.RateLimited || e.Details["reason"] != "policy" ||
					e.Details["limit"] != "total_writes_per_s" || e.Details["max"] != float64(tenantPerS) {
					t.Errorf("%v; the last refusal is %+v", o, e)
				}
			})
		}
	}
}

// Client libraries wait as they are told, batch their writes, and send many at once.
func TestG12_ClientsThatRetryGetTheirTenantsRate(t *testing.T) {
	tier.Long(t)
	for name, workers := range map[string]int{"HTTP": 1, "HTTP batches": 60, "a socket": 1, "a socket with many": 60} {
		memnet.Run(t, name, func(t *testing.T) {
			l := startLimited(t, "")
			room := l.join("guest", "acme-1")
			ctx, cancel := context.WithTimeout(t.Context(), rateWindow)
			defer cancel()
			backends := []*client.HTTP{httpTo(t, l.as("server", 0)), httpTo(t, l.as("server", 1)), httpTo(t, l.as("server", 2))}
			var applied atomic.Int64
			var working sync.WaitGroup
			for i := range workers {
				working.Go(func() {
					for ctx.Err() == nil {
						var err error
						if strings.HasPrefix(name, "HTTP") {
							_, err = backends[i%3].Put(ctx, "acme-1", fmt.Sprint(i), unique.Add(1))
						} else {
							_, err = room.Put(ctx, fmt.Sprint(i), unique.Add(1))
						}
						if err == nil {
							applied.Add(1)
						}
					}
				})
			}
			working.Wait()
			wantRate(t, int(applied.Load()), tenantPerS)
		})
	}
}

func TestG12_GuestsLeaveTheReserveOfATenantsRate(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		l := startLimited(t, `"reserve":"40%",`)
		guests, backends, began := l.writers(socketWriter, "guest", 3), l.writers(httpWriter, "server", 3), time.Now()
		var flood *offered
		var flooding sync.WaitGroup
		flooding.Go(func() { flood = offer(guests, 4*tenantPerS, rateWindow) })
		backend := offer(backends, tenantPerS*3/10, rateWindow)
		flooding.Wait()
		wantRate(t, flood.appliedIn(began, rateWindow), tenantPerS*6/10)
		if len(backend.refused) > 0 || !strings.Contains(flood.lastRefusal.Message, "reserves the rest") {
			t.Errorf("the backend: %v; the guests are told: %v", backend, flood.lastRefusal)
		}
	})
}

func TestG12_RefusedWritesDoNotUseUpATenantsRate(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		l := startLimited(t, "")
		strangers, backends := l.writers(socketWriter, "member", 1), l.writers(httpWriter, "server", 1)
		h := l.impatient(0)
		_, err := h.Put(t.Context(), "acme-member0", "taken", 1)
		must(t, err)
		var flooding sync.WaitGroup
		flooding.Go(func() {
			if o := offer(strangers, 4*tenantPerS, 3*time.Second); len(o.applied) > 0 {
				t.Errorf("the strangers: %v", o)
			}
		})
		flooding.Go(func() {
			for range 3 * tenantPerS {
				if _, err := h.Put(t.Context(), "acme-member0", "taken", 2, client.IfAbsent()); !errors.Is(err, client.ErrConflict) {
					t.Errorf("got %v, want a conflict", err)
				}
			}
		})
		if o := offer(backends, tenantPerS, 3*time.Second); len(o.refused) > 0 {
			t.Errorf("the backend: %v", o)
		}
		flooding.Wait()
	})
}

func TestG12_ATenantsRateCostsNoPeerAndNoLock(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		l, ctx := startLimited(t, ""), t.Context()
		h, room := l.impatient(0), l.join("guest", "acme-1")
		overSocket, err := room.Lock(ctx, "socket", client.TTL(3*time.Second))
		must(t, err)
		overHTTP, err := h.Lock(ctx, "acme-1", "http", client.TTL(3*time.Second))
		must(t, err)
		_, err = h.Put(ctx, "acme-1", "k", 1, client.IdempotencyKey("first"))
		must(t, err)
		l.join("guest", "globex-1")
		var joining sync.WaitGroup
		for i := range 7 * tenantPerS { // they leave a debt of six seconds
			joining.Go(func() { socketWriter(l.Stack, i%3, fmt.Sprint("acme-", i), l.sign(fmt.Sprint(i), "guest")) })
		}
		joining.Wait()
		time.Sleep(4 * time.Second)

		must(t, overSocket.Unlock(ctx))
		must(t, overHTTP.Unlock(ctx))
		_, err = h.Put(ctx, "acme-1", "k", 1, client.IdempotencyKey("first"))
		must(t, err)
		_, err = h.Put(ctx, "globex-1", "k", 1)
		must(t, err)
		if _, err := h.Put(ctx, "acme-1", "k", 2); !errors.Is(err, client.ErrRateLimited) {
			t.Errorf("a new write gets %v", err)
		}
		must(t, room.Leave(ctx))
	})
}

// The writes that wait for the rate must not hold up the renewals and the release of their own client.
func TestG12_WritesThatWaitForATenantsRateCostNoLock(t *testing.T) {
	tier.Long(t)
	for transport := range transports {
		memnet.Run(t, transport, func(t *testing.T) {
			l := startLimited(t, "")
			h, room := httpTo(t, l.as("server", 0)), l.join("guest", "acme-1")
			ctx, cancel := context.WithCancel(t.Context())
			var writing sync.WaitGroup
			defer writing.Wait()
			defer cancel()
			lock, err := room.Lock(ctx, "socket", client.TTL(3*time.Second))
			put := func(key string) { _, _ = room.Put(ctx, key, 1) }
			if transport == "HTTP" {
				lock, err = h.Lock(ctx, "acme-1", "http", client.TTL(3*time.Second))
				put = func(key string) { _, _ = h.Put(ctx, "acme-1", key, 1) }
			}
			must(t, err)
			for i := range 16 * tenantPerS {
				writing.Go(func() { put(fmt.Sprint(i)) })
			}
			time.Sleep(5 * time.Second)
			must(t, lock.Err())
			began := time.Now()
			must(t, lock.Unlock(ctx))
			if took := time.Since(began); took > time.Second {
				t.Errorf("the release has taken %v", took)
			}
		})
	}
}

// These requests reach the log although their caller has no right to write.
func TestG12_ForbiddenWritesInFlightDoNotUseUpATenantsRate(t *testing.T) {
	put := []client.Op{client.PutOp("k", 1)}
	for name, txn := range map[string]*client.Txn{
		"an idempotency key": nil,
		"a transaction":      {Then: put},
		"a condition":        {If: []client.Cond{client.Absent("absent")}, Then: put},
		"the other branch":   {If: []client.Cond{client.Absent("k")}, Else: put},
	} {
		memnet.Run(t, name, func(t *testing.T) {
			l := startLimited(t, "")
			h := l.impatient(0)
			_, err := h.Put(t.Context(), "acme-1", "k", 0, client.OpenLasting())
			must(t, err)
			reader := httpTo(t, l.as("member", 0))
			var flooding sync.WaitGroup
			defer flooding.Wait()
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			for range 2 * tenantPerS {
				flooding.Go(func() {
					for ctx.Err() == nil {
						if txn == nil {
							_, _ = reader.Put(ctx, "acme-1", "k", 1)
						} else {
							_, _ = reader.Txn(ctx, "acme-1", *txn)
						}
					}
				})
			}
			for i := range 8 {
				time.Sleep(7 * time.Millisecond)
				_, err := h.Put(t.Context(), "acme-1", "k", i+2)
				must(t, err)
			}
		})
	}
}

func TestMetrics_ARestartedNodeDoesNotCountATenantsWritesAgain(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		l := startLimited(t, "")
		write := func() {
			_, err := httpTo(t, l.as("server", 0)).Put(t.Context(), "acme-1", "k", unique.Add(1), client.OpenLasting())
			must(t, err)
		}
		for range 5 {
			write()
		}
		l.Kill(0)
		l.Restart(0)
		write()

		req, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+Addr(0)+"/metrics", nil)
		req.Header.Set("Authorization", "Bearer "+l.sign("operator", "operator"))
		req.Close = true
		resp, err := l.Clients.Transport().RoundTrip(req)
		must(t, err)
		defer resp.Body.Close()
		text, err := io.ReadAll(resp.Body)
		must(t, err)
		_, after, _ := strings.Cut(string(text), `conclave_tenant_writes_total{policy="acme-*"} `)
		if got, _, _ := strings.Cut(after, "\n"); got != "1" {
			t.Errorf("the node reports %q writes since its start, want 1", got)
		}
	})
}

func TestG12_ANodeThatReplaysItsLogEnforcesNoFormerRate(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := Start(t, Options{Sim: sim.Options{Sync: time.Millisecond}, CommandCost: 100 * time.Millisecond})
		write := []writer{httpWriter(s, 0, "acme", "")}
		s.setPolicy(t, "acme", `{"limits":{"total_writes_per_s":2},"roles":{}}`)
		if before := offer(write, 5, 10*time.Second); before.refused["total_writes_per_s"] == 0 {
			t.Fatalf("the rate has refused nothing: %v", before)
		}
		s.setPolicy(t, "acme", anyPolicy)
		s.Kill(0)
		s.Restart(0)
		if after := offer(write, 5, 5*time.Second); after.refused["total_writes_per_s"] > 0 || len(after.applied) == 0 {
			t.Errorf("without a limit: %v", after)
		}
	})
}
