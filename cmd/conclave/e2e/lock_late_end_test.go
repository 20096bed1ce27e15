package e2e

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"conclave/client"
)

// A job's request to end its room is delayed until the lock has a successor. A check beforehand would have passed.
func TestLock_a_late_end_spares_the_successors_room(t *testing.T) {
	t.Parallel()
	n := startCluster(t, 1).nodes[0]
	h := n.http1()
	defer h.Close()
	target, err := url.Parse(n.url())
	noError(t, err)
	forward := httputil.NewSingleHostReverseProxy(target)
	forward.Transport = &http.Transport{TLSClientConfig: n.trusted(), DisableKeepAlives: true}
	delayed := make(chan *http.Request, 1)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodDelete {
			forward.ServeHTTP(w, r)
			return
		}
		delayed <- r.Clone(context.WithoutCancel(r.Context()))
		w.WriteHeader(http.StatusTeapot) // the job gives up
	}))
	defer proxy.Close()
	out, _ := n.shell(binary, "conclave lock r k --lasting -- conclave room end r --patience 0 --server "+proxy.URL)
	if len(delayed) == 0 {
		t.Fatalf("the job has not tried to end the room: %s", out)
	}

	successor, err := h.Lock(t.Context(), "r", "k")
	noError(t, err)
	_, err = h.Put(t.Context(), "r", "k", "live call", client.Under(successor))
	noError(t, err)
	response := httptest.NewRecorder()
	forward.ServeHTTP(response, <-delayed)
	if body, _ := io.ReadAll(response.Body); !strings.Contains(string(body), `"stale_fence"`) {
		t.Errorf("the late end got %d %s", response.Code, body)
	}
	_, err = h.Get(t.Context(), "r", "k")
	noError(t, err)
	noError(t, successor.Unlock(t.Context()))
}
