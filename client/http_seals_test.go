package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"conclave/client/wire"
)

func hangs(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }

// takesSeals responds to a request if it is a seal.
func takesSeals(w http.ResponseWriter, r *http.Request) bool {
	if r.URL.Path == sealsPath {
		fmt.Fprint(w, `{"sealed":1}`)
	}
	return r.URL.Path == sealsPath
}

// abandonWrite gives up a write to the room r while its response is outstanding.
func abandonWrite(t *testing.T, h *HTTP) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := h.Put(ctx, "r", "k", 1); !MayHaveApplied(err) {
		t.Fatalf("got %v", err)
	}
}

func TestG11_OnlyWritesOfTheRoomWaitForASeal(t *testing.T) {
	var release chan struct{}
	slowSeal := func(w http.ResponseWriter, r *http.Request) {
		<-release
		says(`{"sealed":1}`)(w, r)
	}
	written := says(`{"rev":1}`)
	answers := []http.HandlerFunc{hangs, slowSeal, written, says(`{"fence":1}`), written}
	httpBubble(t, answers, func(t *testing.T, h *HTTP, asked *[]heard) {
		release = make(chan struct{})
		abandonWrite(t, h)
		short, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		if _, err := h.Put(short, "r", "other", 2); !errors.Is(err, context.DeadlineExceeded) || MayHaveApplied(err) {
			t.Errorf("a write behind the seal got %v", err)
		}
		_, elsewhere := h.Put(t.Context(), "elsewhere", "k", 2)
		_, locked := h.Acquire(t.Context(), "r", "k", Wait(0))
		close(release)
		_, later := h.Put(t.Context(), "r", "k", 2)
		if err := errors.Join(elsewhere, locked, later); err != nil {
			t.Fatal(err)
		}
		name := strings.TrimSuffix((*asked)[0].Key, "1")
		if got, want := (*asked)[1].Body, fmt.Sprintf(`{"keys":["%s2"]}`, name); got != want {
			t.Errorf("the seal is %s, want %s", got, want)
		}
		if strings.HasPrefix((*asked)[2].Key, name) || (*asked)[4].Key != name+"3" {
			t.Errorf("the sequence was lent too soon, or not again: %+v", *asked)
		}
	})
}

func TestSeals_ARefusalForGoodLetsWritesGoAheadWithAnotherSequence(t *testing.T) {
	for name, refusal := range map[string]http.HandlerFunc{
		"before rules 15": refuses(wire.Errorf(wire.BadRequest, "needs rules 15")), "a proxy": http.NotFound,
	} {
		t.Run(name, func(t *testing.T) {
			httpBubble(t, []http.HandlerFunc{hangs, badGateway, refusal, says(`{"rev":1}`)}, func(t *testing.T, h *HTTP, asked *[]heard) {
				abandonWrite(t, h)
				if _, err := h.Put(t.Context(), "r", "k", 2); err != nil || !strings.HasSuffix((*asked)[3].Key, "~1") {
					t.Errorf("got %v after %+v", err, *asked)
				}
			})
		})
	}
}

func TestSeals_AreBoundedInNumberAndAge(t *testing.T) {
	httpBubble(t, nil, func(t *testing.T, h *HTTP, _ *[]heard) {
		h.Close() // so nothing is sent
		for i := range maxSeals + 1 {
			h.seals.add(t.Context(), &call{writes: []string{fmt.Sprint(i)}}, new(sequence))
		}
		if h.seals.pendingIn([]string{"0"}) != nil || h.seals.pendingIn([]string{"1"}) == nil {
			t.Error("another seal than the oldest was dropped")
		}
		time.Sleep(sealLifetime)
		if h.seals.next("") != nil || len(h.seals.byRoom)+len(h.seals.byToken) > 0 {
			t.Error("seals are left after ten minutes")
		}
	})
}

func TestHTTP_names_its_guards(t *testing.T) {
	var got []string
	note := func(w http.ResponseWriter, r *http.Request) {
		got = append(got, r.Header.Get("Content-Type"))
		says(`{"rev":1}`)(w, r)
	}
	httpBubble(t, []http.HandlerFunc{note, note}, func(t *testing.T, h *HTTP, _ *[]heard) {
		h.cfg.Fences = []wire.Fence{{Room: "r", Store: "s", Key: "k", Fence: 1}}
		_, deleted := h.Delete(t.Context(), "r", "k", InSession("s1"), IfRev(3))
		_, patched := h.MergePatch(t.Context(), "r", "k", 1, IfAbsent())
		const want = "[application/json; guards=fences.session.idempotency-key.if-match " +
			"application/merge-patch+json; guards=fences.idempotency-key.if-none-match]"
		if err := errors.Join(deleted, patched); err != nil || fmt.Sprint(got) != want {
			t.Errorf("got %q, %v", got, err)
		}
	})
}

func TestG11_AWriteWaitsForASealThatBeganWhileItGotItsToken(t *testing.T) {
	var isSealed atomic.Bool
	slowSeal := func(w http.ResponseWriter, r *http.Request) {
		time.Sleep(200 * time.Millisecond)
		isSealed.Store(true)
		says(`{"sealed":1}`)(w, r)
	}
	httpBubble(t, []http.HandlerFunc{hangs, slowSeal, says(`{"rev":1}`)}, func(t *testing.T, h *HTTP, _ *[]heard) {
		var asked atomic.Int32
		h.cfg.Token = func(context.Context) (string, error) {
			if asked.Add(1) == 1 {
				abandonWrite(t, h)
				time.Sleep(10 * time.Millisecond)
			}
			return "token", nil
		}
		if _, err := h.Put(t.Context(), "r", "k", 2); err != nil || !isSealed.Load() {
			t.Errorf("the write has not waited: %v", err)
		}
	})
}
