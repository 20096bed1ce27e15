//go:build unix

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"conclave/client"
	"conclave/client/wire"
	"conclave/fsm"
	"conclave/internal/tier"
)

func TestProxy_the_shipped_ones_pass_on_all_fences_with_the_longest_names(t *testing.T) {
	tier.Long(t)
	for _, proxy := range []string{"haproxy", "nginx"} {
		t.Run(proxy, func(t *testing.T) {
			t.Parallel()
			b := startBalanced(t, proxy, proxyConfig(t, proxy))
			cfg := clientConfig(t, "https://"+b.addr+"/conclave")
			cfg.TLS = trusting(t, b.ca)
			h, room := newClient(t, cfg), strings.Repeat("é", fsm.MaxKeyBytes/2)
			for i := range fsm.MaxFences {
				key := fmt.Sprintf("%02d%s", i, room[2:])
				g, err := h.Acquire(t.Context(), room, key, client.OpenLasting(), client.TTL(patience))
				noError(t, err)
				cfg.Fences = append(cfg.Fences, wire.Fence{Room: room, Store: fsm.DefaultStore, Key: key, Fence: g.Fence})
			}
			_, err := newClient(t, cfg).Put(t.Context(), room, room, 1)
			noError(t, err)
		})
	}
}
