package e2e

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"conclave/internal/tier"
)

// TestRegression_StrangersCannotFillTheMemory opens rooms and fills them from several addresses, until each is refused.
// Then the process uses at most the memory that docs/sizing.md, "Memory", calculates from the limits.
func TestRegression_StrangersCannotFillTheMemory(t *testing.T) {
	tier.Long(t)
	const most = 40_000_000
	c := startCluster(t, 1)
	n := c.nodes[0]
	if err := n.http1().SetClusterLimits(t.Context(), map[string]int{"bytes": most}); err != nil {
		t.Fatal(err)
	}
	entries := make([]string, 1000)
	for i := range entries {
		entries[i] = fmt.Sprintf(`"k%d":1`, i)
	}
	small := fmt.Sprintf(`{"stores":{"default":{%s}}}`, strings.Join(entries, ","))
	large := fmt.Sprintf(`{"stores":{"default":{"a":%q}}}`, strings.Repeat("x", 60_000))
	for address := 2; address <= 6; address++ {
		dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, byte(address))}}
		stranger := http.Client{Transport: &http.Transport{DialContext: func(
			ctx context.Context, network, addr string,
		) (net.Conn, error) {
			return dialer.DialContext(ctx, network, addr)
		}}}
		opened := 0
		for status := 0; status != http.StatusRequestEntityTooLarge; opened++ {
			body := []string{small, large}[opened%2]
			r, err := http.NewRequestWithContext(t.Context(), http.MethodPut,
				fmt.Sprintf("%s/v1/rooms/r%d-%d", n.url(), address, opened), strings.NewReader(body))
			if err != nil {
				t.Fatal(err)
			}
			answer, err := stranger.Do(r)
			if err != nil {
				t.Fatal(err)
			}
			text, _ := io.ReadAll(answer.Body)
			answer.Body.Close()
			if status = answer.StatusCode; status == http.StatusTooManyRequests {
				time.Sleep(50 * time.Millisecond)
				opened--
				continue
			}
			if status != http.StatusCreated && status != http.StatusRequestEntityTooLarge {
				t.Fatalf("%d %s", status, text)
			}
			if opened > 1000 {
				t.Fatal("a caller is never refused")
			}
		}
		stranger.CloseIdleConnections()
		t.Logf("127.0.0.%d opened %d rooms", address, opened-1)
	}
	limits, err := n.http1().ClusterLimits(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	used := n.gauge("go_memstats_sys_bytes") - n.gauge("go_memstats_heap_released_bytes")
	t.Logf("%.0f MB are used by %+v", used/1e6, limits.Used)
	if limits.Used.Bytes < most/2 || limits.Used.Bytes > most {
		t.Errorf("the rooms hold %d bytes, at most %d are allowed", limits.Used.Bytes, most)
	}
	if bound := 150e6 + 4*most + 4e3*float64(limits.Used.Rooms); used > bound && !raceEnabled {
		t.Errorf("%.0f bytes of memory, calculated are %.0f", used, bound)
	}
}
