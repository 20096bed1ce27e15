package e2e

import (
	"bytes"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"conclave/client"
	"conclave/cmd/conclave/internal/roomfile"
	"conclave/conclavetest"
)

func sameContent(a, b client.Entry) bool {
	return bytes.Equal(a.Value, b.Value) && a.BoundTo == b.BoundTo && (a.ExpiresAt == "") == (b.ExpiresAt == "")
}

// beforeEachTxn returns the URL of a proxy that calls before ahead of each transaction. They count from 1.
func beforeEachTxn(t *testing.T, cfg client.Config, before func(txn int32)) string {
	return beforeEach(t, cfg, "POST", "/txn", before)
}

// beforeEach is beforeEachTxn for the requests with any method and end of their path.
func beforeEach(t *testing.T, cfg client.Config, method, suffix string, before func(int32)) string {
	node, err := url.Parse(cfg.Servers[0])
	noError(t, err)
	var count atomic.Int32
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == method && strings.HasSuffix(r.URL.Path, suffix) {
			before(count.Add(1))
		}
		body, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(bytes.NewReader(body)) // the proxy may still read it after the response has begun
		httputil.NewSingleHostReverseProxy(node).ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	return proxy.URL
}

func importBeside(t *testing.T, cfg client.Config, file *roomfile.File, before func(txn int32)) (code int, stderr string) {
	var text strings.Builder
	noError(t, file.Write(&text))
	server := beforeEachTxn(t, cfg, before)
	code, _, stderr = runWithInput(t.Context(), text.String(), "room", "import", "r", "-", "--prune", "--server", server)
	return code, stderr
}

func TestRoomImport_undoes_its_writes_and_keeps_those_of_others(t *testing.T) {
	t.Parallel()
	cfg := conclavetest.Start(t)
	h := newClient(t, cfg)
	put := func(key string, value any, opts ...client.WriteOption) {
		if _, err := h.Put(t.Context(), "r", key, value, append(opts, client.OpenSession(time.Hour))...); err != nil {
			t.Error(err)
		}
	}
	put("pruned", nil)
	put("timed", 1, client.TTL(time.Hour))
	put("deep", nestedValue(127, "1"))
	put("k0", "overwritten")
	want, _ := entriesIn(t, h, "r")
	want["k1"], want["k10"] = client.Entry{Value: json.RawMessage("2")}, client.Entry{Value: json.RawMessage("3")}

	code, stderr := importBeside(t, cfg, fileOf("", 200, kilobyte()), func(txn int32) {
		switch txn {
		case 2:
			put("k1", 2)
			setQuota(t, h, 150_000)
		case 5: // the import has pruned and tried again, and the undo has read the room
			put("k10", 3)
		}
	})
	got, lasting := entriesIn(t, h, "r")
	if code != 1 || !strings.Contains(stderr, "has undone") || lasting || !maps.EqualFunc(want, got, sameContent) {
		t.Errorf("exit code %d: %s; lasting is %v, and the room has %.2000v", code, stderr, lasting, got)
	}
}

func TestRoomImport_saves_what_it_cannot_restore(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	cfg := conclavetest.Start(t)
	h := newClient(t, cfg)
	_, err := h.Put(t.Context(), "r", "old", json.RawMessage(kilobyte()), client.OpenLasting())
	noError(t, err)
	want, _ := entriesIn(t, h, "r")
	_, stderr := importBeside(t, cfg, fileOf("", 200, "1"), func(txn int32) {
		if txn == 2 {
			setQuota(t, h, 100)
		}
	})
	setQuota(t, h, 1<<20)
	_, advice, _ := strings.Cut(stderr, "with: conclave ")
	out, code := inProcess(t, append(strings.Fields(advice), "--server", cfg.Servers[0])...)
	if got, _ := entriesIn(t, h, "r"); code != 0 || !sameContent(want["old"], got["old"]) {
		t.Errorf("%s; that command says %s, and leaves %d keys", stderr, out, len(got))
	}
}

func TestRoomImport_says_how_far_it_got(t *testing.T) {
	t.Parallel()
	cfg := conclavetest.Start(t)
	h, file := newClient(t, cfg), fileOf("", 200, "1")
	_, err := h.Put(t.Context(), "r", "old", 1, client.OpenLasting())
	noError(t, err)
	code, stderr := importBeside(t, cfg, file, func(txn int32) {
		if txn == 2 {
			_, err := h.Lock(t.Context(), "r", "k99")
			noError(t, err)
		}
	})
	if code != 1 || !strings.HasPrefix(stderr, `locked: "k99"`) || !strings.Contains(stderr, "written at least 128 keys") {
		t.Errorf("exit code %d: %s", code, stderr)
	}
	if _, err := h.Get(t.Context(), "r", "old"); err != nil {
		t.Errorf("the unfinished import has pruned: %v", err)
	}
	noError(t, h.Break(t.Context(), "r", "k99"))
	code, stderr = importBeside(t, cfg, file, func(int32) {})
	if got, _ := entriesIn(t, h, "r"); code != 0 || len(got) != 200 {
		t.Errorf("the repeat leaves %d keys: %s", len(got), stderr)
	}
}
