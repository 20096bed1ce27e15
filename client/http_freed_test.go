package client

import (
	"context"
	"net"
	"runtime"
	"testing"
	"time"
	"weak"
)

// httpOwner has an HTTP, and dials for it.
type httpOwner struct{ h *HTTP }

func (*httpOwner) dial(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }

func TestHTTP_is_freed_though_its_dialer_refers_to_it(t *testing.T) {
	owner := new(httpOwner)
	var err error
	if owner.h, err = NewHTTP(Config{Servers: []string{"http://n1.test"}, DialContext: owner.dial}); err != nil {
		t.Fatal(err)
	}
	owner.h.Close()
	left := weak.Make(owner)
	for deadline := time.Now().Add(5 * time.Second); left.Value() != nil; runtime.GC() {
		if time.Now().After(deadline) {
			t.Fatal("a closed HTTP keeps its owner in memory")
		}
	}
}
