//go:build unix

package scenarios

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

func TestProxy_ServesOnlyTheRoomOfItsRun(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer node.Close()
	p, err := startProxy([]string{node.Listener.Addr().String()}, "OURS", newJournal("ada", &trace{}), 0)
	must(t, err)
	defer p.stop()
	for path, want := range map[string]bool{"/v1": true, "/v1/rooms/a-OURS/socket": true, "/v1/rooms/OTHER/socket": false} {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, p.urls[0]+path, nil)
		must(t, err)
		res, err := node.Client().Do(req)
		if err == nil {
			must(t, res.Body.Close())
		}
		if served := err == nil; served != want {
			t.Errorf("%s: served is %t, want %t (%v)", path, served, want, err)
		}
	}
}

func TestProxy_DelaysByTheRoundTrip(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer node.Close()
	p, err := startProxy([]string{node.Listener.Addr().String()}, "OURS", newJournal("ada", &trace{}), phoneRoundTrip)
	must(t, err)
	defer p.stop()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, p.urls[0]+"/v1", nil)
	must(t, err)
	begun := time.Now()
	res, err := node.Client().Do(req)
	must(t, err)
	must(t, res.Body.Close())
	if took := time.Since(begun); took < phoneRoundTrip {
		t.Errorf("a request took %v, want at least %v", took, phoneRoundTrip)
	}
}
