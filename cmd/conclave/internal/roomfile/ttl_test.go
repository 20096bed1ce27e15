package roomfile

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"testing"
	"time"

	"conclave/api/stack"
	"conclave/client"
	"conclave/cluster/sim"
	"conclave/internal/memnet"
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

// eachKindOfFill runs a test for imports and restores.
func eachKindOfFill(t *testing.T, test func(*testing.T, *stack.Stack, Request)) {
	file := fileWith(3, true)
	for name, req := range map[string]Request{
		"import": {File: file}, "overwrite": {File: file, Prune: true},
		"restore": {File: file, Backup: &Settings{}, Replace: true},
	} {
		memnet.Run(t, name, func(t *testing.T) {
			test(t, stack.Start(t, stack.Options{Sim: sim.Options{Nodes: 1}}), req)
		})
	}
}

// A rival gives k1 a TTL or a binding before one of the requests. The TTL or binding ends before that request, before a
// later one, or after the last. The file's value must stay, unless the rival has seen it and so has written later.
func TestFill_AnEntryDoesNotEndWithARivalsTTLOrPeer(t *testing.T) {
	eachKindOfFill(t, func(t *testing.T, cluster *stack.Stack, req Request) {
		for _, kind := range []string{"TTL", "binding"} {
			for begins, last := 2, 2; begins <= last; begins++ {
				for ends := begins; ends <= last+1; ends++ {
					req.Room = fmt.Sprint(kind, "-from-", begins, "-to-", ends)
					last = raceAShortLivedEntry(t, cluster, req, kind, begins, ends)
				}
			}
		}
	})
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
	if err != nil || rivalIsLast != errors.Is(absent, client.ErrNotFound) ||
		absent == nil && string(entry.Value) != "1" {
		t.Errorf("%s: got %v; the rival was last: %v; the entry is %+v, %v", req.Room, err, rivalIsLast, entry, absent)
	}
	if err := app.EndRoom(ctx, req.Room); err != nil {
		t.Fatal(err)
	}
	return requests
}

func TestFill_AKeyThatAnAppHasJustCreatedGetsANewVersion(t *testing.T) {
	eachKindOfFill(t, func(t *testing.T, cluster *stack.Stack, req Request) {
		ctx, app := t.Context(), connect(t, cluster.Config())
		for at, last := 2, 2; at <= last; at++ {
			req.Room = fmt.Sprint("before-request-", at)
			var err error
			_, last, err = fillBeside(t, cluster.Config(), req, func(request int) {
				if request == 2 { // the entries cannot arrive with the session
					must(app.OpenRoom(ctx, req.Room, client.Lasting()))
				}
				if request == at {
					must(app.Put(ctx, req.Room, "k1", "rival"))
				}
			})
			entry := must(app.Get(ctx, req.Room, "k1"))
			replaced := req.Replace && entry.Version == 1 && at < last // the app's key has ended with its session
			if err != nil || entry.Version != 2 && !replaced {
				t.Errorf("%s: got %v, and the entry is %+v", req.Room, err, entry)
			}
		}
	})
}

func TestFill_ManyStoresStillTakeOneTransaction(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		h, file := connect(t, stack.Start(t, stack.Options{Sim: sim.Options{Nodes: 1}}).Config()), New("", false, 0)
		must(h.OpenRoom(t.Context(), "r", client.Profile("large")))
		for i := range 100 {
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
