package roomfile

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"conclave/client"
	"conclave/cluster/sim"
	"conclave/internal/memnet"
	"conclave/internal/stack"
)

// fillBeside calls Fill, and lets a rival act before each request. It returns the number of requests.
func fillBeside(t *testing.T, cfg client.Config, req Request, rival func(request int)) (Outcome, int, error) {
	requests := 0
	cfg.Token = func(context.Context) (string, error) {
		requests++
		rival(requests)
		return "", nil
	}
	done, err := Fill(t.Context(), connect(t, cfg), req)
	return done, requests, err
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// A rival gives k1 a TTL or a binding before one request, and that ends before the same or a later one, or after all.
// The file's value must stay, unless the rival has seen it and so has written later. Only an import over an existing
// key may fail instead, and only if the entry is gone.
func TestFill_AnEntryDoesNotEndWithARivalsTTLOrPeer(t *testing.T) {
	file := fileWith(3, true)
	requests := map[string]Request{
		"import": {File: file}, "overwrite": {File: file, Prune: true},
		"restore": {File: file, Backup: &Settings{}, Replace: true},
	}
	for _, kind := range []string{"TTL", "binding"} {
		for name, req := range requests {
			memnet.Run(t, name+" beside a "+kind, func(t *testing.T) {
				cluster := stack.Start(t, stack.Options{Sim: sim.Options{Nodes: 1}})
				for begins, last := 2, 2; begins <= last; begins++ {
					for ends := begins; ends <= last+1; ends++ {
						req.Room = fmt.Sprint("from-", begins, "-to-", ends)
						last = raceAShortLivedEntry(t, cluster, req, kind, begins, ends)
					}
				}
			})
		}
	}
}

func raceAShortLivedEntry(t *testing.T, cluster *stack.Stack, req Request, kind string, begins, ends int) int {
	ctx, app := t.Context(), connect(t, cluster.Config())
	rivalIsLast, end := false, func() {}
	_, requests, err := fillBeside(t, cluster.Config(), req, func(request int) {
		if request == 2 { // the entries cannot arrive with the session
			must(app.OpenRoom(ctx, req.Room, client.Lasting()))
			if req.Prune {
				must(app.Put(ctx, req.Room, "k1", "former"))
			}
		}
		if request == begins {
			seen, absent := app.Get(ctx, req.Room, "k1")
			rivalIsLast = absent == nil && string(seen.Value) == "1"
			if kind == "TTL" {
				must(app.Put(ctx, req.Room, "k1", "rival", client.TTL(time.Second)))
				end = func() { time.Sleep(2 * time.Second) }
			} else {
				peer := must(cluster.Dial().Join(ctx, req.Room, client.JoinOptions{}))
				must(peer.Put(ctx, "k1", "rival", client.Bound()))
				end = func() { _ = peer.Leave(ctx) } // it may have left, or its session may have ended
			}
		}
		if request == ends {
			end()
		}
	})
	end()
	entry, absent := app.Get(ctx, req.Room, "k1")
	if req.Prune && errors.Is(err, client.ErrConflict) && absent != nil && !rivalIsLast {
		t.Log(req.Room, "has failed")
	} else if err != nil || rivalIsLast != errors.Is(absent, client.ErrNotFound) ||
		absent == nil && string(entry.Value) != "1" {
		t.Errorf("%s: got %v; the rival was last: %v; the entry is %+v, %v", req.Room, err, rivalIsLast, entry, absent)
	}
	if err := app.EndRoom(ctx, req.Room); err != nil {
		t.Fatal(err)
	}
	return requests
}

func TestFill_FailsIfAnEntryMayEndWithARivalsTTL(t *testing.T) {
	for name, hinder := range map[string]func(context.Context, *client.HTTP){
		"the key is locked":  func(ctx context.Context, app *client.HTTP) { must(app.Acquire(ctx, "r", "k1")) },
		"an add has kept it": func(ctx context.Context, app *client.HTTP) { must(app.Add(ctx, "r", "k1", 1)) },
		"it has expired":     func(context.Context, *client.HTTP) { time.Sleep(2 * time.Minute) },
		"the node has forgotten the events": func(ctx context.Context, app *client.HTTP) {
			time.Sleep(2 * time.Minute)
			overflowEvents(ctx, app)
		},
	} {
		memnet.Run(t, name, func(t *testing.T) {
			cfg := stack.Start(t, stack.Options{Sim: sim.Options{Nodes: 1}}).Config()
			ctx, app, hindered := t.Context(), connect(t, cfg), false
			cfg.Patience = time.Hour
			must(app.Put(ctx, "r", "k1", "former", client.OpenLasting()))
			done, _, err := fillBeside(t, cfg, Request{Room: "r", File: fileWith(3, true)}, func(request int) {
				if request == 4 { // the room has been read, and the merge comes next
					must(app.Put(ctx, "r", "k1", "rival", client.TTL(time.Minute)))
				} else if request > 4 && !hindered {
					hindered = true
					hinder(ctx, app)
				}
			})
			if !errors.Is(err, client.ErrConflict) {
				t.Fatalf("got %v", err)
			}
			if message := done.Explain(err); !strings.HasPrefix(message, `"k1" in`) || !strings.Contains(message, "at least 3") {
				t.Errorf("the message is: %s", message)
			}
		})
	}
}

func overflowEvents(ctx context.Context, app *client.HTTP) {
	for i := range 40 {
		must(app.Put(ctx, "r", "other", fmt.Sprint(i, strings.Repeat("x", 50_000))))
	}
}

func TestFill_AConsumerInABusyRoomIsNoFailure(t *testing.T) {
	for name, backup := range map[string]*Settings{"import": nil, "restore": {}} {
		memnet.Run(t, name, func(t *testing.T) {
			cfg := stack.Start(t, stack.Options{Sim: sim.Options{Nodes: 1}}).Config()
			ctx, app, file := t.Context(), connect(t, cfg), fileWith(11_000, true)
			for i := range 130 { // these fill a transaction with operations, as the others do with keys
				file.Set("default", fmt.Sprint("later/", i), json.RawMessage("1"), 3_600_000)
			}
			consumed := false
			_, _, err := fillBeside(t, cfg, Request{Room: "r", File: file, Backup: backup, Replace: true}, func(request int) {
				if request == 2 {
					must(app.OpenRoom(ctx, "r", client.Lasting()))
				}
				if _, absent := app.Get(ctx, "r", "k1"); absent == nil {
					must(app.Delete(ctx, "r", "k1"))
					overflowEvents(ctx, app)
					consumed = true
				}
			})
			if _, absent := app.Get(ctx, "r", "k1"); err != nil || !consumed || absent == nil {
				t.Errorf("got %v; consumed: %v; the key is absent: %v", err, consumed, absent)
			}
		})
	}
}

func TestFill_ManyStoresStillTakeOneTransaction(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		h, file := connect(t, stack.Start(t, stack.Options{Sim: sim.Options{Nodes: 1}}).Config()), New("", false, 0)
		must(h.OpenRoom(t.Context(), "r", client.Profile("large")))
		for i := range 100 { // with a delete for each, these are too many operations
			file.Set(fmt.Sprint("s", i), "k", json.RawMessage("1"), 0)
		}
		must(Fill(t.Context(), h, Request{Room: "r", File: file}))
		first := must(h.Get(t.Context(), "r", "k", client.InStore("s0")))
		last := must(h.Get(t.Context(), "r", "k", client.InStore("s99")))
		if first.Rev != last.Rev {
			t.Errorf("the revisions are %d and %d", first.Rev, last.Rev)
		}
	})
}
