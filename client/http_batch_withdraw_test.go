package client

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"path"
	"sync"
	"testing"
	"time"
)

func TestHTTP_withdraws_a_part_whose_batch_has_no_connection_yet(t *testing.T) {
	batchBubble(t, func(t *testing.T, b *batching) {
		var arrived sync.Map
		b.part = func(w http.ResponseWriter, r *http.Request, _ bool) {
			arrived.Store(path.Base(r.URL.Path), true)
			written(w, r)
		}
		cfg := b.cfg
		cfg.DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
			time.Sleep(200 * time.Millisecond)
			return b.cfg.DialContext(ctx, network, addr)
		}
		h, err := NewHTTP(cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer h.Close()
		atOnce(20, func(i int) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			if i%2 == 0 {
				time.AfterFunc(100*time.Millisecond, cancel)
			}
			_, err := h.Put(ctx, "room", fmt.Sprint(i), i)
			if (err != nil) != (i%2 == 0) || MayHaveApplied(err) {
				t.Errorf("put %d: %v", i, err)
			}
		})
		time.Sleep(time.Second)
		for i := range 20 {
			if _, got := arrived.Load(fmt.Sprint(i)); got != (i%2 == 1) {
				t.Errorf("put %d has arrived: %v", i, got)
			}
		}
	})
}
